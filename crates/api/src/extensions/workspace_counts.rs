//! Workspace counts by run status.

use lifecycle::wire as status;
use wire::WorkspaceCounts;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, InOrganization, Plain};

/// Counts the workspaces visible to the user.
pub(super) async fn show(on: InOrganization, _: AuthorizedRequest) -> Result<Plain<WorkspaceCounts>> {
    let InOrganization { reader, id, .. } = on;
    let mut counts = WorkspaceCounts::default();
    for (state, number) in reader.api.store().count_workspaces(&reader.user.visible(id)).await? {
        counts.total += number;
        if let Some(state) = state {
            *counts.by_run_status.entry(status::run_status(state).into()).or_default() += number;
        }
    }
    let held = reader.api.engine().held_workspaces().await?;
    if !held.is_empty() {
        counts.held =
            reader.visible_of(held).await?.values().filter(|one| one.organization == id).count() as u64;
    }
    let statuses = reader.statuses(id).await?;
    let attention = reader.in_need_of_attention(&statuses).await?;
    let in_progress =
        statuses.iter().filter(|(workspace, status)| status.is_busy && !attention.contains(&workspace.id));
    counts.in_progress = in_progress.count() as u64;
    counts.needs_attention = attention.len() as u64;
    Ok(Plain(counts))
}
