//! The VCS connections that a workspace can use.

use wire::RepositoryChoices;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, InOrganization, Plain};
use crate::repositories::Choices;

pub(super) async fn list(on: InOrganization, _: AuthorizedRequest) -> Result<Plain<RepositoryChoices>> {
    Ok(Plain(Choices::of(&on.reader, on.id).await?.shown()))
}
