//! Users' confirmations, approvals and freezes. `oracle::promises` judges each apply.

use std::time::Duration;

use authz::Principal;
use engine::{Engine, Refusal, ReviewStatus, RunAction, Selected};
use lifecycle::controls::Freeze;
use lifecycle::id::RunId;
use store::Run;

use crate::oracle::ledger::Confirmation;
use crate::oracle::seen::SeenRun;
use crate::process::{advance_now, now};
use crate::settings::Workspace;
use crate::simulation::controls::{Person, Rule};
use crate::world::World;

/// A route that confirms a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Route {
    Confirm,
    /// The route that the Terraform CLI uses.
    Apply,
    Bulk,
    OverrideFreeze,
}

/// An action on every waiting plan, or on the rule, the team or the freezes.
#[derive(Debug, Clone, Copy)]
pub enum Control {
    Approve(Person, Route),
    Withdraw(Person),
    Reject,
    Start(Person, Workspace),
    SetRule(Option<Rule>),
    /// Sets the rule's `forge_reviews`.
    TakeReviews(bool),
    /// Puts the workspaces in a project, by which the rule and later freezes select them.
    SelectByProject,
    /// Removes a person from the team, or adds them again.
    Transfer(Person),
    StartFreeze,
    /// Adds a block that ends in twelve hours.
    AddFreeze,
    EndFreezes,
    /// More time than a plan may wait for a freeze.
    Day,
}

impl World {
    pub fn control(&mut self, control: Control) -> Option<()> {
        let overrides = matches!(control, Control::Approve(_, Route::OverrideFreeze));
        let is_chosen = |run: &&SeenRun| run.state.waits_for_person() || overrides && run.has_waiting_plan();
        let waiting = Vec::from_iter(self.oracle.unfinished().filter(is_chosen).map(|run| run.id));
        match control {
            Control::Approve(person, route) => {
                waiting.first()?;
                waiting.into_iter().for_each(|run| self.approve(run, person, route));
            }
            Control::Withdraw(person) => waiting.into_iter().for_each(|run| self.withdraw(run, person)),
            Control::Reject => self.discard(*waiting.first()?)?,
            Control::Start(person, workspace) => self.queue_as(person, workspace, Default::default())?,
            Control::SetRule(rule) => self.reload(|settings| settings.controls.rule = rule),
            Control::TakeReviews(is_on) => self.reload(|settings| settings.controls.takes_reviews = is_on),
            Control::SelectByProject => self.reload(|settings| settings.controls.is_by_project = true),
            Control::Transfer(person) => self.reload(|settings| {
                // With fewer than two members who may apply, the config file would be refused.
                let others = &mut settings.controls.outside_team;
                if !others.remove(&person) && others.len() < 2 {
                    others.insert(person);
                }
            }),
            Control::StartFreeze => {
                let mut freeze = Freeze { reason: "incident".to_owned(), ..Freeze::default() };
                if self.outside.lock().settings.controls.is_by_project {
                    freeze.projects.push("shop".to_owned());
                } else {
                    freeze.workspaces.push("*".to_owned());
                }
                let started = self.call_engine(async |engine| engine.start_freeze(freeze).await).ok()?;
                self.outside.lock().settings.controls.started.insert(started.name);
                self.oracle.count("freezes");
            }
            Control::AddFreeze => self
                .reload(|settings| settings.controls.frozen_until = Some(now() + Duration::from_hours(12))),
            Control::EndFreezes => self.end_freezes(),
            Control::Day => {
                if self.has_work() || self.has_claims() {
                    return None;
                }
                // Timers would make up for each tick that they have missed.
                advance_now(Duration::from_hours(25));
                self.advance(Duration::from_mins(1));
            }
        }
        Some(())
    }

    fn end_freezes(&mut self) {
        let started = self.outside.lock().settings.controls.started.clone();
        for name in started {
            self.outside.lock().settings.controls.started.remove(&name);
            self.request(|engine| async move { engine.end_freeze(&name).await.unwrap() });
        }
        let frozen_until = self.outside.lock().settings.controls.frozen_until;
        if let Some(until) = frozen_until {
            for run in self.oracle.unfinished().filter(|run| run.has_waiting_plan() && now() < until) {
                let ledger = &mut self.outside.lock().ledger;
                let record = ledger.run(run.id);
                record.thawed_at = (!record.overridden.contains("holidays")).then_some(now());
            }
            self.reload(|settings| settings.controls.frozen_until = None);
        }
    }

    /// Confirms a plan as the owner, and has the team approve it if a rule asks for that.
    pub fn confirm(&mut self, run: RunId) {
        let is_bound = {
            let controls = &self.outside.lock().settings.controls;
            controls.rule.is_some() || !controls.freezes(now()).is_empty()
        };
        self.approve(run, Person::Owner, if is_bound { Route::Confirm } else { Route::Apply });
        for person in [Person::Ada, Person::Bob, Person::Cyd].into_iter().filter(|_| is_bound) {
            if self.find_run(run).is_some_and(|run| run.state.waits_for_person()) {
                self.approve(run, person, Route::Confirm);
            }
        }
    }

    fn approve(&mut self, run: RunId, person: Person, route: Route) {
        let user = Principal::User(person.name());
        let shown =
            (route == Route::Bulk).then(|| self.readiness().into_iter().find(|(one, _)| one.id == run));
        let shown = shown.flatten();
        let token =
            shown.as_ref().map(|(run, readiness)| ReviewStatus::of(run, readiness).token).unwrap_or_default();
        // Whichever effect the user expects, the engine has that effect or refuses.
        let applies = (route == Route::Bulk).then_some(person != Person::Bob);
        if route == Route::OverrideFreeze && person == Person::Owner {
            let outside = &mut *self.outside.lock();
            outside.ledger.run(run).overridden.extend(outside.settings.controls.freezes(now()));
        }
        let reply = self.send_confirmation(run, person, async |engine| match route {
            Route::Confirm => engine.confirm(user, run, None, None).await,
            Route::Apply => engine.act(user, run, RunAction::Apply, None).await,
            Route::Bulk => {
                engine
                    .confirm_selected(user, Selected { run, token: &token, applies, is_explicit: true }, None)
                    .await
            }
            Route::OverrideFreeze => engine.confirm(user, run, None, Some("urgent".to_owned())).await,
        });
        match reply.map(|run| run.state.waits_for_person()) {
            Some(true) if route == Route::Apply => self.fail("an apply was accepted, but waits"),
            Some(false) if applies == Some(false) => {
                self.fail("a confirmation that was said to wait started an apply")
            }
            Some(true) => self.oracle.count("confirmations that were only recorded"),
            Some(false) => self.oracle.count("confirmations that started an apply"),
            None => {}
        }
    }

    /// Records the confirmation first, because the apply may begin before the reply arrives.
    pub fn send_confirmation(
        &mut self,
        run: RunId,
        by: Person,
        send: impl AsyncFnOnce(&Engine) -> Result<Run, Refusal>,
    ) -> Option<Run> {
        let stored = self.find_run(run)?;
        let was_warned = stored.plan.is_some() && self.was_warned(&stored);
        let shows_warning = self.shows_warning(run);
        let earlier = {
            let outside = &mut *self.outside.lock();
            let was_ignored = self.oracle.ignores(outside, run, by);
            if was_warned {
                outside.ledger.write_off_unknown_objects(run);
            }
            let confirmations = &mut outside.ledger.run(run).confirmations;
            let earlier = confirmations.clone();
            confirmations.retain(|one| one.by != by);
            confirmations.push(Confirmation { by, at: now(), was_ignored });
            earlier
        };
        let reply = self.call_engine(send);
        if let Err(refusal) = &reply {
            self.oracle.trace.push(format!("  refused: {refusal}"));
            self.outside.lock().ledger.retract_confirmation(run, earlier);
        } else if shows_warning {
            self.oracle.accept_taints(run);
        }
        reply.ok()
    }

    fn withdraw(&mut self, run: RunId, person: Person) {
        let user = Principal::User(person.name());
        if self.call_engine(async |engine| engine.withdraw_confirmation(user, run, None).await).is_ok() {
            self.oracle.count("withdrawn confirmations");
            self.withdraw_reviews(run, person);
            let ledger = &mut self.outside.lock().ledger;
            ledger.run(run).confirmations.retain(|one| one.by != person);
            ledger.run(run).overridden.retain(|_| person != Person::Owner);
        }
    }
}
