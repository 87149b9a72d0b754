//! Pauses: a round of their own, and users who pause and resume among the actions of the other rounds.

use super::rounds::{RUN, Rounds};
use crate::actions::Action::{self, *};
use crate::actions::Change::{Merge, Open, OpenRemoval, Push, Remove, Revert};
use crate::actions::Operation::*;
use crate::actions::{Options, Target};
use crate::settings::Kind;
use crate::settings::Workspace::{self, *};
use crate::simulation::controls::Person;
use crate::simulation::forge::Author::Member;
use crate::simulation::outside::Command;
use crate::simulation::repository::File::{A, B};
use crate::switches::Switch;

const RELEASE: Action = Git(Push(&[(Net, A), (Net, B), (App, A), (App, B), (Web, A)]));

impl Rounds {
    pub(super) fn pause_round(&mut self) {
        if self.actions.is_empty() || self.dice.chance(0.3) {
            self.actions.push(RELEASE);
            self.confirm_each(1.0, false);
        }
        let other = self.dice.pick(self.workspaces);
        let workspace = self.dice.pick(&[Net, other]);
        if self.dice.chance(0.4) {
            self.delete(workspace);
        }
        self.start_pause(workspace);
        for _ in 0..self.dice.between(2, 5) {
            self.maybe(0.1, Self::disturbance);
            self.go_on(workspace);
        }
    }

    fn delete(&mut self, workspace: Workspace) {
        if self.dice.chance(0.5) {
            self.actions.push(Git(Remove(workspace, B)));
        } else {
            self.actions.push(Git(OpenRemoval(workspace, B)));
            self.one_of(0.9, &[Ticks(1), Ticks(1), Git(Push(&[(Net, A)]))]);
            self.actions.push(Git(Merge(0)));
        }
        self.one_of(0.5, &[User(workspace, Confirm)]);
    }

    fn writer(&mut self) -> Person {
        self.dice.pick(&[Person::Owner, Person::Ada, Person::Ada, Person::Bob])
    }

    fn deploy(&mut self, workspace: Workspace) -> Action {
        let options =
            self.dice.pick(&[Options::Plain, Options::Variables, Options::Variables, Options::Targets]);
        User(workspace, Deploy(self.writer(), options))
    }

    fn start_pause(&mut self, workspace: Workspace) {
        let user = |operation| User(workspace, operation);
        let person = self.writer();
        let slow = Slow(workspace, Command::Plan);
        let crash = CrashAfter(Target::Daemon, self.dice.between(0, 30));
        let deploy = self.deploy(workspace);
        let actions = self
            .dice
            .pick::<&[_]>(&[
                &[slow, RELEASE, user(CancelAs(person)), Resume],
                &[slow, RELEASE, crash, user(CancelAs(person)), Resume],
                &[slow, deploy, user(CancelAs(person)), Resume],
                &[slow, StartChange, CancelChange, Resume],
                &[user(Deploy(person, Options::Variables))],
                &[user(Deploy(person, Options::Variables))],
                &[user(PauseAs(person))],
                &[user(Queue(Kind::Destroy)), user(Confirm)],
                &[RELEASE, user(Confirm), user(Retry(1)), user(Confirm)],
                &[RELEASE, user(Confirm), user(UndoAs(person)), user(Confirm)],
            ])
            .to_vec();
        self.actions.extend(actions);
    }

    /// Work that meets the pause, or ends it.
    fn go_on(&mut self, paused: Workspace) {
        let other = self.dice.pick(self.workspaces);
        let workspace = self.dice.pick(&[paused, other]);
        let person = self.dice.pick(&Person::ALL);
        let deploy = self.deploy(workspace);
        let file = self.dice.pick(&[A, B]);
        let push = self.dice.pick(&[Push(&[(Net, A)]), Push(&[(Net, B)]), Push(&[(App, B)])]);
        let actions = self
            .dice
            .weighted::<&[_]>(&[
                (4, &[Git(push)]),
                (1, &[Git(Revert)]),
                (2, &[Git(Remove(workspace, file))]),
                (2, &[Git(OpenRemoval(workspace, file)), Git(Merge(0))]),
                (1, &[Git(Open(Member, 0, &[(Net, B), (App, B)])), Git(Merge(0))]),
                (4, &[deploy]),
                (1, &[User(workspace, RUN)]),
                (1, &[StartChange]),
                (1, &[Schedule(workspace, Kind::Normal)]),
                (4, &[User(workspace, ResumeAs(person))]),
                (3, &[User(workspace, Confirm)]),
                (1, &[User(workspace, PlanAgain)]),
                (1, &[User(workspace, Release)]),
            ])
            .to_vec();
        self.actions.extend(actions);
    }

    pub(super) fn add_resumes(&mut self) {
        for _ in 0..if self.on.contains(&Switch::Pauses) { self.dice.between(1, 3) } else { 0 } {
            let person = self.dice.pick(&Person::ALL);
            let operation = self.dice.weighted(&[(3, ResumeAs(person)), (1, PauseAs(person))]);
            let index = self.dice.between(0, self.actions.len() as u32);
            self.actions.insert(index as usize, User(self.dice.pick(self.workspaces), operation));
        }
    }
}
