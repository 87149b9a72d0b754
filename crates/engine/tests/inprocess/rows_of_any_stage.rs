//! Transitions common to all stages. Launches and cancel requests are recorded before they take effect.

use engine::RunAction;
use lifecycle::{Execution, Stage};

use crate::crashes::executing;
use crate::support::{Action, Point, Script, World, auto};

#[test]
fn launched_is_recorded_before_execution() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        world.executor().at(stage, Point::Launch, Action::Hold);
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.until_held();
        assert_eq!(daemon.run(run).state, executing(stage, Execution::Running));
        assert!(!world.executor().started(run).contains(&stage));
    }
}

#[test]
fn cancel_requested_is_recorded_before_interrupt() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        world.executor().script(stage, Script::ignores_interrupt());
        world.executor().at(stage, Point::Interrupt, Action::Hold);
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.until("it runs", |executor| executor.is_running(run, stage));
        daemon.act(run, RunAction::Cancel);
        daemon.until_held();
        assert_eq!(daemon.run(run).state, executing(stage, Execution::Canceling));
        assert_eq!(world.executor().stops(run, stage), (0, 0));
        assert!(world.executor().is_running(run, stage));
    }
}

#[test]
fn force_cancel_requested_is_recorded_before_kill() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        world.executor().script(stage, Script::ignores_interrupt());
        world.executor().at(stage, Point::Kill, Action::Hold);
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.until("it runs", |executor| executor.is_running(run, stage));
        daemon.act(run, RunAction::Cancel);
        daemon.until("it is interrupted", |executor| executor.stops(run, stage) == (1, 0));
        daemon.act(run, RunAction::ForceCancel);
        daemon.until_held();
        assert_eq!(daemon.run(run).state, executing(stage, Execution::ForceCanceling));
        assert_eq!(world.executor().stops(run, stage), (1, 0));
        assert!(world.executor().is_running(run, stage));
    }
}
