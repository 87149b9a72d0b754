//! The resource addresses of a workspace.

use std::time::Duration;

use store::{Inventory, Visibility};

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnWorkspace, Plain};
use crate::routes::states::current_state;

/// Lists all addresses, as `terraform state list` does. The Terraform Enterprise resource list is paginated.
pub(super) async fn list(on: OnWorkspace, _: AuthorizedRequest) -> Result<Plain<Vec<String>>> {
    let version = current_state(&on).await?;
    let mut resources = on.reader.api.store().blobs().state_resources(version.digest).await?;
    // A deposed object has the address of its successor.
    resources.dedup_by(|one, other| one.address == other.address);
    let resources = on.reader.masked_resources(&version, resources).await?;
    Ok(Plain(resources.into_iter().map(|resource| resource.address).collect()))
}

/// How long a request waits for the search index to take in the last run.
const INDEX_TIME_LIMIT: Duration = Duration::from_secs(3);

/// Lists the addresses in the search index, which also has those of a state in another backend.
pub(super) async fn indexed(on: OnWorkspace, _: AuthorizedRequest) -> Result<Plain<Vec<String>>> {
    let (api, own) = (&on.reader.api, Visibility::Workspaces(vec![on.workspace.id]));
    api.engine().update_search_index(&own, INDEX_TIME_LIMIT).await?;
    let mut addresses = Vec::new();
    let mut each = |_, inventory: Inventory| addresses.extend(inventory.resources.lines().map(str::to_owned));
    api.store().scan_inventories(&own, "", &mut each).await?;
    Ok(Plain(addresses))
}
