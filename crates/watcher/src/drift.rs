//! Drift checks: plan-only runs of the last applied configuration and variables.

mod applied;
mod variables;

use std::collections::HashSet;

use jiff::SignedDuration;
use lifecycle::Priority;
use lifecycle::baseline::Hazard;
use lifecycle::catalog::ClearedBy;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::readiness::Blocker;
use lifecycle::{RunCause, Stage, State};
use review::Findings;
use store::{DRIFT_CHECK, JournalEntry, PageRequest, Run, RunFilter, RunOptions, Tracked as _, Workspace};

use self::applied::Applied;
pub(crate) use self::applied::last_applied;
use crate::records::{Assessment, Basis, CheckRequested, CheckRunning, Gap};
use engine::Submission;
use engine::WatcherPort;
use engine::repositories::Registry;
use engine::{Refusal, RunRequest, stored_plan};

/// How long a clean result remains valid while the next check waits for other runs or an agent.
const OVERDUE: SignedDuration = SignedDuration::from_mins(10);

async fn basis(context: &WatcherPort, workspace: &Workspace) -> Result<Basis, store::Error> {
    let applies: Vec<State> = State::all()
        .into_iter()
        .filter(|state| state.is_in_apply_phase() || state.stage() == Stage::Apply)
        .collect();
    let filter = RunFilter { workspace: Some(workspace.id), states: Some(applies), ..RunFilter::default() };
    let last_apply =
        context.store().newest_runs(&filter, PageRequest::first(1)).await?.items.pop().map(|run| run.id);
    Ok(Basis { state: workspace.current_state_version, last_apply })
}

/// Starts requested checks up to the limit: users' first, and then the oldest. A workspace waits while anything would block a new run.
pub(crate) async fn start_requested(context: &WatcherPort, registry: &Registry) -> Result<(), store::Error> {
    let store = context.store();
    let mut requested = store.tracked_of::<CheckRequested>(None).await?;
    let running = store.tracked_of::<CheckRunning>(None).await?;
    if requested.is_empty() && running.is_empty() {
        return Ok(());
    }
    let runs = store.runs_with(&running.iter().map(|(_, check)| check.run).collect::<Vec<_>>()).await?;
    let is_overdue = |since| context.now().duration_since(since) > OVERDUE;
    let mut active = 0;
    for (id, readiness) in context.readiness_by_run(&runs).await? {
        let Some(run) = runs.get(&id) else { continue };
        // A blocked check must not stop those of other workspaces. One that waits for a slot is about to execute.
        active += usize::from(readiness.blockers.iter().all(|blocker| matches!(blocker, Blocker::Slot(_))));
        if let Some(blocker) =
            readiness.blockers.first().filter(|one| is_lasting(one) || is_overdue(run.created_at))
        {
            postpone(context, run.workspace, &reason(blocker)).await?;
        }
    }
    let running: HashSet<WorkspaceId> = runs.values().map(|run| run.workspace).collect();
    let mut room = context.config().server.max_concurrent_drift_checks.saturating_sub(active);
    requested.sort_by_key(|(_, request)| (!request.is_by_user, request.at));
    for (owner, request) in requested {
        let Some(id) = owner.parse().ok().filter(|id| registry.drift_of(*id).is_some()) else {
            continue;
        };
        if room == 0 {
            break;
        }
        if running.contains(&id) {
            continue;
        }
        let workspace = store.workspace(id).await?;
        let blockers = context.blockers_of_new_run(&workspace).await?;
        if let Some(blocker) = blockers.iter().find(|blocker| is_lasting(blocker) || is_overdue(request.at)) {
            postpone(context, id, &reason(blocker)).await?;
        }
        if !blockers.is_empty() {
            continue;
        }
        match start(context, &workspace, &request).await {
            Ok(true) => room -= 1,
            Ok(false) => store.track(vec![request.removed(id)]).await?,
            Err(Refusal::Failed(error)) if error.is_transient() => return Err(error),
            Err(why) => {
                tracing::warn!(workspace = %workspace.name, %why, "cannot start a drift check");
                let before = store.tracked(id).await?.pop();
                let unknown = Assessment::after(
                    before,
                    RunId::generate(),
                    context.now(),
                    Err(format!("the check could not be started: {why}")),
                );
                let unknown = Assessment { gap: Some(Gap::Skipped), ..unknown };
                store.track_for(Some(id), vec![request.removed(id), unknown.saved(id)]).await?;
            }
        }
    }
    Ok(())
}

/// Whether the blocker stays until a user or an operator acts.
fn is_lasting(blocker: &Blocker) -> bool {
    blocker.description().cleared_by != ClearedBy::Daemon
}

fn reason(blocker: &Blocker) -> String {
    format!("{} (waiting for {blocker})", blocker.description().summary)
}

/// Withdraws a clean result, because the next check is due and cannot start.
pub(crate) async fn postpone(context: &WatcherPort, id: WorkspaceId, why: &str) -> Result<(), store::Error> {
    let Some(clean) = context.store().tracked::<Assessment>(id).await?.pop().filter(Assessment::is_clean)
    else {
        return Ok(());
    };
    let result = Err(format!("the next check is waiting, because {why}"));
    let unknown = Assessment { result, known_before: clean.result.ok(), gap: Some(Gap::Postponed), ..clean };
    context.store().track_for(Some(id), vec![unknown.saved(id)]).await
}

/// Queues a drift check. Returns `false` if nothing has been applied.
async fn start(
    context: &WatcherPort,
    workspace: &Workspace,
    requested: &CheckRequested,
) -> Result<bool, Refusal> {
    let basis = basis(context, workspace).await?;
    let Some(applied) = last_applied(context, workspace.id).await? else {
        let stale: Vec<Assessment> = context.store().tracked(workspace.id).await?;
        context
            .store()
            .track_for(Some(workspace.id), stale.iter().map(|one| one.removed(workspace.id)).collect())
            .await?;
        return Ok(false);
    };
    let applied = match applied {
        Applied::Completely(run) => run,
        Applied::Partly(why) => return Err(Refusal::Conflict(why)),
    };
    let mut settings = context.settings().for_new_run(workspace).await?;
    if applied
        .basis()
        .is_some_and(|basis| !context.settings().selects(workspace.id, &settings, &basis.fingerprints))
    {
        return Err(Refusal::Conflict(needs_apply(Hazard::SourceChanged)));
    }
    let variables = match applied.plan.as_ref().and_then(|plan| plan.plan_json) {
        Some(json) => variables::restore(stored_plan::variables(context.store(), json).await?, &mut settings),
        None => Vec::new(),
    };
    let request = RunRequest {
        options: RunOptions {
            message: match applied.pinned_key() {
                Some(commit) => format!("Drift check of {}, which applied commit {commit:.10}", applied.id),
                None => format!("Drift check of {}", applied.id),
            },
            variables,
            ..RunOptions::default()
        },
        source: DRIFT_CHECK.to_owned(),
        plan_only: true,
        configuration_version: applied.configuration_version,
        ..RunRequest::default()
    };
    let run = RunId::generate();
    let priority = if requested.is_by_user { Priority::Interactive } else { Priority::Automatic };
    let progress = vec![requested.removed(workspace.id), CheckRunning { run, basis }.saved(workspace.id)];
    context
        .queue_with(
            workspace,
            settings,
            Submission { progress, priority, ..Submission::by_daemon(run, RunCause::DriftCheck) },
            &request,
        )
        .await?;
    Ok(true)
}

fn needs_apply(change: Hazard) -> String {
    format!("{change} since the last apply; apply a run to resume checks")
}

/// Records the result of a finished check, or requests a check after an apply that may have changed it. Returns the
/// assessment that this entry produced. Idempotent.
pub(crate) async fn follow(
    context: &WatcherPort,
    entry: &JournalEntry,
    run: &Run,
    workspace: &Workspace,
) -> Result<Option<Assessment>, store::Error> {
    let (store, id) = (context.store(), workspace.id);
    let has_checked = run.facts.cause == RunCause::DriftCheck && entry.to.is_final();
    if !has_checked && (run.facts.plan_only || !applied::may_have_applied(entry.to)) {
        return Ok(None);
    }
    let before: Option<Assessment> = store.tracked(id).await?.pop();
    let again = CheckRequested { at: context.now(), is_by_user: false }.saved(id);
    if !has_checked {
        if before.is_some_and(|before| run.facts.destroy || !run.is_complete() || !before.is_clean()) {
            store.track(vec![again]).await?;
        }
        return Ok(None);
    }
    let Some(check) = store.tracked::<CheckRunning>(id).await?.pop().filter(|check| check.run == run.id)
    else {
        return Ok(before.filter(|before| before.run == run.id && before.gap.is_none()));
    };
    if check.basis != basis(context, workspace).await? {
        store.track(vec![check.removed(id), again]).await?;
        return Ok(None);
    }
    let assessment = Assessment::after(before, run.id, entry.at, findings(context, run).await?);
    store.track_for(Some(id), vec![check.removed(id), assessment.saved(id)]).await?;
    Ok(Some(assessment))
}

/// Returns a finished check's findings, or the reason it has none.
pub(crate) async fn findings(
    context: &WatcherPort,
    run: &Run,
) -> Result<Result<Findings, String>, store::Error> {
    if !matches!(run.state, State::PlannedAndFinished | State::NoChanges) {
        return Ok(Err(run.error().unwrap_or_else(|| "the check was canceled".to_owned())));
    }
    if run.basis().is_some_and(|basis| basis.hazard == Some(Hazard::LocationChanged)) {
        return Ok(Err(needs_apply(Hazard::LocationChanged)));
    }
    let registry = context.repositories().registry().await?;
    let config = registry.drift_of(run.workspace);
    match stored_plan::masked_review(context.store(), run).await {
        Ok(Some(review)) => Ok(Ok(Findings::of(review, config.map_or(&[], |config| &config.ignore)))),
        Ok(None) => Ok(Err("the check has no plan".to_owned())),
        Err(error) if error.is_transient() => Err(error),
        Err(error) => Ok(Err(error.to_string())),
    }
}

impl Assessment {
    pub(crate) fn after(
        before: Option<Self>,
        run: RunId,
        at: jiff::Timestamp,
        result: Result<Findings, String>,
    ) -> Self {
        let failed_before = before.as_ref().is_some_and(|before| match before.gap {
            None => before.result.is_err(),
            Some(Gap::Skipped) => before.failed_before,
            Some(Gap::Postponed) => false,
        });
        Self {
            run,
            at,
            result,
            known_before: before.and_then(|before| before.result.ok().or(before.known_before)),
            failed_before,
            gap: None,
        }
    }

    fn is_clean(&self) -> bool {
        self.result.as_ref().is_ok_and(Findings::is_clean)
    }

    /// The run that checked, unless the check could not start.
    pub fn checked_by(&self) -> Option<RunId> {
        (self.gap != Some(Gap::Skipped)).then_some(self.run)
    }

    /// Returns the notification triggers and titles for new findings.
    pub(crate) fn notification_triggers(&self) -> Vec<(&'static str, &'static str)> {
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
    fn finding_notifies_once_across_failed_checks() {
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
            assert_eq!(
                assessment.notification_triggers().first().map(|(trigger, _)| *trigger),
                expected,
                "check {index}"
            );
            last = Some(assessment);
        }
    }
}
