//! The run data that is passed to policies.

use serde_json::Value;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnRun, Plain};

/// Returns the document behind `tfrun` and `input.run`. It lists variables, so it requires permission to read the plan
/// JSON.
pub(super) async fn show(on: OnRun, _: AuthorizedRequest) -> Result<Plain<Value>> {
    Ok(Plain(on.reader.api.engine().run_document(&on.run, &on.workspace).await?))
}
