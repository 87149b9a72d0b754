//! Carries out a user's confirmation or override. All that it changes is stored in one transaction.

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::approvals::Change;
use lifecycle::id::RunId;
use lifecycle::obstacle::Obstacle;
use lifecycle::unapplied_plan::{Confirmed, Effect, UnappliedPlan, Unconfirmable};
use lifecycle::{Event, State, step};
use store::{Actor, Intent, NoteKind, RecordError, Run, RunUpdate, RunWrite, Waived, Waiver};

use super::confirm::{comment_on_confirmation, refuse_outdated};
use super::overrides::Obstructed;
use super::request::{Request, Routed, Wanted};
use crate::request::check_text;
use crate::{Engine, Refusal};

impl Engine {
    /// Makes a decision that needs no reason.
    pub(crate) async fn decide_with_comment(
        &self,
        caller: Principal<'_>,
        run: RunId,
        wanted: Wanted<'_>,
        comment: Option<String>,
    ) -> Result<Run, Refusal> {
        Box::pin(self.decide(caller, run, Request { wanted, comment: comment.as_deref(), reason: None }))
            .await
    }

    /// Checks and stores a decision. It is checked again if one of the runs that it changes has moved on meanwhile.
    pub(super) async fn decide(
        &self,
        caller: Principal<'_>,
        run: RunId,
        request: Request<'_>,
    ) -> Result<Run, Refusal> {
        check_text("/comment", request.comment.unwrap_or_default())?;
        let action = match request.wanted {
            Wanted::Codes(..) => Action::Read,
            Wanted::Lift(Routed::Policies) => Action::OverridePolicies,
            _ => Action::Apply,
        };
        loop {
            let (run, workspace) = self.run_for(caller, run, action).await?;
            self.refuse_replaced(&run, Event::Confirm).await?;
            let readiness = self.readiness(caller, &[(&run, &workspace)]).await?.pop().unwrap_or_default();
            let subject = self.obstructed(caller, &run, &workspace, &readiness).await?;
            let lifted = self.lifted_by(&subject, request.wanted).await?;
            let writes = self.writes(&subject, &lifted, request).await?;
            let written = match self.context.record_together(writes).await {
                Err(RecordError::StateChanged(_)) => continue,
                written => written.map_err(Refusal::of_record)?,
            };
            // A waiver changes a commit's status without an event.
            if run.facts.plan_only
                && let Some((repository, _)) = self.context.repositories.latest().watch_of(workspace.id)
            {
                repository.live.report.notify_one();
            }
            return Ok(written.into_iter().rfind(|one| one.id == run.id).unwrap_or(run));
        }
    }

    /// Checks the request, and returns the obstacles that it lifts, in order.
    async fn lifted_by(
        &self,
        subject: &Obstructed<'_>,
        wanted: Wanted<'_>,
    ) -> Result<Vec<Obstacle>, Refusal> {
        match wanted {
            Wanted::Confirmation => Ok(Vec::new()),
            Wanted::Selection(selected) => {
                self.check_selected(subject.run, subject.readiness, &subject.caller.name(), selected).await?;
                Ok(Vec::new())
            }
            Wanted::Lift(routed) => {
                self.check_present(subject, routed).await?;
                Ok(vec![routed.into()])
            }
            Wanted::Codes(codes, shown) => {
                let mut chosen =
                    codes.iter().map(|code| subject.find(code)).collect::<Result<Vec<_>, _>>()?;
                chosen.sort();
                chosen.dedup();
                for obstacle in &chosen {
                    self.check_override(subject, *obstacle, &chosen)?;
                }
                if let Some(shown) = shown {
                    self.check_shown(subject, codes, shown).await?;
                }
                Ok(chosen)
            }
        }
    }

    async fn writes(
        &self,
        subject: &Obstructed<'_>,
        lifted: &[Obstacle],
        request: Request<'_>,
    ) -> Result<Vec<RunWrite>, Refusal> {
        let Obstructed { caller, run, workspace, .. } = *subject;
        let text = request.reason.or(request.comment);
        let noted = |action| {
            let note = self.decision_note(caller, run, workspace, NoteKind::Override, action, text);
            RunWrite::of_record(run, Vec::new(), vec![note])
        };
        let waived = |waiver, action| {
            [
                noted(action),
                RunWrite::Waive(waiver, Waived { run: run.id, by: caller.name(), at: self.now() }),
            ]
        };
        let mut state = run.state;
        let mut writes = Vec::new();
        for obstacle in lifted {
            match obstacle {
                Obstacle::Order if run.facts.destroy || run.options.undoes.is_some() => {
                    writes.extend(waived(Waiver::Order, "Released the run from its downstream workspaces"));
                }
                Obstacle::Order => {
                    writes.extend(waived(Waiver::Order, "Released the run from its upstream workspaces"));
                }
                Obstacle::Queue => {
                    writes.extend(self.displacements(subject, lifted, text).await?);
                    writes.extend(request.reason.map(|_| noted("Moved the run ahead of the earlier ones")));
                }
                Obstacle::Failure => {
                    writes.extend(waived(Waiver::Failure, "Waived the failed plan for the pull request"));
                }
                Obstacle::Policies if run.state == State::PolicySoftFailed && subject.has(*obstacle) => {
                    let action = "Overrode the failed policies for the pull request";
                    writes.extend(waived(Waiver::Policies, action));
                }
                Obstacle::Policies => {
                    state = step(run.state, run.facts, Event::Override)?.to;
                    let why = text.map(str::to_owned);
                    writes
                        .push(self.event_by(caller, run, Event::Override, why, RunUpdate::default()).await?);
                }
                Obstacle::Freezes | Obstacle::Rules | Obstacle::Fetch => {}
            }
        }
        if lifted.is_empty() || lifted.iter().any(|obstacle| obstacle.confirms()) {
            let run = Run { state, ..Run::clone(run) };
            writes.push(self.confirmation(subject, &run, lifted, request).await?);
        }
        Ok(writes)
    }

    /// Ends the runs ahead of the subject.
    async fn displacements(
        &self,
        subject: &Obstructed<'_>,
        lifted: &[Obstacle],
        text: Option<&str>,
    ) -> Result<Vec<RunWrite>, Refusal> {
        let first = subject.run.id;
        let why =
            text.map_or_else(|| format!("{first} goes first"), |text| format!("{first} goes first: {text}"));
        let mut writes = Vec::new();
        for other in self.runs_ahead(subject, lifted).await?.iter().rev() {
            let is_legal = |event: &Event| step(other.state, other.facts, *event).is_ok();
            // Neither is legal for a run that is already being canceled.
            let Some(event) = [Event::Discard, Event::Cancel].into_iter().find(is_legal) else { continue };
            let update = RunUpdate {
                force_cancel_from: Some(self.force_cancel_from()),
                intent: Intent::Displacement,
                ..RunUpdate::default()
            };
            writes.push(self.event_by(subject.caller, other, event, Some(why.clone()), update).await?);
        }
        Ok(writes)
    }

    /// Confirms the plan of `run`, which is the subject after the earlier writes.
    async fn confirmation(
        &self,
        subject: &Obstructed<'_>,
        run: &Run,
        lifted: &[Obstacle],
        Request { wanted, comment, reason }: Request<'_>,
    ) -> Result<RunWrite, Refusal> {
        let Obstructed { caller, workspace, readiness, .. } = subject;
        refuse_outdated(run, readiness)?;
        let plan =
            UnappliedPlan { state: run.state, facts: run.facts, approvals: run.approvals(), readiness };
        let Confirmed { mut changes, overridden, effect } =
            plan.confirm(&caller.name(), lifted).map_err(|why| match why {
                Unconfirmable::Illegal(illegal) => Refusal::Illegal(illegal),
                Unconfirmable::Frozen(_) => Refusal::Conflict(why.to_string()),
            })?;
        if wanted.names_effect() && effect != Effect::Applies {
            // Two approvals at the same moment would each be recorded as the first, and then start the apply.
            let earlier = run.approvals().confirmations.iter().map(|one| one.by.clone());
            changes.insert(0, Change::Follow(earlier.collect()));
        }
        let note = |kind, action: &str, text| self.decision_note(*caller, run, workspace, kind, action, text);
        let mut notes = Vec::new();
        if !overridden.is_empty() {
            store::audit_fact("overridden", overridden.clone());
            notes.push(note(NoteKind::Override, &format!("Overrode {}", overridden.join(" and ")), reason));
        }
        match effect {
            Effect::Applies => {
                let update = RunUpdate { approvals: changes, notes, ..RunUpdate::default() };
                let why = comment_on_confirmation(readiness, comment.map(str::to_owned));
                return Ok(self.event_by(*caller, run, Event::Confirm, why, update).await?);
            }
            Effect::Recorded { counts: true } => {
                notes.push(note(NoteKind::Approval, "Confirmed the plan", comment))
            }
            Effect::Recorded { counts: false } => {
                let action = "Confirmed the plan, which does not count as an approval";
                notes.push(note(NoteKind::Approval, action, comment));
            }
            Effect::AlreadyQueued => {}
        }
        Ok(RunWrite::of_record(run, changes, notes))
    }

    pub(crate) async fn event_by(
        &self,
        caller: Principal<'_>,
        run: &Run,
        event: Event,
        why: Option<String>,
        update: RunUpdate,
    ) -> Result<RunWrite, store::Error> {
        let happened =
            self.context.decided_event(run, event, Actor::User(caller.name()), why, update).await?;
        Ok(RunWrite::Event { decided_in: Some(run.state), happened: Box::new(happened) })
    }
}
