//! The round in which a change passes through workspaces that depend on each other.

use super::rounds::{RUN, Rounds};
use crate::actions::Action::*;
use crate::actions::Change::{Open, Push, Revert, Squash};
use crate::actions::Edits;
use crate::actions::Operation::*;
use crate::settings::Kind;
use crate::settings::Workspace::*;
use crate::simulation::forge::Author;
use crate::simulation::outside::Command;
use crate::simulation::repository::File::*;

/// Each changes `Net` and workspaces that depend on it.
const CHANGES: &[Edits] = &[
    &[(Net, A), (App, B), (Web, B)],
    &[(Net, A), (App, NeedsNet)],
    &[(Net, B), (Db, A), (App, A), (Web, A)],
    &[(Net, B), (App, NeedsNet)],
];

impl Rounds {
    pub fn rollout_round(&mut self) {
        if self.actions.is_empty() && self.dice.chance(0.7) {
            self.git(1.0, &[Push(CHANGES[0]), Push(CHANGES[1])]);
            self.confirm_each(1.0, false);
        }
        self.maybe(0.3, Self::disturbance);
        match self.dice.between(1, 10) {
            1..=4 => self.failed_change(),
            5..=7 => self.changed_outputs(),
            _ => self.teardown(),
        }
    }

    /// `Net` fails on a change, further runs queue up behind it, and users repair it.
    fn failed_change(&mut self) {
        let (change, downstream) = (self.dice.pick(CHANGES), self.dice.pick(&self.workspaces[1..]));
        let failures = [Command::Plan, Command::Apply, Command::Hook].map(|command| Fail(Net, command));
        self.one_of(0.85, &failures);
        if self.dice.chance(0.2) {
            self.git(1.0, &[Open(Author::Member, 0, change)]);
            self.one_of(0.5, &[User(App, Waive)]);
            self.git(0.8, &[Squash(0)]);
        } else {
            let push = Git(Push(change));
            self.one_of(1.0, &[push, push, push, ScheduleAll(Kind::Normal)]);
        }
        self.one_of(0.8, &[User(Net, Confirm), User(Net, Discard)]);
        let [run, confirmed] = [RUN, Queue(Kind::ConfirmedInAdvance)].map(|one| User(downstream, one));
        let schedules = [Schedule(downstream, Kind::Normal), ScheduleAll(Kind::Normal)];
        self.one_of(0.8, &[run, confirmed, schedules[0], schedules[1], StartChange]);
        self.one_of(0.2, &[User(downstream, Release), User(downstream, ForceExecute)]);
        self.maybe(0.15, Self::disturbance);
        let fixes = [Revert, Revert, Push(&[(Net, A)]), Push(change)].map(Git);
        self.one_of(
            0.9,
            &[
                &fixes[..],
                &[User(Net, Retry(0)), User(Net, RepeatHook), RetryChange, RetryChange, UndoChange(0)],
            ]
            .concat(),
        );
        self.confirm_each(0.6, false);
    }

    /// A downstream plan is in progress, or waits, while `Net` changes.
    fn changed_outputs(&mut self) {
        let reader = self.dice.pick(&self.workspaces[1..]);
        self.one_of(0.4, &[Slow(reader, Command::Plan)]);
        let push = Git(Push(&[(Db, B), (App, B), (Web, B)]));
        self.one_of(1.0, &[push, push, User(reader, Queue(Kind::Destroy))]);
        self.one_of(0.2, &[User(reader, Discard)]);
        self.one_of(0.3, &[User(reader, RUN), User(reader, Queue(Kind::Saved))]);
        self.one_of(0.2, &[Fail(Net, Command::Apply), Slow(Net, Command::Apply)]);
        let [outputs, resource] = [Push(&[(Net, A)]), Push(&[(Net, B)])].map(Git);
        let destroy = User(Net, Queue(Kind::Destroy));
        self.one_of(
            1.0,
            &[outputs, outputs, outputs, resource, User(Net, RollBack(1)), User(Net, PushState), destroy],
        );
        self.one_of(0.9, &[User(Net, Confirm)]);
        self.maybe(0.15, Self::disturbance);
        self.one_of(0.3, &[User(reader, Confirm)]);
        self.one_of(0.8, &[Resume]);
        self.confirm_each(0.5, false);
    }

    /// A change reaches some or all workspaces, and is taken back while other runs arrive.
    pub fn undo_round(&mut self) {
        if self.actions.is_empty() || self.dice.chance(0.3) {
            self.git(1.0, &[Push(CHANGES[2])]);
            self.confirm_each(1.0, false);
        }
        let (change, workspace) = (self.dice.pick(CHANGES), self.dice.pick(self.workspaces));
        self.git(1.0, &[Push(change)]);
        self.one_of(0.15, &[Slow(workspace, Command::Apply), Fail(workspace, Command::Apply)]);
        self.confirm_each(0.9, false);
        self.one_of(0.15, &[CancelChange, DiscardChange, Git(Push(&[(Net, A)]))]);
        if self.dice.chance(0.25) {
            self.one_of(1.0, &[User(workspace, Forget)]);
            self.one_of(0.7, &[User(workspace, Confirm)]);
        }
        self.one_of(1.0, &[UndoChange(0), UndoChange(0), UndoChange(0), UndoChange(1), User(Net, Undo)]);
        self.one_of(
            0.3,
            &[Fail(workspace, Command::Apply), User(workspace, Discard), Git(Push(change)), Git(Revert)],
        );
        self.one_of(0.6, &[Resume]);
        self.maybe(0.2, Self::disturbance);
        let is_reversed = self.dice.chance(0.5);
        self.confirm_each(0.9, is_reversed);
        self.one_of(0.3, &[RetryChange]);
        self.one_of(0.5, &[ScheduleAll(Kind::Normal), User(Net, RUN), Git(Revert)]);
        self.confirm_each(0.4, false);
    }

    fn teardown(&mut self) {
        let downstream = self.dice.pick(&self.workspaces[1..]);
        self.one_of(0.5, &[Command::Plan, Command::Apply, Command::Hook].map(|one| Fail(downstream, one)));
        self.git(0.35, &[Push(CHANGES[0]), Push(&[(Net, A)])]);
        let [asking, confirmed] = [false, true].map(|is_confirmed| Teardown { is_confirmed });
        let alone = User(Net, Queue(Kind::Destroy));
        self.one_of(1.0, &[asking, confirmed, confirmed, ScheduleAll(Kind::Destroy), alone]);
        self.maybe(0.15, Self::disturbance);
        self.user(0.3, &[Discard, Cancel, Release]);
        self.confirm_each(0.7, true);
        self.one_of(0.4, &[confirmed, User(downstream, RUN), User(downstream, Queue(Kind::Destroy))]);
    }

    pub(super) fn confirm_each(&mut self, probability: f64, is_reversed: bool) {
        let mut order = self.workspaces.to_vec();
        if is_reversed {
            order.reverse();
        }
        for workspace in order {
            self.one_of(probability, &[User(workspace, Confirm)]);
        }
    }
}
