//! Transient and permanent errors: every run finishes, or can be force-canceled.

use std::fs;
use std::time::Duration;

use engine::RunAction;
use lifecycle::id::RunId;
use lifecycle::{Execution, Stage, State};
use sqlx::Connection as _;

use crate::crashes::{assert_applied, executing};
use crate::support::{Action, End, Point, Script, TestDaemon, World, auto};

const MINUTE: Duration = Duration::from_secs(60);

/// The executor calls that every stage makes.
const CALLS: [Point; 4] = [Point::Attach, Point::Launch, Point::Wait, Point::Settle];

fn errored(stage: Stage) -> State {
    match stage {
        Stage::Apply => State::ApplyErrored,
        stage => State::PlanErrored(stage),
    }
}

/// Returns the expected final state if this call always fails, and whether the workspace ends up locked.
fn end(stage: Stage, point: Point) -> (State, bool) {
    match (stage, point) {
        // Terraform succeeded, and its exit status decides.
        (Stage::Apply, Point::Wait | Point::Settle) => (State::Applied, false),
        // It is unknown whether the apply even started.
        (Stage::Apply, Point::Attach) => (State::ApplyErrored, true),
        (stage, _) => (errored(stage), false),
    }
}

fn assert_ended(world: &World, daemon: &TestDaemon, run: RunId, (state, locked): (State, bool), what: &str) {
    let ended = daemon.run(run);
    assert_eq!(ended.state, state, "{what}: {:?}", ended.error());
    if state != State::Applied {
        let words = ended.error().unwrap_or_default();
        assert!(words.contains("as scripted"), "{what}: {words}");
    }
    assert_eq!(daemon.workspace("guarded").lock.is_some(), locked, "{what}");
    assert!(world.executor().running().is_empty(), "{what}");
}

#[test]
fn permanent_executor_error_fails_run() {
    for stage in Stage::EXECUTED {
        for point in CALLS {
            let world = World::new();
            world.executor().script(stage, Script::gated());
            world.executor().at(stage, point, Action::FailPermanently);
            let daemon = world.start_daemon();
            let run = daemon.queue("guarded", &auto());
            if point == Point::Settle {
                daemon.until("it executes", |executor| executor.is_running(run, stage));
                world.executor().end(run, stage);
            }
            daemon.until("it has failed", |executor| executor.passed(stage, point) > 0);
            if (stage, point) == (Stage::Apply, Point::Wait) {
                // The error does not kill the apply.
                daemon.advance(Duration::from_secs(5));
                world.executor().end(run, stage);
            }
            daemon.advance(Duration::from_secs(40));
            assert_ended(&world, &daemon, run, end(stage, point), &format!("{stage} {point:?}"));
        }
    }
}

#[test]
fn transient_executor_error_times_out_after_hour() {
    for stage in Stage::EXECUTED {
        for point in CALLS {
            let world = World::new();
            world.executor().at(stage, point, Action::Fail(u32::MAX));
            let daemon = world.start_daemon();
            let run = daemon.queue("guarded", &auto());
            daemon.until("it has failed", |executor| executor.passed(stage, point) > 0);
            daemon.advance_by(MINUTE, 59 * MINUTE);
            assert_eq!(daemon.run(run).state, executing(stage, Execution::Running), "{stage} {point:?}");
            daemon.advance_by(MINUTE, 2 * MINUTE);
            if (stage, point) == (Stage::Apply, Point::Wait) {
                assert!(world.executor().is_running(run, stage), "nobody kills it for that");
                world.executor().end(run, stage);
            }
            // Large clock steps can outrun file I/O, so the hour may have started as late as now.
            for _ in 0..1000 {
                if daemon.run(run).state.is_final() {
                    break;
                }
                daemon.advance(Duration::from_secs(4));
            }
            assert_ended(&world, &daemon, run, end(stage, point), &format!("{stage} {point:?}"));
        }
    }
}

#[test]
fn force_cancel_ends_run_despite_executor_errors() {
    let calls = [CALLS.as_slice(), &[Point::Interrupt, Point::Kill, Point::Revoke]].concat();
    for stage in Stage::EXECUTED {
        for point in &calls {
            for action in [Action::Fail(u32::MAX), Action::FailPermanently, Action::Hold] {
                // A permanent error ends the run before it can be canceled.
                if matches!(action, Action::FailPermanently) && CALLS.contains(point) {
                    continue;
                }
                // The real executor's timeouts keep other calls from hanging.
                if matches!(action, Action::Hold) && !matches!(point, Point::Wait | Point::Settle) {
                    continue;
                }
                let what = format!("{stage} {point:?} {action:?}");
                let world = World::new();
                world.executor().script(stage, Script::ignores_interrupt());
                world.executor().at(stage, *point, action);
                if *point == Point::Revoke {
                    // Only an execution that never started is revoked.
                    world.executor().at(stage, Point::Launch, Action::Fail(u32::MAX));
                }
                let daemon = world.start_daemon();
                let run = daemon.queue("guarded", &auto());
                daemon.until("it executes", |executor| {
                    executor.is_running(run, stage)
                        || executor.passed(stage, Point::Attach) > 0 && executor.is_armed()
                });
                daemon.advance(Duration::from_secs(1));
                if *point == Point::Settle {
                    world.executor().end(run, stage);
                    daemon.advance(Duration::from_secs(1));
                }
                daemon.act(run, RunAction::Cancel);
                daemon.advance(Duration::from_secs(1));
                daemon.act_unless_final(run, RunAction::ForceCancel);
                daemon.advance_by(Duration::from_secs(5), 3 * MINUTE);
                let state = daemon.run(run).state;
                let applied = stage == Stage::Apply && *point == Point::Settle && state == State::Applied;
                assert!(applied || state == State::Canceled(stage), "{what}: {state:?}");
                assert!(world.executor().running().is_empty(), "{what}");
            }
        }
    }
}

#[test]
fn executor_surviving_kill_is_destroyed() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        world.executor().script(stage, Script::ignores_kill());
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.until("it executes", |executor| executor.is_running(run, stage));
        daemon.act(run, RunAction::Cancel);
        daemon.act(run, RunAction::ForceCancel);
        daemon.advance(Duration::from_secs(20));
        assert_eq!(daemon.run(run).state, executing(stage, Execution::ForceCanceling));
        daemon.reaches_in_time(run, State::Canceled(stage));
        assert_eq!(world.executor().passed(stage, Point::Destroy), 1);
    }
}

/// Replaces the blob directory with a file, so that blob writes fail even for root.
struct NoBlobs<'w>(&'w World);

impl<'w> NoBlobs<'w> {
    fn begin(world: &'w World) -> Self {
        fs::rename(blobs(world), blobs(world).with_extension("away")).unwrap();
        fs::write(blobs(world), "in the way").unwrap();
        Self(world)
    }
}

impl Drop for NoBlobs<'_> {
    fn drop(&mut self) {
        fs::remove_file(blobs(self.0)).unwrap();
        fs::rename(blobs(self.0).with_extension("away"), blobs(self.0)).unwrap();
    }
}

fn blobs(world: &World) -> std::path::PathBuf {
    world.data_dir().join("blobs")
}

#[test]
fn blob_failure_ends_run_and_preserves_state() {
    for stage in Stage::EXECUTED {
        let world = World::new();
        world.executor().script(stage, Script::gated());
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.until("it executes", |executor| executor.is_running(run, stage));
        let no_blobs = NoBlobs::begin(&world);
        world.executor().end(run, stage);
        // The exit status decides what became of an apply.
        let state = if stage == Stage::Apply { State::Applied } else { errored(stage) };
        let ended = daemon.reaches_in_time(run, state);
        let words = ended.error().unwrap_or_default();
        assert!(words.contains("blobs"), "{stage}: {words}");
        drop(no_blobs);
        let kept = daemon.engine().run_dir(run).work().join("terraform.tfstate");
        daemon.until_seen("it is cleaned up after", || kept.exists() == (stage == Stage::Apply));
        assert_eq!(daemon.workspace("guarded").lock.is_some(), stage == Stage::Apply);
        if stage == Stage::Apply {
            assert!(words.contains(&*daemon.engine().run_dir(run).work().to_string_lossy()), "{words}");
            // The next run waits until a user unlocks the workspace.
            let next = daemon.queue("guarded", &auto());
            daemon.advance(Duration::from_secs(5));
            assert_eq!(daemon.run(next).state, State::Pending);
        }
    }
}

#[test]
fn unusable_workdir_fails_run() {
    let world = World::new();
    fs::write(world.data_dir().join("work"), "in the way").unwrap();
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    let ended = daemon.reaches_in_time(run, State::PlanErrored(Stage::Plan));
    let words = ended.error().unwrap_or_default();
    assert!(words.contains("can't use") && words.contains("work"), "{words}");
    fs::remove_file(world.data_dir().join("work")).unwrap();
    let next = daemon.queue("guarded", &auto());
    daemon.reaches_in_time(next, State::Applied);
    assert_applied(&world, &daemon, next);
}

/// Makes the database reject transitions to `states`. An empty string removes the fault.
fn refuse(world: &World, daemon: &TestDaemon, states: &str) {
    let trigger = if states.is_empty() {
        "DROP TRIGGER refused".to_owned()
    } else {
        format!(
            "CREATE TRIGGER refused BEFORE UPDATE OF state ON runs WHEN NEW.state IN ({states})
             BEGIN SELECT RAISE(ABORT, 'as injected'); END"
        )
    };
    daemon.wait("the database is changed", sql(world, trigger));
}

#[test]
fn rejected_transition_errors_plan_but_retries_apply() {
    for (stage, refused) in [
        (Stage::Plan, "'policy-check:running'"),
        (Stage::PolicyCheck, "'policy-checked'"),
        (Stage::Apply, "'applied'"),
    ] {
        let world = World::new();
        world.executor().script(stage, Script::gated());
        let daemon = world.start_daemon();
        let run = daemon.queue("guarded", &auto());
        daemon.until("it executes", |executor| executor.is_running(run, stage));
        refuse(&world, &daemon, refused);
        world.executor().end(run, stage);
        if stage == Stage::Apply {
            // A successful apply is never reported as failed, so recording is retried.
            daemon.advance_by(MINUTE, 10 * MINUTE);
            assert_eq!(daemon.run(run).state, executing(stage, Execution::Running));
            refuse(&world, &daemon, "");
            daemon.reaches_in_time(run, State::Applied);
        } else {
            let ended = daemon.reaches_in_time(run, errored(stage));
            let words = ended.error().unwrap_or_default();
            assert!(words.contains("as injected"), "{stage}: {words}");
        }
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn database_failure_does_not_busy_loop() {
    let world = World::new();
    world.executor().script(Stage::Plan, Script::gated());
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    daemon.until("it executes", |executor| executor.is_running(run, Stage::Plan));
    refuse(&world, &daemon, "'policy-check:running', 'plan-errored:plan'");
    world.executor().end(run, Stage::Plan);
    let before = world.executor().calls();
    daemon.advance_by(Duration::from_secs(1), 2 * MINUTE);
    let calls = world.executor().calls() - before;
    assert!(calls < 200, "{calls} calls in two minutes");
    refuse(&world, &daemon, "");
    daemon.reaches_in_time(run, State::PlanErrored(Stage::Plan));
    world.assert_finished(&daemon, run);
}

/// Corrupts a column of the run's row.
fn damage(world: &World, daemon: &TestDaemon, run: RunId, column: &str) {
    let spoil = format!("UPDATE runs SET {column} = '{{spoiled' WHERE id = '{run}'");
    daemon.wait("a record is spoiled", sql(world, spoil));
}

/// Executes a statement on a separate database connection.
pub async fn sql(world: &World, statement: String) {
    let options = sqlx::sqlite::SqliteConnectOptions::new().filename(world.data_dir().join("signalbox.db"));
    let mut connection = sqlx::SqliteConnection::connect_with(&options).await.unwrap();
    sqlx::query(sqlx::AssertSqlSafe(statement)).execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();
}

const COLUMNS: [&str; 10] = [
    "state",
    "facts",
    "options",
    "created_at",
    "state_changed_at",
    "status_timestamps",
    "cancel",
    "plan",
    "policy_outcome",
    "logs",
];

#[test]
fn corrupt_run_is_isolated_and_force_cancelable() {
    for (number, column) in COLUMNS.into_iter().enumerate() {
        let one = [Stage::EXECUTED[number % Stage::EXECUTED.len()]];
        for stage in if column == "state" { &Stage::EXECUTED[..] } else { &one }.iter().copied() {
            let what = format!("{column} in {stage}");
            let world = World::new();
            world.executor().script(stage, Script::gated());
            let daemon = world.start_daemon();
            let run = daemon.queue("guarded", &auto());
            daemon.until("it executes", |executor| executor.is_running(run, stage));
            damage(&world, &daemon, run, column);
            drop(daemon);

            // The daemon still starts, and lists the readable runs.
            let daemon = world.start_daemon();
            daemon.advance(Duration::from_secs(5));
            world.executor().script(stage, Script::ends(End::Success));
            let other = daemon.queue("net", &auto());
            daemon.reaches_in_time(other, State::Applied);
            assert!(daemon.wait("it can't be read", daemon.store().run(run)).is_err(), "{what}");
            assert!(
                !daemon
                    .wait("all are listed", daemon.store().non_final_runs())
                    .unwrap()
                    .iter()
                    .any(|one| one.id == run)
            );
            let next = daemon.queue("guarded", &auto());
            daemon.advance(Duration::from_secs(5));
            assert_eq!(daemon.run(next).state, State::Pending, "{what}: it may be at work still");

            // Only an authorized force-cancel is accepted.
            assert!(daemon.try_act("planner", run, RunAction::ForceCancel).is_err(), "{what}");
            assert!(daemon.try_act("owner", run, RunAction::Cancel).is_err(), "{what}");
            daemon.act(run, RunAction::ForceCancel);
            daemon.advance_by(Duration::from_secs(1), MINUTE);
            if world.executor().is_running(run, stage) {
                // An apply is interrupted, and has the time to write its state.
                world.executor().end(run, stage);
            }
            let ended = daemon.ends(run);
            let words = ended.damaged.unwrap_or_default();
            assert!(words.contains(column), "{what}: {words}");
            // Another user has stopped the run ahead of it.
            daemon.reaches_in_time(next, State::PolicyChecked);
            daemon.act(next, RunAction::Apply);
            daemon.reaches_in_time(next, State::Applied);
            // If the log's digest was lost, cleanup leaves its file.
            if column != "logs" {
                world.assert_finished(&daemon, run);
            }
        }
    }
}
