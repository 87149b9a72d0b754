//! Approvals and freezes: a round of their own, and their actions among those of the other rounds.

use super::rounds::Rounds;
use crate::actions::Action::{self, *};
use crate::actions::Change::*;
use crate::actions::{Edits, Operation, Target};
use crate::controls::Control::*;
use crate::controls::Route;
use crate::settings::Workspace::{self, App, Net};
use crate::simulation::controls::{Person, Rule};
use crate::simulation::forge::{Author, Outage};
use crate::simulation::repository::File::{A, B};
use crate::switches::Switch;

impl Rounds {
    pub(super) fn approval_round(&mut self, workspace: Workspace) {
        self.one_of(0.6, &[Control(StartFreeze), Control(AddFreeze)]);
        self.one_of(0.1, &[Forge(Outage::ApiDown)]);
        for probability in [1.0, 0.5] {
            if !self.dice.chance(probability) {
                continue;
            }
            let edits: Edits = self.dice.pick(&[&[(Net, A)][..], &[(Net, B)], &[(Net, A), (App, B)]]);
            if self.dice.chance(0.6) {
                self.actions.extend([
                    Git(Open(Author::Member, 0, edits)),
                    Git(self.dice.pick(&[Merge(0), Squash(0)])),
                ]);
            } else {
                self.git(1.0, &[Push(edits), Revert]);
            }
            for _ in 0..self.dice.between(0, 4) {
                let crash = CrashAfter(Target::Daemon, self.dice.between(0, 60));
                let again = User(workspace, crate::actions::Operation::PlanAgain);
                let edit = self.dice.pick(&[RotateSecret, RotateSecret, EditPolicy, again]);
                let other = self.dice.pick(&[Restart(Target::Daemon), Stop(Target::FirstAgent), crash, edit]);
                let decision = self.decision(workspace);
                self.one_of(1.0, &[decision, decision, decision, decision, decision, other]);
            }
        }
        self.one_of(0.6, &[Heal]);
    }

    /// Inserts a rule, a freeze and users' decisions anywhere, so that they meet the work of every round.
    pub(super) fn add_controls(&mut self) {
        let length = self.actions.len() as u32;
        let (has_rules, has_freezes) = (self.on.contains(&Switch::Rules), self.on.contains(&Switch::Freezes));
        let mut inserted = Vec::new();
        if has_rules {
            inserted.push((self.dice.between(0, length / 4), self.rule()));
        }
        if has_freezes {
            let start = self.dice.between(0, length);
            inserted.push((start, Control(self.dice.pick(&[StartFreeze, AddFreeze]))));
            inserted.push((
                self.dice.between(start, length),
                Control(self.dice.pick(&[EndFreezes, EndFreezes, Day])),
            ));
        }
        for _ in 0..if has_rules || has_freezes { self.dice.between(0, 3) } else { 0 } {
            let workspace = self.dice.pick(self.workspaces);
            inserted.push((self.dice.between(0, length), self.decision(workspace)));
        }
        inserted.sort_by_key(|(index, _)| *index);
        inserted.into_iter().rev().for_each(|(index, action)| self.actions.insert(index as usize, action));
    }

    fn decision(&mut self, workspace: Workspace) -> Action {
        let person = self.dice.pick(&Person::ALL);
        let route = self.dice.weighted(&[(3, Route::Confirm), (1, Route::Apply), (1, Route::Bulk)]);
        let rule = self.rule();
        self.dice.weighted(&[
            (14, Control(Approve(person, route))),
            (1, Control(Approve(person, Route::OverrideFreeze))),
            (1, Control(Approve(Person::Owner, Route::OverrideFreeze))),
            (2, Control(Withdraw(person))),
            (1, Control(Reject)),
            (2, DiscardChange),
            (1, CancelChange),
            (1, RetryChange),
            (1, User(workspace, Operation::Forget)),
            (1, User(workspace, Operation::RollBack(1))),
            (2, UndoChange(0)),
            (1, Control(Start(person, workspace))),
            (1, rule),
            (1, Control(SetRule(None))),
            (2, Control(Transfer(person))),
            (1, Control(StartFreeze)),
            (1, Control(EndFreezes)),
            (1, Control(Day)),
        ])
    }

    fn rule(&mut self) -> Action {
        let rule = Rule { count: self.dice.pick(&[1, 1, 2]), only_deletes: self.dice.chance(0.25) };
        Control(SetRule(Some(rule)))
    }
}
