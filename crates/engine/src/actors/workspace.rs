//! The actor that owns a workspace's queue.

use std::sync::Arc;
use std::time::Duration;

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::gate::Denied;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::{Event, Stage, State, Work, queue, slots};
use ractor::{Actor, ActorProcessingErr, ActorRef, SupervisionEvent};
use store::{RecordError, RunUpdate};

use super::STOP_GRACE;
use super::messages::WorkspacesMessage;
use super::run::{Run, RunMessage};
use crate::actors::supervise::{Children, Exhausted, Policy, Restart};
use crate::context::Context;
use crate::drive::driver::Mode;
use crate::fault;

/// Owns one workspace's queue: starts runs (T1) and spawns an actor for each active run. Lives while the workspace has
/// unfinished runs.
pub(crate) struct Workspace;

pub(crate) struct WorkspaceArguments {
    pub(crate) context: Arc<Context>,
    pub(crate) workspace: WorkspaceId,
    /// Receives the slot demands after each read of the queue.
    pub(crate) supervisor: ActorRef<WorkspacesMessage>,
}

pub(crate) struct WorkspaceState {
    context: Arc<Context>,
    workspace: WorkspaceId,
    supervisor: ActorRef<WorkspacesMessage>,
    runs: Children<RunId, Run>,
}

pub(crate) enum WorkspaceMessage {
    /// Read the queue, and do what is due.
    Reconcile,
    /// These runs have a slot and do not use it yet.
    Granted(Vec<RunId>),
    Restart(Restart<RunId>),
}

impl From<Restart<RunId>> for WorkspaceMessage {
    fn from(restart: Restart<RunId>) -> Self {
        Self::Restart(restart)
    }
}

const POLICY: Policy = Policy {
    max_restarts: 5,
    window: Duration::from_secs(120),
    initial_backoff: Duration::from_millis(100),
    max_backoff: Duration::from_secs(30),
    // A run that keeps crashing its actor ends as errored, and the queue continues.
    exhausted: Exhausted::GiveUp,
};

impl Actor for Workspace {
    type Msg = WorkspaceMessage;
    type State = WorkspaceState;
    type Arguments = WorkspaceArguments;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        arguments: Self::Arguments,
    ) -> Result<WorkspaceState, ActorProcessingErr> {
        let WorkspaceArguments { context, workspace, supervisor } = arguments;
        myself.send_message(WorkspaceMessage::Reconcile)?;
        let of_runs = context.clone();
        let runs = Children::new("run actor", POLICY, move |run: &RunId, given_up: Option<&str>| {
            let last_resort = |reason: &str| Mode::LastResort { reason: reason.to_owned() };
            (Run, (of_runs.clone(), *run, given_up.map_or(Mode::Normal, last_resort)))
        });
        Ok(WorkspaceState { context, workspace, supervisor, runs })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: WorkspaceMessage,
        state: &mut WorkspaceState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            WorkspaceMessage::Reconcile => state.reconcile(&myself).await,
            WorkspaceMessage::Granted(runs) => state.start_granted(&myself, &runs).await,
            WorkspaceMessage::Restart(restart) => state.runs.restart(&myself, restart).await,
        }
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<Self::Msg>,
        event: SupervisionEvent,
        state: &mut WorkspaceState,
    ) -> Result<(), ActorProcessingErr> {
        if state.runs.ended(&myself, &event)?.is_some() {
            // The run has finished, so the next one can start.
            myself.send_message(WorkspaceMessage::Reconcile)?;
        }
        Ok(())
    }

    async fn post_stop(
        &self,
        myself: ActorRef<Self::Msg>,
        _: &mut WorkspaceState,
    ) -> Result<(), ActorProcessingErr> {
        myself.get_cell().stop_children_and_wait(None, Some(STOP_GRACE)).await;
        Ok(())
    }
}

impl WorkspaceState {
    // A root span, so that the work is not attributed to the sender's request.
    #[tracing::instrument(name = "workspace", parent = None, skip_all, fields(workspace = %self.workspace))]
    async fn reconcile(&mut self, myself: &ActorRef<WorkspaceMessage>) -> Result<(), ActorProcessingErr> {
        fault::point(&self.context.data_dir, "workspace-actor");
        let entries = self.context.store.queue(self.workspace).await?;
        for entry in entries.iter().filter(|entry| entry.state != State::Pending) {
            self.wake(myself, entry.run).await?;
        }
        // A run that a user ended has left the queue, but its actor still has to clean up.
        for (_, ended) in self.runs.alive().filter(|(run, _)| entries.iter().all(|entry| entry.run != **run))
        {
            let _ = ended.send_message(RunMessage::Reconcile);
        }
        let workspace = self.context.store.workspace(self.workspace).await?;
        Box::pin(self.context.discard_superseded(self.workspace, &entries)).await?;
        // A lock lets plan-only runs start. A full disk blocks all runs.
        let is_full = self.context.low_space.borrow().is_some();
        let stranded = self.stranded(&workspace, &entries).await?;
        let mut startable = queue::startable(&entries, workspace.lock.is_some());
        startable.retain(|run| !is_full && !stranded.contains(run));
        if let Some(first) = entries.iter().find(|entry| entry.is_ordered && startable.contains(&entry.run))
            && (entries.iter().all(|entry| !entry.priority.is_interactive())
                && self.context.watched.is_recording_wide_push(self.workspace)
                || Box::pin(self.context.hold_or_discard(self.workspace, first.run)).await?)
        {
            startable.retain(|run| *run != first.run);
        }
        let mut active = entries.clone();
        // A held run must not occupy a slot.
        active.retain(|entry| workspace.hold_reason().is_none() || entry.state.execution().is_some());
        let demands = slots::demands(&active, &startable);
        self.supervisor.send_message(WorkspacesMessage::Demand { workspace: self.workspace, demands })?;
        self.discard_stale(&entries, workspace.lock.is_some()).await?;
        if workspace.removed_at.is_some() {
            self.cancel_stranded(&workspace, &entries, &stranded).await;
        }
        if entries.is_empty() && self.runs.is_empty() {
            if workspace.removed_at.is_some() {
                tracing::info!(workspace = %workspace.name, "nothing is left to do in the removed workspace");
            }
            myself.stop(None);
        }
        Ok(())
    }

    /// Starts runs that were granted a slot (T1), and launches their queued stage.
    #[tracing::instrument(name = "workspace", parent = None, skip_all, fields(workspace = %self.workspace))]
    async fn start_granted(
        &mut self,
        myself: &ActorRef<WorkspaceMessage>,
        runs: &[RunId],
    ) -> Result<(), ActorProcessingErr> {
        for run in runs {
            match self.launch(*run).await {
                Ok(true) => self.wake(myself, *run).await?,
                Ok(false) => {}
                // Continue with the other runs. The reconciler retries this one.
                Err(error) => tracing::error!(%run, %error, "can't start the run; trying again"),
            }
        }
        Ok(())
    }

    /// Launches the run, and returns whether it needs an actor, if only to clean up. Returns `false` if it has to wait.
    async fn launch(&self, run: RunId) -> Result<bool, RecordError> {
        let mut run = self.context.store.run(run).await?;
        loop {
            let event = match run.state {
                State::Pending => Event::Start,
                // The driver offers the stage, and an agent launches it.
                _ if run.entry().awaits_agent().is_some() => return Ok(true),
                State::Planning(Work::Queued) | State::Applying(Work::Queued) => Event::Launch,
                state => return Ok(state.execution().is_some() || state == State::Canceled(Stage::Apply)),
            };
            let by = store::Actor::System;
            run = match self.context.record(&run, event, by, None, RunUpdate::default()).await {
                Ok(run) => run,
                // The run is held, or no longer first in the queue.
                Err(RecordError::NotNextInQueue(_) | RecordError::Held(_)) => return Ok(false),
                Err(RecordError::Illegal(moved)) => return Ok(moved.state.is_final()),
                Err(error) => return Err(error),
            };
        }
    }

    /// Discards plans that the state has outdated. For a plan that holds the workspace, only a late result can do that, and it
    /// also locks the workspace.
    async fn discard_stale(
        &self,
        entries: &[queue::Entry],
        is_locked: bool,
    ) -> Result<(), ActorProcessingErr> {
        let may_be_stale =
            |state: State| state == State::PlannedAndSaved || is_locked && state.waits_for_person();
        for entry in entries.iter().filter(|entry| may_be_stale(entry.state)) {
            let run = self.context.store.run(entry.run).await?;
            if self.context.store.apply_denied(&run).await? != Some(Denied::Outdated) {
                continue;
            }
            let why = Some("the state has changed since the plan was made".to_owned());
            match self
                .context
                .record(&run, Event::Discard, store::Actor::System, why, RunUpdate::default())
                .await
            {
                Ok(_) | Err(RecordError::Illegal(_)) => {}
                Err(error) => {
                    tracing::error!(run = %run.id, %error, "can't discard the stale plan; trying again")
                }
            }
        }
        Ok(())
    }

    /// The pending runs of a removed workspace, except destroy runs that were queued after its removal.
    async fn stranded(
        &self,
        workspace: &store::Workspace,
        entries: &[queue::Entry],
    ) -> Result<Vec<RunId>, store::Error> {
        let Some(removed_at) = workspace.removed_at else { return Ok(Vec::new()) };
        let mut pending: Vec<_> =
            entries.iter().filter(|entry| entry.state == State::Pending).map(|entry| entry.run).collect();
        let runs = self.context.store.runs_with(&pending).await?;
        pending
            .retain(|id| !runs.get(id).is_some_and(|run| run.facts.destroy && run.created_at > removed_at));
        Ok(pending)
    }

    /// Cancels the runs of a removed workspace that can never progress: pending runs, and runs awaiting a decision that
    /// no remaining user may make.
    async fn cancel_stranded(
        &self,
        workspace: &store::Workspace,
        entries: &[queue::Entry],
        stranded: &[RunId],
    ) {
        let config = self.context.config();
        let decides =
            |user: &String| self.context.access(Principal::parse(user), workspace).allows(Action::Discard);
        let abandoned = !config.users.keys().any(decides);
        for entry in entries {
            let why = match entry.state {
                State::Pending if stranded.contains(&entry.run) => {
                    "the workspace was removed from the configuration"
                }
                state if abandoned && state.waits_for_person() => {
                    "the workspace was removed from the configuration, so no user can confirm or discard the run"
                }
                _ => continue,
            };
            if let Err(error) = self.cancel(entry.run, why).await {
                tracing::error!(run = %entry.run, %error, "can't cancel the run; trying again");
            }
        }
    }

    async fn cancel(&self, run: RunId, why: &str) -> Result<(), RecordError> {
        let run = self.context.store.run(run).await?;
        let (by, why) = (store::Actor::System, Some(why.to_owned()));
        match self.context.record(&run, Event::Cancel, by, why, RunUpdate::default()).await {
            // `Illegal` means that the run has already ended.
            Ok(_) | Err(RecordError::Illegal(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Wakes the run's actor, spawning it if needed.
    async fn wake(
        &mut self,
        myself: &ActorRef<WorkspaceMessage>,
        run: RunId,
    ) -> Result<(), ActorProcessingErr> {
        if let Some(actor) = self.runs.ensure(myself, &run).await? {
            let _ = actor.send_message(RunMessage::Reconcile);
        }
        Ok(())
    }
}
