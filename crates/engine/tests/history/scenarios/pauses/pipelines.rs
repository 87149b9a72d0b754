//! Routine work needs no person.

use lifecycle::State::Applied;

use super::*;
use crate::actions::Change::{Merge, Open, OpenRemoval};
use crate::actions::Operation::Queue;
use crate::controls::Control::{EndFreezes, StartFreeze};
use crate::settings::Feature::Supersede;
use crate::settings::Kind;
use crate::settings::Link::{DependsOn, Triggers};
use crate::simulation::forge::Author::Member;

#[test]
fn pipeline_cancels_its_own_runs() {
    let run = deploy(Ada, Options::Plain);
    let mut world = pair(DependsOn, &[]);
    for _ in 0..2 {
        world
            .after(&[Drift(Net)])
            .after(&canceled_by(Ada, run))
            .after(&canceled_by(Ada, run))
            .after(&[run])
            .expect_last(Net, Applied)
            .expect_paused(&[]);
    }
}

#[test]
fn pipeline_cancels_its_own_command_over_a_pattern() {
    pair(DependsOn, &[])
        .after(&[Drift(Net), Drift(App), Slow(Net, Command::Plan), StartChange, CancelChange, Resume])
        .expect_paused(&[Net, App])
        .after(&[StartChange])
        .expect_last(Net, Applied)
        .expect_last(App, Applied)
        .expect_paused(&[]);
}

#[test]
fn pipeline_always_passes_variables() {
    let mut world = pair(DependsOn, &[]);
    for _ in 0..7 {
        for workspace in [Net, App] {
            world.after(&[Drift(workspace), User(workspace, Deploy(Ada, Options::Variables))]);
        }
    }
    world.expect_runs(Net, &[Applied; 8]).expect_runs(App, &[Applied; 8]);
}

#[test]
fn pipeline_destroys_each_night_and_creates_each_morning() {
    let mut world = pair(DependsOn, &[]);
    for _ in 0..2 {
        world.after(&[Teardown { is_confirmed: true }]).after(&[StartChange]).expect_paused(&[]);
    }
    world.expect_runs(Net, &[Applied; 5]).expect_runs(App, &[Applied; 5]);
}

#[test]
fn normal_week_pauses_nothing() {
    let mut world = pair(Triggers, &[Supersede]);
    for actions in [
        &[Git(Open(Member, 0, &[(Net, B)])), Git(Merge(0))][..],
        &[Git(OpenRemoval(Net, B)), Ticks(4), Git(Merge(0))],
        &[Slow(Net, Command::Plan), PUSH_A, PUSH_B, PUSH_A, Resume],
        &[Control(StartFreeze), RELEASE, Ticks(4), PUSH_A, Ticks(4), RotateSecret, Control(EndFreezes)],
        &[Fail(Net, Command::Apply), RELEASE, Ticks(4), RELEASE],
        &[Schedule(Net, Kind::Normal), User(App, Queue(Kind::PlanOnly)), StartChange],
    ] {
        world.after(actions).expect_up_to_date(Net, true).expect_up_to_date(App, true);
        assert_eq!(world.oracle.unfinished().count(), 0, "{actions:?}");
    }
}
