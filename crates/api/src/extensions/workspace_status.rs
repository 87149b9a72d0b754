//! Whether a workspace's infrastructure has its code.

use lifecycle::{State, branch};
use store::{Operation, PageRequest, Run, RunFilter};
use wire::{Currency, WorkspaceStatus};

use super::{auto_apply_pauses, interruptions};
use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnWorkspace, Plain};

/// How many runs are searched for the last plan of the whole configuration.
const MAX_SEARCHED: u32 = 50;

pub(super) async fn show(
    OnWorkspace { reader, workspace, .. }: OnWorkspace,
    _: AuthorizedRequest,
) -> Result<Plain<WorkspaceStatus>> {
    let store = reader.api.store();
    let own = RunFilter { workspace: Some(workspace.id), ..RunFilter::default() };
    let unrepaired = reader.unrepaired_applies(own.clone()).await?.pop();
    let operations = Some(Operation::ALL.into_iter().filter(|one| *one != Operation::PlanOnly).collect());
    let newest =
        store.newest_runs(&RunFilter { operations, ..own }, PageRequest::first(MAX_SEARCHED)).await?.items;
    let last_apply = store.baseline(workspace.id).await?.rollout.last_apply;
    let last_apply = store.runs_with(last_apply.as_slice()).await?.into_values().next();
    let paused = auto_apply_pauses::visible(&reader, workspace.organization, Some(workspace.id)).await?;
    let interruptions = interruptions::visible(&reader, workspace.organization).await?;
    let evidence = Evidence {
        unrepaired: unrepaired.as_ref(),
        last_apply: last_apply.as_ref(),
        paused_by: paused.iter().find_map(|one| Some(one.pause.as_ref()?.by.as_str())),
        misses_pushes: interruptions
            .iter()
            .any(|one| !one.only_statuses && one.affects(&workspace.id.to_string())),
        branch: reader
            .api
            .watcher()
            .branch_statuses(Some(workspace.id))
            .await?
            .pop()
            .map(|found| found.status),
        last_plan: newest.iter().find(|run| shows_whole_configuration(run)),
    };
    Ok(Plain(status(&evidence)))
}

/// Whether the run tells how the infrastructure differs from the code. A destroy does only once it is applied.
fn shows_whole_configuration(run: &Run) -> bool {
    let has_result = run.plan.is_some() || matches!(run.state, State::PlanErrored(_));
    has_result && run.stands_for_source() && (!run.facts.destroy || run.state == State::Applied)
}

struct Evidence<'e> {
    unrepaired: Option<&'e Run>,
    last_apply: Option<&'e Run>,
    paused_by: Option<&'e str>,
    misses_pushes: bool,
    branch: Option<branch::Status>,
    last_plan: Option<&'e Run>,
}

/// The worst finding decides.
fn status(
    Evidence { unrepaired, last_apply, paused_by, misses_pushes, branch, last_plan }: &Evidence<'_>,
) -> WorkspaceStatus {
    let new = |currency, remark: &str, run: Option<&Run>| WorkspaceStatus {
        currency,
        remark: remark.to_owned(),
        run: run.map(|run| run.id.to_string()),
    };
    if unrepaired.is_some() {
        return new(Currency::PartlyApplied, "an apply did not finish", *unrepaired);
    }
    if last_apply.is_some_and(Run::has_failed_hook) {
        return new(Currency::HookFailed, "after the last apply", *last_apply);
    }
    if let Some(user) = paused_by {
        return new(Currency::Paused, &format!("auto-apply, by {user}"), None);
    }
    let is_applied = |run: &Run| matches!(run.state, State::Applied | State::NoChanges);
    match (*last_plan, branch) {
        (Some(run), _) if run.facts.destroy => new(Currency::Destroyed, "by its last run", Some(run)),
        (_, Some(branch::Status::Behind(commit))) => {
            new(Currency::Behind, &format!("{commit:.10} is not applied"), None)
        }
        (Some(run), _) if run.plan.is_none() => new(Currency::Unknown, "the last plan failed", Some(run)),
        (Some(run), _) if !is_applied(run) && run.plan.as_ref().is_some_and(|plan| plan.has_changes) => {
            new(Currency::Behind, "the last plan is not applied", Some(run))
        }
        _ if *misses_pushes => new(Currency::Unknown, "pushes are not arriving", None),
        (_, Some(branch::Status::UpToDate)) => new(Currency::UpToDate, "with its branch", None),
        (Some(run), None) => new(Currency::UpToDate, "as of its last whole plan", Some(run)),
        (None, None) => new(Currency::Unknown, "no plan has covered all of it", None),
    }
}
