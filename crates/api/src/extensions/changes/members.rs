//! Finds the runs of a selection that the caller may read.

use std::collections::HashMap;

use lifecycle::id::{OrganizationId, WorkspaceId};
use lifecycle::status::{Finding, Status};
use store::{ChangeOutline, Run, Workspace};

use super::kept;
use crate::jsonapi::{ApiError, Result};
use crate::operation::InChange;
use crate::reader::Reader;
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
            let found = Box::pin(kept::change_with_runs(reader, *organization, *id)).await?;
            found.map_or((None, Vec::new()), |(outline, runs)| (Some(outline), runs))
        }
        Selection::Waiting => {
            let mut runs = store.non_final_runs().await?;
            runs.retain(|run| run.state.waits_for_person() && !run.entry().bypasses_queue);
            (None, runs)
        }
        Selection::Failed => (None, failed(reader, *organization).await?),
        Selection::Drifted => {
            let checks = reader.api.watcher().assessments(None).await?.into_values();
            let drifted = checks.filter(|check| check.result.as_ref().is_ok_and(|found| !found.is_clean()));
            (
                None,
                store
                    .runs_with(&Vec::from_iter(drifted.map(|check| check.run)))
                    .await?
                    .into_values()
                    .collect(),
            )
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

/// The failures that the home page lists, except in workspaces that are running again.
async fn failed(reader: &Reader, organization: OrganizationId) -> Result<Vec<Run>> {
    let statuses = reader.statuses(organization).await?;
    let last_failure = |status: &Status| {
        let of_plan = status.findings.iter().find(|finding| matches!(finding, Finding::PlanFailed(_)));
        of_plan
            .or_else(|| status.findings.iter().find(|finding| matches!(finding, Finding::PartlyApplied(_))))?
            .run()
    };
    let store = reader.api.store();
    let mut last = store
        .runs_with(&Vec::from_iter(statuses.iter().filter_map(|(_, status)| last_failure(status))))
        .await?;
    let current = store.current_runs(&Vec::from_iter(last.values().map(|run| run.workspace))).await?;
    last.retain(|_, failed| {
        current
            .get(&failed.workspace)
            .is_none_or(|run| run.state.is_final() || run.options.state_edit.is_some())
    });
    Ok(last.into_values().collect())
}
