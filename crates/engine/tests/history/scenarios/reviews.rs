//! Reviews on the forge as approvals. Ada is the author of the first pull request.

use forge_client::Verdict::{Approved, ChangesRequested, Dismissed};
use jiff::SignedDuration;

use super::expect::net;
use crate::actions::Action::{self, *};
use crate::actions::Change::*;
use crate::actions::Operation;
use crate::actions::Target::Daemon;
use crate::controls::Control::*;
use crate::controls::Route;
use crate::settings::Mode;
use crate::settings::Workspace::{App, Net};
use crate::simulation::controls::Person::*;
use crate::simulation::controls::Rule;
use crate::simulation::forge::Author::Member;
use crate::simulation::forge::Outage;
use crate::simulation::outside::Command;
use crate::simulation::repository::File::{A, B};
use crate::world::World;

const RULE: Action = Control(SetRule(Some(Rule { count: 1, only_deletes: false })));
const OPEN: Action = Git(Open(Member, 0, &[(Net, A)]));
const BOB_APPROVES: Action = ForgeReview(Bob, Approved);
const MERGE: Action = Git(Squash(0));
const ADA_CONFIRMS: Action = Control(Approve(Ada, Route::Confirm));
const COUNTS: &str = "counts as an approval for `net`.";

/// A workspace that has had one apply, and then got the rule.
fn ruled(mode: Mode) -> World {
    let mut world = net(mode, &[]);
    world.after(&[Git(Push(&[(Net, A), (Net, B)]))]).after(&[ADA_CONFIRMS]).expect_applies(1);
    world.after(&[Control(TakeReviews(true)), RULE]);
    world
}

impl World {
    /// Lets everything settle after each action.
    fn stepwise(&mut self, actions: &[Action]) -> &mut Self {
        for action in actions {
            self.after(&[*action]);
        }
        self
    }

    fn expect_void(&mut self, because: &str) -> &mut Self {
        self.expect_applies(1).expect_comment(&format!("does not count for `net`, because {because}"))
    }
}

#[test]
fn review_lets_auto_apply_go_ahead() {
    for mode in [Mode::Auto, Mode::Reviewed] {
        ruled(mode)
            .after(&[OPEN])
            .expect_comment("can give it by approving this pull request.")
            .stepwise(&[BOB_APPROVES, Restart(Daemon), MERGE])
            .expect_applies(2)
            .expect_comment(COUNTS)
            .recover_and_verify();
    }
}

#[test]
fn record_of_an_apply_names_its_pull_request_and_people() {
    let mut world = ruled(Mode::Auto);
    world.stepwise(&[OPEN, BOB_APPROVES, MERGE]).expect_applies(2);

    let [merged, pushed] = &world.evidence()[..] else { panic!("{:?}", world.evidence()) };

    assert_eq!(Vec::from_iter(merged.pull_requests.iter().map(|one| one.number)), [1]);
    assert_eq!((merged.authors.join(", "), merged.approval()), ("ada".into(), "bob, auto-apply".into()));
    assert_eq!(Vec::from_iter(merged.reviewers.iter().map(ToString::to_string)), ["bob (approved)"]);
    assert_eq!([merged.is_reviewed_plan, pushed.is_reviewed_plan], [Some(true), None]);
    assert!(
        merged.commit.is_some() && merged.notes.is_empty() && pushed.pull_requests.is_empty(),
        "{merged:?}"
    );
}

#[test]
fn review_is_no_confirmation_but_lets_the_author_confirm() {
    ruled(Mode::Manual)
        .stepwise(&[OPEN, BOB_APPROVES, MERGE])
        .expect_applies(1)
        .expect_comment(COUNTS)
        .after(&[ADA_CONFIRMS])
        .expect_applies(2)
        .recover_and_verify();
}

#[test]
fn review_counts_only_with_the_setting() {
    ruled(Mode::Auto)
        .stepwise(&[Control(TakeReviews(false)), OPEN])
        .expect_comment("can give it in Signalbox after the merge.")
        .stepwise(&[BOB_APPROVES, MERGE, Control(TakeReviews(true)), ADA_CONFIRMS])
        .expect_applies(1);
}

#[test]
fn flawed_review_does_not_count() {
    let leaves = Control(Transfer(Bob));
    for (actions, because) in [
        (&[ForgeReview(Ada, Approved)][..], "the reviewer is an author"),
        (&[ForgeReview(Cyd, Approved)], "the account is not linked"),
        (&[ForgeReview(Eve, Approved)], "the reviewer could not approve"),
        (&[BOB_APPROVES, ForgeReview(Bob, Dismissed)], "it was dismissed"),
        (&[BOB_APPROVES, ForgeReview(Bob, ChangesRequested)], "it requests changes"),
        (&[BOB_APPROVES, Git(Update(0, &[(Net, A)]))], "it is of an earlier commit"),
        // The new head keeps the plan.
        (&[BOB_APPROVES, Git(Update(0, &[(App, A)]))], "it is of an earlier commit"),
        (&[leaves, BOB_APPROVES, leaves], "the reviewer could not approve"),
        (&[BOB_APPROVES, leaves], "the reviewer could not approve"),
        (
            &[BOB_APPROVES, Drift(Net), User(Net, Operation::Replan)],
            "the plan after the merge is not the one",
        ),
    ] {
        ruled(Mode::Auto).after(&[OPEN]).stepwise(actions).after(&[MERGE]).expect_void(because);
    }
}

#[test]
fn review_before_the_plan_was_posted_does_not_count_whatever_the_forges_clock() {
    for hours in [-1, 0, 1] {
        let skewed = || {
            let mut world = net(Mode::Auto, &[]);
            world.outside.lock().forge.skew = SignedDuration::from_hours(hours);
            world.stepwise(&[Git(Push(&[(Net, A), (Net, B)])), Control(TakeReviews(true)), RULE]);
            world
        };
        for delay in [Slow(Net, Command::Plan), Forge(Outage::RefusedWrites)] {
            skewed()
                .perform(&[delay, OPEN, Ticks(5), BOB_APPROVES, Resume, Heal])
                .stepwise(&[Hours, MERGE])
                .expect_void("it was given before the plan was posted");
        }
        skewed().stepwise(&[OPEN, BOB_APPROVES, MERGE]).expect_applies(2);
    }
}

#[test]
fn review_after_the_merge_does_not_count() {
    ruled(Mode::Auto)
        .after(&[OPEN])
        .perform(&[Slow(Net, Command::Plan), MERGE, BOB_APPROVES])
        .after(&[Resume])
        .expect_void("it was given after the merge");
}

#[test]
fn review_covers_a_plan_that_was_kept_or_repeated_with_the_same_changes() {
    let replan = User(Net, Operation::Replan);
    for actions in [[Git(Update(0, &[(App, A)])), BOB_APPROVES], [BOB_APPROVES, replan]] {
        ruled(Mode::Auto).after(&[OPEN]).stepwise(&actions).after(&[MERGE]).expect_applies(2);
    }
}

#[test]
fn review_does_not_cover_drift_or_a_warning() {
    ruled(Mode::Auto)
        .stepwise(&[OPEN, BOB_APPROVES, Drift(Net), MERGE])
        .expect_void("the plan after the merge");
    ruled(Mode::Manual)
        .stepwise(&[Git(Push(&[(Net, B)])), Control(Reject), OPEN, BOB_APPROVES, MERGE])
        .expect_void("the plan has a warning");
}

#[test]
fn dismissal_or_outage_before_the_apply_stops_it() {
    for fault in [ForgeReview(Bob, Dismissed), Forge(Outage::ReviewsDown)] {
        ruled(Mode::Auto)
            .stepwise(&[Control(StartFreeze), OPEN, BOB_APPROVES, MERGE, fault, Control(EndFreezes)])
            .expect_applies(1)
            .after(&[Control(Approve(Bob, Route::Confirm))])
            .expect_applies(2)
            .recover_and_verify();
    }
}

#[test]
fn review_outlasts_a_freeze_and_the_repeat_of_its_plan() {
    ruled(Mode::Auto)
        .stepwise(&[Control(StartFreeze), OPEN, BOB_APPROVES, MERGE, Control(Day)])
        .expect_applies(1)
        .after(&[Control(EndFreezes)])
        .expect_applies(2);
}

#[test]
fn reviews_are_read_once_the_forge_answers() {
    for outage in [Outage::ReviewsDown, Outage::ApiDown] {
        ruled(Mode::Manual)
            .stepwise(&[OPEN, BOB_APPROVES])
            .perform(&[Forge(outage), MERGE, Ticks(60), ADA_CONFIRMS])
            .expect_applies(1)
            .after(&[Heal, Hours])
            .expect_applies(2)
            .recover_and_verify();
    }
}

#[test]
fn review_covers_a_users_replan_but_not_a_run_of_their_own() {
    for (again, applies) in [(User(Net, Operation::PlanAgain), 2), (Control(Start(Ada, Net)), 1)] {
        let mut world = ruled(Mode::Manual);
        world.stepwise(&[OPEN, BOB_APPROVES, MERGE, again]);
        if applies == 1 {
            world.after(&[Control(Reject)]);
        }
        world.after(&[ADA_CONFIRMS]).expect_applies(applies);
    }
}

#[test]
fn withdrawn_review_does_not_return_with_a_new_plan() {
    ruled(Mode::Manual)
        .stepwise(&[OPEN, BOB_APPROVES, MERGE, Control(Withdraw(Bob))])
        .expect_void("it was withdrawn")
        .stepwise(&[RotateSecret, ADA_CONFIRMS])
        .expect_void("it was withdrawn")
        .recover_and_verify();
}

#[test]
fn review_of_one_pull_request_does_not_cover_another() {
    // Bob is the author of the second pull request, so Ada's next is the third.
    let third = [Git(Open(Member, 0, &[(App, A)])), Git(Close(1)), Git(Open(Member, 0, &[(Net, B)]))];
    for (first_review, applies) in [(ForgeReview(Cyd, Approved), 1), (BOB_APPROVES, 2)] {
        ruled(Mode::Auto)
            .stepwise(&[OPEN, first_review])
            .stepwise(&third)
            .after(&[BOB_APPROVES])
            .after(&[Stop(Daemon), MERGE, MERGE, Restart(Daemon)])
            .expect_applies(applies);
    }
}

#[test]
fn crash_at_any_point_after_the_merge_loses_no_review() {
    for wakes in (0..120).step_by(15) {
        ruled(Mode::Auto)
            .stepwise(&[OPEN, BOB_APPROVES])
            .after(&[CrashAfter(Daemon, wakes), MERGE, Heal])
            .expect_applies(2);
    }
}
