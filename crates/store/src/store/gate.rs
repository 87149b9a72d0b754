//! Supplies [`lifecycle::gate`] with stored facts, and maintains the baseline that it reads.

use std::collections::HashMap;

use lifecycle::baseline::{ApplyEffect, Baseline, Basis};
use lifecycle::consent::Decision;
use lifecycle::controls::Controls;
use lifecycle::gate::{self, Approval, Denied, Permit};
use lifecycle::id::{RunId, StateVersionId, WorkspaceId};
use lifecycle::pause::PauseReason;
use lifecycle::{ApplyOutcome, Event, Rule, State, inputs};

use super::{Change, Records, Store};
use crate::consent_inputs::Lapses;
use crate::db::Db;
use crate::record::{Actor, Lock, Run, RunEvent, RunUpdate, Tracked};
use crate::transition::{self, Success};
use crate::{Error, Standing, sql};

impl Records {
    /// Returns the baseline that the workspace's earlier runs established.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the workspace does not exist.
    pub async fn baseline(&self, workspace: WorkspaceId) -> Result<Baseline, Error> {
        sql::baselines::of(&mut self.reader().await?, workspace).await
    }

    /// Returns the baseline of each workspace, omitting unknown IDs.
    pub async fn baselines(
        &self,
        workspaces: &[WorkspaceId],
    ) -> Result<HashMap<WorkspaceId, Standing>, Error> {
        let mut found = HashMap::new();
        for batch in workspaces.chunks(500) {
            let rows = sql::baselines::rows(&mut self.reader().await?, batch, None).await?;
            found.extend(rows.into_iter().map(|row| (row.id, row)));
        }
        Ok(found)
    }

    /// Like [`Self::baselines`], with each workspace's progress record of one kind, in the same query.
    pub async fn baselines_with<T: Tracked>(
        &self,
        workspaces: &[WorkspaceId],
    ) -> Result<Vec<(WorkspaceId, Option<StateVersionId>, Baseline, Option<T>)>, Error> {
        let mut found = Vec::new();
        for batch in workspaces.chunks(500) {
            for row in sql::baselines::rows(&mut self.reader().await?, batch, Some(T::KIND)).await? {
                let tracked = row.tracked.and_then(|data| sql::tracked::decode(&row.id.to_string(), &data));
                found.push((row.id, row.state, row.baseline, tracked));
            }
        }
        Ok(found)
    }

    /// Why the run's plan could not be applied now, even with a confirmation. Rules and freezes bind only its launch.
    pub async fn apply_denied(&self, run: &Run) -> Result<Option<Denied>, Error> {
        Ok(check(&mut self.snapshot().await?, run, Approval::Confirmed, &Controls::default()).await?.err())
    }
}

impl Store {
    /// Fills in what the workspace's baseline does not know yet.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the workspace does not exist.
    pub async fn initialize_baseline(&self, workspace: WorkspaceId, basis: Basis) -> Result<(), Error> {
        self.write_in(workspace, move |tx| {
            Box::pin(async move {
                let mut baseline = sql::baselines::of(tx.sql(), workspace).await?;
                baseline.initialize(&basis);
                sql::baselines::set(tx.sql(), workspace, &baseline).await
            })
        })
        .await
    }

    /// Records that an apply's result arrived after its run had ended. This outdates every existing plan of the workspace, and
    /// locks it unless a user has.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the record does not exist.
    pub async fn record_late_apply(&self, run: RunId, lock: Lock) -> Result<(), Error> {
        self.write(Lapses::AsFound, move |tx| {
            Box::pin(async move {
                let id = sql::repair::workspace_of(tx.sql(), run).await?;
                let mut baseline = sql::baselines::of(tx.sql(), id).await?;
                baseline.record_apply(None, &ApplyEffect::default(), started_runs(tx.sql(), id, run).await?);
                baseline.rollout.outputs_changed_at = Some(lock.at);
                sql::baselines::set(tx.sql(), id, &baseline).await?;
                super::pauses::start(tx, id, PauseReason::of_incomplete_apply(Some(run), lock.at)).await?;
                if sql::workspaces::by_id(tx.sql(), id).await?.lock.is_none_or(|held| held.by == Lock::DAEMON)
                {
                    sql::workspaces::set_lock(tx.sql(), id, Some(&lock), lock.at).await?;
                }
                tx.changed(Change::Workspace { id });
                Ok(())
            })
        })
        .await
    }
}

/// Determines how the run's apply was approved.
pub(super) fn approval<'a>(run: &Run, auto_apply: &'a Decision) -> Approval<'a> {
    static OFF: Decision = Decision::OFF;
    match auto_apply {
        _ if run.confirmed_by.is_some() || run.timestamps.contains_key("confirmed-at") => Approval::Confirmed,
        // No decision can authorize a run that was queued without consent.
        Decision::Allowed if !run.facts.can_be_auto_applied() => Approval::Automatic(&OFF),
        decision => Approval::Automatic(decision),
    }
}

pub(super) async fn check(
    db: &mut Db,
    run: &Run,
    approval: Approval<'_>,
    controls: &Controls,
) -> Result<Result<Permit, Denied>, Error> {
    let workspace = sql::workspaces::by_id(db, run.workspace).await?;
    let state = workspace.current_state_version;
    let mut versions = HashMap::new();
    for batch in run.inputs().chunks(500) {
        let ids: Vec<_> = batch.iter().map(|input| input.workspace).collect();
        let rows = sql::baselines::rows(db, &ids, None).await?;
        versions.extend(rows.iter().map(|row| (row.id, row.baseline.rollout.outputs_changed_at)));
    }
    let changed_input =
        inputs::first_changed(run.inputs(), |id| versions.get(&id).copied()).map(|input| input.name.as_str());
    Ok(gate::check(
        gate::Plan {
            run: run.id,
            state: run.planned_on(state),
            basis: run.basis(),
            profile: &run.profile(run.basis()),
            changed_input,
            approval,
            approvals: run.approvals(),
        },
        gate::Workspace {
            state,
            baseline: &sql::baselines::of(db, run.workspace).await?,
            lock: workspace.lock_for(run).map(|lock| lock.reason.as_str()),
            pause: &sql::pauses::reasons_of(db, run.workspace).await?,
            controls,
        },
    ))
}

/// The event that replaces a denied launch. Waiting instead would hold the workspace, and block the repair of its state.
pub(super) fn cancel(launch: RunEvent, denied: &Denied) -> RunEvent {
    let why = Some(format!("the plan was not applied: {denied}"));
    let update = RunUpdate { failure: why.clone().map(Into::into), ..RunUpdate::default() };
    RunEvent { event: Event::Cancel, by: Actor::System, why, update, ..launch }
}

/// Updates the baseline at the end of a plan or an apply. `run` is the record after the event.
pub(super) async fn update_baseline(
    db: &mut Db,
    run: &Run,
    rule: Rule,
    happened: &RunEvent,
) -> Result<(), Error> {
    if !matches!(happened.event, Event::PlanEnded { .. } | Event::ApplyEnded(_)) {
        return Ok(());
    }
    let before = sql::baselines::of(db, run.workspace).await?;
    let (mut baseline, effect) = (before.clone(), happened.update.apply.as_ref());
    if let Some(basis) = run.basis().filter(|basis| effect.is_some() || basis.state.has_resources) {
        baseline.initialize(basis);
    }
    match transition::success(run, rule, &baseline) {
        Some(Success::NoChanges) => baseline.accept_empty(run.basis()),
        Some(Success::Applied) => baseline.accept(run.basis()),
        None => {}
    }
    baseline.has_accepted_plan |= is_empty_preview(run);
    if let Some(effect) = effect {
        let has_succeeded = happened.event == Event::ApplyEnded(ApplyOutcome::Succeeded);
        if run.options.state_edit.is_some() {
            baseline.rollout.last_repair = Some(run.id);
        } else {
            (baseline.rollout.last_apply, baseline.rollout.last_repair) = (Some(run.id), None);
        }
        // A failed apply may have written some of them.
        if run.plan_facts().is_none_or(lifecycle::PlanFacts::may_change_outputs) {
            baseline.rollout.outputs_changed_at = Some(happened.at);
        }
        // A smoke test is expected to fail after a destroy, and a targeted apply does not show that it passes.
        if has_succeeded && !run.facts.destroy && (run.has_failed_hook() || !run.is_partial()) {
            baseline.rollout.record_hooks(run.ordered(), !run.has_failed_hook());
        }
        baseline.record_apply(run.basis(), effect, started_runs(db, run.workspace, run.id).await?);
    }
    if baseline != before {
        sql::baselines::set(db, run.workspace, &baseline).await?;
    }
    Ok(())
}

/// Whether a plan-only run found that the whole configuration matches the state, as after a correct migration. That counts as the
/// workspace's first plan, but ends no pause.
fn is_empty_preview(run: &Run) -> bool {
    let is_merged = run.options.commit.as_ref().is_none_or(|commit| !commit.is_unmerged());
    let is_whole = !run.facts.destroy && !run.is_partial();
    run.state == State::NoChanges
        && run.facts.plan_only
        && run.facts.queued_with_apply_right
        && is_merged
        && is_whole
}

async fn started_runs(db: &mut Db, workspace: WorkspaceId, except: RunId) -> Result<Vec<RunId>, Error> {
    let mut runs = sql::runs::unfinished_except(db, workspace, State::Pending).await?;
    runs.retain(|run| *run != except);
    Ok(runs)
}
