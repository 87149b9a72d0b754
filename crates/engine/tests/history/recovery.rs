//! Ends a history: heals every fault, and unblocks every run as a user would.

use std::time::Duration;

use lifecycle::State;
use store::Run;

use crate::actions::{Action, Edit, Operation};
use crate::settings::{Kind, Workspace};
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
        self.finish_runs();
        self.finish_discovered_runs();
        self.finish_controlled_runs();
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

    fn finish_runs(&mut self) {
        for _ in 0..100 {
            let unfinished = self.oracle.runs.iter().filter(|run| !run.state.is_final());
            // A teardown is released only if nothing else can continue.
            let next =
                unfinished.map(|run| (run.is_teardown() && run.state == State::Pending, run.workspace));
            let Some((_, workspace)) = next.min() else { return };
            let is_locked = self.read_workspace(workspace).lock.is_some();
            let operation = match self.oracle.runs_of(workspace).rfind(|run| run.state.waits_for_person()) {
                None if is_locked => Operation::Unlock,
                None => Operation::Release,
                // Confirming a warning would excuse the duplicates that the last, unattended run must not create.
                Some(run)
                    if workspace == Workspace::Local
                        || is_locked
                        || run.kind == Kind::Saved
                        || self.was_warned(&self.find_run(run.id).unwrap()) =>
                {
                    Operation::Discard
                }
                Some(run) if run.state == State::PolicyOverride => Operation::Override,
                Some(_) => Operation::Confirm,
            };
            self.perform(&[Action::User(workspace, operation)]).converge();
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
                self.force_cancel(self.oracle.run(lost.id).workspace, |run| run.id == lost.id);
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
