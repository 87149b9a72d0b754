//! User actions: queueing and deciding on runs, and locking workspaces.
//!
//! Each action is committed in the caller's task, so it survives any actor failure. Actors learn of it through
//! [`store::Records::changes`].

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::approvals::Change;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::{Event, Priority, RunCause, step};
use store::{Actor, Lock, LockError, RecordError, Run, RunUpdate, Workspace};
use tokio::sync::MutexGuard;

use crate::consent::confirm::{comment_on_confirmation, refuse_outdated};
use crate::consent::request::{Routed, Wanted};
use crate::repositories::Registry;
use crate::request::check_text;
use crate::runs::create::Prepared;
use crate::runs::pinning::prepare_current;
use crate::runs::queue::Submission;
use crate::{Engine, Refusal, RunRequest};

/// A user's action on a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunAction {
    /// Confirm the plan.
    Apply,
    /// Discard the plan.
    Discard,
    /// Interrupt the run, and allow it a grace period to exit.
    Cancel,
    /// Kill the run's processes.
    ForceCancel,
    /// Override the failed soft-mandatory policies.
    OverridePolicies,
}

impl RunAction {
    const fn event(self) -> Event {
        match self {
            Self::Apply => Event::Confirm,
            Self::Discard => Event::Discard,
            Self::Cancel => Event::Cancel,
            // The store checks the cool-off period inside the transaction.
            Self::ForceCancel => Event::ForceCancel { cool_off_over: false },
            Self::OverridePolicies => Event::Override,
        }
    }
}

impl Engine {
    /// Queues a run.
    ///
    /// # Errors
    /// [`Refusal`] if the workspace or permission is missing, or the request is invalid.
    pub async fn queue_run(
        &self,
        caller: Principal<'_>,
        workspace: WorkspaceId,
        request: &RunRequest,
    ) -> Result<Run, Refusal> {
        let workspace = self.workspace_for(caller, workspace, Action::QueueRun).await?;
        if request.options.force_unlock.is_some() {
            self.workspace_for(caller, workspace.id, Action::ForceUnlock).await?;
        }
        if let Some(original) = request.retries {
            return Box::pin(self.retry_with(caller, &workspace, original, request)).await;
        }
        let cause = if request.options.change.is_some() { RunCause::Command } else { RunCause::User };
        self.queue_for_user(caller, &workspace, RunId::generate(), cause, request).await
    }

    /// Queues a run with this ID for a user who may queue runs in the workspace.
    pub(crate) async fn queue_for_user(
        &self,
        caller: Principal<'_>,
        workspace: &Workspace,
        id: RunId,
        cause: RunCause,
        request: &RunRequest,
    ) -> Result<Run, Refusal> {
        let registry = self.context.repositories.registry().await?;
        let (prepared, _guard) =
            Box::pin(self.prepare_for_user(caller, &registry, workspace, id, cause, request)).await?;
        Box::pin(self.context.create(prepared)).await
    }

    /// Does all of [`Self::queue_for_user`] but store the run.
    pub(super) async fn prepare_for_user<'r>(
        &self,
        caller: Principal<'_>,
        registry: &'r Registry,
        workspace: &Workspace,
        id: RunId,
        cause: RunCause,
        request: &RunRequest,
    ) -> Result<(Prepared, Option<MutexGuard<'r, ()>>), Refusal> {
        if request.options.state_edit.is_some() {
            self.workspace_for(caller, workspace.id, Action::WriteState).await?;
        }
        let mut submission =
            Submission { cause, ..Submission::by_user(id, caller, self.access(caller, workspace)) };
        // Like the runs of a push, those that roll out in order yield to single runs.
        if submission.cause.is_ordered() {
            submission.priority = Priority::Automatic;
        }
        // The block of a deleted root still says who may destroy it.
        let is_retired = self.context.settings.is_retired(workspace);
        if is_retired || workspace.orphaned.is_some() {
            if !is_retired {
                self.workspace_for(caller, workspace.id, Action::Delete).await?;
            }
            return Ok((Box::pin(self.context.prepare_destroy(workspace, submission, request)).await?, None));
        }
        prepare_current(&self.context, registry, workspace, submission, request).await
    }

    /// Performs `action`, and returns the updated run. `comment` is recorded in the journal.
    ///
    /// # Errors
    /// [`Refusal`] if the run or permission is missing, or the run's state does not allow the action.
    pub async fn act(
        &self,
        caller: Principal<'_>,
        run: RunId,
        action: RunAction,
        comment: Option<String>,
    ) -> Result<Run, Refusal> {
        if action == RunAction::OverridePolicies {
            return self.decide_with_comment(caller, run, Wanted::Lift(Routed::Policies), comment).await;
        }
        check_text("/comment", comment.as_deref().unwrap_or_default())?;
        loop {
            // Permissions depend on the run's state, so check again if it changed concurrently.
            if let Some(done) = self.try_act(caller, run, action, comment.clone()).await? {
                return Ok(done);
            }
        }
    }

    /// Attempts the action once. Returns `None` if the run changed concurrently.
    async fn try_act(
        &self,
        caller: Principal<'_>,
        run: RunId,
        action: RunAction,
        mut comment: Option<String>,
    ) -> Result<Option<Run>, Refusal> {
        let of_damaged = (action == RunAction::ForceCancel).then_some(Action::ForceCancel);
        let (current, workspace) = self.run_for(caller, run, of_damaged.unwrap_or(Action::Read)).await?;
        // A corrupt run has no cool-off period, but must still be canceled first.
        let at_once = Event::ForceCancel { cool_off_over: true };
        let is_first = current.damaged.is_some()
            && of_damaged.is_some()
            && step(current.state, current.facts, at_once).is_err();
        let event = if is_first { Event::Cancel } else { action.event() };
        if let Some(needed) = Action::of(event) {
            self.authorize_on(caller, &current, &workspace, needed)?;
        }
        self.refuse_replaced(&current, event).await?;
        let force_cancel_from = match action {
            RunAction::Cancel => Some(self.force_cancel_from()),
            _ => is_first.then(|| self.now()),
        };
        let mut update = RunUpdate { force_cancel_from, ..RunUpdate::default() };
        // Terraform takes success to mean that the apply starts. So the gate refuses this confirmation if a rule or a freeze
        // holds the plan, where `Engine::confirm` would record it.
        if event == Event::Confirm {
            let readiness = self.context.readiness_of(&current, &workspace).await?;
            refuse_outdated(&current, &readiness)?;
            update.approvals.push(Change::Confirm(readiness.confirmation_by(&caller.name())));
            comment = comment_on_confirmation(&readiness, comment);
        }
        match self.context.record_decision(&current, event, Actor::User(caller.name()), comment, update).await
        {
            Ok(run) => Ok(Some(run)),
            Err(RecordError::StateChanged(_)) => Ok(None),
            // The repaired run has already finished.
            Err(RecordError::Illegal(illegal)) if current.damaged.is_some() && illegal.state.is_final() => {
                Ok(Some(self.context.store.run(run).await?))
            }
            Err(error) => Err(Refusal::of_record(error)),
        }
    }

    /// Locks the workspace for the user. Its runs stay pending until it is unlocked.
    ///
    /// # Errors
    /// [`Refusal`] if the workspace or permission is missing, or a user or run already holds it.
    pub async fn lock_workspace(
        &self,
        caller: Principal<'_>,
        workspace: WorkspaceId,
        reason: String,
    ) -> Result<Workspace, Refusal> {
        self.workspace_for(caller, workspace, Action::Lock).await?;
        check_text("/reason", &reason)?;
        let lock = Lock { by: caller.name(), reason, at: self.context.now() };
        self.context.store.lock_workspace(workspace, lock).await.map_err(|error| match error {
            LockError::Locked(held) if held.by == caller.name() => {
                let held = LockError::Locked(held);
                Refusal::Conflict(format!("{held}, which is you: it stays locked until you unlock it"))
            }
            other => Refusal::of_lock(other),
        })
    }

    /// Releases the user's own lock or the daemon's.
    ///
    /// # Errors
    /// [`Refusal`] if the workspace or permission is missing, or it is unlocked or locked by another user.
    pub async fn unlock_workspace(
        &self,
        caller: Principal<'_>,
        workspace: WorkspaceId,
    ) -> Result<Workspace, Refusal> {
        let current = self.workspace_for(caller, workspace, Action::Lock).await?;
        let of_daemon = current.lock.is_some_and(|lock| lock.by == Lock::DAEMON);
        let owner = if of_daemon { Lock::DAEMON } else { &caller.name() };
        let now = self.context.now();
        self.context.store.unlock_workspace(workspace, owner, now).await.map_err(Refusal::of_lock)
    }

    /// Releases the workspace's lock, regardless of its holder.
    ///
    /// # Errors
    /// [`Refusal`] if the workspace or permission is missing, or it is not locked.
    pub async fn force_unlock_workspace(
        &self,
        caller: Principal<'_>,
        workspace: WorkspaceId,
    ) -> Result<Workspace, Refusal> {
        self.workspace_for(caller, workspace, Action::ForceUnlock).await?;
        let now = self.context.now();
        self.context.store.force_unlock_workspace(workspace, now).await.map_err(Refusal::of_lock)
    }
}
