//! Configuration fetches use their own slots, so a slow remote does not block other runs.

use std::time::Duration;

use engine::RunAction;
use lifecycle::{Execution, Stage, State, Work};

use crate::support::{
    Action, End, FETCH, Point, Script, Scripted, TestConfig, World, auto, plain, plan_only,
};

const PLANNING: State = State::Planning(Work::Executing(Execution::Running));

fn many(slots: usize) -> World {
    let names = ["net", "guarded", "fetched-1", "fetched-2", "fetched-3", "fetched-4", "fetched-5"];
    World::of(TestConfig { slots, workspaces: names.map(str::to_owned).to_vec(), ..TestConfig::default() })
}

#[test]
fn plan_reuses_fetched_configuration() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("fetched", &auto());
    daemon.reaches(run, State::Applied);
    assert_eq!(world.executor().started(run), [FETCH, Stage::Plan, Stage::Apply]);
    let steps =
        |stage| world.executor().spec(run, stage).steps.into_iter().map(|step| step.name).collect::<Vec<_>>();
    assert_eq!(steps(FETCH), ["take-configuration"]);
    assert_eq!(
        steps(Stage::Plan),
        [
            "read-inputs (1)",
            "terraform get",
            "install-providers",
            "terraform init",
            "terraform plan",
            "terraform show"
        ]
    );
    // The fetch and the plan share one log.
    let log = |stage| world.executor().spec(run, stage).log;
    assert_eq!(log(FETCH), Some(daemon.engine().run_dir(run).log(Stage::Plan)));
    assert_eq!(log(FETCH), log(Stage::Plan));
    assert!(daemon.run(run).configuration_version.is_some());
    world.assert_finished(&daemon, run);
}

#[test]
fn fetches_do_not_block_other_runs() {
    let world = many(1);
    world.executor().script(FETCH, Script::gated());
    let daemon = world.start_daemon();
    let confirmed = daemon.queue("net", &plain());
    daemon.reaches(confirmed, State::NeedsConfirmation);
    let strangers = [1, 2, 3, 4, 5].map(|n| daemon.queue(&format!("fetched-{n}"), &auto()));
    // Any four of the five may get the slots.
    let fetching =
        |executor: &Scripted| strangers.iter().filter(|run| executor.is_running(**run, FETCH)).count();
    daemon.until("four of them fetch", |executor| fetching(executor) == 4);
    let (first, last): (Vec<_>, Vec<_>) =
        strangers.into_iter().partition(|run| world.executor().is_running(*run, FETCH));
    // A confirmed apply and a plan with policies both proceed.
    daemon.act(confirmed, RunAction::Apply);
    daemon.reaches(confirmed, State::Applied);
    let other = daemon.queue("guarded", &auto());
    daemon.reaches(other, State::Applied);
    // The fifth fetch waits for a slot.
    assert_eq!(daemon.run(last[0]).state, State::Pending);
    world.executor().end(first[0], FETCH);
    daemon.until("the next one fetches", |executor| executor.is_running(last[0], FETCH));
    daemon.reaches(first[0], State::Applied);
}

#[test]
fn fetched_run_waits_for_terraform_slot() {
    let world = many(1);
    world.executor().script(Stage::Plan, Script::gated());
    let daemon = world.start_daemon();
    let first = daemon.queue("net", &auto());
    daemon.until("it plans", |executor| executor.is_running(first, Stage::Plan));
    let run = daemon.queue("fetched-1", &auto());
    daemon.until("it was fetched", |executor| executor.passed(FETCH, Point::Settle) > 0);
    daemon.advance(Duration::from_secs(5));
    assert!(daemon.run(run).configuration_version.is_some());
    assert_eq!(daemon.run(run).state, PLANNING);
    assert!(!world.executor().started(run).contains(&Stage::Plan));
    assert!(daemon.engine().slot_facts(run).waits);
    world.executor().end(first, Stage::Plan);
    daemon.until("its plan runs", |executor| executor.is_running(run, Stage::Plan));
    world.executor().end(run, Stage::Plan);
    daemon.reaches(run, State::Applied);
    assert_eq!(world.executor().peak_concurrency(), 1 + 1, "one terraform and one fetch");
}

#[test]
fn policy_checks_do_not_block_other_runs() {
    let world = many(1);
    world.executor().script(Stage::PolicyCheck, Script::gated());
    let daemon = world.start_daemon();
    let checked = daemon.queue("guarded", &auto());
    daemon.until("it is checked", |executor| executor.is_running(checked, Stage::PolicyCheck));
    let other = daemon.queue("net", &auto());
    daemon.reaches(other, State::Applied);
    world.executor().end(checked, Stage::PolicyCheck);
    daemon.reaches(checked, State::Applied);
}

#[test]
fn failed_or_canceled_fetch_ends_run() {
    for (script, canceled, state) in [
        (Script::ends(End::Fails("take-configuration")), false, State::PlanErrored(Stage::Plan)),
        (Script::ends(End::Lost), false, State::PlanErrored(Stage::Plan)),
        (Script::gated(), true, State::Canceled(Stage::Plan)),
        // The run is canceled even if the fetch succeeds.
        (Script::succeeds_on_interrupt(), true, State::Canceled(Stage::Plan)),
    ] {
        let world = World::new();
        let what = format!("{script:?}");
        world.executor().script(FETCH, script);
        let daemon = world.start_daemon();
        let run = daemon.queue("fetched", &auto());
        if canceled {
            daemon.until("it fetches", |executor| executor.is_running(run, FETCH));
            daemon.act(run, RunAction::Cancel);
        }
        let ended = daemon.ends(run);
        assert_eq!(ended.state, state, "{what}");
        assert_eq!(ended.error().is_some(), !canceled, "{what}: {:?}", ended.error());
        assert!(ended.logs.contains_key(&Stage::Plan), "its log is kept: {what}");
        assert_eq!(world.executor().started(run), [FETCH], "{what}");
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn fetch_survives_daemon_crash() {
    for point in [Point::Launch, Point::Claimed, Point::Attach, Point::Wait, Point::Settle] {
        for stage in [FETCH, Stage::Plan] {
            let world = World::new();
            world.executor().at(stage, point, Action::Hold);
            let daemon = world.start_daemon();
            let run = daemon.queue("fetched", &auto());
            daemon.until_held();
            daemon.crash();
            world.executor().disarm();
            let daemon = world.start_daemon();
            daemon.reaches_in_time(run, State::Applied);
            let started = world.executor().started(run);
            assert_eq!(started, [FETCH, Stage::Plan, Stage::Apply], "{stage} {point:?}");
            world.assert_finished(&daemon, run);
        }
    }
}

#[test]
fn fetch_executor_errors_never_strand_run() {
    for point in [Point::Attach, Point::Launch, Point::Wait, Point::Settle] {
        for (action, state) in [
            (Action::FailPermanently, State::PlanErrored(Stage::Plan)),
            (Action::Fail(u32::MAX), State::Canceled(Stage::Plan)),
        ] {
            let world = World::new();
            world.executor().script(FETCH, Script::ignores_interrupt());
            world.executor().at(FETCH, point, action);
            let daemon = world.start_daemon();
            let run = daemon.queue("fetched", &auto());
            daemon.advance(Duration::from_secs(2));
            world.executor().end_all();
            daemon.advance(Duration::from_secs(2));
            daemon.act_unless_final(run, RunAction::Cancel);
            daemon.advance(Duration::from_secs(1));
            daemon.act_unless_final(run, RunAction::ForceCancel);
            daemon.advance_by(Duration::from_secs(5), Duration::from_secs(120));
            let ended = daemon.run(run).state;
            let went_on = point == Point::Wait && ended.is_final();
            assert!(ended == state || went_on, "{point:?}: {ended:?}");
            assert!(world.executor().running().is_empty());
        }
    }
}

#[test]
fn plan_only_fetch_uses_separate_workdir() {
    let world = World::new();
    let daemon = world.start_daemon();
    let holder = daemon.queue("fetched", &plain());
    daemon.reaches(holder, State::NeedsConfirmation);
    let beside = daemon.queue("fetched", &plan_only());
    daemon.reaches(beside, State::PlannedAndFinished);
    let place = |run| world.executor().spec(run, Stage::Plan).working_dir;
    assert_ne!(place(holder), place(beside));
    daemon.act(holder, RunAction::Apply);
    daemon.reaches(holder, State::Applied);
}
