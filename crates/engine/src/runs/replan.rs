//! Replaces a run with one of the current code and settings, in the same change.

use authz::Principal;
use jiff::SignedDuration;
use lifecycle::access::Action;
use lifecycle::id::RunId;
use lifecycle::{Consent, RunCause, State};
use store::{Operation, Predecessor, Repeated, Run, RunOptions, TriggeredBy, Workspace};

use super::pinning::queue_current;
use super::queue::Submission;
use super::retry::cause_of_repeat;
use crate::request::{check_text, follow_up_id};
use crate::state::terraform_workspace::{is_from_source, reused_source};
use crate::{Engine, Refusal, RunRequest};

/// A plan that is outdated sooner than this had no chance of being applied.
const SHORT_LIFE: SignedDuration = SignedDuration::from_secs(30);

impl RunRequest {
    /// The request for a run that the daemon queues because of `run`, in the same change.
    pub fn following(run: &Run, message: String) -> Self {
        let options = RunOptions {
            message,
            triggered_by: Some(TriggeredBy { run: run.id, workspace: run.workspace }),
            change: run.options.change,
            ..RunOptions::default()
        };
        Self { options, source: "tfe-run-trigger".to_owned(), ..Self::default() }
    }

    /// The request for a run that takes the place of one that the daemon had queued. `cause` is phrased to follow "because".
    pub fn replacing(run: &Run, cause: &str) -> Self {
        let mut request = Self::following(run, run.options.message.clone());
        request.options.follows =
            Some(Box::new(Predecessor::Replaced { run: run.id, because: cause.to_owned() }));
        let first = || Repeated {
            cause: run.facts.cause,
            revision: run.pinned_key().map(str::to_owned),
            short_lived: 0,
        };
        let earlier = run.options.repeats.as_deref().cloned().unwrap_or_else(first);
        let was_short_lived =
            run.approvals().repeated_because.is_some() && run.plan_age(run.state_changed_at) < SHORT_LIFE;
        let short_lived = if was_short_lived { earlier.short_lived.saturating_add(1) } else { 0 };
        request.options.repeats = Some(Box::new(Repeated { short_lived, ..earlier }));
        request.options.deleted_in.clone_from(&run.options.deleted_in);
        // Ending the rule or the pause that a plan waited for starts no apply, and neither does planning it again.
        let was_paused = run.basis().is_some_and(|basis| !basis.pause.is_empty());
        let waited_for_person =
            run.facts.consent == Consent::None || run.approvals().was_unapproved || was_paused;
        request.auto_apply = waited_for_person.then_some(false);
        request.destroy = run.facts.destroy;
        request
    }
}

impl Engine {
    /// Plans a run again, and returns the run that takes its place. This starts no pause.
    ///
    /// # Errors
    /// [`Refusal`] unless the caller may discard the run and queue one, or if the run is plan-only or its apply has started.
    pub async fn replan(
        &self,
        caller: Principal<'_>,
        run: RunId,
        comment: Option<String>,
    ) -> Result<Run, Refusal> {
        check_text("/comment", comment.as_deref().unwrap_or_default())?;
        let (run, workspace) = self.run_for(caller, run, Action::QueueRun).await?;
        self.authorize_on(caller, &run, &workspace, Action::Discard)?;
        let _withheld = self.context.capacity.withheld.withhold([run.id].into_iter());
        if run.facts.plan_only {
            return Err(Refusal::Conflict(format!(
                "{0} is plan-only; use `signalbox run retry {0}`",
                run.id
            )));
        }
        if run.has_launched_apply() || run.state == State::NoChanges {
            return Err(Refusal::Conflict(format!(
                "{} has no plan left to replace ({}); use `signalbox run start {}`",
                run.id,
                run.state.name(),
                workspace.name
            )));
        }
        // The new run comes first, so that a crash in between loses nothing.
        let existing = self.successor(&run).await?;
        let is_audited = existing.is_none();
        let new = match existing {
            Some(existing) => existing,
            None => Box::pin(self.queue_replacement(caller, &run, &workspace)).await?,
        };
        if !run.state.is_final() {
            let action = format!("Planned the run again as {}", new.id);
            let note = self.note(caller, &run, &workspace, &action, comment.as_deref());
            let write = self.context.store.create(note);
            // Queueing the new run has stored the request's audit entry.
            if is_audited { store::unaudited(write).await } else { write.await }?;
            self.context
                .withdraw(run.id, &format!("{} planned it again as {}", caller.name(), new.id))
                .await?;
        }
        Ok(new)
    }

    /// The unfinished run that already does this one's work, such as that of a newer push.
    async fn successor(&self, run: &Run) -> Result<Option<Run>, Refusal> {
        let store = &self.context.store;
        let own = follow_up_id(run.id, run.workspace);
        let mut ids = Vec::from_iter(store.queue(run.workspace).await?.iter().map(|entry| entry.run));
        ids.push(own);
        let mut runs = store.runs_with(&ids).await?;
        match runs.remove(&own) {
            Some(new) if new.state.is_final() => Err(Refusal::Conflict(format!(
                "{} was already replaced by {own} ({})",
                run.id,
                new.state.name()
            ))),
            Some(new) => Ok(Some(new)),
            None => {
                let does_its_work = |other: &Run| is_routine(run) && is_routine(other) && other.seq > run.seq;
                Ok(runs.into_values().filter(does_its_work).max_by_key(|other| other.seq))
            }
        }
    }

    /// The daemon's run is replaced by another of the daemon's, so the caller does not become an author of its changes.
    async fn queue_replacement(
        &self,
        caller: Principal<'_>,
        run: &Run,
        workspace: &Workspace,
    ) -> Result<Run, Refusal> {
        let id = follow_up_id(run.id, run.workspace);
        let because = format!("{} asked for a new plan", caller.name());
        if is_routine(run) {
            let request = RunRequest::replacing(run, &because);
            return queue_current(
                &self.context,
                workspace,
                Submission::by_daemon(id, RunCause::Trigger),
                &request,
            )
            .await;
        }
        let mut request = self.same_request(run, Predecessor::Replaced { run: run.id, because }).await?;
        // An upload and an undo are planned again, and any other code is read anew.
        let is_upload = !is_from_source(run)
            && !run.facts.reuses_upload
            && reused_source(&self.context.store, run).await?.is_none();
        request.configuration_version =
            run.configuration_version.filter(|_| is_upload || run.options.undoes.is_some());
        request.options.triggered_by = Some(TriggeredBy { run: run.id, workspace: run.workspace });
        self.queue_for_user(caller, workspace, id, cause_of_repeat(run), &request).await
    }
}

/// Whether the daemon queued the run to apply the whole current configuration.
fn is_routine(run: &Run) -> bool {
    run.facts.cause.is_automatic() && run.operation() == Operation::PlanAndApply && !run.is_partial()
}
