//! A stop or an undo reaches the downstream workspaces that have something to apply.

use lifecycle::State::{Applied, NeedsConfirmation, NoChanges, Pending};

use super::*;
use crate::actions::Change::Remove;
use crate::actions::Operation::*;
use crate::actions::Target::Daemon;
use crate::controls::Control::{EndFreezes, StartFreeze};
use crate::settings::Feature::{ListedDeletes, Policies};
use crate::settings::Kind;
use crate::settings::Link::{DependsOn, Triggers};
use crate::settings::Workspace::{Db, Web};
use crate::world::DAEMON;

const STOP_RELEASE: [Action; 4] = canceled_by(Bob, RELEASE);

fn diamond() -> World {
    let mut world = world(&[Net, Db, App, Web].map(|one| (one, Auto)), DependsOn, &[]);
    world.after(&[Git(Push(&[(Net, A), (Db, A), (App, A), (Web, A)]))]);
    world
}

#[test]
fn workspace_that_is_behind_is_paused_at_once_and_ends_its_own_pause() {
    pair(DependsOn, &[])
        .after(&STOP_RELEASE)
        .expect_paused(&[Net, App])
        .after(&[resume(Net), PUSH_B])
        .expect_last(Net, Applied)
        .expect_paused(&[App])
        .expect_warnings(App, PAUSED)
        .after(&[User(App, Confirm)])
        .expect_paused(&[]);
}

#[test]
fn idle_dependents_are_not_paused() {
    diamond()
        .after(&STOP)
        .after(&[User(App, Queue(Kind::Normal))])
        .expect_last(App, NoChanges)
        .expect_paused(&[Net])
        .after(&[resume(Net), PUSH_B, PUSH_APP])
        .expect_last(App, Applied);
}

#[test]
fn pause_passes_over_idle_workspaces() {
    diamond().after(&canceled_by(Bob, Git(Push(&[(Net, A), (Web, A)])))).expect_paused(&[Net, Web]);
}

#[test]
fn later_push_pauses_a_dependent() {
    pair(DependsOn, &[]).after(&STOP).expect_paused(&[Net]).after(&[PUSH_APP]).expect_paused(&[Net, App]);
}

#[test]
fn later_plan_with_changes_pauses_a_dependent() {
    pair(DependsOn, &[])
        .after(&STOP)
        .after(&[Drift(App), User(App, Deploy(Bob, Options::Plain))])
        .expect_warnings(App, PAUSED);
}

#[test]
fn ended_copy_is_not_made_again_but_a_new_stop_spreads() {
    pair(DependsOn, &[])
        .after(&STOP_RELEASE)
        .after(&[resume(App), Restart(Daemon), User(App, Release)])
        .expect_last(App, Applied)
        .after(&[Drift(App), User(App, Deploy(Ada, Options::Plain))])
        .expect_last(App, Applied)
        .expect_paused(&[Net])
        .after(&STOP_RELEASE)
        .expect_paused(&[Net, App]);
}

#[test]
fn override_of_the_order_passes_no_pause() {
    pair(DependsOn, &[])
        .after(&STOP_RELEASE)
        .expect_last(App, Pending)
        .after(&[User(App, Release)])
        .expect_warnings(App, PAUSED);
}

#[test]
fn crash_between_a_stop_and_its_spread_loses_nothing() {
    let mut world = pair(DependsOn, &[]);
    world.perform(&[Slow(Net, Command::Plan), RELEASE]);
    world.operate(Net, CancelAs(Bob));
    world.kill(DAEMON);
    world.start(DAEMON);
    world.verify_step();
    world.operate(Net, ResumeAs(Cyd));
    world.after(&[Resume]).after(&[PUSH_B]).expect_last(Net, Applied).expect_warnings(App, PAUSED);
}

#[test]
fn restart_spreads_a_stop_that_a_crash_has_interrupted() {
    for wakes in [0, 1, 3] {
        pair(DependsOn, &[])
            .perform(&[
                Slow(Net, Command::Plan),
                RELEASE,
                CrashAfter(Daemon, wakes),
                User(Net, CancelAs(Bob)),
            ])
            .after(&[Resume])
            .expect_paused(&[Net, App]);
    }
}

#[test]
fn undo_ends_the_consent_to_a_frozen_plan_downstream() {
    pair(DependsOn, &[])
        .perform(&[Slow(App, Command::Plan), RELEASE, Ticks(4), Control(StartFreeze), Resume, Ticks(4)])
        .perform(&[User(Net, Undo), Ticks(4), Control(EndFreezes), Ticks(4)])
        .after(&[User(Net, Confirm)])
        .expect_runs(Net, &[Applied; 3])
        .expect_warnings(App, PAUSED);
}

#[test]
fn fix_of_only_the_upstream_part_releases_nothing() {
    pair(DependsOn, &[ListedDeletes])
        .after(&STOP_RELEASE)
        .after(&[Git(Remove(Net, B))])
        .after(&[User(Net, Confirm)])
        .expect_paused(&[App])
        .expect_last(App, NeedsConfirmation);
}

#[test]
fn hotfix_upstream_releases_nothing() {
    pair(DependsOn, &[])
        .after(&STOP_RELEASE)
        .after(&[HOTFIX])
        .after(&[User(Net, Confirm)])
        .after(&[User(App, Release)])
        .expect_paused(&[Net, App])
        .expect_warnings(App, PAUSED);
}

#[test]
fn trigger_of_a_discarded_change_waits() {
    pair(Triggers, &[Policies])
        .after(&[Slow(Net, Command::Apply), PUSH_A, Ticks(4), DiscardChange, Resume])
        .expect_last(Net, Applied)
        .expect_warnings(App, PAUSED);
}

#[test]
fn trigger_does_not_undo_a_rollback() {
    pair(Triggers, &[])
        .after(&[PUSH_APP])
        .after(&[User(App, Retry(1))])
        .after(&[User(App, Confirm)])
        .after(&[PUSH_A])
        .expect_paused(&[App])
        .expect_warnings(App, PAUSED);
}
