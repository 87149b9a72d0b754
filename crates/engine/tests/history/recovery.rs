//! Ends a history: heals every fault, and unblocks every run as a user would.

use std::time::Duration;

use lifecycle::State;
use store::Run;

use crate::OWNER;
use crate::actions::{Action, Edit, Operation};
use crate::controls::Control;
use crate::oracle::seen::SeenRun;
use crate::process::now;
use crate::settings::{Kind, Workspace};
use crate::simulation::controls::Person;
use crate::world::{PAUSE, World};

/// How long runs and jobs may stay unchanged while no Terraform is applying.
const STALL_LIMIT: Duration = Duration::from_secs(90);

impl World {
    /// Checks the runs and reports before and after each step, and then the states and logs.
    pub fn recover_and_verify(&mut self) {
        self.crash_after = None;
        self.perform(&[Action::Heal, Action::Resume]);
        let blocks = self.outside.lock().settings.workspaces.clone();
        for (workspace, _) in blocks.iter().filter(|(_, block)| block.is_held) {
            self.converge().perform(&[Action::Config(*workspace, Edit::Conflict)]);
        }
        self.converge().count_reports();
        self.leave_smallest_team();
        self.finish_runs();
        self.repair_discovered();
        self.verify_states();
        // An unattended run must be safe whatever came before.
        for workspace in blocks.into_keys() {
            let is_at_risk = {
                let ledger = &mut self.outside.lock().ledger;
                ledger.is_disturbed && ledger.objects_of(workspace).next().is_some()
            };
            if is_at_risk || workspace == Workspace::Local {
                self.perform(&[Action::User(workspace, Operation::Queue(Kind::ConfirmedInAdvance))]);
                self.converge().finish_runs();
            }
        }
        self.verify_logs();
        let lost = self.outside.lock().lost_launch_replies;
        self.oracle.counts.insert("histories with a lost launch reply", usize::from(lost > 0));
    }

    /// Ends the freezes, and leaves a rule only the people that it needs: for one approval, a team of two.
    fn leave_smallest_team(&mut self) {
        let (rule, is_frozen) = {
            let controls = &self.outside.lock().settings.controls;
            (controls.rule, !controls.freezes(now()).is_empty())
        };
        if is_frozen {
            self.perform(&[Action::Control(Control::EndFreezes)]).converge();
        }
        if let Some(rule) = rule {
            let others =
                [Person::Owner, Person::Eve].into_iter().chain((rule.count == 1).then_some(Person::Cyd));
            self.oracle.trace.push("leave the smallest team".to_owned());
            self.reload(|settings| settings.controls.outside_team = others.collect());
            self.verify_step();
            self.converge();
        }
    }

    pub fn finish_runs(&mut self) {
        for _ in 0..100 {
            // A teardown or an undo is released only if nothing else can continue.
            let is_last = |run: &SeenRun| {
                run.is_destroy && run.cause.is_ordered() && run.state == State::Pending
                    || run.is_queued_undo()
            };
            let next = self.oracle.unfinished().map(|run| (is_last(run), run.workspace, run.id));
            let Some((_, workspace, id)) = next.min() else { return };
            let id = self.find_run(id).unwrap().workspace;
            let is_locked =
                self.call_engine(async |engine| engine.store().workspace(id).await.unwrap()).lock.is_some();
            let waiting = self.oracle.seen_in(workspace).rfind(|run| run.state.waits_for_person());
            let waiting = waiting.map(|run| self.find_run(run.id).unwrap());
            let operation = match &waiting {
                None if is_locked => Operation::Unlock,
                None => Operation::Release,
                // Confirming a warning would excuse the duplicates that the last, unattended run must not create.
                Some(run)
                    if workspace == Workspace::Local
                        || is_locked
                        || run.facts.save_plan
                        || self.was_warned(run) && !workspace.is_discovered() =>
                {
                    Operation::Discard
                }
                Some(run) if run.state == State::PolicyOverride => Operation::Override,
                Some(_) => Operation::Confirm,
            };
            if workspace.is_discovered() {
                self.oracle.trace.push(format!("{operation:?} in {workspace:?}"));
                match (operation, &waiting) {
                    (Operation::Discard, Some(run)) => drop(self.discard(run.id)),
                    (_, Some(run)) => self.confirm(run.id),
                    (_, None) => {
                        drop(self.call_engine(async |engine| engine.unlock_workspace(OWNER, id).await))
                    }
                }
                self.perform(&[Action::Ticks(1)]);
            } else {
                self.perform(&[Action::User(workspace, operation)]);
            }
            self.converge();
            let confirmed = waiting.filter(|_| matches!(operation, Operation::Confirm));
            if let Some(run) = confirmed.filter(|run| self.oracle.seen(run.id).state.waits_for_person()) {
                self.fail(&format!("the whole team has confirmed {}, but it still waits", run.id));
            }
        }
        self.fail("a run never ends");
    }

    /// Waits until all remaining runs need a user, and all reports are accurate.
    pub fn converge(&mut self) -> &mut Self {
        let mut pauses = [1, 1, 1, 2, 4, 8, 16, 32, 1, 1, 64, 1, 1].into_iter();
        loop {
            self.finish_work();
            let Err(violation) = self.check_rest() else { return self };
            let Some(count) = pauses.next() else { self.fail(&violation) };
            self.advance(PAUSE * count);
            self.verify_step();
        }
    }

    /// Waits until no stage and no agent's job is in progress.
    fn finish_work(&mut self) {
        let (mut previous, mut unchanged) = (Vec::new(), Duration::ZERO);
        for _ in 0..200 {
            let has_claims = self.has_claims();
            if !has_claims && !self.has_work() {
                return;
            }
            let runs = self.unfinished_runs();
            let versions = Vec::from_iter(runs.iter().map(|run| (run.id, run.version)));
            if std::mem::replace(&mut previous, versions) != previous {
                unchanged = Duration::ZERO;
            }
            if !self.applying().is_empty() {
                unchanged = Duration::ZERO;
                self.tick();
            } else if let Some(lost) = runs.iter().find(|run| waits_for_lost_agent(run) && !has_claims) {
                self.oracle.trace.push(format!("force-cancel {}", lost.id));
                self.force_cancel(self.oracle.seen(lost.id).workspace, |run| run.id == lost.id);
            } else if unchanged < STALL_LIMIT {
                let pause =
                    if self.hosts.len() > 1 { 10 * PAUSE } else { unchanged.clamp(PAUSE, 10 * PAUSE) };
                unchanged += pause;
                self.advance(pause);
            } else {
                break;
            }
            self.verify_step();
        }
        self.fail("a run or a job neither ends nor names what it waits for");
    }

    fn count_reports(&mut self) {
        for status in self.outside.lock().forge.statuses.values() {
            self.oracle.count(match status.description.to_lowercase() {
                text if text.contains("conflict") => "statuses: conflict",
                text if text.contains("provisional") => "statuses: provisional",
                text if text.contains("planned at") => "statuses: kept plan",
                text if text.contains("waiting for the apply") => "statuses: waiting for an apply",
                text if text.contains("waived") => "statuses: waived",
                text if text.contains("approval") => "statuses: waiting for approval",
                _ => "statuses: other",
            });
        }
    }
}

fn waits_for_lost_agent(run: &Run) -> bool {
    run.stall.as_ref().is_some_and(|stall| {
        stall.machine.starts_with("agent machine-") && stall.cause.contains("force-cancel")
    })
}
