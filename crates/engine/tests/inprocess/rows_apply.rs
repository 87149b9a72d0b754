//! Apply transitions: T18 to T20.

use engine::RunAction;
use lifecycle::Rule::{self, CancelRequested, CanceledAtRest, ForceCancelRequested, Launched};
use lifecycle::id::RunId;
use lifecycle::{Stage, State};

use crate::support::{End, Script, TestConfig, TestDaemon, World, auto, plain};

/// Returns the transitions up to the apply's launch, followed by `more`.
fn rules(more: &[Rule]) -> Vec<Rule> {
    [&[Rule::Started, Launched, Rule::PlanAutoApplied, Launched], more].concat()
}

/// Queues a run, and waits until its apply is running.
fn applying(world: &World, daemon: &TestDaemon, script: Script) -> RunId {
    let run = daemon.queue("net", &auto());
    world.executor().script_of(run, Stage::Apply, script);
    daemon.until("its apply runs", |executor| executor.is_running(run, Stage::Apply));
    run
}

/// The serial of the workspace's state, and whether it is this run's.
fn state(daemon: &TestDaemon, run: RunId) -> (u64, bool) {
    let workspace = daemon.run(run).workspace;
    let state = daemon.wait("the state is read", daemon.store().current_state(workspace)).unwrap().unwrap();
    (state.meta.serial, state.run == Some(run))
}

#[test]
fn t18_successful_apply_stores_state() {
    let world = World::new();
    let daemon = world.start_daemon();
    for serial in [1, 2] {
        let run = applying(&world, &daemon, Script::gated());
        let spec = world.executor().spec(run, Stage::Apply);
        let approved = daemon.run(run).plan.unwrap().plan_digest.to_string();
        assert_eq!(spec.steps[0].require[0].sha256, approved, "only the plan that was approved");
        world.executor().end(run, Stage::Apply);
        daemon.ends_as(run, State::Applied, &rules(&[Rule::ApplySucceeded]));
        assert_eq!(state(&daemon, run), (serial, true));
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn t19_failed_apply_stores_state() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("net", &auto());
    world.executor().script_of(run, Stage::Apply, Script::ends(End::Fails("terraform apply")));
    let ended = daemon.ends_as(run, State::ApplyErrored, &rules(&[Rule::ApplyFailed]));
    assert_eq!(ended.error().as_deref(), Some("terraform apply exited with 1"));
    assert_eq!(state(&daemon, run), (1, true));
    world.assert_finished(&daemon, run);
}

#[test]
fn t19_tampered_plan_is_not_applied() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("net", &plain());
    daemon.reaches(run, State::NeedsConfirmation);
    let plan = daemon.engine().run_dir(run).plan();
    std::fs::remove_file(&plan).unwrap();
    std::fs::write(&plan, "another plan").unwrap();
    daemon.act(run, RunAction::Apply);
    daemon.reaches(run, State::ApplyErrored);
    daemon.wait_idle();
    let workspace = daemon.run(run).workspace;
    assert_eq!(daemon.wait("the state", daemon.store().current_state(workspace)).unwrap(), None);
    world.assert_finished(&daemon, run);
}

#[test]
fn t20_cancel_interrupts_once_and_stores_state() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = applying(&world, &daemon, Script::gated());
    daemon.act(run, RunAction::Cancel);
    daemon.ends_as(run, State::Canceled(Stage::Apply), &rules(&[CancelRequested, Rule::ApplyCanceled]));
    assert_eq!(world.executor().stops(run, Stage::Apply), (1, 0));
    assert_eq!(state(&daemon, run), (1, true));
    assert_eq!(daemon.run(run).error(), None);
    world.assert_finished(&daemon, run);
}

#[test]
fn t20_apply_ignoring_interrupt_is_killed() {
    for forced in [false, true] {
        let world = World::new();
        let daemon = world.start_daemon();
        let run = applying(&world, &daemon, Script::ignores_interrupt());
        daemon.act(run, RunAction::Cancel);
        daemon.until("it was interrupted", |executor| executor.stops(run, Stage::Apply) == (1, 0));
        let mut after = vec![CancelRequested];
        if forced {
            daemon.act(run, RunAction::ForceCancel);
            after.push(ForceCancelRequested);
        } else {
            world.executor().expire_grace(run, Stage::Apply);
        }
        after.push(Rule::ApplyCanceled);
        let ended = daemon.ends_as(run, State::Canceled(Stage::Apply), &rules(&after));
        assert_eq!(ended.error().as_deref(), Some("its processes were killed"));
        assert_eq!(world.executor().stops(run, Stage::Apply), (1, u32::from(forced)));
        assert_eq!(state(&daemon, run), (1, true));
        world.assert_finished(&daemon, run);
        // A killed apply is incomplete.
        daemon.reaches(daemon.queue("net", &auto()), State::NeedsConfirmation);
    }
}

#[test]
fn t18_apply_succeeding_despite_cancel_is_applied() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = applying(&world, &daemon, Script::succeeds_on_interrupt());
    daemon.act(run, RunAction::Cancel);
    daemon.ends_as(run, State::Applied, &rules(&[CancelRequested, Rule::ApplySucceeded]));
    world.assert_finished(&daemon, run);
}

#[test]
fn t20_canceled_queued_apply_never_starts() {
    let world = World::of(TestConfig { slots: 1, ..TestConfig::default() });
    let daemon = world.start_daemon();
    let run = daemon.queue("net", &plain());
    daemon.reaches(run, State::NeedsConfirmation);
    world.executor().script(Stage::Plan, Script::gated());
    let other = daemon.queue("other", &plain());
    daemon.until("the slot is taken", |executor| executor.is_running(other, Stage::Plan));
    daemon.act(run, RunAction::Apply);
    daemon.wait_idle();
    daemon.act(run, RunAction::Cancel);
    daemon.ends_as(
        run,
        State::Canceled(Stage::Apply),
        &[Rule::Started, Launched, Rule::ConfirmationDue, Rule::PlanConfirmed, Rule::ApplyCanceled],
    );
    assert_eq!(world.executor().started(run), [Stage::Plan]);
    world.assert_finished(&daemon, run);
}

#[test]
fn canceled_at_rest_while_awaiting_confirmation() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("net", &plain());
    daemon.reaches(run, State::NeedsConfirmation);
    daemon.act(run, RunAction::Cancel);
    daemon.ends_as(
        run,
        State::Canceled(Stage::Apply),
        &[Rule::Started, Launched, Rule::ConfirmationDue, CanceledAtRest],
    );
    assert_eq!(world.executor().started(run), [Stage::Plan]);
    world.assert_finished(&daemon, run);
}
