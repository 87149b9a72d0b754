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
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    daemon.reaches_in_time(run, State::Applied);
    assert!(!world.executor().is_armed(), "each has failed");
    assert_applied(&world, &daemon, run);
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
        world.executor().script(Stage::Apply, Script::ignores_interrupt());
        world.executor().at(Stage::Apply, point, Action::Fail(1));
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.until("it applies", |executor| executor.is_running(run, Stage::Apply));
        daemon.act(run, RunAction::Cancel);
        if action == RunAction::ForceCancel {
            daemon.act(run, RunAction::ForceCancel);
        }
        daemon.until("it has failed", |executor| !executor.is_armed());
        daemon.advance(Duration::from_secs(1));
        let (interrupts, kills) = world.executor().stops(run, Stage::Apply);
        let delivered = if action == RunAction::Cancel { interrupts } else { kills };
        assert_eq!(delivered, 1, "{point:?}");
        world.executor().expire_grace(run, Stage::Apply);
        daemon.reaches_in_time(run, State::Canceled(Stage::Apply));
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn persistent_failure_is_retried_with_backoff() {
    for stage in Stage::EXECUTED {
        for point in [Point::Attach, Point::Launch, Point::Wait, Point::Settle] {
            let world = World::new();
            let executor = world.executor();
            executor.at(stage, point, Action::Fail(u32::MAX));
            let daemon = world.start_daemon();
            let run = daemon.queue("guarded", &auto());
            daemon.until("it has failed", |executor| executor.passed(stage, point) > 0);
            daemon.wait_idle();
            assert_eq!(executor.passed(stage, point), 1, "once, as long as no time passes");
            daemon.advance(Duration::from_secs(3));
            let tried = executor.passed(stage, point);
            assert!((3..10).contains(&tried), "{stage} {point:?}: {tried} times in three seconds");
            assert_eq!(daemon.run(run).state, executing(stage, Execution::Running));
            executor.disarm();
            daemon.reaches_in_time(run, State::Applied);
            assert_applied(&world, &daemon, run);
        }
    }
}

#[test]
fn run_with_failing_launch_can_be_canceled() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        world.executor().at(stage, Point::Launch, Action::Fail(u32::MAX));
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.until("it has failed", |executor| executor.passed(stage, Point::Launch) > 0);
        daemon.advance(Duration::from_secs(1));
        daemon.act(run, RunAction::Cancel);
        daemon.reaches_in_time(run, State::Canceled(stage));
        assert!(!world.executor().started(run).contains(&stage));
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn failing_executor_does_not_block_other_runs() {
    let world = World::new();
    world.executor().at(Stage::PolicyCheck, Point::Attach, Action::Fail(u32::MAX));
    world.executor().at(Stage::PolicyCheck, Point::Launch, Action::Hold);
    let daemon = world.start_daemon();
    let troubled = daemon.queue("guarded", &auto());
    daemon.until("it has failed", |executor| executor.passed(Stage::PolicyCheck, Point::Attach) > 0);
    daemon.reaches(daemon.queue("net", &auto()), State::Applied);
    assert_eq!(daemon.run(troubled).state, executing(Stage::PolicyCheck, Execution::Running));
}
