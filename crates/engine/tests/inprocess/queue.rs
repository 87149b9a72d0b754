//! Run scheduling: queue order, locks, slots and config reloads.

use std::time::Duration;

use authz::Principal;
use engine::RunAction;
use lifecycle::Rule::{self, Launched};
use lifecycle::{Stage, State, Work};
use store::Actor;

use crate::support::{Script, TestConfig, World, auto, plain, plan_only};

#[test]
fn runs_execute_in_queue_order() {
    let world = World::new();
    world.executor().script(Stage::Apply, Script::gated());
    let daemon = world.start_daemon();
    let runs = [auto(), auto(), auto()].map(|request| daemon.queue("net", &request));
    for (at, run) in runs.into_iter().enumerate() {
        daemon.until("its apply runs", |executor| executor.is_running(run, Stage::Apply));
        daemon.wait_idle();
        let waiting = runs[at + 1..].iter().all(|later| daemon.run(*later).state == State::Pending);
        assert!(waiting, "those behind it wait");
        world.executor().end(run, Stage::Apply);
        daemon.reaches(run, State::Applied);
    }
    let expected = runs.map(|run| [(run, Stage::Plan), (run, Stage::Apply)]).concat();
    assert_eq!(world.executor().all_started(), expected);
}

#[test]
fn next_run_starts_immediately_after_discard() {
    let world = World::new();
    let daemon = world.start_daemon();
    let first = daemon.queue("net", &plain());
    let second = daemon.queue("net", &plain());
    daemon.reaches(first, State::NeedsConfirmation);
    daemon.act(first, RunAction::Discard);
    daemon.reaches(second, State::NeedsConfirmation);
}

#[test]
fn locked_workspace_starts_only_plan_only_runs() {
    let world = World::new();
    let daemon = world.start_daemon();
    let workspace = daemon.workspace("net").id;
    daemon
        .wait(
            "a lock",
            daemon.engine().lock_workspace(Principal::User("operator"), workspace, "hands off".into()),
        )
        .unwrap();
    let run = daemon.queue("net", &auto());
    let beside = daemon.queue("net", &plan_only());
    daemon.reaches(beside, State::PlannedAndFinished);
    daemon.wait_idle();
    assert_eq!((daemon.run(run).state, world.executor().started(run)), (State::Pending, vec![]));
    daemon.wait("no lock", daemon.engine().unlock_workspace(Principal::User("operator"), workspace)).unwrap();
    daemon.reaches(run, State::Applied);
}

#[test]
fn plan_only_run_bypasses_queue() {
    let world = World::new();
    let daemon = world.start_daemon();
    let holder = daemon.queue("net", &plain());
    daemon.reaches(holder, State::NeedsConfirmation);
    let behind = daemon.queue("net", &plain());
    let beside = daemon.queue("net", &plan_only());
    daemon.ends_as(beside, State::PlannedAndFinished, &[Rule::Started, Launched, Rule::PlanOnlyEnded]);
    assert!(daemon.try_act("owner", beside, RunAction::Apply).is_err());
    let spec = world.executor().spec(beside, Stage::Plan);
    assert!(spec.steps.iter().any(|step| step.arguments.contains(&"-lock=false".to_owned())));
    assert_eq!(daemon.run(behind).state, State::Pending);
    assert_eq!(daemon.run(holder).state, State::NeedsConfirmation);
    world.assert_finished(&daemon, beside);
}

#[test]
fn slots_prioritize_apply_then_plan_then_plan_only() {
    let workspaces = ["net", "other", "third"].map(str::to_owned).to_vec();
    let world = World::of(TestConfig { slots: 1, workspaces, ..TestConfig::default() });
    let executor = world.executor();
    let daemon = world.start_daemon();
    let apply = daemon.queue("third", &plain());
    daemon.reaches(apply, State::NeedsConfirmation);
    executor.script(Stage::Plan, Script::gated());
    executor.script(Stage::Apply, Script::gated());
    let first = daemon.queue("net", &plain());
    daemon.until("the slot is taken", |executor| executor.is_running(first, Stage::Plan));
    let beside = daemon.queue("net", &plan_only());
    let plan = daemon.queue("other", &plain());
    daemon.wait_idle();
    daemon.act(apply, RunAction::Apply);
    daemon.until_seen("all wait in line", || daemon.engine().slot_counts() == (1, 3));
    let states = [beside, plan, apply].map(|run| daemon.run(run).state);
    assert_eq!(states, [State::Pending, State::Pending, State::Applying(Work::Queued)]);
    for (ends, next) in [
        ((first, Stage::Plan), (apply, Stage::Apply)),
        ((apply, Stage::Apply), (plan, Stage::Plan)),
        ((plan, Stage::Plan), (beside, Stage::Plan)),
    ] {
        executor.end(ends.0, ends.1);
        daemon.until("the next one runs", |executor| executor.is_running(next.0, next.1));
    }
    assert_eq!(executor.peak_concurrency(), 1);
}

#[test]
fn raising_limit_starts_waiting_runs() {
    let world = World::of(TestConfig { slots: 1, ..TestConfig::default() });
    world.executor().script(Stage::Plan, Script::gated());
    let daemon = world.start_daemon();
    let runs = ["net", "other", "guarded"].map(|workspace| daemon.queue(workspace, &plain()));
    daemon.until("one runs", |executor| executor.running().len() == 1);
    daemon.wait_idle();
    assert_eq!(world.executor().running().len(), 1);
    daemon.reconfigure(world.config(&TestConfig { slots: 3, ..TestConfig::default() }));
    daemon.until("all run", |executor| runs.iter().all(|run| executor.is_running(*run, Stage::Plan)));
}

#[test]
fn reload_outdates_checks_of_consent_but_other_runs_do_not() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("net", &plain());
    daemon.reaches(run, State::NeedsConfirmation);
    let (workspace, inputs) = (daemon.run(run).workspace, daemon.store().consent_inputs());
    let checked_at = inputs.revision();
    daemon.reaches(daemon.queue("other", &auto()), State::Applied);
    daemon.advance(Duration::from_secs(5));
    assert!(inputs.is_unchanged(workspace, checked_at));
    daemon.reconfigure(world.config(&TestConfig { operator_writes: false, ..TestConfig::default() }));
    assert!(!inputs.is_unchanged(workspace, checked_at));
}

#[test]
fn revoked_permission_prevents_auto_apply() {
    let world = World::new();
    world.executor().script(Stage::Plan, Script::gated());
    let daemon = world.start_daemon();
    let runs = ["net", "guarded"].map(|workspace| daemon.queue(workspace, &auto()));
    daemon.until("both plan", |executor| executor.running().len() == 2);
    daemon.reconfigure(world.config(&TestConfig { operator_writes: false, ..TestConfig::default() }));
    world.executor().end_all();
    for (run, state) in runs.into_iter().zip([State::NeedsConfirmation, State::PolicyChecked]) {
        daemon.reaches(run, state);
        daemon.advance(Duration::from_secs(5));
        assert_eq!(daemon.run(run).state, state);
        assert!(!world.executor().started(run).contains(&Stage::Apply));
        daemon.act(run, RunAction::Apply);
        daemon.reaches(run, State::Applied);
    }
}

#[test]
fn workspace_removal_cancels_only_pending_runs() {
    let world = World::new();
    world.executor().script(Stage::Apply, Script::gated());
    let daemon = world.start_daemon();
    let running = daemon.queue("net", &auto());
    daemon.until("it applies", |executor| executor.is_running(running, Stage::Apply));
    let pending = daemon.queue("net", &auto());
    daemon
        .reconfigure(world.config(&TestConfig { workspaces: vec!["other".into()], ..TestConfig::default() }));
    daemon.ends_as(pending, State::Canceled(Stage::Pending), &[Rule::EndedBeforeStart]);
    let entry = daemon.journal(pending).pop().unwrap();
    assert_eq!(entry.by, Actor::System);
    assert_eq!(entry.why.as_deref(), Some("the workspace was removed from the configuration"));
    world.assert_finished(&daemon, pending);
    world.executor().end(running, Stage::Apply);
    daemon.reaches(running, State::Applied);
    daemon.wait_idle();
    world.assert_finished(&daemon, running);
    let workspace = daemon.run(running).workspace;
    assert!(
        daemon
            .wait("no run", daemon.engine().queue_run(Principal::User("owner"), workspace, &plain()))
            .is_err()
    );
}

#[test]
fn queued_plan_awaits_slot_after_restart() {
    for canceled in [false, true] {
        let world = World::new();
        world.executor().script(Stage::Plan, Script::gated());
        let daemon = world.start_daemon();
        let holds = daemon.queue("net", &plain());
        daemon.until("it plans", |executor| executor.is_running(holds, Stage::Plan));
        let run = daemon.queue("other", &plain());
        daemon.after_commits(2);
        daemon.crash();
        let daemon = world.start_daemon_with(&TestConfig { slots: 1, ..TestConfig::default() });
        daemon.wait_idle();
        let queued = State::Planning(Work::Queued);
        assert_eq!((daemon.run(run).state, world.executor().started(run)), (queued, vec![]));
        if canceled {
            daemon.act(run, RunAction::Cancel);
            daemon.ends_as(run, State::Canceled(Stage::Plan), &[Rule::Started, Rule::PlanCanceled]);
            world.assert_finished(&daemon, run);
        } else {
            world.executor().end(holds, Stage::Plan);
            daemon.until("it plans", |executor| executor.is_running(run, Stage::Plan));
        }
    }
}
