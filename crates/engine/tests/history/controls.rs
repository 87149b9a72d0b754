//! Users' approvals and freezes, and the checks that every run continues. `simulation::controls` judges each apply.

use std::time::Duration;

use authz::Principal;
use engine::{ReviewStatus, RunAction, Selected};
use lifecycle::controls::Freeze;
use lifecycle::id::RunId;
use lifecycle::readiness::Blocker;
use lifecycle::{State, Work, rollout};

use crate::OWNER;
use crate::actions::{Action, run_request};
use crate::oracle::facts::{Request, Verdict, require};
use crate::process::{advance_now, now};
use crate::settings::{Feature, Kind, Workspace};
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
    Start(Person, Workspace, Kind),
    SetRule(Option<Rule>),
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
        let is_chosen =
            |state: State| state.waits_for_person() || overrides && state == State::Applying(Work::Queued);
        let waiting = self.unfinished_runs().into_iter().filter(|run| is_chosen(run.state));
        let waiting = Vec::from_iter(waiting.map(|run| run.id));
        match control {
            Control::Approve(person, route) => {
                waiting.into_iter().for_each(|run| self.approve(run, person, route))
            }
            Control::Withdraw(person) => waiting.into_iter().for_each(|run| self.withdraw(run, person)),
            Control::Reject => {
                let run = *waiting.first()?;
                self.call_engine(async |engine| engine.act(OWNER, run, RunAction::Discard, None).await)
                    .ok()?;
                let outside = &mut *self.outside.lock();
                let key = outside.plan_key(run)?;
                outside.settings.controls.confirmations.remove(&key);
            }
            Control::Start(person, workspace, kind) => {
                let (id, request) =
                    (*self.ids.get(&workspace)?, run_request(Request { kind, ..Request::default() }));
                let user = Principal::User(person.name());
                let run =
                    self.request(|engine| async move { engine.queue_run(user, id, &request).await }).ok()?;
                self.outside.lock().settings.controls.creators.insert(run.id, person);
            }
            Control::SetRule(rule) => self.reload(|settings| settings.controls.rule = rule),
            Control::Transfer(person) => self.reload(|settings| {
                // With fewer than two members, the config file would be refused.
                let others = &mut settings.controls.outside_team;
                if !others.remove(&person) && others.len() < 3 {
                    others.insert(person);
                }
            }),
            Control::StartFreeze => {
                let freeze = Freeze {
                    reason: "incident".to_owned(),
                    workspaces: vec!["*".to_owned()],
                    ..Freeze::default()
                };
                let started = self.call_engine(async |engine| engine.start_freeze(freeze).await.unwrap());
                self.outside.lock().settings.controls.started.insert(started.name);
                self.oracle.count("freezes");
            }
            Control::AddFreeze => self
                .reload(|settings| settings.controls.frozen_until = Some(now() + Duration::from_hours(12))),
            Control::EndFreezes => {
                let started = std::mem::take(&mut self.outside.lock().settings.controls.started);
                started
                    .iter()
                    .for_each(|name| self.call_engine(async |engine| engine.end_freeze(name).await.unwrap()));
                self.reload(|settings| settings.controls.frozen_until = None);
            }
            Control::Day => {
                // Timers would make up for each tick that they have missed.
                advance_now(Duration::from_hours(25));
                self.advance(Duration::from_mins(1));
            }
        }
        Some(())
    }

    fn approve(&mut self, run: RunId, person: Person, route: Route) {
        let Some(key) = self.outside.lock().plan_key(run) else { return };
        // The apply may begin before the reply arrives.
        let is_new = {
            let controls = &mut self.outside.lock().settings.controls;
            if route == Route::OverrideFreeze && person == Person::Owner {
                let freezes = controls.freezes();
                controls.overridden.entry(run).or_default().extend(freezes);
            }
            controls.confirmations.entry(key.clone()).or_default().insert(person)
        };
        let (user, shown) =
            (Principal::User(person.name()), self.waiting().into_iter().find(|(one, _)| one.id == run));
        let token =
            shown.map(|(run, readiness)| ReviewStatus::of(&run, &readiness).token).unwrap_or_default();
        let reply = self.call_engine(async |engine| match route {
            Route::Confirm => engine.confirm(user, run, None, None).await,
            Route::Apply => engine.act(user, run, RunAction::Apply, None).await,
            Route::Bulk => {
                engine.confirm_selected(user, Selected { run, token: &token, is_explicit: true }, None).await
            }
            Route::OverrideFreeze => engine.confirm(user, run, None, Some("urgent".to_owned())).await,
        });
        match reply {
            Ok(run) if run.state.waits_for_person() && route == Route::Apply => {
                self.fail("an apply was accepted, but waits")
            }
            Ok(run) if run.state.waits_for_person() => {
                self.oracle.count("confirmations that were only recorded")
            }
            Ok(_) => self.oracle.count("confirmations that started an apply"),
            Err(refusal) => {
                self.oracle.trace.push(format!("  refused: {refusal}"));
                let confirmations = &mut self.outside.lock().settings.controls.confirmations;
                confirmations.entry(key).or_default().retain(|one| !is_new || *one != person);
            }
        }
    }

    fn withdraw(&mut self, run: RunId, person: Person) {
        let user = Principal::User(person.name());
        if self.call_engine(async |engine| engine.withdraw_confirmation(user, run, None).await).is_ok() {
            self.oracle.count("withdrawn confirmations");
            let outside = &mut *self.outside.lock();
            let key = outside.plan_key(run).unwrap();
            outside.settings.controls.confirmations.entry(key).or_default().remove(&person);
            outside.settings.controls.overridden.retain(|other, _| *other != run || person != Person::Owner);
        }
    }

    /// Checks that each remaining run needs a user or the end of a freeze, and says so.
    pub fn check_controlled_runs(&self) -> Verdict {
        let (all, is_frozen) = (self.waiting(), !self.outside.lock().settings.controls.freezes().is_empty());
        for (run, readiness) in &all {
            let names_freeze = readiness.blockers.iter().any(|blocker| matches!(blocker, Blocker::Freeze(_)));
            require(is_frozen || !names_freeze, &format!("{} waits for a freeze that has ended", run.id))?;
            require(
                readiness.ending.is_none(),
                &format!("{} can never continue, but has not ended", run.id),
            )?;
            let is_approved = readiness.approvals.iter().all(|tally| tally.is_met());
            let is_confirmed = run.approvals().confirmations.iter().any(|one| !one.is_carried);
            let needs_user = run.state.waits_for_person() && !(is_approved && is_confirmed);
            require(needs_user || !readiness.blockers.is_empty(), &format!("{} is stuck", run.id))?;
        }
        let slots = self.call_engine(async |engine| engine.slot_counts());
        require(slots == (0, 0), "a slot is in use, although every run waits")
    }

    /// Ends the freezes, and has everyone approve. Only a rule that too few people can meet may then hold a run.
    pub fn finish_controlled_runs(&mut self) {
        if !self.has(Feature::Controls) {
            return;
        }
        self.after(&[Action::Control(Control::EndFreezes)]);
        for _ in 0..20 {
            if self.unfinished_runs().is_empty() {
                return;
            }
            let before = Vec::from_iter(
                self.waiting()
                    .into_iter()
                    .filter(|(run, _)| run.state.waits_for_person())
                    .map(|(run, _)| run.id),
            );
            self.after(&Person::ALL.map(|person| Action::Control(Control::Approve(person, Route::Confirm))));
            let left = Vec::from_iter(self.waiting().into_iter().filter(|(run, _)| before.contains(&run.id)));
            if left
                .iter()
                .flat_map(|(_, readiness)| &readiness.approvals)
                .any(|tally| !tally.remaining.is_empty())
            {
                self.fail("an approval was not counted");
            }
            if !left.is_empty() {
                self.after(&[Action::Control(Control::SetRule(None))]);
            }
            self.release_held_runs();
        }
        self.fail("a run never ends");
    }

    /// Releases only the runs that wait for an upstream run that was not applied, so that any other wait stays a violation.
    fn release_held_runs(&mut self) {
        let is_held =
            |blocker: &Blocker| matches!(blocker, Blocker::Upstream(_, rollout::Blocker::Failed(_)));
        for (run, readiness) in self.waiting() {
            if readiness.blockers.iter().any(is_held) {
                let _ = self.call_engine(async |engine| engine.release_run(OWNER, run.id, None).await);
                self.converge();
            }
        }
    }
}
