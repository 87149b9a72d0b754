//! Markers that identify the workspaces, variable sets and locks created by an import.

use crate::api::Api;
use crate::document::Resource;
use crate::error::{Error, Result, ensure};

/// The `source-name` of a workspace before its cutover.
pub(crate) const UNFINISHED: &str = "signalbox import tfe (unfinished)";
pub(crate) const FINISHED: &str = "signalbox import tfe";
pub(crate) const DESTINATION_LOCK: &str =
    "The import is unfinished. Do not unlock; run `signalbox import tfe` with --apply --state.";

/// Returns a workspace's API path. An imported copy's `source-url` ends with the original's path.
pub(crate) fn path(workspace: &Resource) -> String {
    format!("workspaces/{}", workspace.id)
}

/// The ID that an imported workspace has in the source.
pub(crate) fn original_id(copy: &Resource) -> Option<&str> {
    let is_imported = [UNFINISHED, FINISHED].contains(&copy.text("source-name"));
    copy.text("source-url").rsplit('/').next().filter(|_| is_imported)
}

pub(crate) fn is_finished(copy: &Resource) -> bool {
    copy.text("source-name") == FINISHED
}

/// Returns the suffix that marks an imported variable set's description.
pub(crate) fn set_suffix(original: &Resource) -> String {
    format!("(imported from {})", original.id)
}

/// Returns the lock reason for the source. It names the copy, so that an import into another Signalbox does not mistake
/// the lock for its own.
pub(crate) fn source_lock(copy: &Resource) -> String {
    format!("Moved to Signalbox as {}. Do not unlock.", copy.id)
}

pub(crate) fn has_lock(workspace: &Resource, reason: &str) -> bool {
    workspace.flag("locked")
        && workspace.text("locked-reason") == reason
        && workspace.relationships["locked-by"]["data"]["type"] != "runs"
}

pub(crate) fn foreign_lock(workspace: &Resource, server: &str) -> String {
    let holder = workspace.related("locked-by").unwrap_or("another user");
    format!("locked by {holder} in {server}; wait for that lock to be released")
}

/// Takes the lock, or recognizes it by its reason if an earlier request took it.
pub(crate) async fn lock(api: &Api, workspace: &Resource, reason: &str) -> Result<Resource> {
    let path = path(workspace);
    match api.post(&format!("{path}/actions/lock"), &serde_json::json!({ "reason": reason })).await {
        Ok(_) => api.get(&path).await,
        Err(Error::Refused { status: 409, .. }) => {
            let current = api.get(&path).await?;
            ensure(has_lock(&current, reason), &foreign_lock(&current, api.name()))?;
            Ok(current)
        }
        Err(error) => Err(error),
    }
}
