//! The round in which directories are added, moved and deleted.

use super::rounds::Rounds;
use crate::actions::Action::{self, *};
use crate::actions::Change::*;
use crate::actions::{Layout, Target};
use crate::controls::Control::Approve;
use crate::controls::Route;
use crate::settings::DISCOVERED;
use crate::simulation::controls::Person;
use crate::simulation::forge::{Author, Outage};
use crate::simulation::outside::Command;

impl Rounds {
    pub(super) fn layout_round(&mut self) {
        let [one, other] = [(); 2].map(|()| self.dice.pick(&DISCOVERED));
        if self.dice.chance(0.6) {
            self.actions
                .extend([Git(PushLayout(Layout::Write(one))), ConfirmDiscovered { with_destroys: false }]);
        }
        let layout = self.dice.weighted(&[
            (2, Layout::Write(other)),
            (3, Layout::Move(one, other)),
            (2, Layout::Delete(one)),
        ]);
        self.maybe(0.3, Self::outage);
        self.one_of(0.15, &[Fail(one, Command::Apply), Fail(one, Command::Plan)]);
        if self.dice.chance(0.4) {
            self.actions.push(Git(PushLayout(layout)));
        } else {
            let author = self.dice.weighted(&[(5, Author::Member), (1, Author::Fork)]);
            self.actions.push(Git(OpenLayout(author, layout)));
            self.maybe(0.3, Self::outage);
            self.git(0.8, &[Merge(0), Merge(1), Squash(0), Close(0)]);
        }
        self.git(0.25, &[Revert, Revert, Rewind, Reopen]);
        self.one_of(0.6, &[Heal]);
        self.maybe(0.3, |this| Control(Approve(this.dice.pick(&[Person::Ada, Person::Bob]), Route::Confirm)));
        self.maybe(0.6, |this| ConfirmDiscovered { with_destroys: this.dice.chance(0.5) });
    }

    fn outage(&mut self) -> Action {
        let outage =
            self.dice.pick(&[Outage::GitDown, Outage::GitDown, Outage::ApiDown, Outage::LostWebhooks]);
        let crash = CrashAfter(Target::Daemon, self.dice.between(0, 300));
        self.dice.weighted(&[(2, Forge(outage)), (2, crash), (1, Stop(Target::Daemon))])
    }
}
