//! The users that single sign-on has created.

use wire::UnlinkedUser;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, NoContent, OnDaemon};

pub(super) async fn unlink(on: OnDaemon, request: AuthorizedRequest<UnlinkedUser>) -> Result<NoContent> {
    Box::pin(on.reader.api.admin().unlink_user(on.reader.user.principal(), &request.body.name)).await?;
    Ok(NoContent)
}
