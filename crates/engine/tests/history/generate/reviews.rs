//! The round of reviews on the forge.

use forge_client::Verdict;

use super::rounds::Rounds;
use crate::actions::Action::*;
use crate::actions::Change::*;
use crate::actions::{Edits, Operation, Target};
use crate::controls::Control::*;
use crate::controls::Route;
use crate::settings::Workspace::{App, Net};
use crate::simulation::controls::{Person, Rule};
use crate::simulation::forge::{Author, Outage};
use crate::simulation::repository::File::{A, B};

impl Rounds {
    /// A pull request that people review at any time, while its plan, the team and the forge change.
    pub(super) fn review_round(&mut self) {
        let edits: Edits = self.dice.pick(&[&[(Net, A)][..], &[(Net, B)], &[(Net, A), (App, B)]]);
        // A first plan has a warning.
        if self.dice.chance(0.8) {
            self.actions.extend([
                Git(Push(&[(Net, A), (Net, B)])),
                Ticks(10),
                User(Net, Operation::Confirm),
                Ticks(10),
            ]);
        }
        self.one_of(0.3, &[Control(StartFreeze)]);
        let rule = Control(SetRule(Some(Rule { count: 1, only_deletes: false })));
        self.one_of(0.8, &[rule]);
        self.one_of(0.9, &[Control(TakeReviews(true))]);
        self.actions.push(Git(Open(Author::Member, 0, edits)));
        self.one_of(0.8, &[Ticks(10)]);
        for _ in 0..self.dice.between(0, 2) {
            self.around_review();
        }
        // One of them is the author.
        self.actions.extend([Person::Ada, Person::Bob].map(|one| ForgeReview(one, Verdict::Approved)));
        for _ in 0..self.dice.pick(&[0, 0, 1, 2]) {
            self.around_review();
        }
        self.git(1.0, &[Merge(0), Squash(0)]);
        for _ in 0..self.dice.pick(&[0, 0, 1, 2]) {
            self.around_review();
        }
        let person = self.dice.pick(&[Person::Ada, Person::Bob]);
        self.one_of(0.3, &[Control(Withdraw(person)), RotateSecret, Control(Day)]);
        self.one_of(0.8, &[Control(EndFreezes)]);
        self.one_of(
            0.8,
            &[Control(Approve(Person::Cyd, Route::Confirm)), Control(Approve(person, Route::Confirm))],
        );
        self.one_of(0.8, &[Heal]);
    }

    fn around_review(&mut self) {
        let person =
            self.dice.pick(&[Person::Ada, Person::Bob, Person::Ada, Person::Bob, Person::Cyd, Person::Eve]);
        let takes_reviews = self.dice.chance(0.5);
        let action = self.dice.weighted(&[
            (3, ForgeReview(person, Verdict::Approved)),
            (3, ForgeReview(person, Verdict::Dismissed)),
            (1, ForgeReview(person, Verdict::ChangesRequested)),
            (2, Git(Update(0, &[(Net, A)]))),
            (1, Git(Update(0, &[(App, B)]))),
            (2, User(Net, Operation::Replan)),
            (1, Drift(Net)),
            (1, Git(Push(&[(Net, B)]))),
            (2, Control(Transfer(person))),
            (1, Control(TakeReviews(takes_reviews))),
            (1, Forge(Outage::ReviewsDown)),
            (1, Forge(Outage::RefusedWrites)),
            (1, Heal),
            (1, Restart(Target::Daemon)),
        ]);
        self.actions.push(action);
    }
}
