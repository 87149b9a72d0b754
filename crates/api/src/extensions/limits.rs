//! The limits that a client can check before it sends anything.

use wire::WorkspaceLimits;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnWorkspace, Plain};

pub(super) async fn show(on: OnWorkspace, _: AuthorizedRequest) -> Result<Plain<WorkspaceLimits>> {
    let max_state_size = on.reader.api.engine().config().server.max_state_size;
    Ok(Plain(WorkspaceLimits { max_state_size }))
}
