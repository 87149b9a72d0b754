//! Retention and low disk space.

use std::time::Duration;

use lifecycle::State;
use lifecycle::readiness::LowSpace;

use crate::errors::sql;
use crate::support::{TestConfig, World, auto};

/// More than any disk has.
const ENDLESS: &str = "900 TiB";

#[test]
fn low_disk_space_blocks_only_new_runs() {
    let world = World::new();
    let daemon = world.start_daemon();
    let waiting = daemon.queue("net", &engine::RunRequest::default());
    daemon.reaches_in_time(waiting, State::NeedsConfirmation);
    let full = TestConfig { min_free_space: ENDLESS, ..TestConfig::default() };
    daemon.reconfigure(world.config(&full));
    daemon.advance(Duration::from_secs(3));
    let Some(LowSpace { free, required: min }) = daemon.engine().low_space() else { panic!("it is seen") };
    assert!(free < min, "{free} {min}");
    let kept = daemon.queue("other", &auto());
    // A confirmed plan is still applied.
    daemon.act(waiting, engine::RunAction::Apply);
    daemon.reaches_in_time(waiting, State::Applied);
    daemon.advance(Duration::from_secs(10));
    assert_eq!(daemon.run(kept).state, State::Pending);
    daemon.reconfigure(world.config(&TestConfig::default()));
    daemon.reaches_in_time(kept, State::Applied);
}

#[test]
fn sweep_removes_expired_runs_and_files() {
    let world = World::new();
    let daemon = world.start_daemon();
    let runs: Vec<_> = (0..25)
        .map(|_| {
            let run = daemon.queue("net", &auto());
            daemon.reaches_in_time(run, State::Applied);
            run
        })
        .collect();
    let directory = |place: usize| world.data_dir().join("runs").join(runs[place].to_string());
    // Backdate the runs: those under a day old are retained, and records use the real clock.
    daemon.wait("all of it is old", async {
        for statement in [
            "DROP TRIGGER final_run_never_changes",
            "UPDATE runs SET state_changed_at = '2020' || substr(state_changed_at, 5)",
        ] {
            sql(&world, statement.to_owned()).await;
        }
    });
    let removed = daemon.wait("it is swept", daemon.engine().sweep()).unwrap().unwrap();
    assert_eq!(removed.runs, 5);
    daemon.until_seen("the oldest are gone", || (0..5).all(|place| !directory(place).exists()));
    assert!((5..25).all(|place| directory(place).exists()));
    assert!(daemon.wait("it is gone", daemon.store().run(runs[0])).is_err());
    assert_eq!(daemon.run(runs[5]).state, State::Applied);
    let next = daemon.queue("net", &auto());
    daemon.reaches_in_time(next, State::Applied);
}
