//! Collects what a pull request's plans read from other workspaces, and which runs its merge triggers.

use engine::WatcherPort;
use engine::repositories::Registry;
use lifecycle::{Stage, State};
use store::{Operation, PageRequest, Run, RunFilter};
use watcher_rules::dataflow::{self, Dataflow};
use watcher_rules::{PullRequest, Start};

/// Describes a finished plan.
pub(crate) async fn of(context: &WatcherPort, run: &Run) -> Result<Dataflow, store::Error> {
    if run.state == State::PlanErrored(Stage::Plan) {
        return of_failure(context, run).await;
    }
    let Some(plan) = &run.plan else { return Ok(Dataflow::default()) };
    let standing = context.store().baselines(&[run.workspace]).await?.remove(&run.workspace);
    let is_new = standing.is_some_and(|one| one.state.is_none() && one.baseline.rollout.last_apply.is_none());
    Ok(Dataflow {
        inputs: plan.inputs.iter().map(|input| input.workspace).collect(),
        changed_outputs: plan.facts.changed_outputs.clone().unwrap_or_default(),
        is_first: is_new && plan.facts.has_changes,
        ..Dataflow::default()
    })
}

/// A failed plan has no JSON, so the workspace's last successful run shows whose states its data sources read.
async fn of_failure(context: &WatcherPort, run: &Run) -> Result<Dataflow, store::Error> {
    let log = match context.plan_log(run).await {
        Err(error) if error.is_transient() => return Err(error),
        log => log.unwrap_or_default(),
    };
    let filter = RunFilter {
        workspace: Some(run.workspace),
        states: Some(vec![State::Applied, State::NoChanges]),
        operations: Some(vec![Operation::PlanAndApply, Operation::EmptyApply]),
        ..RunFilter::default()
    };
    let last = context.store().newest_runs(&filter, PageRequest::first(1)).await?.items.pop();
    let known = last.as_ref().map_or(&[][..], Run::inputs);
    let is_new = |address: &String| known.iter().all(|input| input.address != *address);
    Ok(Dataflow {
        inputs: known.iter().map(|input| input.workspace).collect(),
        has_unknown_input: dataflow::remote_states(&log).iter().any(is_new),
        needs: dataflow::needs(&log),
        ..Dataflow::default()
    })
}

/// Lists the workspaces that the merge triggers in the record.
pub(crate) async fn note_triggers(
    context: &WatcherPort,
    record: &mut PullRequest,
    registry: &Registry,
) -> Result<(), store::Error> {
    let mut triggered = record.triggered(&registry.triggers, &registry.readers);
    record.starts.retain(|id, start| !start.is_triggered || triggered.remove(id));
    if !triggered.is_empty() {
        let workspaces = context.store().workspaces_with(&Vec::from_iter(triggered)).await?;
        let start = |workspace| Start { workspace, is_triggered: true };
        record.starts.extend(workspaces.into_iter().map(|(id, workspace)| (id, start(workspace.name))));
    }
    record.remember_starts();
    Ok(())
}
