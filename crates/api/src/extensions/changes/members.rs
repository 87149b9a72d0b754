//! Finds the runs of a selection that the caller may read.

use std::collections::HashMap;

use lifecycle::State;
use lifecycle::id::WorkspaceId;
use store::{ChangeOutline, Run, Workspace};

use crate::jsonapi::{ApiError, Result};
use crate::operation::InChange;
use crate::selection::Selection;

pub(super) struct Members {
    /// `None` unless the selection is a change.
    pub(super) outline: Option<ChangeOutline>,
    pub(super) runs: Vec<Run>,
    /// The workspace of every run.
    pub(super) workspaces: HashMap<WorkspaceId, Workspace>,
}

/// Reads the current runs.
pub(super) async fn of(InChange { reader, organization, id, .. }: &InChange) -> Result<Members> {
    let store = reader.api.store();
    let (outline, mut runs) = match id {
        Selection::Change(id) => {
            let found = store.change_with_runs(*id, &reader.user.visible(*organization)).await?;
            found.map_or((None, Vec::new()), |(outline, runs)| (Some(outline), runs))
        }
        Selection::Waiting => {
            let mut runs = store.non_final_runs().await?;
            runs.retain(|run| run.state.waits_for_person() && !run.entry().bypasses_queue);
            (None, runs)
        }
        Selection::Failed => {
            let has_failed = |state| matches!(state, State::PlanErrored(_) | State::ApplyErrored);
            (None, reader.current_runs_in(*organization, has_failed).await?)
        }
        Selection::Runs(ids) => (None, store.runs_with(ids).await?.into_values().collect()),
    };
    let first = outline.as_ref().map(|outline| outline.first.workspace);
    let mut workspaces = reader.visible_of(runs.iter().map(|run| run.workspace).chain(first)).await?;
    // No run will mend the failure of a removed workspace.
    workspaces.retain(|_, one| {
        one.organization == *organization && (*id != Selection::Failed || one.removed_at.is_none())
    });
    runs.retain(|run| workspaces.contains_key(&run.workspace));
    match id {
        Selection::Change(id) if first.is_none_or(|first| !workspaces.contains_key(&first)) => {
            Err(ApiError::not_found(id.described()))
        }
        Selection::Runs(_) if runs.is_empty() => {
            Err(ApiError::not_found(format_args!("run {:.60}", id.to_string())))
        }
        _ => Ok(Members { outline, runs, workspaces }),
    }
}
