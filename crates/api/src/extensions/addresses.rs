//! The resource addresses in a workspace's current state.

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnWorkspace, Plain};
use crate::routes::states::current_state;

/// Lists all addresses, as `terraform state list` does. The Terraform Enterprise resource list is paginated.
pub(super) async fn list(on: OnWorkspace, _: AuthorizedRequest) -> Result<Plain<Vec<String>>> {
    let version = current_state(&on).await?;
    let resources = on.reader.api.store().blobs().state_resources(version.digest).await?;
    Ok(Plain(resources.into_iter().map(|resource| resource.address).collect()))
}
