//! The three ways to end a pause, and what does not end one.

use lifecycle::State::{Applied, ApplyErrored, NeedsConfirmation, NoChanges};

use super::*;
use crate::actions::Change::{Merge, Open, Revert};
use crate::actions::Operation::*;
use crate::comments::Comment::Write;
use crate::comments::Wording;
use crate::controls::Control::{EndFreezes, StartFreeze};
use crate::settings::Feature::{Commands, Policies};
use crate::settings::Kind;
use crate::simulation::controls::Person::Eve;
use crate::simulation::forge::Author::Member;

const PAUSE: Action = User(Net, PauseAs(Bob));
const CONFIRM: Action = User(Net, Confirm);

#[test]
fn resume_lets_the_next_push_through() {
    single(&[])
        .after(&STOP)
        .after(&[User(Net, ResumeAs(Eve))])
        .expect_paused(&[Net])
        .after(&[resume(Net)])
        .expect_runs(Net, &[Applied, CANCELED])
        .after(&[PUSH_B])
        .expect_runs(Net, &[Applied, CANCELED, Applied]);
}

#[test]
fn resume_starts_no_apply() {
    for features in [&[][..], &[Policies]] {
        single(features)
            .after(&[PAUSE, PUSH_A])
            .after(&[resume(Net), Hours])
            .expect_paused(&[])
            .expect_warnings(Net, PAUSED)
            .after(&[CONFIRM])
            .expect_runs(Net, &[Applied; 2]);
    }
}

#[test]
fn resume_during_a_freeze_starts_no_apply_after_it() {
    single(&[])
        .perform(&[Control(StartFreeze), PUSH_A, Ticks(4), PAUSE, resume(Net)])
        .after(&[Control(EndFreezes), Ticks(4)])
        .expect_last(Net, NeedsConfirmation);
}

#[test]
fn plan_that_a_pause_has_held_waits_when_it_is_repeated() {
    single(&[Policies])
        .after(&[PAUSE, PUSH_A])
        .after(&[resume(Net), User(Net, PlanAgain)])
        .expect_last(Net, lifecycle::State::PolicyChecked);
}

#[test]
fn stopped_push_is_not_queued_again_after_a_resume() {
    single(&[])
        .after(&STOP)
        .after(&[resume(Net)])
        .after(&[User(Net, Queue(Kind::Destroy))])
        .after(&[User(Net, Discard)])
        .expect_last(Net, DISCARDED);
}

#[test]
fn confirmed_apply_ends_every_reason() {
    single(&[])
        .after(&[HOTFIX])
        .after(&STOP)
        .after(&[PAUSE, PUSH_B])
        .expect_warnings(Net, PAUSED)
        .after(&[CONFIRM])
        .expect_paused(&[])
        .after(&[PUSH_A])
        .expect_last(Net, Applied);
}

#[test]
fn confirmed_apply_leaves_a_reason_that_it_did_not_show() {
    single(&[])
        .after(&[PAUSE, PUSH_A])
        .perform(&[Slow(Net, Command::Apply), CONFIRM, Ticks(2), User(Net, PauseAs(Ada))])
        .after(&[Resume])
        .expect_last(Net, Applied)
        .expect_paused(&[Net]);
}

#[test]
fn confirmed_empty_apply_ends_a_pause() {
    single(&[]).after(&[PAUSE, User(Net, RepeatHook)]).after(&[CONFIRM]).expect_paused(&[]);
}

#[test]
fn own_plain_run_ends_own_reasons() {
    single(&[])
        .after(&[HOTFIX])
        .after(&[deploy(Ada, Options::Plain)])
        .expect_last(Net, Applied)
        .expect_paused(&[])
        .after(&canceled_by(Ada, HOTFIX))
        .expect_paused(&[Net])
        .after(&[deploy(Ada, Options::Plain)])
        .expect_last(Net, NoChanges)
        .expect_paused(&[]);
}

#[test]
fn own_run_ends_no_reason_of_another_user() {
    single(&[])
        .after(&canceled_by(Ada, HOTFIX))
        .after(&canceled_by(Bob, deploy(Bob, Options::Plain)))
        .after(&[deploy(Ada, Options::Plain)])
        .expect_last(Net, NoChanges)
        .after(&[Drift(Net), deploy(Ada, Options::Plain)])
        .expect_warnings(Net, PAUSED);
}

#[test]
fn plan_without_changes_ends_nothing() {
    single(&[])
        .after(&STOP)
        .after(&[Git(Revert)])
        .after(&[deploy(Bob, Options::Plain), Schedule(Net, Kind::Normal), User(Net, Queue(Kind::PlanOnly))])
        .expect_runs(Net, &[Applied, CANCELED, NoChanges, NoChanges, NoChanges])
        .expect_up_to_date(Net, false)
        .after(&[PUSH_B])
        .expect_warnings(Net, PAUSED);
}

#[test]
fn confirmed_run_with_options_ends_nothing() {
    let mut world = single(&[]);
    world.after(&[PUSH_B]).after(&[PAUSE]);
    for start in [
        &[User(Net, Undo)][..],
        &[deploy(Ada, Options::Targets)],
        &[HOTFIX],
        &[User(Net, Retry(4))],
        &[User(Net, Forget)],
        &[User(Net, Queue(Kind::Destroy))],
    ] {
        world.after(start).after(&[CONFIRM]).expect_last(Net, Applied);
        assert!(world.pause_of(world.ids[&Net]).iter().any(|reason| reason.by == Bob.name()), "{start:?}");
    }
}

#[test]
fn confirmed_plan_of_a_replaced_commit_ends_nothing() {
    single(&[])
        .after(&[PAUSE, PUSH_A])
        .after(&[PUSH_B])
        .after(&[CONFIRM])
        .expect_runs(Net, &[Applied, Applied, NeedsConfirmation])
        .expect_paused(&[Net]);
}

#[test]
fn failed_apply_ends_nothing() {
    single(&[])
        .after(&[PAUSE, PUSH_A])
        .after(&[Fail(Net, Command::Apply), CONFIRM])
        .expect_last(Net, ApplyErrored)
        .expect_paused(&[Net]);
}

#[test]
fn new_plan_ends_nothing() {
    single(&[])
        .after(&[PAUSE, PUSH_A])
        .after(&[User(Net, PlanAgain)])
        .expect_runs(Net, &[Applied, DISCARDED, NeedsConfirmation]);
}

#[test]
fn only_a_comment_that_names_the_warning_ends_a_pause() {
    single(&[Commands])
        .after(&[PAUSE, Git(Open(Member, 0, &[(Net, A)]))])
        .after(&[Git(Merge(0))])
        .after(&[Comment(Write(Ada, Wording::Bare))])
        .expect_warnings(Net, PAUSED)
        .after(&[Comment(Write(Ada, Wording::Copied))])
        .expect_last(Net, Applied)
        .expect_paused(&[]);
}
