//! Recovery from actor panics.

use std::time::Duration;

use lifecycle::id::RunId;
use lifecycle::{Execution, Stage, State};

use crate::crashes::{ALL, assert_applied, executing};
use crate::support::{Action, End, Point, Script, TestConfig, TestDaemon, World, auto};

/// One more than the supervisor's restart limit.
const TOO_OFTEN: u32 = 6;

#[test]
fn run_actor_resumes_after_panic() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        for point in [Point::Attach, Point::Launch, Point::Claimed, Point::Wait, Point::Settle] {
            world.executor().at(stage, point, Action::Panic(1));
        }
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.reaches_in_time(run, State::Applied);
        assert!(!world.executor().is_armed(), "it has panicked in each");
        assert_applied(&world, &daemon, run);
    }
}

#[test]
fn repeated_panics_kill_plan_or_policy_check() {
    for stage in [Stage::Plan, Stage::PolicyCheck] {
        let world = World::new();
        world.executor().script(stage, Script::gated());
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        let next = daemon.queue("guarded", &auto());
        daemon.until("it runs", |executor| executor.is_running(run, stage));
        world.executor().at(stage, Point::Attach, Action::Panic(TOO_OFTEN));
        let errored = daemon.reaches_in_time(run, State::PlanErrored(stage));
        let why = "signalbox could not continue this run: a fault at Attach";
        assert_eq!(errored.error().as_deref(), Some(why));
        assert_eq!(world.executor().stops(run, stage), (0, 1));
        world.assert_finished(&daemon, run);
        daemon.until("the next one runs", |executor| executor.is_running(next, stage));
        world.executor().end(next, stage);
        assert_applied(&world, &daemon, next);
    }
}

/// Starts an apply whose actor then exceeds its restart limit.
fn applying_and_given_up() -> (World, TestDaemon, RunId) {
    let world = World::new();
    world.executor().script(Stage::Apply, Script::gated());
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    daemon.until("it applies", |executor| executor.is_running(run, Stage::Apply));
    world.executor().at(Stage::Apply, Point::Attach, Action::Panic(TOO_OFTEN));
    daemon.advance(Duration::from_secs(30));
    assert!(!world.executor().is_armed(), "it has panicked too often");
    (world, daemon, run)
}

#[test]
fn repeated_panics_never_kill_apply() {
    let (world, daemon, run) = applying_and_given_up();
    assert_eq!(daemon.run(run).state, executing(Stage::Apply, Execution::Running));
    assert_eq!(world.executor().stops(run, Stage::Apply), (0, 0));
    world.executor().end(run, Stage::Apply);
    assert_applied(&world, &daemon, run);
}

#[test]
fn nothing_launches_after_restart_limit() {
    for (stage, state) in [
        (Stage::Plan, State::PlanErrored(Stage::Plan)),
        (Stage::PolicyCheck, State::PlanErrored(Stage::PolicyCheck)),
        (Stage::Apply, State::ApplyErrored),
    ] {
        let world = World::new();
        world.executor().at(stage, Point::Launch, Action::Panic(TOO_OFTEN));
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        let errored = daemon.reaches_in_time(run, state);
        let why = "signalbox could not continue this run: a fault at Launch";
        assert_eq!(errored.error().as_deref(), Some(why), "{stage}");
        assert!(!world.executor().started(run).contains(&stage));
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn panic_before_recording_stores_state_once() {
    let world = World::new();
    world.arm("run-actor-record", 3);
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    daemon.reaches_in_time(run, State::Applied);
    assert!(!world.is_armed("run-actor-record"), "it has panicked in each stage, or more than once in one");
    assert_applied(&world, &daemon, run);
    let kept = daemon.wait("its states", daemon.store().state_version_ids(&[run])).unwrap();
    assert_eq!(kept.values().flatten().count(), 1, "its state was taken once");
}

#[test]
fn workspace_actor_restarts_beyond_limit() {
    let world = World::new();
    world.executor().script(Stage::Apply, Script::gated());
    let daemon = world.start_daemon();
    let first = daemon.queue("guarded", &auto());
    daemon.until("it applies", |executor| executor.is_running(first, Stage::Apply));
    world.arm("workspace-actor", TOO_OFTEN);
    let second = daemon.queue("guarded", &auto());
    assert_eq!(world.executor().stops(first, Stage::Apply), (0, 0));
    world.executor().script(Stage::Apply, Script::ends(End::Success));
    world.executor().end(first, Stage::Apply);
    for run in [first, second] {
        daemon.reaches_in_time(run, State::Applied);
        assert_applied(&world, &daemon, run);
    }
    assert!(!world.is_armed("workspace-actor"), "it has panicked as often as it was to");
}

#[test]
fn cleanup_survives_workspace_actor_panic() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    daemon.after_commits(1 + ALL.len());
    world.arm("workspace-actor", 1);
    daemon.until_seen("it has panicked", || !world.is_armed("workspace-actor"));
    daemon.advance(Duration::from_secs(1));
    assert_applied(&world, &daemon, run);
}

#[test]
fn next_daemon_resumes_after_restart_limit() {
    let (world, daemon, run) = applying_and_given_up();
    daemon.crash();
    world.executor().end(run, Stage::Apply);
    assert_applied(&world, &world.start_daemon(), run);
}

#[test]
fn runs_resume_after_supervisor_panic() {
    let world = World::of(TestConfig { slots: 2, ..TestConfig::default() });
    let executor = world.executor();
    executor.script(Stage::Apply, Script::gated());
    let daemon = world.start_daemon();
    let runs = ["net", "guarded"].map(|workspace| daemon.queue(workspace, &auto()));
    daemon.until("both apply", |executor| runs.iter().all(|run| executor.is_running(*run, Stage::Apply)));
    daemon.wait_idle();
    world.arm("workspaces-actor", 1);
    let waits = daemon.queue("other", &auto());
    daemon.advance(Duration::from_secs(1));
    assert!(!world.is_armed("workspaces-actor"), "it has panicked");
    assert_eq!((daemon.run(waits).state, daemon.engine().slot_counts()), (State::Pending, (2, 1)));
    for run in runs {
        assert_eq!(executor.stops(run, Stage::Apply), (0, 0));
        executor.end(run, Stage::Apply);
        daemon.reaches(run, State::Applied);
    }
    daemon.until("the third applies", |executor| executor.is_running(waits, Stage::Apply));
    executor.end(waits, Stage::Apply);
    daemon.reaches(waits, State::Applied);
    [runs[0], runs[1], waits].into_iter().for_each(|run| world.assert_finished(&daemon, run));
    assert_eq!(executor.peak_concurrency(), 2);
}

#[test]
fn repeated_supervisor_panics_stop_engine_not_apply() {
    let world = World::new();
    world.executor().script(Stage::Apply, Script::gated());
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    daemon.until("it applies", |executor| executor.is_running(run, Stage::Apply));
    daemon.wait_idle();
    world.arm("workspaces-actor", TOO_OFTEN);
    daemon.queue("net", &auto());
    daemon.advance(Duration::from_secs(30));
    assert!(daemon.has_ended());
    assert_eq!(world.executor().stops(run, Stage::Apply), (0, 0));
    daemon.crash();
    world.executor().end(run, Stage::Apply);
    assert_applied(&world, &world.start_daemon(), run);
}
