//! The round in which approvals and freezes decide when a change is applied.

use super::dice::Dice;
use super::rounds::Rounds;
use crate::actions::Action::{self, *};
use crate::actions::Change::*;
use crate::actions::{Edits, Target};
use crate::controls::Control::*;
use crate::controls::Route;
use crate::settings::Workspace::{self, App, Net};
use crate::settings::{Feature, Kind, Link, Mode, Setup};
use crate::simulation::controls::{Person, Rule};
use crate::simulation::forge::{Author, Outage};
use crate::simulation::repository::File::{A, B};

pub(super) fn setup(dice: &mut Dice, workspaces: &[Workspace]) -> Setup {
    Setup {
        workspaces: workspaces
            .iter()
            .map(|workspace| (*workspace, dice.pick(&[Mode::Auto, Mode::Manual])))
            .collect(),
        link: dice.pick(&[Link::Independent, Link::DependsOn]),
        features: [Feature::Controls]
            .into_iter()
            .chain(dice.chance(0.3).then_some(Feature::Supersede))
            .collect(),
        agents: dice.pick(&[0, 0, 0, 1]),
    }
}

impl Rounds {
    pub(super) fn approval_round(&mut self, workspace: Workspace) {
        self.maybe(if self.actions.is_empty() { 0.85 } else { 0.2 }, Self::rule);
        self.one_of(0.25, &[Control(StartFreeze), Control(AddFreeze)]);
        self.one_of(0.1, &[Forge(Outage::ApiDown)]);
        let edits: Edits = self.dice.pick(&[&[(Net, A)][..], &[(Net, B)], &[(Net, A), (App, B)]]);
        if self.dice.chance(0.6) {
            self.actions
                .extend([Git(Open(Author::Member, 0, edits)), Git(self.dice.pick(&[Merge(0), Squash(0)]))]);
        } else {
            self.git(1.0, &[Push(edits), Revert]);
        }
        for _ in 0..self.dice.between(2, 8) {
            let person = self.dice.pick(&Person::ALL);
            let route = self.dice.weighted(&[(3, Route::Confirm), (1, Route::Apply), (1, Route::Bulk)]);
            let (rule, crash) = (self.rule(), CrashAfter(Target::Daemon, self.dice.between(0, 60)));
            let action = self.dice.weighted(&[
                (14, Control(Approve(person, route))),
                (1, Control(Approve(person, Route::OverrideFreeze))),
                (1, Control(Approve(Person::Owner, Route::OverrideFreeze))),
                (3, Control(Withdraw(person))),
                (1, Control(Reject)),
                (1, Control(Start(person, workspace, Kind::Normal))),
                (1, rule),
                (2, Control(Transfer(person))),
                (1, Control(StartFreeze)),
                (2, Control(EndFreezes)),
                (1, Control(Day)),
                (1, Restart(Target::Daemon)),
                (1, Stop(Target::FirstAgent)),
                (1, crash),
            ]);
            self.actions.push(action);
        }
        self.one_of(0.6, &[Heal]);
    }

    fn rule(&mut self) -> Action {
        let rule = Rule { count: self.dice.pick(&[1, 1, 2]), only_deletes: self.dice.chance(0.25) };
        Control(SetRule(self.dice.chance(0.9).then_some(rule)))
    }
}
