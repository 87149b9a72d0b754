//! Confirmations that wait for further approvals, or for the end of a freeze.

use authz::Principal;
use config::OWNERS;
use lifecycle::access::{Action, DAEMON};
use lifecycle::approvals::{Confirmation, Tally};
use lifecycle::controls::Freeze;
use lifecycle::id::RunId;
use lifecycle::{Consent, Event, State, TaskStage, Work, step};
use store::{Actor, Comment, Object, RecordError, Run, RunUpdate, Workspace};

use super::current::rules_of;
use crate::context::Context;
use crate::runs::request::check_text;
use crate::{Engine, Refusal, RunAction};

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
        check_text("/comment", comment.as_deref().unwrap_or_default())?;
        let (mut run, workspace) = self.run_for(caller, run, Action::Apply).await?;
        let is_override = override_freeze.is_some();
        if let Some(reason) = override_freeze {
            run = Box::pin(self.override_freezes(caller, &run, &workspace, &reason)).await?;
            if !run.state.waits_for_person() {
                return Ok(run);
            }
        }
        let queued_in =
            self.context.freezes_of(&workspace).pop().filter(|_| run.state == State::Applying(Work::Queued));
        if let Some(freeze) = queued_in {
            return Err(Refusal::Conflict(format!(
                "the apply is queued already, and waits for the end of {freeze}"
            )));
        }
        let _ = step(run.state, run.facts, Event::Confirm)?;
        let controls = self.context.controls(&run, &workspace, run.plan.as_ref()).await?;
        let (name, mut approvals) = (caller.name(), run.approvals().clone());
        approvals.confirm(&name);
        if controls.unmet(&approvals).next().is_none() && controls.holding(&approvals).next().is_none() {
            let confirmed = Box::pin(self.act(caller, run.id, RunAction::Apply, comment.clone())).await;
            if is_override && confirmed.is_err() {
                // The override may have let the driver act on earlier confirmations first.
                let run = self.context.store.run(run.id).await?;
                if run.timestamps.contains_key("confirmed-at") {
                    self.note(caller, &run, &workspace, "Confirmed the plan", comment.as_deref()).await?;
                    return Ok(run);
                }
            }
            return confirmed;
        }
        let counts = controls.tallies(&approvals).any(|tally| tally.approved.contains(&name));
        let note = match counts || controls.requirements.is_empty() {
            true => "Confirmed the plan",
            false => "Confirmed the plan, which does not count as an approval",
        };
        let run = self
            .context
            .store
            .change_approvals(&run, move |all| all.confirm(&name))
            .await
            .map_err(refusal)?;
        self.note(caller, &run, &workspace, note, comment.as_deref()).await?;
        Ok(run)
    }

    /// Withdraws the caller's confirmation of a plan that still waits.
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
        if !run.state.waits_for_person() {
            let state = run.state.name();
            return Err(Refusal::Conflict(format!(
                "the run no longer waits for confirmations ({state}); only a cancel stops an apply"
            )));
        }
        if !run.approvals().clone().withdraw(&name) {
            return Err(Refusal::Conflict("you have not confirmed this plan".to_owned()));
        }
        let withdraw = move |all: &mut lifecycle::approvals::Approvals| {
            all.withdraw(&name);
        };
        let run = self.context.store.change_approvals(&run, withdraw).await.map_err(refusal)?;
        self.note(caller, &run, &workspace, "Withdrew the confirmation", comment.as_deref()).await?;
        Ok(run)
    }

    async fn override_freezes(
        &self,
        caller: Principal<'_>,
        run: &Run,
        workspace: &Workspace,
        reason: &str,
    ) -> Result<Run, Refusal> {
        check_text("/override-freeze", reason)?;
        if reason.trim().is_empty() {
            return Err(Refusal::Invalid {
                pointer: "/override-freeze",
                detail: "an override needs a reason".to_owned(),
            });
        }
        if !matches!(run.state, State::Applying(Work::Queued) | State::Tasks(TaskStage::PreApply)) {
            let _ = step(run.state, run.facts, Event::Confirm)?;
        }
        let (freezes, authorizer, owners) =
            (self.context.freezes_of(workspace), self.authorizer(), [OWNERS.to_owned()]);
        for Freeze { name, started_by, .. } in &freezes {
            let block = authorizer.config.freezes.get(name).filter(|_| started_by.is_none());
            let teams = block.map_or(&owners[..], |block| &block.override_teams);
            if !matches!(caller, Principal::User(user) if authorizer.is_in_any(user, teams)) {
                let who = if teams.is_empty() {
                    "no one".to_owned()
                } else {
                    format!("only a member of {}", text::listed(teams, "or"))
                };
                return Err(Refusal::Conflict(format!("{who} may override the freeze {name}")));
            }
        }
        let names = Vec::from_iter(freezes.into_iter().map(|freeze| freeze.name));
        if names.is_empty() {
            return Err(Refusal::Conflict(format!(
                "no freeze covers {}; confirm without an override",
                workspace.name
            )));
        }
        // The reason is stored first, so that no override lacks one.
        self.note(caller, run, workspace, &format!("Overrode the freeze {}", names.join(", ")), Some(reason))
            .await?;
        let names = Vec::from_iter(names.into_iter().map(|freeze| (freeze, caller.name())));
        self.context
            .store
            .change_approvals(run, move |all| all.overridden.extend(names))
            .await
            .map_err(refusal)
    }

    /// Adds an entry to the run's timeline.
    async fn note(
        &self,
        caller: Principal<'_>,
        run: &Run,
        workspace: &Workspace,
        action: &str,
        comment: Option<&str>,
    ) -> Result<(), Refusal> {
        let body = comment.map_or_else(|| format!("{action}."), |comment| format!("{action}: {comment}"));
        let comment = Comment { by: caller.name(), body, waiver: None };
        self.context
            .store
            .create(Object::new(workspace.organization, run.id, None, comment, self.now()))
            .await?;
        Ok(())
    }
}

fn refusal(error: RecordError) -> Refusal {
    match error {
        RecordError::Store(error) => error.into(),
        _ => Refusal::Conflict("the run has just changed; check it, and try again".to_owned()),
    }
}

impl Context {
    /// Starts the apply of a waiting plan once its recorded confirmations suffice. Returns whether the run has changed.
    pub(crate) async fn follow_confirmations(&self, run: &Run) -> Result<bool, store::Error> {
        let (approvals, is_queued) = (run.approvals(), run.state == State::Applying(Work::Queued));
        let is_confirmed = run.state.waits_for_person() && !approvals.confirmations.is_empty();
        if !is_confirmed && (!is_queued || approvals.was_frozen || self.current_freezes().is_empty()) {
            return Ok(false);
        }
        let workspace = self.store.workspace(run.workspace).await?;
        let changed = if self.controls(run, &workspace, None).await?.holding(approvals).next().is_some() {
            if approvals.was_frozen {
                return Ok(false);
            }
            self.store.change_approvals(run, |all| all.was_frozen = true).await
        } else {
            let Some(user) = self.confirmer(run, &workspace).await? else { return Ok(false) };
            self.record_decision(run, Event::Confirm, Actor::User(user), None, RunUpdate::default()).await
        };
        match changed {
            Err(RecordError::Store(error)) => Err(error),
            changed => Ok(changed.is_ok()),
        }
    }

    /// The principal whose confirmation starts the apply now, if any.
    async fn confirmer(&self, run: &Run, workspace: &Workspace) -> Result<Option<String>, store::Error> {
        if step(run.state, run.facts, Event::Confirm).is_err() {
            return Ok(None);
        }
        let readiness = self.readiness_of(run, workspace).await?;
        // A user who starts a run expects to decide on it, and no one has seen a new plan's warnings.
        let accepts_carried = run.created_by == DAEMON && readiness.warnings().next().is_none();
        let is_valid = |one: &&Confirmation| {
            (accepts_carried || !one.is_carried)
                && self.access(Principal::parse(&one.by), workspace).allows(Action::Apply)
        };
        let is_ready = readiness.blockers.is_empty()
            && readiness.ending.is_none()
            && readiness.approvals.iter().all(Tally::is_met);
        Ok(run
            .approvals()
            .confirmations
            .iter()
            .rfind(is_valid)
            .filter(|_| is_ready)
            .map(|one| one.by.clone()))
    }

    /// Whether Terraform follows this run without having asked for a confirmation, although a rule may hold it. It would exit
    /// with 0 if the run were discarded, and exits with 1 if it is canceled.
    pub(crate) async fn must_not_be_discarded(&self, run: &Run) -> Result<bool, store::Error> {
        let is_followed = matches!(run.source.as_str(), "terraform" | "terraform+cloud")
            && run.facts.consent != Consent::None;
        if !is_followed || !run.state.waits_for_person() {
            return Ok(false);
        }
        let workspace = self.store.workspace(run.workspace).await?;
        Ok(!run.approvals().is_empty() || rules_of(&self.config(), &workspace).next().is_some())
    }
}
