//! What people do: queue runs, confirm, discard, cancel and override them, lock workspaces.
//!
//! Each is recorded here, in the caller's task. The actors hear of it as of every change ([`store::Records::changes`]), and
//! do the rest. So what was acknowledged is in the store, whatever happens to an actor.

use jiff::SignedDuration;
use lifecycle::access::Action;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::{Event, Priority, WorkspaceRights, step};
use store::{Actor, Lock, LockError, RecordError, Run, RunUpdate, Workspace};

use crate::automation::pinning::queue_current;
use crate::runs::queue::Asked;
use crate::runs::request::check_text;
use crate::{Engine, Refusal, RunRequest};

/// What a person does to a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunAction {
    /// Confirm the plan.
    Apply,
    /// Decline the plan.
    Discard,
    /// Stop the run: one interrupt, and the grace period.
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
            // whether it is too early is seen in the run's record when that is written
            Self::ForceCancel => Event::ForceCancel { cool_off_over: false },
            Self::OverridePolicies => Event::Override,
        }
    }
}

impl Engine {
    /// What the user may do in the workspace.
    pub fn access(&self, user: &str, workspace: &Workspace) -> WorkspaceRights {
        self.context.access(user, workspace)
    }

    /// The workspace, if the user may do this in it.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] if there is none that they may see, [`Refusal::NotAuthorized`] if they may not do this.
    pub async fn workspace_for(
        &self,
        user: &str,
        id: WorkspaceId,
        action: Action,
    ) -> Result<Workspace, Refusal> {
        let not_found = || Refusal::not_found(id.described());
        let workspace = self.context.store.workspace(id).await.map_err(unless_absent(not_found))?;
        self.authorize(user, &workspace, action, not_found)?;
        Ok(workspace)
    }

    /// The run and its workspace, if the user may do this there.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] if there is none that they may see, [`Refusal::NotAuthorized`] if they may not do this.
    pub async fn run_for(&self, user: &str, id: RunId, action: Action) -> Result<(Run, Workspace), Refusal> {
        let not_found = || Refusal::not_found(id.described());
        let store = &self.context.store;
        let run = match store.run(id).await {
            // the way out for a person whose run nobody can read any more
            Err(store::Error::Damaged { .. }) if action == Action::ForceCancel => {
                let workspace = store.workspace(store.workspace_of_run(id).await?).await?;
                self.authorize(user, &workspace, action, not_found)?;
                store.mend_run(id, self.context.now()).await?;
                store.run(id).await?
            }
            found => found.map_err(unless_absent(not_found))?,
        };
        let workspace = store.workspace(run.workspace).await?;
        self.authorize_on(user, &run, &workspace, action)?;
        Ok((run, workspace))
    }

    /// Whether the user may do this to a run that is at hand.
    ///
    /// # Errors
    /// As [`run_for`](Self::run_for).
    pub fn authorize_on(
        &self,
        user: &str,
        run: &Run,
        workspace: &Workspace,
        action: Action,
    ) -> Result<(), Refusal> {
        let access = self.access(user, workspace).on_run(run.created_by == user, run.state);
        allowed(access, workspace, action, || Refusal::not_found(run.id.described()))
    }

    fn authorize(
        &self,
        user: &str,
        workspace: &Workspace,
        action: Action,
        not_found: impl Fn() -> Refusal,
    ) -> Result<(), Refusal> {
        allowed(self.access(user, workspace), workspace, action, not_found)
    }

    /// The run as policies see it: what `tfrun` and `input.run` are made of.
    ///
    /// # Errors
    /// [`Refusal`] if the store can't be read.
    pub async fn run_document(&self, run: &Run, workspace: &Workspace) -> Result<serde_json::Value, Refusal> {
        Ok(crate::stage::run_document(&self.context, run, workspace).await?)
    }

    /// Queues a run.
    ///
    /// # Errors
    /// [`Refusal`]: no such workspace, no right, or a request that contradicts itself.
    pub async fn queue_run(
        &self,
        user: &str,
        workspace: WorkspaceId,
        request: &RunRequest,
    ) -> Result<Run, Refusal> {
        let workspace = self.workspace_for(user, workspace, Action::QueueRun).await?;
        if request.options.force_unlock.is_some() {
            self.workspace_for(user, workspace.id, Action::ForceUnlock).await?;
        }
        let mut asked = Asked::by_user(RunId::generate(), user, self.access(user, &workspace));
        // A command's runs follow the dependencies, as a push's do. That order would be wrong for a destroy.
        if request.options.change.is_some() && !request.destroy {
            asked.priority = Priority::Automatic;
        }
        if workspace.orphaned.is_some() {
            self.workspace_for(user, workspace.id, Action::Delete).await?;
            let (settings, request) = self.context.prepare_destroy(&workspace, request).await?;
            return self.context.queue_with(&workspace, settings, asked, &request).await;
        }
        queue_current(&self.context, &workspace, asked, request).await
    }

    /// Does something to a run, and says how it is then. `comment` goes into the journal.
    ///
    /// # Errors
    /// [`Refusal`]: no such run, no right, or not legal now; nothing is changed then.
    pub async fn act(
        &self,
        user: &str,
        run: RunId,
        action: RunAction,
        comment: Option<String>,
    ) -> Result<Run, Refusal> {
        check_text("/comment", comment.as_deref().unwrap_or_default())?;
        loop {
            // what they may do depends on where the run is: if it has gone on, that is looked at again
            if let Some(done) = self.try_act(user, run, action, comment.clone()).await? {
                return Ok(done);
            }
        }
    }

    /// `None`: the run has gone on since it was seen.
    async fn try_act(
        &self,
        user: &str,
        run: RunId,
        action: RunAction,
        comment: Option<String>,
    ) -> Result<Option<Run>, Refusal> {
        let of_damaged = (action == RunAction::ForceCancel).then_some(Action::ForceCancel);
        let (current, workspace) = self.run_for(user, run, of_damaged.unwrap_or(Action::Read)).await?;
        // nobody has to wait for the end of what nobody can read: unless it is canceled already, that comes first
        let at_once = Event::ForceCancel { cool_off_over: true };
        let is_first = current.damaged.is_some()
            && of_damaged.is_some()
            && step(current.state, current.facts, at_once).is_err();
        let event = if is_first { Event::Cancel } else { action.event() };
        if let Some(needed) = Action::of(event) {
            self.authorize_on(user, &current, &workspace, needed)?;
        }
        if event == Event::Override
            && self.override_for_pull_request(user, &current, &workspace, comment.clone()).await?
        {
            return Ok(Some(current));
        }
        let newer = if event == Event::Confirm { self.newer_commit(&current).await? } else { None };
        let note = newer.map(|newer| format!("(confirmed although commit {newer:.10} is newer)"));
        let comment = comment.into_iter().chain(note).reduce(|comment, note| format!("{comment} {note}"));
        let force_cancel_from = match action {
            RunAction::Cancel => Some(self.force_cancel_from()),
            _ => is_first.then(|| self.now()),
        };
        let update = RunUpdate { force_cancel_from, ..RunUpdate::default() };
        let by = Actor::User(user.to_owned());
        match self.context.record_decision(&current, event, by, comment, update).await {
            Ok(run) => Ok(Some(run)),
            Err(RecordError::GoneOn(_)) => Ok(None),
            // it could not be read before, and has come to its end by itself since it can
            Err(RecordError::Illegal(illegal)) if current.damaged.is_some() && illegal.state.is_final() => {
                Ok(Some(self.context.store.run(run).await?))
            }
            Err(RecordError::Illegal(illegal)) => Err(illegal.into()),
            Err(RecordError::Store(error)) => Err(error.into()),
            Err(error) => Err(Refusal::Conflict(error.to_string())),
        }
    }

    /// From when on a run that is cancelled now may be force-cancelled.
    pub(crate) fn force_cancel_from(&self) -> jiff::Timestamp {
        let cool_off = SignedDuration::try_from(self.context.config().server.force_cancel_after);
        cool_off
            .ok()
            .and_then(|cool_off| self.context.now().checked_add(cool_off).ok())
            .unwrap_or(jiff::Timestamp::MAX)
    }

    /// Locks the workspace for the user: its runs stay pending until it is unlocked.
    ///
    /// # Errors
    /// [`Refusal`]: no such workspace, no right, locked already, or held by a run.
    pub async fn lock_workspace(
        &self,
        user: &str,
        workspace: WorkspaceId,
        reason: String,
    ) -> Result<Workspace, Refusal> {
        self.workspace_for(user, workspace, Action::Lock).await?;
        check_text("/reason", &reason)?;
        let lock = Lock { by: user.to_owned(), reason, at: self.context.now() };
        self.context.store.lock_workspace(workspace, lock).await.map_err(|error| match error {
            LockError::Locked(held) if held.by == user => {
                let held = LockError::Locked(held);
                Refusal::Conflict(format!("{held}, which is you: it stays locked until you unlock it"))
            }
            other => lock_refusal(other),
        })
    }

    /// Releases the user's own lock, or that of the daemon: who may lock a workspace may say that it is in order again.
    ///
    /// # Errors
    /// [`Refusal`]: no such workspace, no right, not locked, or locked by another.
    pub async fn unlock_workspace(&self, user: &str, workspace: WorkspaceId) -> Result<Workspace, Refusal> {
        let current = self.workspace_for(user, workspace, Action::Lock).await?;
        let of_daemon = current.lock.is_some_and(|lock| lock.by == Lock::DAEMON);
        let whose = if of_daemon { Lock::DAEMON } else { user };
        let now = self.context.now();
        self.context.store.unlock_workspace(workspace, whose, now).await.map_err(lock_refusal)
    }

    /// Releases anybody's lock.
    ///
    /// # Errors
    /// [`Refusal`]: no such workspace, no right, or not locked.
    pub async fn force_unlock_workspace(
        &self,
        user: &str,
        workspace: WorkspaceId,
    ) -> Result<Workspace, Refusal> {
        self.workspace_for(user, workspace, Action::ForceUnlock).await?;
        let now = self.context.now();
        self.context.store.force_unlock_workspace(workspace, now).await.map_err(lock_refusal)
    }
}

/// Whoever may see the workspace is told that it takes more; for everybody else there is nothing.
fn allowed(
    access: WorkspaceRights,
    workspace: &Workspace,
    action: Action,
    not_found: impl Fn() -> Refusal,
) -> Result<(), Refusal> {
    if access.allows(action) {
        Ok(())
    } else if access.allows(Action::Read) {
        Err(Refusal::NotAuthorized { workspace: workspace.name.clone(), needs: action.needs() })
    } else {
        Err(not_found())
    }
}

/// What is absent is refused in our own words; everything else is a failure.
fn unless_absent(not_found: impl Fn() -> Refusal) -> impl Fn(store::Error) -> Refusal {
    move |error| match error {
        store::Error::NotFound(_) => not_found(),
        other => Refusal::Failed(other),
    }
}

pub(crate) fn lock_refusal(error: LockError) -> Refusal {
    match error {
        LockError::Store(error) => Refusal::Failed(error),
        other => Refusal::Conflict(other.to_string()),
    }
}
