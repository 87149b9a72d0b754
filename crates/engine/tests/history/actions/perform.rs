//! Performs each action, waits for its effects, and has the oracle judge them.

use std::time::Duration;

use lifecycle::State;

use super::kinds::{Action, Operation, Target};
use crate::oracle::facts::{Request, RunFacts};
use crate::process::now;
use crate::settings::{Feature, Kind};
use crate::simulation::forge::Outage;
use crate::switches::Switch;
use crate::world::{DAEMON, TICK, World};

/// Errors more than two minutes apart would not count as one series.
const STEP: Duration = Duration::from_secs(115);
const STEPS_IN_HOURS: u32 = 34;

impl Action {
    const fn needs_daemon(self) -> bool {
        use Action::*;
        matches!(
            self,
            User(..)
                | ConfirmDiscovered { .. }
                | Control(_)
                | StartChange
                | Teardown { .. }
                | DiscardChange
                | CancelChange
                | RetryChange
                | UndoChange(_)
                | Review
                | ConfirmReviewed
                | Configure(..)
                | Config(..)
                | Schedule(..)
                | ScheduleAll(_)
                | RotateSecret
                | EditPolicy
                | AwaitLaunch
        )
    }
}

impl World {
    pub fn perform(&mut self, actions: &[Action]) -> &mut Self {
        for action in actions {
            if action.needs_daemon() && !self.is_up() {
                self.perform(&[Action::Restart(Target::Daemon)]);
            }
            self.oracle.trace.push(format!("{action:?}"));
            let acting = action.switch().filter(|switch| {
                matches!(
                    switch,
                    Switch::ConfigEdits
                        | Switch::Crashes
                        | Switch::MachineFaults
                        | Switch::Comments
                        | Switch::Pauses
                )
            });
            self.oracle.expose_runs(&self.outside.lock(), acting, now());
            if self.begin(*action).is_some() {
                self.settle();
                if !matches!(action, Action::Ticks(_) | Action::Hours) {
                    self.let_git_catch_up();
                }
                self.verify_step();
                // A command waits for two listings.
                for _ in 0..if matches!(action, Action::Comment(_)) { 3 } else { 0 } {
                    self.let_git_catch_up();
                    self.verify_step();
                }
                if matches!(
                    action,
                    Action::Git(_)
                        | Action::User(_, Operation::Queue(_) | Operation::Deploy(..) | Operation::Confirm)
                ) {
                    self.repeat_lost_offers();
                }
            }
        }
        self
    }

    /// Returns `None` if no process has anything new to do.
    fn begin(&mut self, action: Action) -> Option<()> {
        match action {
            Action::Git(change) => {
                let name = change.make(&mut self.outside.lock())?;
                self.oracle.count(name);
                if self.outside.lock().forge.outage != Some(Outage::LostWebhooks) {
                    self.notify();
                }
            }
            Action::ForgeReview(person, verdict) => self.review_on_forge(person, verdict)?,
            Action::Declare(resources) => self.outside.lock().declared = resources,
            Action::Drift(workspace) => {
                self.outside.lock().ledger.objects_of(workspace).next()?.1.has_drifted = true;
                self.disturb();
            }
            Action::User(workspace, operation) => self.operate(workspace, operation)?,
            Action::ConfirmDiscovered { with_destroys } => self.confirm_discovered(with_destroys)?,
            Action::Control(control) => self.control(control)?,
            Action::Comment(_) if !self.takes_commands() => return None,
            Action::Comment(comment) => self.comment(comment)?,
            Action::StartChange => self.start_change(Request::default()),
            Action::Teardown { is_confirmed: confirms_destroy } => {
                self.start_change(Request { kind: Kind::Destroy, confirms_destroy, ..Request::default() });
            }
            Action::DiscardChange => self.discard_change()?,
            Action::CancelChange => self.cancel_change()?,
            Action::RetryChange => self.retry_change()?,
            Action::UndoChange(skip) => self.undo_change(skip)?,
            Action::Review => self.review(),
            Action::ConfirmReviewed if self.oracle.reviewed.is_empty() => return None,
            Action::ConfirmReviewed => self.confirm_reviewed(),
            Action::Configure(workspace, mode) => self.reload(|settings| settings.configure(workspace, mode)),
            Action::Config(workspace, edit) => self.edit(workspace, edit)?,
            Action::Schedule(workspace, kind) => self.schedule(workspace, kind)?,
            Action::ScheduleAll(kind) => self.schedule_all(kind),
            Action::RotateSecret => {
                self.oracle.count("secret rotations");
                self.reload(|settings| {
                    settings.rotations += 1;
                    settings.rotated_at.push(now());
                });
            }
            Action::EditPolicy if !self.has(Feature::Policies) => return None,
            Action::EditPolicy => {
                self.oracle.count("policy edits");
                self.reload(|settings| settings.policy_edited_at.push(now()));
            }
            Action::Connect => {
                // A restore would make the open pull requests older than the connection.
                self.backup.take_if(|_| self.outside.lock().settings.has(Feature::NoConnection));
                {
                    let settings = &mut self.outside.lock().settings;
                    settings.features.retain(|feature| *feature != Feature::NoConnection);
                    settings.connected_at = settings.connected_at.min(now());
                }
                self.restart(DAEMON);
            }
            // Without work, one step of the clock has the same effect as many, and costs less.
            Action::Ticks(ticks) if self.is_quiet() => self.advance(TICK * ticks),
            Action::Hours if self.is_quiet() => self.advance(STEP * STEPS_IN_HOURS),
            Action::Ticks(ticks) => (0..ticks).for_each(|_| self.tick()),
            Action::AwaitLaunch => self.await_launch()?,
            Action::Hours => (0..STEPS_IN_HOURS).for_each(|_| self.advance(STEP)),
            Action::Fail(workspace, command) => self.outside.lock().failing.extend([(workspace, command)]),
            Action::Slow(workspace, command) => self.outside.lock().slow.extend([(workspace, command)]),
            Action::Resume => {
                std::mem::take(&mut self.outside.lock().slow).first()?;
                self.hosts.iter().for_each(|host| host.machine.resume());
            }
            Action::ProviderError => self.hosts[self.host(Target::Worker)].machine.fail_applies(),
            Action::Forge(outage) => self.outside.lock().forge.outage = Some(outage),
            Action::Inject(target, fault) => {
                self.disturb();
                self.hosts[self.host(target)].machine.set_fault(Some(fault));
            }
            Action::Heal => self.heal()?,
            Action::Stop(target) => {
                self.oracle.count("process kills");
                self.kill(self.host(target));
            }
            Action::Restart(target) => self.restart(self.host(target)),
            Action::Reboot(target) => self.reboot(self.host(target)),
            Action::CrashAfter(target, wakes) => self.crash_after = Some((self.host(target), wakes)),
            Action::LoseAgent => self.lose_agent()?,
            Action::CopyAgent => self.copy_agent()?,
            Action::RewindBackend(workspace) => self.rewind_backend(workspace)?,
            Action::Backup => self.back_up(),
            Action::Restore => self.restore()?,
            Action::InterruptAdoption => self.interrupt_adoption(),
        }
        use Action::{Backup, CrashAfter, Declare, Drift, Fail, Forge, Review, RewindBackend, Slow};
        let is_unnoticed = matches!(
            action,
            Declare(_)
                | Review
                | Drift(_)
                | Fail(..)
                | Slow(..)
                | Forge(_)
                | CrashAfter(..)
                | RewindBackend(_)
                | Backup
        );
        (!is_unnoticed).then_some(())
    }

    pub fn is_quiet(&self) -> bool {
        self.oracle.unfinished().all(|run| run.state.waits_for_person())
            && !self.has_claims()
            && self.applying().is_empty()
    }

    /// An agent abandons its poll when a job ends. An offer that this poll had taken returns at the next reconcile.
    fn repeat_lost_offers(&mut self) {
        let can_claim = self.hosts.iter().all(|host| host.process.is_some() && !host.machine.loses_replies());
        for _ in 0..3 {
            if self.hosts.len() == 1
                || !can_claim
                || self.unfinished_runs().iter().all(|run| run.entry().awaits_agent().is_none())
            {
                return;
            }
            self.advance(Duration::from_secs(3));
            self.verify_step();
        }
    }

    fn await_launch(&mut self) -> Option<()> {
        self.hosts[1..].iter().find(|host| host.machine.loses_replies())?;
        let lost = self.outside.lock().lost_launch_replies;
        let is_working = |run: &RunFacts| matches!(run.state, State::Planning(_) | State::Applying(_));
        for _ in 0..40 {
            let is_lost = self.outside.lock().lost_launch_replies > lost;
            if is_lost || !self.applying().is_empty() || !self.oracle.runs.iter().any(is_working) {
                break;
            }
            self.advance(Duration::from_secs(3));
            self.verify_step();
        }
        Some(())
    }
}
