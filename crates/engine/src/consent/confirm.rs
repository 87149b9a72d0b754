//! Users' confirmations, and their withdrawals.

use authz::Principal;
use lifecycle::Consent;
use lifecycle::access::Action;
use lifecycle::approvals::Change;
use lifecycle::id::RunId;
use lifecycle::readiness::{Ending, Readiness};
use store::{Comment, NoteKind, Object, Run, RunWrite, Workspace};

use super::of_plan;
use super::request::{Request, Routed, Wanted, check_reason};
use crate::context::Context;
use crate::readiness::controls::rules_of;
use crate::request::check_text;
use crate::{Engine, Refusal};

impl Engine {
    /// Confirms a plan. If a rule or a freeze keeps it from being applied, the confirmation is recorded, and takes effect later.
    /// `override_freeze` is the reason for overriding the current freezes.
    ///
    /// # Errors
    /// As [`Engine::act`]. [`Refusal::Conflict`] if there is no freeze to override, or the caller may not.
    pub async fn confirm(
        &self,
        caller: Principal<'_>,
        run: RunId,
        comment: Option<String>,
        override_freeze: Option<String>,
    ) -> Result<Run, Refusal> {
        let reason = override_freeze.as_deref();
        reason.map(|reason| check_reason("/override-freeze", reason)).transpose()?;
        let wanted = reason.map_or(Wanted::Confirmation, |_| Wanted::Lift(Routed::Freezes));
        Box::pin(self.decide(caller, run, Request { wanted, comment: comment.as_deref(), reason })).await
    }

    /// Withdraws the caller's confirmation or review of a plan that still waits, or that the daemon is replacing.
    ///
    /// # Errors
    /// [`Refusal::Conflict`] if there is none, or the run has continued.
    pub async fn withdraw_confirmation(
        &self,
        caller: Principal<'_>,
        run: RunId,
        comment: Option<String>,
    ) -> Result<Run, Refusal> {
        check_text("/comment", comment.as_deref().unwrap_or_default())?;
        let ((run, workspace), name) = (self.run_for(caller, run, Action::Read).await?, caller.name());
        let note = |run: &Run| {
            self.decision_note(
                caller,
                run,
                &workspace,
                NoteKind::Withdrawal,
                "Withdrew the confirmation",
                comment.as_deref(),
            )
        };
        let mut run = run;
        let earlier = of_plan::source_of_confirmations(&self.context, &run).await?;
        if let Some(earlier) = earlier.filter(|earlier| earlier.approvals().is_confirmed_by(&name)) {
            self.context.store.create(note(&earlier)).await?;
            // The plan that takes its place may have ended meanwhile.
            match of_plan::successor(&self.context, &earlier).await? {
                Some(next) if next.approvals().is_confirmed_by(&name) => run = next,
                _ => return Ok(run),
            }
        }
        // A review lets auto-apply queue the apply at once, which a freeze can then hold for days. Its launch checks the rules again.
        let is_review = !run.approvals().is_confirmed_by(&name) && run.approvals().can_be_withdrawn_by(&name);
        if !(run.state.waits_for_person() || is_review && run.state.is_apply_queued()) {
            let state = run.state.name();
            return Err(Refusal::Conflict(format!(
                "{} no longer waits for confirmations ({state}); only a cancel stops an apply",
                run.id
            )));
        }
        if !run.approvals().can_be_withdrawn_by(&name) {
            return Err(Refusal::Conflict("you have not confirmed this plan".to_owned()));
        }
        let write = RunWrite::of_record(&run, vec![Change::Withdraw(name)], vec![note(&run)]);
        let mut written =
            self.context.store.record_together(vec![write]).await.map_err(Refusal::of_record)?;
        Ok(written.pop().unwrap_or(run))
    }

    /// An entry for the run's timeline and for the record of its apply.
    pub(super) fn decision_note(
        &self,
        caller: Principal<'_>,
        run: &Run,
        workspace: &Workspace,
        kind: NoteKind,
        deed: &str,
        text: Option<&str>,
    ) -> Object<Comment> {
        let decision = Some(store::NotedDecision { kind, deed: deed.to_owned() });
        let comment = Comment { by: caller.name(), body: text.unwrap_or_default().to_owned(), decision };
        Object::new(workspace.organization, run.id, None, comment, self.now())
    }

    /// An entry for the run's timeline alone.
    pub(crate) fn note(
        &self,
        caller: Principal<'_>,
        run: &Run,
        workspace: &Workspace,
        action: &str,
        text: Option<&str>,
    ) -> Object<Comment> {
        let body = text.map_or_else(|| format!("{action}."), |text| format!("{action}: {text}"));
        let comment = Comment { by: caller.name(), body, decision: None };
        Object::new(workspace.organization, run.id, None, comment, self.now())
    }
}

/// Refuses to confirm a plan that is about to end, because what it was given has changed.
pub(crate) fn refuse_outdated(run: &Run, readiness: &Readiness) -> Result<(), Refusal> {
    let Some(ending @ Ending::Changed(_)) = &readiness.ending else { return Ok(()) };
    Err(Refusal::Conflict(format!("{0} can't be applied: {ending}; use `signalbox run replan {0}`", run.id)))
}

/// Adds to a confirmation's comment that the user passed over a newer commit.
pub(crate) fn comment_on_confirmation(readiness: &Readiness, comment: Option<String>) -> Option<String> {
    let newer = readiness.newer_commit.as_ref();
    let note = newer.map(|newer| format!("(confirmed although commit {newer:.10} is newer)"));
    comment.into_iter().chain(note).reduce(|comment, note| format!("{comment} {note}"))
}

impl Context {
    /// Whether Terraform follows this run without having asked for a confirmation, although a rule may hold it. It would exit
    /// with 0 if the run were discarded, and exits with 1 if it is canceled.
    pub(crate) async fn must_not_be_discarded(&self, run: &Run) -> Result<bool, store::Error> {
        let is_followed = matches!(run.source.as_str(), "terraform" | "terraform+cloud")
            && run.facts.consent != Consent::None;
        if !is_followed || !run.state.waits_for_person() {
            return Ok(false);
        }
        let workspace = self.store.workspace(run.workspace).await?;
        Ok(!run.approvals().is_empty() || rules_of(&self.authorizer(), &workspace).next().is_some())
    }
}
