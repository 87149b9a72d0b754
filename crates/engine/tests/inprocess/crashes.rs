//! Daemon crashes at each point of each stage. The next daemon finishes the run, and starts nothing twice.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use engine::RunAction;
use lifecycle::Rule::{self, Launched};
use lifecycle::id::RunId;
use lifecycle::{Execution, Stage, State, Work};
use policy::EnforcementLevel::HardMandatory;

use crate::support::{Action, End, Point, Script, TestDaemon, World, auto, plain};

/// The transitions of an auto-applied run with policies. Each is one commit, after the one that queues it.
pub const ALL: [Rule; 7] = [
    Rule::Started,
    Launched,
    Rule::PolicyCheckDue,
    Rule::PolicyPassed,
    Rule::CheckedAutoApplied,
    Launched,
    Rule::ApplySucceeded,
];

/// Asserts that the run is applied, and that each stage started once.
pub fn assert_applied(world: &World, daemon: &TestDaemon, run: RunId) {
    daemon.ends_as(run, State::Applied, &ALL);
    assert_eq!(world.executor().started(run), Stage::EXECUTED);
    world.assert_finished(daemon, run);
}

/// The state of a run whose stage executes.
pub fn executing(stage: Stage, execution: Execution) -> State {
    match stage {
        Stage::Plan => State::Planning(Work::Executing(execution)),
        Stage::PolicyCheck => State::PolicyCheck(execution),
        Stage::Apply => State::Applying(Work::Executing(execution)),
        Stage::Pending | Stage::Tasks => panic!("a pending run executes nothing"),
    }
}

/// Queues a run, and crashes the daemon at `point` in `stage`.
pub fn crash_at(stage: Stage, point: Point) -> (World, RunId) {
    let world = World::new();
    world.executor().at(stage, point, Action::Hold);
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    daemon.until_held();
    daemon.crash();
    world.executor().disarm();
    (world, run)
}

#[test]
fn unrecorded_run_files_are_removed() {
    let world = World::new();
    let run = RunId::generate();
    let daemon = world.start_daemon();
    let run_dir = daemon.engine().run_dir(run);
    std::fs::create_dir_all(run_dir.root()).unwrap();
    std::fs::write(run_dir.settings(), "secrets").unwrap();
    daemon.crash();
    // Make the directory older than the next daemon.
    let before = SystemTime::now() - Duration::from_secs(1);
    std::fs::File::open(run_dir.root()).unwrap().set_modified(before).unwrap();
    let daemon = world.start_daemon();
    daemon.until_seen("nothing is left of it", || world.is_clean(run));
}

#[test]
fn queued_stage_resumes_after_crash() {
    for (commits, found, started) in [
        (1, State::Pending, &[][..]),
        (2, State::Planning(Work::Queued), &[]),
        (6, State::Applying(Work::Queued), &[Stage::Plan, Stage::PolicyCheck]),
    ] {
        let world = World::new();
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.after_commits(commits);
        daemon.crash();
        assert_eq!(world.executor().started(run), started);
        let daemon = world.start_daemon();
        assert_eq!(daemon.state_at_startup(run), Some(found));
        assert_applied(&world, &daemon, run);
    }
}

#[test]
fn recorded_launch_executes_after_crash() {
    for (commits, stage) in [(3, Stage::Plan), (4, Stage::PolicyCheck), (7, Stage::Apply)] {
        let world = World::new();
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.after_commits(commits);
        daemon.crash();
        assert!(!world.executor().started(run).contains(&stage));
        let daemon = world.start_daemon();
        assert_eq!(daemon.state_at_startup(run), Some(executing(stage, Execution::Running)));
        assert_applied(&world, &daemon, run);
    }
}

#[test]
fn unclaimed_launch_is_repeated() {
    for stage in Stage::EXECUTED {
        let (world, run) = crash_at(stage, Point::Launch);
        assert!(!world.executor().started(run).contains(&stage));
        assert_applied(&world, &world.start_daemon(), run);
    }
}

#[test]
fn launch_claimed_during_downtime_is_not_repeated() {
    for stage in Stage::EXECUTED {
        let (world, run) = crash_at(stage, Point::Launch);
        world.executor().late_claim(run, stage);
        assert_applied(&world, &world.start_daemon(), run);
        assert_eq!(world.executor().passed(stage, Point::Launch), 1, "nobody launches it again");
    }
}

#[test]
fn racing_launches_execute_once() {
    for stage in Stage::EXECUTED {
        let (world, run) = crash_at(stage, Point::Launch);
        let late = Action::First(Arc::new(move |executor| executor.late_claim(run, stage)));
        world.executor().at(stage, Point::Launch, late);
        assert_applied(&world, &world.start_daemon(), run);
        assert_eq!(world.executor().passed(stage, Point::Launch), 2);
    }
}

#[test]
fn unacknowledged_launch_is_not_repeated() {
    for stage in Stage::EXECUTED {
        let (world, run) = crash_at(stage, Point::Claimed);
        assert!(world.executor().is_running(run, stage), "it goes on");
        assert_applied(&world, &world.start_daemon(), run);
        assert_eq!(world.executor().passed(stage, Point::Launch), 1, "nobody launches it again");
    }
}

#[test]
fn daemon_reattaches_to_running_execution() {
    for stage in Stage::EXECUTED {
        let (world, run) = crash_at(stage, Point::Wait);
        let daemon = world.start_daemon();
        assert_eq!(daemon.state_at_startup(run), Some(executing(stage, Execution::Running)));
        assert_applied(&world, &daemon, run);
        assert_eq!(world.executor().passed(stage, Point::Launch), 1, "nobody launches it again");
        assert_eq!(world.executor().stops(run, stage), (0, 0));
    }
}

#[test]
fn apply_survives_repeated_crashes() {
    let world = World::new();
    world.executor().script(Stage::Apply, Script::gated());
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    daemon.until("it applies", |executor| executor.is_running(run, Stage::Apply));
    daemon.crash();
    for _ in 0..5 {
        let daemon = world.start_daemon();
        daemon.wait_idle();
        assert_eq!(daemon.run(run).state, executing(Stage::Apply, Execution::Running));
        daemon.crash();
    }
    world.executor().end(run, Stage::Apply);
    assert_applied(&world, &world.start_daemon(), run);
}

#[test]
fn execution_finished_during_downtime_is_recorded() {
    for stage in Stage::EXECUTED {
        let (world, run) = crash_at(stage, Point::Wait);
        world.executor().end(run, stage);
        assert_applied(&world, &world.start_daemon(), run);
    }
}

#[test]
fn lost_execution_errors_run_and_stores_state() {
    for (stage, state, rule) in [
        (Stage::Plan, State::PlanErrored(Stage::Plan), Rule::PlanFailed),
        (Stage::PolicyCheck, State::PlanErrored(Stage::PolicyCheck), Rule::PolicyHardFailed),
        (Stage::Apply, State::ApplyErrored, Rule::ApplyFailed),
    ] {
        for dies in [false, true] {
            let world = World::new();
            world.executor().script(stage, Script { gated: true, ..Script::ends(End::Lost) });
            let mut daemon = world.start_daemon();
            let run = daemon.queue("guarded", &auto());
            daemon.until("it runs", |executor| executor.is_running(run, stage));
            if dies {
                daemon.crash();
                world.executor().end(run, stage);
                daemon = world.start_daemon();
            } else {
                world.executor().end(run, stage);
            }
            let ended = daemon.reaches(run, state);
            assert_eq!(ended.error().as_deref(), Some("the executor was lost, as scripted"));
            assert_eq!(daemon.rules(run).last(), Some(&rule));
            let kept = daemon.wait("its state", daemon.store().state_version_ids(&[run])).unwrap();
            assert_eq!(kept.values().flatten().count(), usize::from(stage == Stage::Apply));
            world.assert_finished(&daemon, run);
        }
    }
}

#[test]
fn crash_before_recording_stores_state_once() {
    for stage in Stage::EXECUTED {
        let (world, run) = crash_at(stage, Point::Settle);
        let daemon = world.start_daemon();
        assert_eq!(daemon.state_at_startup(run), Some(executing(stage, Execution::Running)));
        assert_applied(&world, &daemon, run);
        let kept = daemon.wait("its states", daemon.store().state_version_ids(&[run])).unwrap();
        assert_eq!(kept.values().flatten().count(), 1, "its state was taken once");
        assert_eq!(daemon.run(run).logs.len(), 3);
    }
}

#[test]
fn cleanup_resumes_after_crash() {
    for (stage, end, commits, state) in [
        (Stage::Plan, End::NoChanges, 4, State::NoChanges),
        (Stage::PolicyCheck, End::PolicyFails(HardMandatory), 5, State::PlanErrored(Stage::PolicyCheck)),
        (Stage::Apply, End::Success, 8, State::Applied),
    ] {
        let world = World::new();
        world.executor().script(stage, Script::ends(end));
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.after_commits(commits);
        daemon.crash();
        assert!(!world.is_clean(run));
        let daemon = world.start_daemon();
        assert_eq!(daemon.state_at_startup(run), None, "it is over");
        assert_eq!(daemon.run(run).state, state);
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn user_action_survives_crash() {
    let applied = [Rule::CheckedDecided, Launched, Rule::ApplySucceeded];
    let cases: [(RunAction, State, &[Rule]); 3] = [
        (RunAction::Apply, State::Applied, &applied),
        (RunAction::Discard, State::Discarded(Stage::Plan), &[Rule::CheckedDecided]),
        (RunAction::Cancel, State::Canceled(Stage::PolicyCheck), &[Rule::CanceledAtRest]),
    ];
    for (action, state, after) in cases {
        let world = World::new();
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &plain());
        daemon.reaches(run, State::PolicyChecked);
        daemon.act(run, action);
        daemon.crash();
        let daemon = world.start_daemon();
        daemon.ends_as(run, state, &[&ALL[..4], after].concat());
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn queue_order_survives_crash() {
    let world = World::new();
    world.executor().script(Stage::Apply, Script::gated());
    let daemon = world.start_daemon();
    let runs = [auto(), auto(), auto()].map(|request| daemon.queue("guarded", &request));
    daemon.until("the first one applies", |executor| executor.is_running(runs[0], Stage::Apply));
    daemon.crash();
    world.executor().script(Stage::Apply, Script::ends(End::Success));
    let daemon = world.start_daemon();
    daemon.wait_idle();
    assert_eq!(runs.map(|run| world.executor().started(run).len()), [3, 0, 0], "they wait for the first");
    world.executor().end(runs[0], Stage::Apply);
    for run in runs {
        assert_applied(&world, &daemon, run);
    }
    let order: Vec<RunId> = world.executor().all_started().iter().map(|(run, _)| *run).collect();
    assert!(order.chunks(3).map(|chunk| chunk[0]).eq(runs), "one after the other");
}
