//! Crashes the daemon at every commit and executor call of a run.

use engine::RunAction;
use lifecycle::{Stage, State};

use crate::crashes::{ALL, assert_applied};
use crate::crashes_of_a_cancel::stubborn;
use crate::support::{Life, Scripted, World, auto};

#[test]
fn crash_after_any_commit_applies_once() {
    // One commit queues the run, and one follows for each transition.
    for commits in 1..=1 + ALL.len() {
        let world = World::new();
        let life = world.live();
        let run = life.queue("guarded", &auto());
        life.after_commits(commits);
        life.die();
        assert_applied(&world, &world.live(), run);
    }
}

#[test]
fn crash_in_any_executor_call_applies_once() {
    for call in 0.. {
        let world = World::new();
        world.executor().hold_call(call);
        let life = world.live();
        let run = life.queue("guarded", &auto());
        if !life.until_held_or_over(run) {
            // Per stage: attach, launch, claimed, attach, wait, attach and settle, plus one call per wakeup.
            assert!((21..40).contains(&call), "{call}");
            return assert_applied(&world, &life, run);
        }
        life.die();
        world.executor().disarm();
        assert_applied(&world, &world.live(), run);
    }
}

#[test]
fn crash_after_every_commit_applies_once() {
    let world = World::new();
    let life = world.live();
    let run = life.queue("guarded", &auto());
    life.die();
    for _ in ALL {
        let life = world.live();
        life.after_commits(1);
        life.die();
    }
    assert_applied(&world, &world.live(), run);
}

fn lives_again(world: &World, life: Life) -> Life {
    life.die();
    world.executor().disarm();
    world.live()
}

/// Cancels and force-cancels a run, crashing in the given executor call. Returns `false` if there were fewer calls.
fn dies_while_it_cancels(stage: Stage, call: usize) -> bool {
    let world = World::new();
    let (mut life, run) = stubborn(&world, stage);
    world.executor().hold_call(call);
    let interrupted = |executor: &Scripted| executor.stops(run, stage).0 == 1;
    life.act(run, RunAction::Cancel);
    life.until("it is interrupted, or a call is held", |executor| executor.holds() || interrupted(executor));
    if world.executor().holds() {
        life = lives_again(&world, life);
        life.until("it is interrupted", interrupted);
    }
    life.act(run, RunAction::ForceCancel);
    if life.until_held_or_over(run) {
        life = lives_again(&world, life);
    }
    life.reaches(run, State::Canceled(stage));
    world.assert_over(&life, run);
    assert_eq!(world.executor().stops(run, stage), (1, 1));
    !world.executor().is_armed()
}

#[test]
fn cancel_survives_crash_in_any_call() {
    for stage in Stage::EXECUTED {
        let calls = (0..).take_while(|call| dies_while_it_cancels(stage, *call)).count();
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
            let (mut life, run) = stubborn(&world, stage);
            for action in [RunAction::Cancel, RunAction::ForceCancel] {
                life.act(run, action);
                if action == dies_after {
                    life = lives_again(&world, life);
                }
            }
            life.reaches(run, State::Canceled(stage));
            life = lives_again(&world, life);
            world.assert_over(&life, run);
            assert_eq!(world.executor().stops(run, stage).1, 1);
        }
    }
}
