//! Drift checks: plan-only runs of the last applied configuration and variables.

use std::collections::HashSet;

use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::queue::is_applied;
use lifecycle::{Stage, State};
use review::Findings;
use serde_json::Value;
use store::{
    DRIFT_CHECK, JournalEntry, Operation, PageRequest, Run, RunFilter, RunOptions, Settings, Tracked as _,
    Workspace,
};

use super::records::{Assessment, Basis, CheckRequested, CheckRunning};
use super::watched::Registry;
use crate::context::Context;
use crate::runs::queue::Asked;
use crate::runs::stored_plan::PlanVariables;
use crate::{Refusal, RunRequest};

/// The newest run that applied its plan or found nothing to apply, unless it was a destroy.
pub(super) async fn last_applied(
    context: &Context,
    workspace: WorkspaceId,
) -> Result<Option<Run>, store::Error> {
    let operations =
        [Operation::PlanAndApply, Operation::SavePlan, Operation::EmptyApply, Operation::Destroy];
    let newest =
        newest(context, workspace, &[State::Applied, State::NoChanges], Some(operations.into())).await?;
    Ok(newest.filter(|run| !run.facts.destroy && run.configuration_version.is_some()))
}

async fn newest(
    context: &Context,
    workspace: WorkspaceId,
    states: &[State],
    operations: Option<Vec<Operation>>,
) -> Result<Option<Run>, store::Error> {
    let filter = RunFilter {
        workspace: Some(workspace),
        states: Some(states.to_vec()),
        operations,
        ..RunFilter::default()
    };
    Ok(context.store.newest_runs(&filter, PageRequest::first(1)).await?.items.pop())
}

async fn basis(context: &Context, workspace: &Workspace) -> Result<Basis, store::Error> {
    let applies: Vec<State> = State::all()
        .into_iter()
        .filter(|state| is_applied(*state) || state.stage() == Stage::Apply)
        .collect();
    let last_apply = newest(context, workspace.id, &applies, None).await?.map(|run| run.id);
    Ok(Basis { state: workspace.current_state_version, last_apply })
}

/// Starts requested checks, oldest first, up to the limit. Busy and locked workspaces wait.
pub(super) async fn start_requested(context: &Context, registry: &Registry) -> Result<(), store::Error> {
    let store = &context.store;
    let mut requested = store.tracked_of::<CheckRequested>(None).await?;
    if requested.is_empty() {
        return Ok(());
    }
    let running = store.tracked_of::<CheckRunning>(None).await?;
    let runs = store.runs_with(&running.iter().map(|(_, check)| check.run).collect::<Vec<_>>()).await?;
    let running: HashSet<WorkspaceId> = runs.values().map(|run| run.workspace).collect();
    // a pool without agents must not stop the checks of other workspaces
    let active = runs.values().filter(|run| !run.state.is_final() && run.entry().awaits_agent().is_none());
    let mut room = context.config().server.max_concurrent_drift_checks.saturating_sub(active.count());
    requested.sort_by_key(|(_, request)| request.at);
    for (owner, request) in requested {
        let Some(id) = owner.parse().ok().filter(|id| registry.drift_of(*id).is_some()) else {
            continue;
        };
        if room == 0 {
            break;
        }
        let workspace = store.workspace(id).await?;
        if running.contains(&id)
            || workspace.lock.is_some()
            || store.queue(id).await?.iter().any(|entry| !entry.beside)
        {
            continue;
        }
        match start(context, &workspace, &request).await {
            Ok(true) => room -= 1,
            Ok(false) => store.track(vec![request.removed(id)]).await?,
            Err(Refusal::Failed(error)) if error.can_pass() => return Err(error),
            Err(why) => {
                tracing::warn!(workspace = %workspace.name, %why, "cannot start a drift check");
                let before = store.tracked(id).await?.pop();
                let unknown = Assessment::after(
                    before,
                    RunId::generate(),
                    context.now(),
                    Err(format!("the check could not be started: {why}")),
                );
                store.track_for(Some(id), vec![request.removed(id), unknown.saved(id)]).await?;
            }
        }
    }
    Ok(())
}

/// Says whether there was anything to check.
async fn start(
    context: &Context,
    workspace: &Workspace,
    requested: &CheckRequested,
) -> Result<bool, Refusal> {
    let basis = basis(context, workspace).await?;
    let Some(applied) = last_applied(context, workspace.id).await? else {
        let stale: Vec<Assessment> = context.store.tracked(workspace.id).await?;
        context
            .store
            .track_for(Some(workspace.id), stale.iter().map(|one| one.removed(workspace.id)).collect())
            .await?;
        return Ok(false);
    };
    let mut settings = context.settings_to_queue(workspace).await?;
    use_applied_variables(context, &applied, &mut settings).await?;
    let request = RunRequest {
        options: RunOptions { message: format!("Drift check of {}", applied.id), ..RunOptions::default() },
        source: DRIFT_CHECK.to_owned(),
        plan_only: true,
        configuration_version: applied.configuration_version,
        ..RunRequest::default()
    };
    let run = RunId::generate();
    let progress = vec![requested.removed(workspace.id), CheckRunning { run, basis }.saved(workspace.id)];
    context.queue_with(workspace, settings, Asked { progress, ..Asked::by_daemon(run) }, &request).await?;
    Ok(true)
}

/// The workspace's sensitive variables keep their current values, because credentials are rotated without an apply.
async fn use_applied_variables(
    context: &Context,
    applied: &Run,
    settings: &mut Settings,
) -> Result<(), store::Error> {
    let Some(json) = applied.plan.as_ref().and_then(|plan| plan.plan_json) else { return Ok(()) };
    let PlanVariables { planned, declared } = context.plan_variables(json).await?;
    for (name, mut variable) in planned {
        if settings.sensitive_variables.contains_key(&name)
            || settings.sensitive_environment.contains_key(&format!("TF_VAR_{name}"))
        {
            continue;
        }
        settings.variables.remove(&name);
        let is_sensitive = declared.get(&name).is_some_and(|declaration| declaration["sensitive"] == true);
        let values = if is_sensitive { &mut settings.sensitive_variables } else { &mut settings.variables };
        values.insert(name, variable.get_mut("value").map(Value::take).unwrap_or_default());
    }
    Ok(())
}

/// Records the result of a check that has ended, and has an apply followed by a check if the last one was not clean. Returns the
/// assessment that this entry produced. Doing it again changes nothing.
pub(crate) async fn follow(
    context: &Context,
    entry: &JournalEntry,
    run: &Run,
    workspace: &Workspace,
) -> Result<Option<Assessment>, store::Error> {
    let (store, id) = (&context.store, workspace.id);
    let has_checked = run.is_drift_check() && entry.to.is_final();
    if !has_checked && !matches!(entry.to, State::Applied | State::NoChanges) {
        return Ok(None);
    }
    let before: Option<Assessment> = store.tracked(id).await?.pop();
    let again = CheckRequested { at: context.now() }.saved(id);
    if !has_checked {
        if before.is_some_and(|before| {
            run.facts.destroy || !before.result.is_ok_and(|findings| findings.is_clean())
        }) {
            store.track(vec![again]).await?;
        }
        return Ok(None);
    }
    let Some(check) = store.tracked::<CheckRunning>(id).await?.pop().filter(|check| check.run == run.id)
    else {
        return Ok(before.filter(|before| before.run == run.id));
    };
    if check.basis != basis(context, workspace).await? {
        store.track(vec![check.removed(id), again]).await?;
        return Ok(None);
    }
    let assessment = Assessment::after(before, run.id, entry.at, findings(context, run).await?);
    store.track_for(Some(id), vec![check.removed(id), assessment.saved(id)]).await?;
    Ok(Some(assessment))
}

/// What a finished check found, or why it found nothing.
pub(super) async fn findings(context: &Context, run: &Run) -> Result<Result<Findings, String>, store::Error> {
    if !matches!(run.state, State::PlannedAndFinished | State::NoChanges) {
        return Ok(Err(run.error.clone().unwrap_or_else(|| "the check was canceled".to_owned())));
    }
    let registry = context.registry().await?;
    let config = registry.drift_of(run.workspace);
    match context.masked_review(run).await {
        Ok(Some(review)) => Ok(Ok(Findings::of(review, config.map_or(&[], |config| &config.ignore)))),
        Ok(None) => Ok(Err("the check has no plan".to_owned())),
        Err(error) if error.can_pass() => Err(error),
        Err(error) => Ok(Err(error.to_string())),
    }
}

impl Assessment {
    pub(super) fn after(
        before: Option<Self>,
        run: RunId,
        at: jiff::Timestamp,
        result: Result<Findings, String>,
    ) -> Self {
        let failed_before = before.as_ref().is_some_and(|before| before.result.is_err());
        Self {
            run,
            at,
            result,
            known_before: before.and_then(|before| before.result.ok().or(before.known_before)),
            failed_before,
        }
    }

    /// The notification triggers for what is new in it, each with its title.
    pub(crate) fn news(&self) -> Vec<(&'static str, &'static str)> {
        let before = self.known_before.clone().unwrap_or_default();
        let Ok(now) = &self.result else {
            return (!self.failed_before)
                .then_some(("assessment:failed", "Health Assessment Errored"))
                .into_iter()
                .collect();
        };
        let drifted = now.drifted > 0
            && (now.drifted, &now.proposed_changes) != (before.drifted, &before.proposed_changes);
        let checks = now.checks_failed > 0 && now.failed_checks != before.failed_checks;
        let all = [
            drifted.then_some(("assessment:drifted", "Drift Detected")),
            checks.then_some(("assessment:check_failure", "Check Failed")),
        ];
        all.into_iter().flatten().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_is_announced_once_even_if_a_check_fails_in_between() {
        let drifted = || Ok(Findings { drifted: 1, ..Findings::default() });
        let failed = || Err("no credentials".to_owned());
        let checks = [
            (Ok(Findings::default()), None),
            (drifted(), Some("assessment:drifted")),
            (drifted(), None),
            (failed(), Some("assessment:failed")),
            (failed(), None),
            (drifted(), None),
            (Ok(Findings::default()), None),
            (drifted(), Some("assessment:drifted")),
        ];
        let mut last = None;
        for (index, (result, expected)) in checks.into_iter().enumerate() {
            let assessment = Assessment::after(last, RunId::generate(), jiff::Timestamp::UNIX_EPOCH, result);
            assert_eq!(assessment.news().first().map(|(trigger, _)| *trigger), expected, "check {index}");
            last = Some(assessment);
        }
    }
}
