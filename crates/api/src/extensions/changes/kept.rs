//! Adds the plans that a pull request's head has kept to the change of that head.

use lifecycle::id::{ChangeId, OrganizationId};
use store::{ChangeOutline, Run};
use watcher::KeptPlans;

use crate::jsonapi::Result;
use crate::reader::Reader;

/// Reads a change with its visible current runs. One that has only kept plans has no run with its ID.
pub(super) async fn change_with_runs(
    reader: &Reader,
    organization: OrganizationId,
    id: ChangeId,
) -> Result<Option<(ChangeOutline, Vec<Run>)>> {
    let store = reader.api.store();
    let own = store.change_with_runs(id, &reader.user.visible(organization)).await?;
    let first = own.as_ref().map(|(outline, _)| &outline.first);
    let Some(KeptPlans { head, runs }) = reader.api.watcher().kept_plans(id, first).await? else {
        return Ok(own);
    };
    let mut kept = Vec::from_iter(store.runs_with(&runs).await?.into_values());
    let visible = reader.visible_of(Vec::from_iter(kept.iter().map(|run| run.workspace))).await?;
    kept.retain(|run| {
        visible.get(&run.workspace).is_some_and(|workspace| workspace.organization == organization)
            && own.iter().flat_map(|(_, runs)| runs).all(|own| own.workspace != run.workspace)
    });
    kept.sort_by_key(|run| run.seq);
    let Some(mut first) = kept.first().cloned() else { return Ok(own) };
    // The oldest run describes the change's cause, but for the commit.
    if let Some(commit) = &mut first.options.commit {
        commit.sha = head;
    }
    let (states, mut runs) = own.map(|(outline, runs)| (outline.states, runs)).unwrap_or_default();
    let mut outline = ChangeOutline { id, first, states };
    for run in &kept {
        match outline.states.iter_mut().find(|(state, _)| *state == run.state) {
            Some((_, count)) => *count += 1,
            None => outline.states.push((run.state, 1)),
        }
    }
    runs.extend(kept);
    Ok(Some((outline, runs)))
}
