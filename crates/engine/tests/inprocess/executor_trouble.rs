//! Transient executor errors are retried without failing the run.

use std::time::Duration;

use engine::RunAction;
use lifecycle::{Execution, Stage, State};

use crate::crashes::{assert_applied, executing};
use crate::support::{Action, Point, Script, World, auto};

#[test]
fn failed_call_is_retried() {
    let world = World::new();
    for stage in Stage::EXECUTED {
        for point in [Point::Attach, Point::Launch, Point::Claimed, Point::Wait, Point::Settle] {
            world.executor().at(stage, point, Action::Fail(1));
        }
    }
    let life = world.live();
    let run = life.queue("guarded", &auto());
    life.reaches_in_time(run, State::Applied);
    assert!(!world.executor().is_armed(), "each has failed");
    assert_applied(&world, &life, run);
}

#[test]
fn failed_cancel_call_is_retried() {
    for (point, action) in [
        (Point::Interrupt, RunAction::Cancel),
        (Point::Interrupted, RunAction::Cancel),
        (Point::Kill, RunAction::ForceCancel),
        (Point::Killed, RunAction::ForceCancel),
    ] {
        let world = World::new();
        world.executor().script(Stage::Apply, Script::stubborn());
        world.executor().at(Stage::Apply, point, Action::Fail(1));
        let life = world.live();
        let run = life.queue("guarded", &auto());
        life.until("it applies", |executor| executor.is_running(run, Stage::Apply));
        life.act(run, RunAction::Cancel);
        if action == RunAction::ForceCancel {
            life.act(run, RunAction::ForceCancel);
        }
        life.until("it has failed", |executor| !executor.is_armed());
        life.advance(Duration::from_secs(1));
        let (interrupts, kills) = world.executor().stops(run, Stage::Apply);
        let delivered = if action == RunAction::Cancel { interrupts } else { kills };
        assert_eq!(delivered, 1, "{point:?}");
        world.executor().grace_is_over(run, Stage::Apply);
        life.reaches_in_time(run, State::Canceled(Stage::Apply));
        world.assert_over(&life, run);
    }
}

#[test]
fn persistent_failure_is_retried_with_backoff() {
    for stage in Stage::EXECUTED {
        for point in [Point::Attach, Point::Launch, Point::Wait, Point::Settle] {
            let world = World::new();
            let executor = world.executor();
            executor.at(stage, point, Action::Fail(u32::MAX));
            let life = world.live();
            let run = life.queue("guarded", &auto());
            life.until("it has failed", |executor| executor.passed(stage, point) > 0);
            life.quiet();
            assert_eq!(executor.passed(stage, point), 1, "once, as long as no time passes");
            life.advance(Duration::from_secs(3));
            let tried = executor.passed(stage, point);
            assert!((3..10).contains(&tried), "{stage} {point:?}: {tried} times in three seconds");
            assert_eq!(life.run(run).state, executing(stage, Execution::Running));
            executor.disarm();
            life.reaches_in_time(run, State::Applied);
            assert_applied(&world, &life, run);
        }
    }
}

#[test]
fn run_with_failing_launch_can_be_canceled() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        world.executor().at(stage, Point::Launch, Action::Fail(u32::MAX));
        let life = world.live();
        let run = life.queue("guarded", &auto());
        life.until("it has failed", |executor| executor.passed(stage, Point::Launch) > 0);
        life.advance(Duration::from_secs(1));
        life.act(run, RunAction::Cancel);
        life.reaches_in_time(run, State::Canceled(stage));
        assert!(!world.executor().started(run).contains(&stage));
        world.assert_over(&life, run);
    }
}

#[test]
fn failing_executor_does_not_block_other_runs() {
    let world = World::new();
    world.executor().at(Stage::PolicyCheck, Point::Attach, Action::Fail(u32::MAX));
    world.executor().at(Stage::PolicyCheck, Point::Launch, Action::Hold);
    let life = world.live();
    let troubled = life.queue("guarded", &auto());
    life.until("it has failed", |executor| executor.passed(Stage::PolicyCheck, Point::Attach) > 0);
    life.reaches(life.queue("net", &auto()), State::Applied);
    assert_eq!(life.run(troubled).state, executing(Stage::PolicyCheck, Execution::Running));
}
