//! Daemon crashes during a cancel. The request is stored, so the next daemon completes it.

use std::sync::Arc;
use std::time::Duration;

use engine::RunAction;
use lifecycle::id::RunId;
use lifecycle::{Event, Execution, Rule, Stage, State, WorkspaceRights};
use store::{Actor, RunEvent, RunUpdate};

use crate::crashes::executing;
use crate::support::{Action, End, Life, Point, Script, World, auto, plain};

/// Starts a run whose `stage` ignores interrupts.
pub fn stubborn(world: &World, stage: Stage) -> (Life, RunId) {
    world.executor().script(stage, Script::stubborn());
    let life = world.live();
    let run = life.queue("guarded", &auto());
    life.until("it runs", |executor| executor.is_running(run, stage));
    life.quiet();
    (life, run)
}

fn assert_canceled(world: &World, life: &Life, run: RunId, stage: Stage) {
    life.reaches(run, State::Canceled(stage));
    world.assert_over(life, run);
}

#[test]
fn undelivered_cancel_is_delivered_once() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        let (life, run) = stubborn(&world, stage);
        life.act(run, RunAction::Cancel);
        life.die();
        assert_eq!(world.executor().stops(run, stage), (0, 0));
        let life = world.live();
        assert_eq!(life.found(run), Some(executing(stage, Execution::Canceling)));
        life.until("it is interrupted", |executor| executor.stops(run, stage) == (1, 0));
        life.advance(Duration::from_secs(5));
        assert_eq!(world.executor().stops(run, stage), (1, 0), "once");
        world.executor().grace_is_over(run, stage);
        assert_canceled(&world, &life, run, stage);
    }
}

#[test]
fn delivered_cancel_is_not_repeated() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        let (life, run) = stubborn(&world, stage);
        world.executor().at(stage, Point::Interrupted, Action::Hold);
        life.act(run, RunAction::Cancel);
        life.until_held();
        life.die();
        let life = world.live();
        life.advance(Duration::from_secs(5));
        assert_eq!(world.executor().stops(run, stage), (1, 0), "once");
        assert_eq!(life.run(run).state, executing(stage, Execution::Canceling));
        world.executor().grace_is_over(run, stage);
        assert_canceled(&world, &life, run, stage);
    }
}

#[test]
fn execution_ending_during_downtime_is_canceled() {
    for stage in Stage::EXECUTED {
        for end in [None, Some(End::Fails("terraform apply")), Some(End::Lost)] {
            let world = World::new();
            let (life, run) = stubborn(&world, stage);
            life.act(run, RunAction::Cancel);
            life.until("it is interrupted", |executor| executor.stops(run, stage) == (1, 0));
            life.die();
            match end {
                None => world.executor().grace_is_over(run, stage),
                Some(end) => world.executor().end_as(run, stage, end),
            }
            assert_canceled(&world, &world.live(), run, stage);
        }
    }
}

#[test]
fn undelivered_force_cancel_kills_after_restart() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        let (life, run) = stubborn(&world, stage);
        life.act(run, RunAction::Cancel);
        life.until("it is interrupted", |executor| executor.stops(run, stage) == (1, 0));
        life.quiet();
        life.act(run, RunAction::ForceCancel);
        life.die();
        assert_eq!(world.executor().stops(run, stage), (1, 0));
        let life = world.live();
        assert_eq!(life.found(run), Some(executing(stage, Execution::ForceCanceling)));
        assert_canceled(&world, &life, run, stage);
        assert_eq!(world.executor().stops(run, stage), (1, 1));
    }
}

#[test]
fn delivered_force_cancel_completes_after_restart() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        let (life, run) = stubborn(&world, stage);
        world.executor().at(stage, Point::Killed, Action::Hold);
        life.act(run, RunAction::Cancel);
        life.act(run, RunAction::ForceCancel);
        life.until_held();
        life.die();
        assert_canceled(&world, &world.live(), run, stage);
        assert_eq!(world.executor().stops(run, stage).1, 1);
    }
}

#[test]
fn cancel_before_launch_cleans_up() {
    for dies in [false, true] {
        let world = World::new();
        let mut life = world.live();
        let run = life.queue("guarded", &plain());
        life.after_commits(2);
        // Write to the store directly, because permission checks would let the launch go first.
        let cancel = RunEvent {
            run,
            event: Event::Cancel,
            creator: WorkspaceRights::NONE,
            by: Actor::User("owner".to_owned()),
            why: None,
            at: jiff::Timestamp::now(),
            update: RunUpdate::default(),
        };
        life.wait("a cancel", life.store().record(cancel)).unwrap();
        if dies {
            life.die();
            life = world.live();
        }
        life.ends_as(run, State::Canceled(Stage::Plan), &[Rule::T1, Rule::T4]);
        assert_eq!(world.executor().started(run), []);
        world.assert_over(&life, run);
    }
}

/// Starts a run, and blocks its launch before the execution is claimed.
fn in_its_launch(world: &World, stage: Stage) -> (Life, RunId) {
    world.executor().at(stage, Point::Launch, Action::Hold);
    let life = world.live();
    let run = life.queue("guarded", &auto());
    life.until_held();
    (life, run)
}

#[test]
fn cancel_revokes_pending_launch() {
    for stage in Stage::EXECUTED {
        for dies in [false, true] {
            let world = World::new();
            let (mut life, run) = in_its_launch(&world, stage);
            life.act(run, RunAction::Cancel);
            if dies {
                life.die();
                life = world.live();
            }
            assert_canceled(&world, &life, run, stage);
            world.executor().late_claim(run, stage);
            assert!(!world.executor().started(run).contains(&stage));
        }
    }
}

#[test]
fn launch_racing_with_revoke_is_interrupted() {
    for stage in Stage::EXECUTED {
        for dies in [false, true] {
            let world = World::new();
            world.executor().script(stage, Script::gated());
            let (mut life, run) = in_its_launch(&world, stage);
            let late = Action::First(Arc::new(move |executor| executor.late_claim(run, stage)));
            world.executor().at(stage, Point::Revoke, late);
            life.act(run, RunAction::Cancel);
            if dies {
                life.die();
                life = world.live();
            }
            life.until("it was claimed", |executor| executor.is_running(run, stage));
            life.advance(Duration::from_millis(50));
            assert_canceled(&world, &life, run, stage);
            assert_eq!(world.executor().stops(run, stage), (1, 0));
        }
    }
}

#[test]
fn revoke_completes_after_restart() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        world.executor().at(stage, Point::Revoke, Action::Hold);
        let (life, run) = in_its_launch(&world, stage);
        life.act(run, RunAction::Cancel);
        life.until("it revokes", |executor| executor.passed(stage, Point::Revoke) == 1);
        life.die();
        assert_canceled(&world, &world.live(), run, stage);
        assert!(!world.executor().started(run).contains(&stage));
    }
}
