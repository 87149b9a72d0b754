//! Judges plans by the outputs of other workspaces that they have read.

use jiff::Timestamp;
use lifecycle::{State, Work};
use store::{Actor, JournalEntry};

use super::facts::{Oracle, Origin, RunFacts, Verdict, require};
use super::ledger::OutputVersion;
use crate::settings::Kind;
use crate::simulation::outputs::Reading;
use crate::simulation::outside::Outside;

/// Whether the daemon queued it, and can therefore queue it again.
fn is_automatic(run: &RunFacts) -> bool {
    matches!(run.origin, Origin::Push | Origin::Trigger | Origin::Schedule) && run.kind == Kind::Normal
}

impl Oracle {
    /// Whether the daemon knew by then that outputs differ from those that the plan has read.
    pub fn has_outdated_inputs(&self, outside: &Outside, run: &RunFacts, at: Timestamp) -> bool {
        let Some(plan) = outside.plans.get(&run.id) else { return false };
        // It learns of an apply's outputs when the run ends. An abandoned apply can write them later.
        let is_known = |version: &&OutputVersion| match version.by {
            Some(by) => {
                self.runs.iter().any(|other| other.id == by && other.ended_at > Some(version.written_at))
            }
            None => version.written_at < at,
        };
        let has_changed = |reading: &Reading| {
            let versions = outside.ledger.output_versions.iter();
            let last = versions.filter(|version| version.workspace == reading.workspace).rfind(is_known);
            // After a rename, the name that the plan has used no longer identifies the workspace.
            last.is_some_and(|last| last.written_at > plan.started_at && last.outputs != reading.outputs)
                && outside.settings.name(reading.workspace) == reading.name
        };
        plan.readings.iter().any(has_changed)
    }

    /// Whether outputs that the plan has read may have changed since the run started. A failed apply may have changed them.
    pub fn may_have_outdated_inputs(&self, outside: &Outside, run: &RunFacts) -> bool {
        let may_have_changed = |reading: &Reading| {
            let mut ended = self.runs_of(reading.workspace).filter(|other| other.ended_at > run.started_at);
            outside.ledger.is_disturbed
                || ended.any(|other| {
                    outside.ledger.runs[&other.id].applied_in.is_some()
                        && !outside.plans[&other.id].changed_outputs().is_empty()
                })
        };
        outside.plans.get(&run.id).is_some_and(|plan| plan.readings.iter().any(may_have_changed))
    }

    /// Notes a transition of a full run.
    pub fn track_inputs(&mut self, outside: &Outside, run: &RunFacts, entry: &JournalEntry) {
        let is_queued_apply = entry.from == Some(State::Applying(Work::Queued));
        let was_planned = is_queued_apply || entry.from.is_some_and(State::waits_for_person);
        if !was_planned || !self.has_outdated_inputs(outside, run, entry.at) {
            return;
        }
        match run.state {
            State::Applying(Work::Executing(_)) => self.outdated_applies.extend([run.id]),
            State::Discarded(_) if entry.by == Actor::System && is_automatic(run) => {
                self.count("replaced plans of older outputs");
                self.to_replace.insert(run.id);
            }
            _ => {}
        }
    }

    pub fn check_outdated_applies(&self, outside: &Outside) -> Verdict {
        self.outdated_applies.iter().try_for_each(|id| {
            let violation = format!("{id} was applied although outputs that it read had changed");
            require(outside.ledger.runs[id].applied_in.is_none(), &violation)
        })
    }

    /// Checks, at rest, that a later run does the work of each one that new outputs have ended.
    pub fn check_replacements(&self) -> Verdict {
        self.to_replace.iter().try_for_each(|id| {
            let mut later = self.runs_of(self.run(*id).workspace).rev().take_while(|run| run.id != *id);
            require(later.any(is_automatic), &format!("{id} was not replaced after its inputs changed"))
        })
    }
}
