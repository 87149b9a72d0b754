//! Crashes the daemon at every commit and executor call of a run.

use engine::RunAction;
use lifecycle::{Stage, State};

use crate::cancel_crashes::start_uninterruptible;
use crate::crashes::{ALL, assert_applied};
use crate::support::{Scripted, TestDaemon, World, auto};

#[test]
fn crash_after_any_commit_applies_once() {
    // One commit queues the run, and one follows for each transition.
    for commits in 1..=1 + ALL.len() {
        let world = World::new();
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.after_commits(commits);
        daemon.crash();
        assert_applied(&world, &world.start_daemon(), run);
    }
}

#[test]
fn crash_in_any_executor_call_applies_once() {
    for call in 0.. {
        let world = World::new();
        world.executor().hold_call(call);
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        if !daemon.until_held_or_finished(run) {
            // Per stage: attach, launch, claimed, attach, wait, attach and settle, plus one call per wakeup.
            assert!((21..40).contains(&call), "{call}");
            return assert_applied(&world, &daemon, run);
        }
        daemon.crash();
        world.executor().disarm();
        assert_applied(&world, &world.start_daemon(), run);
    }
}

#[test]
fn crash_after_every_commit_applies_once() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    daemon.crash();
    for _ in ALL {
        let daemon = world.start_daemon();
        daemon.after_commits(1);
        daemon.crash();
    }
    assert_applied(&world, &world.start_daemon(), run);
}

fn restart(world: &World, daemon: TestDaemon) -> TestDaemon {
    daemon.crash();
    world.executor().disarm();
    world.start_daemon()
}

/// Cancels and force-cancels a run, crashing in the given executor call. Returns `false` if there were fewer calls.
fn crash_during_cancel(stage: Stage, call: usize) -> bool {
    let world = World::new();
    let (mut daemon, run) = start_uninterruptible(&world, stage);
    world.executor().hold_call(call);
    let interrupted = |executor: &Scripted| executor.stops(run, stage).0 == 1;
    daemon.act(run, RunAction::Cancel);
    daemon
        .until("it is interrupted, or a call is held", |executor| executor.holds() || interrupted(executor));
    if world.executor().holds() {
        daemon = restart(&world, daemon);
        daemon.until("it is interrupted", interrupted);
    }
    daemon.act(run, RunAction::ForceCancel);
    if daemon.until_held_or_finished(run) {
        daemon = restart(&world, daemon);
    }
    daemon.reaches(run, State::Canceled(stage));
    world.assert_finished(&daemon, run);
    assert_eq!(world.executor().stops(run, stage), (1, 1));
    !world.executor().is_armed()
}

#[test]
fn cancel_survives_crash_in_any_call() {
    for stage in Stage::EXECUTED {
        let calls = (0..).take_while(|call| crash_during_cancel(stage, *call)).count();
        // attach, interrupt, interrupted, wait, attach, kill, killed, wait, attach, settle
        assert!((10..20).contains(&calls), "{calls}");
    }
}

/// The cancel, the force-cancel and the final state are three commits.
#[test]
fn cancel_survives_crash_after_any_commit() {
    for stage in Stage::EXECUTED {
        for dies_after in [RunAction::Cancel, RunAction::ForceCancel] {
            let world = World::new();
            let (mut daemon, run) = start_uninterruptible(&world, stage);
            for action in [RunAction::Cancel, RunAction::ForceCancel] {
                daemon.act(run, action);
                if action == dies_after {
                    daemon = restart(&world, daemon);
                }
            }
            daemon.reaches(run, State::Canceled(stage));
            daemon = restart(&world, daemon);
            world.assert_finished(&daemon, run);
            assert_eq!(world.executor().stops(run, stage).1, 1);
        }
    }
}
