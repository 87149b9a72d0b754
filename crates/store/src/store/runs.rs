//! Creates runs, records their events, and lists them.

use std::collections::{HashMap, HashSet};

use jiff::Timestamp;
use lifecycle::access::DAEMON;
use lifecycle::confirmation::Reason;
use lifecycle::gate::{Approval, Denied, Permit};
use lifecycle::id::{RunEventId, RunId, WorkspaceId};
use lifecycle::job::JobState;
use lifecycle::org_queue::Waiting;
use lifecycle::readiness::Stall;
use lifecycle::{Event, Rule, Stage, State, queue};

use super::{Change, Records, Store, controls, gate, pauses, rollout};
use crate::consent_inputs::Lapses;
use crate::record::{
    Actor, AuditEvent, ChosenPool, JournalEntry, Launch, NewRun, Page, PageRequest, Run, RunEvent, RunFilter,
    RunUpdate, RunWrite, Slice, TrackedWrite,
};
use crate::writer::{Job, Tx};
use crate::{Error, RecordError, audit_scope, sql, transition};

impl Store {
    /// Queues a run, and writes its first journal entry.
    ///
    /// # Errors
    /// [`Error::NotFound`] or [`Error::WorkspaceRemoved`] for its workspace; [`Error::Refused`] for another workspace's
    /// configuration version; [`Error::Exists`] for a duplicate ID.
    pub async fn create_run(&self, new: NewRun) -> Result<Run, Error> {
        self.create_tracked_run(new, Vec::new()).await
    }

    /// Queues a run and writes its progress records, in one transaction.
    ///
    /// # Errors
    /// See [`create_run`](Self::create_run).
    pub async fn create_tracked_run(&self, new: NewRun, progress: Vec<TrackedWrite>) -> Result<Run, Error> {
        self.write(Lapses::AsFound, move |tx| Box::pin(create(tx, new, progress))).await
    }

    /// Records a run event. [`lifecycle::step`](fn@lifecycle::step) computes the new state inside the transaction, so
    /// it never sees stale data. The run and its journal change atomically.
    ///
    /// A start is also checked against the queue and the workspace's lock. A confirmation must pass
    /// [`lifecycle::gate`]. The launch of an apply is illegal here; see [`launch`](Self::launch).
    ///
    /// # Errors
    /// Nothing is changed on any [`RecordError`].
    pub async fn record(&self, happened: RunEvent) -> Result<Run, RecordError> {
        self.record_in(None, happened).await
    }

    /// Like [`record`](Self::record), but only if the run is still in the state `decided_in`. Permission to cancel a
    /// plan, for example, does not cover an apply.
    ///
    /// # Errors
    /// [`RecordError::StateChanged`] if the state has changed.
    pub async fn record_in(&self, decided_in: Option<State>, happened: RunEvent) -> Result<Run, RecordError> {
        self.write(Lapses::AsFound, move |tx| Box::pin(record(tx, decided_in, happened))).await
    }

    /// Makes all of these writes or none, and returns the run after each.
    ///
    /// # Errors
    /// [`RecordError::StateChanged`] if a run has left the state in which its write was decided, or a change of its
    /// record is impossible. Otherwise as [`record`](Self::record).
    pub async fn record_together(&self, writes: Vec<RunWrite>) -> Result<Vec<Run>, RecordError> {
        self.write(Lapses::AsFound, move |tx| {
            Box::pin(async move {
                let mut runs = Vec::with_capacity(writes.len());
                for write in writes {
                    runs.push(make(tx, write).await?);
                }
                if runs.iter().any(|run| run.workspace != runs[0].workspace) {
                    tx.invalidate_all();
                }
                Ok(runs)
            })
        })
        .await
    }

    /// Launches a run's queued stage. An apply must pass [`lifecycle::gate`]. If it is denied, the run is canceled instead, unless
    /// it only has to wait.
    ///
    /// # Errors
    /// [`RecordError::Outdated`] if its consent must be checked again, and as [`record`](Self::record).
    pub async fn launch(&self, checked: Launch) -> Result<Run, RecordError> {
        self.write(Lapses::AsFound, move |tx| Box::pin(launch(tx, checked))).await
    }

    /// Moves a run to another agent pool, or to the daemon, unless its plan has started or is claimed. `fetches` replaces that fact.
    pub async fn reassign(&self, run: RunId, pool: Option<ChosenPool>, fetches: bool) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                let mut run = sql::runs::by_id(tx.sql(), run).await?;
                tx.invalidate_only(run.workspace);
                let job = sql::jobs::of(tx.sql(), run.id, Stage::Plan).await?;
                let is_unclaimed = job.is_none_or(|record| record.job.state == JobState::Offered);
                if run.state != State::Pending
                    && !(run.entry().awaits_agent() == Some(Stage::Plan) && is_unclaimed)
                {
                    return Ok(());
                }
                sql::jobs::remove(tx.sql(), run.id).await?;
                run.facts.on_agent = pool.is_some();
                run.facts.fetches = fetches;
                run.options.agent_pool = pool.map(Box::new);
                tx.changed(Change::Run { workspace: run.workspace, run: run.id });
                sql::runs::reassign(tx.sql(), &run).await
            })
        })
        .await
    }

    /// Sets [`Run::stall`], unless the run has ended.
    pub async fn set_stall(&self, run: &Run, stall: Option<Stall>) -> Result<(), Error> {
        let (workspace, run) = (run.workspace, run.id);
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                tx.invalidate_only(workspace);
                tx.changed(Change::Run { workspace, run });
                sql::runs::set_stall(tx.sql(), run, stall.as_ref()).await
            })
        })
        .await
    }

    /// Repairs a run by resetting its unreadable columns (see [`Run::damaged`]). Intact and finished runs are
    /// unchanged.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the run does not exist.
    pub async fn repair_run(&self, run: RunId, now: Timestamp) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                let workspace = sql::repair::workspace_of(tx.sql(), run).await?;
                sql::repair::repair(tx.sql(), run, now).await?;
                tx.changed(Change::Run { workspace, run });
                Ok(())
            })
        })
        .await
    }
}

async fn create(tx: &mut Tx, new: NewRun, progress: Vec<TrackedWrite>) -> Result<Run, Error> {
    let workspace = sql::workspaces::by_id(tx.sql(), new.workspace).await?;
    if workspace.removed_at.is_some()
        && !(new.facts.may_follow_removal() && workspace.origin == crate::Origin::ConfigFile)
    {
        return Err(Error::WorkspaceRemoved(workspace.name));
    }
    if let Some(configuration) = new.configuration_version
        && sql::configurations::by_id(tx.sql(), configuration).await?.workspace != workspace.id
    {
        return Err(Error::Refused(format!("{configuration} belongs to another workspace")));
    }
    let run = sql::runs::insert(tx.sql(), &transition::queued(new)).await?;
    tx.involves(run.id);
    super::tracked::write(tx, &progress).await?;
    let by = Actor::User(run.created_by.clone());
    sql::journal::insert(tx.sql(), &run, by, None, None, None).await?;
    sql::workspaces::set_current_run(tx.sql(), run.workspace).await?;
    if run.facts.queued_with_apply_right && run.created_by != DAEMON {
        pauses::begin_remedy(tx, &run, &run.created_by, run.created_at).await?;
    }
    tx.invalidate_only(run.workspace);
    tx.changed(Change::Run { workspace: run.workspace, run: run.id });
    Ok(run)
}

fn make(tx: &mut Tx, write: RunWrite) -> Job<'_, Result<Run, RecordError>> {
    Box::pin(async move {
        Ok(match write {
            RunWrite::Event { decided_in, happened } => record(tx, decided_in, *happened).await?,
            RunWrite::Record { run, decided_in, changes, notes } => {
                controls::change_record(tx, run, decided_in, &changes, &notes).await?
            }
            RunWrite::Waive(waiver, waived) => controls::waive(tx, waiver, &waived).await?,
            RunWrite::Create(new, progress) => create(tx, *new, progress).await?,
            RunWrite::Refusal { run, intent, by, at } => pauses::refuse(tx, run, intent, &by, at).await?,
            RunWrite::Audited(mut event, write) => {
                if matches!(*write, RunWrite::Refusal { .. }) {
                    "run.flag".clone_into(&mut event.action);
                }
                let run = make(tx, *write).await?;
                audit_scope::store_for_part(tx, *event).await?;
                run
            }
        })
    })
}

/// Launches a stage within a write.
pub(super) async fn launch(tx: &mut Tx, checked: Launch) -> Result<Run, RecordError> {
    let Launch { run, checked_at, auto_apply, controls, why, at } = checked;
    let update = RunUpdate::default();
    let happened =
        RunEvent { run, event: Event::Launch, auto_apply, controls, by: Actor::System, why, at, update };
    let run = sql::runs::by_id(tx.sql(), run).await?;
    if !transition::launches_apply(run.state, Event::Launch) {
        return change(tx, run, happened, None).await;
    }
    if !tx.is_consent_unchanged(run.workspace, checked_at) {
        return Err(RecordError::Outdated(run.id));
    }
    let controls = controls::with_freezes(tx.sql(), &run, &happened).await?;
    let (happened, permit) =
        match gate::check(tx.sql(), &run, gate::approval(&run, &happened.auto_apply), &controls).await? {
            Ok(permit) => {
                let is_confirmed = matches!(gate::approval(&run, &happened.auto_apply), Approval::Confirmed);
                audit_scope::store_for_part(tx, AuditEvent::of_apply(&run, is_confirmed)).await?;
                (happened, Some(permit))
            }
            Err(held @ (Denied::Frozen(_) | Denied::Held(_))) => {
                return Err(RecordError::Held(held.to_string()));
            }
            Err(denied) => (gate::cancel(happened, &denied), None),
        };
    change(tx, run, happened, permit).await
}

/// Records an event within a write.
pub(super) async fn record(
    tx: &mut Tx,
    decided_in: Option<State>,
    happened: RunEvent,
) -> Result<Run, RecordError> {
    let run = sql::runs::by_id(tx.sql(), happened.run).await?;
    if decided_in.is_some_and(|state| state != run.state) {
        return Err(RecordError::StateChanged(run.id));
    }
    change(tx, run, happened, None).await
}

async fn change(
    tx: &mut Tx,
    run: Run,
    happened: RunEvent,
    permit: Option<Permit>,
) -> Result<Run, RecordError> {
    let from = run.state;
    let is_progress = matches!(happened.event, Event::Start | Event::Confirm | Event::Launch);
    let is_launch = transition::launches_apply(from, happened.event);
    let (mut run, rule) = transition::after(run, &happened, permit)?;
    controls::decide(tx, &mut run, &happened.update.approvals, &happened.update.notes).await?;
    if let Some(plan) = run.plan.as_mut().filter(|_| is_launch) {
        plan.approvals.settle(&happened.controls.requirements);
        if let Some(basis) = &mut plan.basis {
            basis.has_newer_commit =
                happened.controls.warnings.iter().any(|one| matches!(one, Reason::NewerCommit(_)));
        }
    }
    if is_progress && let Some(reason) = sql::workspaces::by_id(tx.sql(), run.workspace).await?.hold_reason()
    {
        return Err(RecordError::Held(reason.to_owned()));
    }
    if rule == Rule::Started {
        let entries = sql::runs::queue(tx.sql(), run.workspace).await?;
        let locked = sql::workspaces::by_id(tx.sql(), run.workspace).await?.lock_for(&run).is_some();
        if !queue::startable(&entries, locked).contains(&run.id) {
            return Err(RecordError::NotNextInQueue(run.id));
        }
    }
    if rule == Rule::SavedPlanConfirmed {
        let entries = sql::runs::queue(tx.sql(), run.workspace).await?;
        let locked = sql::workspaces::by_id(tx.sql(), run.workspace).await?.lock.is_some();
        if !queue::can_apply_saved_plan(&entries, locked) {
            return Err(RecordError::WorkspaceInUse(run.id));
        }
        sql::runs::enters_queue(tx.sql(), run.id).await?;
    }
    if transition::is_confirmation(run.state, rule) {
        let controls = controls::with_freezes(tx.sql(), &run, &happened).await?;
        gate::check(tx.sql(), &run, Approval::Confirmed, &controls)
            .await?
            .map_err(|denied| RecordError::Denied(run.id, denied))?;
    }
    Box::pin(pauses::keep_with_dropped(tx, &mut run, &happened)).await?;
    sql::runs::update(tx.sql(), &run).await?;
    // most events change only the state
    if happened.update != RunUpdate::default() {
        sql::blob_refs::refresh(tx.sql(), sql::blob_refs::Holder::Run, run.id.to_string()).await?;
    }
    Box::pin(pauses::update(tx, &run, rule, &happened)).await?;
    gate::update_baseline(tx.sql(), &run, rule, &happened).await?;
    rollout::update(tx, &run, &happened).await?;
    // No other transition changes the workspace's current run.
    if matches!(rule, Rule::Started | Rule::SavedPlanConfirmed) || run.state.is_final() {
        sql::workspaces::set_current_run(tx.sql(), run.workspace).await?;
    }
    let RunEvent { by, why, .. } = happened;
    if let (Some(version), Some(verdict)) = (run.configuration_version, transition::verdict(&run, rule)) {
        let principal = by.user().unwrap_or(&run.created_by);
        sql::configurations::set_verdict(tx.sql(), version, verdict, principal).await?;
    }
    sql::journal::insert(tx.sql(), &run, by, Some(from), Some(rule), why).await?;
    if is_launch {
        Box::pin(sql::applies::record_launch(tx.sql(), &run)).await?;
    } else if run.state.is_final() && from.stage() == Stage::Apply {
        sql::applies::record_end(tx.sql(), &run).await?;
    }
    tx.invalidate_only(run.workspace);
    tx.changed(Change::Run { workspace: run.workspace, run: run.id });
    Ok(run)
}

impl Records {
    /// The run with this ID.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the record does not exist.
    pub async fn run(&self, id: RunId) -> Result<Run, Error> {
        sql::runs::by_id(&mut self.reader().await?, id).await
    }

    /// Returns a page of the runs that match the filter, newest first.
    pub async fn runs(&self, filter: &RunFilter, page: PageRequest) -> Result<Page<Run>, Error> {
        sql::runs::page(&mut self.snapshot().await?, filter, page).await
    }

    /// Like [`Self::runs`], but omits the total, whose cost grows with the run history.
    pub async fn newest_runs(&self, filter: &RunFilter, page: PageRequest) -> Result<Slice<Run>, Error> {
        sql::runs::slice(&mut self.snapshot().await?, filter, page).await
    }

    /// Returns up to `limit` runs that were queued after this one in its workspace, oldest first, without drift checks.
    pub async fn runs_after(&self, run: &Run, limit: u32) -> Result<Vec<Run>, Error> {
        sql::runs::later(&mut self.reader().await?, run, limit).await
    }

    /// Returns the workspace's unfinished runs, in queue order.
    pub async fn queue(&self, workspace: WorkspaceId) -> Result<Vec<queue::Entry>, Error> {
        sql::runs::queue(&mut self.reader().await?, workspace).await
    }

    /// Like [`Self::queue`] for several workspaces, but omits damaged runs.
    pub async fn queues(&self, workspaces: &[WorkspaceId]) -> Result<Vec<Waiting>, Error> {
        let mut all = Vec::new();
        for batch in workspaces.chunks(500) {
            all.extend(sql::runs::waiting(&mut self.reader().await?, Some(batch)).await?);
        }
        Ok(all)
    }

    /// Returns a run's workspace, even if its other columns are damaged.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the run does not exist.
    pub async fn workspace_of_run(&self, run: RunId) -> Result<WorkspaceId, Error> {
        sql::repair::workspace_of(&mut self.reader().await?, run).await
    }

    /// Whether the run exists, even if it is damaged.
    pub async fn has_run(&self, run: RunId) -> Result<bool, Error> {
        match self.workspace_of_run(run).await {
            Ok(_) => Ok(true),
            Err(Error::NotFound(_)) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Returns all unfinished runs in queue order, skipping damaged ones.
    pub async fn non_final_runs(&self) -> Result<Vec<Run>, Error> {
        sql::runs::non_final(&mut self.reader().await?).await
    }

    /// Like [`Self::non_final_runs`], in these workspaces.
    pub async fn non_final_runs_in(&self, workspaces: &[WorkspaceId]) -> Result<Vec<Run>, Error> {
        sql::runs::unfinished_in(&mut self.reader().await?, workspaces).await
    }

    /// Returns the workspaces with unfinished runs, each with a value that changes whenever those runs do. Decodes no run, so
    /// damaged runs count too.
    pub async fn queue_stamps(&self) -> Result<HashMap<WorkspaceId, [i64; 3]>, Error> {
        sql::runs::stamps(&mut self.reader().await?).await
    }

    /// Returns each workspace's current run: the run that holds it, else the first queued run, else the newest finished
    /// run. Plan-only runs are excluded.
    pub async fn current_runs(&self, workspaces: &[WorkspaceId]) -> Result<HashMap<WorkspaceId, Run>, Error> {
        let runs = sql::runs::current_of(&mut self.reader().await?, workspaces).await?;
        Ok(runs.into_iter().map(|run| (run.workspace, run)).collect())
    }

    /// Returns all unfinished runs in queue order, and the locked workspaces, from one snapshot.
    pub async fn waiting(&self) -> Result<(Vec<Waiting>, HashSet<WorkspaceId>), Error> {
        let mut snapshot = self.snapshot().await?;
        let waiting = sql::runs::waiting(&mut snapshot, None).await?;
        Ok((waiting, sql::workspaces::locked(&mut snapshot).await?.into_iter().collect()))
    }

    /// Returns the runs with these IDs, omitting missing and damaged ones.
    pub async fn runs_with(&self, ids: &[RunId]) -> Result<HashMap<RunId, Run>, Error> {
        let mut runs = Vec::new();
        // A statement can bind only so many values.
        for batch in ids.chunks(500) {
            runs.extend(sql::runs::by_ids(&mut self.reader().await?, batch).await?);
        }
        Ok(runs.into_iter().map(|run| (run.id, run)).collect())
    }

    /// Returns the [`Run::version`] of each of these runs that exists.
    pub async fn run_versions(&self, ids: &[RunId]) -> Result<HashMap<RunId, i64>, Error> {
        let mut versions = HashMap::new();
        for batch in ids.chunks(500) {
            versions.extend(sql::runs::versions(&mut self.reader().await?, batch).await?);
        }
        Ok(versions)
    }

    /// Counts runs by state, omitting states without runs.
    pub async fn counts(&self) -> Result<HashMap<State, u64>, Error> {
        sql::runs::counts(&mut self.reader().await?).await
    }

    /// Returns a run's journal, oldest first. It is empty for an unknown run.
    pub async fn journal(&self, run: RunId) -> Result<Vec<JournalEntry>, Error> {
        sql::journal::of_run(&mut self.reader().await?, run).await
    }

    /// Whether the daemon, not a user, discarded or canceled the run before its apply.
    pub async fn was_dropped_by_daemon(&self, run: &Run) -> Result<bool, Error> {
        Ok(run.was_dropped()
            && self.journal(run.id).await?.last().is_some_and(|entry| entry.by == Actor::System))
    }

    /// The entry with this ID.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the record does not exist.
    pub async fn journal_entry(&self, id: RunEventId) -> Result<JournalEntry, Error> {
        sql::journal::by_id(&mut self.reader().await?, id).await
    }

    /// Returns the entries after this [`JournalEntry::seq`], oldest first; 0 starts at the beginning. This lets a
    /// lagging subscriber of [`Records::changes`] catch up.
    pub async fn journal_after(&self, seq: i64, limit: u32) -> Result<Vec<JournalEntry>, Error> {
        sql::journal::after(&mut self.reader().await?, seq, limit).await
    }

    /// The IDs of the journal entries of each of these runs, oldest first.
    pub async fn journal_ids(&self, runs: &[RunId]) -> Result<HashMap<RunId, Vec<RunEventId>>, Error> {
        sql::journal::ids_of_runs(&mut self.reader().await?, runs).await
    }
}
