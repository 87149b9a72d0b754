//! Starts and ends pauses, in the transaction of the event that causes it. [`lifecycle::pause`] decides.

use std::collections::{HashMap, HashSet};

use jiff::Timestamp;
use lifecycle::baseline::{ApplyEffect, Hazard};
use lifecycle::confirmation::Reason;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::pause::{EndedApply, Pause, PauseReason, Purpose, Scope};
use lifecycle::{Event, Rule, State};

use super::{Records, Store};
use crate::consent_inputs::Lapses;
use crate::record::{Intent, Run, RunEvent};
use crate::transition::{self, Success};
use crate::writer::Tx;
use crate::{Change, Error, Extent, sql};

/// What a workspace is to [receive](Pause::receive) from its upstream workspaces.
#[derive(Debug, Clone)]
pub struct Spread {
    /// The workspace.
    pub workspace: WorkspaceId,
    /// The reasons that spread, of all of its upstream workspaces.
    pub upstream: Vec<(WorkspaceId, PauseReason)>,
    /// Whether it is behind its branch, or has a plan with changes.
    pub has_something_to_apply: bool,
}

impl Records {
    /// The reasons of those of the workspaces that are paused, oldest first.
    pub async fn pause_reasons(
        &self,
        workspaces: &[WorkspaceId],
    ) -> Result<HashMap<WorkspaceId, Vec<PauseReason>>, Error> {
        let mut found = HashMap::<_, Vec<_>>::new();
        for batch in workspaces.chunks(500) {
            for (workspace, reason) in sql::pauses::reasons(&mut self.reader().await?, batch).await? {
                found.entry(workspace).or_default().push(reason);
            }
        }
        Ok(found)
    }

    /// The reasons of one workspace's pause, oldest first.
    pub async fn pause_reasons_of(&self, workspace: WorkspaceId) -> Result<Vec<PauseReason>, Error> {
        sql::pauses::reasons_of(&mut self.reader().await?, workspace).await
    }

    /// The workspaces that have a reason which spreads downstream.
    pub async fn spreading_pauses(&self) -> Result<Vec<WorkspaceId>, Error> {
        sql::pauses::spreading(&mut self.reader().await?).await
    }

    /// The pauses of these workspaces, with what they have received. An empty one may be omitted.
    pub async fn pauses(&self, workspaces: &[WorkspaceId]) -> Result<HashMap<WorkspaceId, Pause>, Error> {
        let mut found = HashMap::new();
        for batch in workspaces.chunks(500) {
            found.extend(sql::pauses::of_all(&mut self.snapshot().await?, batch).await?);
        }
        Ok(found)
    }

    /// Those of the runs whose code may still be applied unattended, by themselves or by a later run.
    pub async fn undecided_runs(&self, runs: &[&Run]) -> Result<HashSet<RunId>, Error> {
        let is_unapplied = |run: &Run| {
            !(matches!(run.state, State::Applied | State::NoChanges)
                || lifecycle::queue::is_applying(run.state))
        };
        let is_of_code = |run: &Run| !run.facts.plan_only && run.purpose() == Purpose::Code;
        let open = Vec::from_iter(runs.iter().filter(|run| is_of_code(run) && is_unapplied(run)));
        let ids = Vec::from_iter(HashSet::<_>::from_iter(open.iter().map(|run| run.workspace)));
        let reasons = self.pause_reasons(&ids).await?;
        let standings = self.baselines(&ids).await?;
        let is_undecided = |run: &Run| {
            let mut reasons = reasons.get(&run.workspace).into_iter().flatten();
            let applied = standings.get(&run.workspace).and_then(|one| one.baseline.applied.as_ref());
            // The reasons that a failed apply starts have no change.
            let is_stop = |reason: &PauseReason| !run.has_launched_apply() || reason.change.is_some();
            !reasons.any(|reason| reason.run == Some(run.id) && is_stop(reason))
                && applied.is_none_or(|applied| applied.seq < run.seq)
        };
        Ok(open.into_iter().filter(|run| is_undecided(run)).map(|run| run.id).collect())
    }
}

impl Store {
    /// Adds a reason to the workspace's pause.
    pub async fn pause(&self, workspace: WorkspaceId, reason: PauseReason) -> Result<(), Error> {
        self.write(Lapses::AsFound, move |tx| {
            Box::pin(async move {
                tx.invalidate_only(workspace);
                start(tx, workspace, reason).await
            })
        })
        .await
    }

    /// Ends the workspace's pause, and returns its reasons. The plans that they have held go on waiting.
    pub async fn resume(&self, workspace: WorkspaceId) -> Result<Vec<PauseReason>, Error> {
        self.write(Lapses::AsFound, move |tx| {
            Box::pin(async move {
                tx.invalidate_only(workspace);
                let ended = change(tx, workspace, Pause::resume).await?;
                for mut run in sql::runs::unfinished_in(tx.sql(), &[workspace]).await? {
                    if keep_with_plan(&mut run, &ended)
                        && let Some(plan) = &run.plan
                    {
                        tx.changed(Change::Run { workspace, run: run.id });
                        sql::runs::set_plan(tx.sql(), run.id, plan).await?;
                    }
                }
                Ok(ended)
            })
        })
        .await
    }

    /// Copies reasons from upstream workspaces.
    pub async fn spread_pauses(&self, all: Vec<Spread>) -> Result<(), Error> {
        self.write(Lapses::AsFound, move |tx| {
            Box::pin(async move {
                let existing = HashSet::<_>::from_iter(sql::workspaces::ids(tx.sql()).await?);
                for one in all.into_iter().filter(|one| existing.contains(&one.workspace)) {
                    change(tx, one.workspace, |pause| {
                        pause.receive(&one.upstream, one.has_something_to_apply)
                    })
                    .await?;
                }
                Ok(())
            })
        })
        .await
    }

    /// Pauses these workspaces, or else all: their states lack whatever was applied after the backup.
    pub async fn pause_restored(&self, only: Option<Vec<WorkspaceId>>, at: Timestamp) -> Result<(), Error> {
        self.write(Lapses::AsFound, move |tx| {
            Box::pin(async move {
                let existing = sql::workspaces::ids(tx.sql()).await?;
                let only = only.map(HashSet::<WorkspaceId>::from_iter);
                for id in existing.into_iter().filter(|id| only.as_ref().is_none_or(|only| only.contains(id)))
                {
                    start(tx, id, PauseReason::of_restore(at)).await?;
                }
                Ok(())
            })
        })
        .await
    }
}

/// Records the reasons with a plan that has not been applied, as if it had been made under them. Returns whether it has one.
fn keep_with_plan(run: &mut Run, reasons: &[PauseReason]) -> bool {
    let is_unapplied = !(run.facts.plan_only || run.has_launched_apply() || reasons.is_empty());
    let Some(basis) = run.plan.as_mut().and_then(|plan| plan.basis.as_mut()).filter(|_| is_unapplied) else {
        return false;
    };
    basis.pause.retain(|known| reasons.iter().all(|reason| reason.key != known.key));
    basis.pause.extend_from_slice(reasons);
    true
}

/// Lets a plan that the daemon ends show whether a pause has held it, because the run that repeats it must then wait too.
pub(super) async fn keep_with_dropped(tx: &mut Tx, run: &mut Run, happened: &RunEvent) -> Result<(), Error> {
    if run.plan.is_some() && run.was_dropped() && happened.by.user().is_none() {
        let reasons = sql::pauses::reasons_of(tx.sql(), run.workspace).await?;
        keep_with_plan(run, &reasons);
    }
    Ok(())
}

/// `run` is the record after the event. Call it before the baseline is updated.
pub(super) async fn update(tx: &mut Tx, run: &Run, rule: Rule, happened: &RunEvent) -> Result<(), Error> {
    if run.facts.plan_only {
        return Ok(());
    }
    match (happened.event, happened.by.user()) {
        (Event::Discard | Event::Cancel, Some(by)) => {
            stop(tx, run, happened.update.intent, by, happened.at).await
        }
        // Its creator may only plan, or someone has resumed the workspace since it was queued.
        (Event::Launch, _) if run.has_launched_apply() => {
            let by = run.confirmed_by.as_ref().unwrap_or(&run.created_by);
            begin_remedy(tx, run, by, happened.at).await
        }
        _ if happened.update.apply.is_some() || matches!(rule, Rule::PlanEmpty | Rule::ApplySucceeded) => {
            conclude(tx, run, rule, happened.update.apply.as_ref(), happened.at).await
        }
        _ => Ok(()),
    }
}

async fn conclude(
    tx: &mut Tx,
    run: &Run,
    rule: Rule,
    effect: Option<&ApplyEffect>,
    at: Timestamp,
) -> Result<(), Error> {
    let baseline = sql::baselines::of(tx.sql(), run.workspace).await?;
    let success = transition::success(run, rule, &baseline);
    let profile = run.profile(run.basis());
    let was_confirmed = |reason: &PauseReason| {
        let warning = Reason::paused(reason);
        success == Some(Success::Applied)
            && run.approvals().confirmations.iter().any(|one| one.covers(&warning))
    };
    // The state may now mix the old and the new, so going back needs a confirmation too.
    let is_of_change = baseline.hazards(run.basis()).any(|hazard| hazard != Hazard::TeamValuesChanged);
    let apply = effect.map(|effect| EndedApply {
        confirmer: run.confirmed_by.as_deref(),
        is_complete: effect.is_complete,
        is_partial_change: success.is_none() && is_of_change,
        at,
    });
    change(tx, run.workspace, |pause| {
        if success.is_some() {
            pause.settle(&profile, run.basis().map_or(&[], |basis| &basis.pause), was_confirmed);
        }
        for reason in apply.into_iter().flat_map(|apply| PauseReason::of_apply(&profile, apply)) {
            pause.start(reason);
        }
    })
    .await
}

/// Pauses the workspace of an undo or a repair. Does nothing for another run.
pub(super) async fn begin_remedy(tx: &mut Tx, run: &Run, by: &str, at: Timestamp) -> Result<(), Error> {
    let undone = match &run.options.undoes {
        Some(undoes) => sql::runs::by_ids(tx.sql(), &[undoes.run]).await?.pop(),
        None => None,
    };
    let title = undone.as_ref().map(Run::title).unwrap_or_default();
    match PauseReason::of_remedy(&run.profile(None), &title, by, at).filter(|_| !run.facts.plan_only) {
        Some(reason) => start(tx, run.workspace, reason).await,
        None => Ok(()),
    }
}

async fn stop(tx: &mut Tx, run: &Run, intent: Intent, by: &str, at: Timestamp) -> Result<(), Error> {
    let reason = match intent {
        Intent::Refusal => PauseReason::of_stop(&run.profile(None), by, at),
        Intent::Undo(change) => PauseReason::of_undo(run.id, &run.title(), Some(change), by, at),
        Intent::Displacement => return Ok(()),
    };
    start(tx, run.workspace, reason).await
}

/// Makes a [`RunWrite::Refusal`](crate::RunWrite::Refusal).
pub(super) async fn refuse(
    tx: &mut Tx,
    id: RunId,
    intent: Intent,
    by: &str,
    at: Timestamp,
) -> Result<Run, Error> {
    let run = sql::runs::by_id(tx.sql(), id).await?;
    tx.invalidate_only(run.workspace);
    if !run.facts.plan_only {
        stop(tx, &run, intent, by, at).await?;
    }
    Ok(run)
}

pub(super) async fn start(tx: &mut Tx, id: WorkspaceId, reason: PauseReason) -> Result<(), Error> {
    // The store does not know which workspaces are downstream, so every launch must look again.
    if reason.scope == Scope::Downstream {
        tx.affects_consent(Extent::All);
    }
    change(tx, id, |pause| pause.start(reason)).await
}

async fn change<T>(tx: &mut Tx, id: WorkspaceId, edit: impl FnOnce(&mut Pause) -> T) -> Result<T, Error> {
    let before = sql::pauses::of_all(tx.sql(), &[id]).await?.remove(&id).unwrap_or_default();
    let mut pause = before.clone();
    let result = edit(&mut pause);
    if pause != before {
        tx.affects_consent(Extent::Workspace(id));
        tx.changed(Change::Workspace { id });
        sql::pauses::set(tx.sql(), id, &pause).await?;
    }
    Ok(result)
}
