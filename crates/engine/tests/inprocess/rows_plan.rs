//! Queue and plan transitions: T1 to T10.

use engine::{RunAction, RunRequest};
use lifecycle::Rule::{self, CancelRequested, ForceCancelRequested, Launched};
use lifecycle::{Execution, Stage, State, Work};
use store::Actor;

use crate::support::{Action, End, Point, Script, TestConfig, World, auto, plain};

const PLANNING: State = State::Planning(Work::Executing(Execution::Running));

#[test]
fn t01_first_queued_run_starts_automatically() {
    let world = World::new();
    world.executor().script(Stage::Plan, Script::gated());
    let daemon = world.start_daemon();
    let run = daemon.queue("net", &plain());
    daemon.until("its plan runs", |executor| executor.is_running(run, Stage::Plan));
    daemon.wait_idle();
    assert_eq!((daemon.run(run).state, daemon.rules(run)), (PLANNING, vec![Rule::Started, Launched]));
    assert!(daemon.journal(run)[1..].iter().all(|entry| entry.by == Actor::System));
}

#[test]
fn t02_pending_run_ends_without_launch() {
    let world = World::new();
    let daemon = world.start_daemon();
    let holder = daemon.queue("net", &plain());
    daemon.reaches(holder, State::NeedsConfirmation);
    for (action, state) in [
        (RunAction::Discard, State::Discarded(Stage::Pending)),
        (RunAction::Cancel, State::Canceled(Stage::Pending)),
    ] {
        let run = daemon.queue("net", &plain());
        daemon.try_act("operator", run, action).unwrap();
        daemon.ends_as(run, state, &[Rule::EndedBeforeStart]);
        assert_eq!(daemon.journal(run)[1].by, Actor::User("operator".into()));
        assert_eq!(world.executor().started(run), []);
        world.assert_finished(&daemon, run);
    }
    assert_eq!(daemon.run(holder).state, State::NeedsConfirmation);
}

#[test]
fn t03_plan_failure_errors_run_with_reason() {
    let world = World::new();
    let daemon = world.start_daemon();
    for (end, why) in [
        (End::Fails("take-configuration"), "take-configuration exited with 1"),
        (End::Fails("terraform init"), "terraform init exited with 1"),
        (End::Fails("terraform plan"), "terraform plan exited with 1"),
        (End::Fails("terraform show"), "terraform show exited with 1"),
        (End::PlanErrored, "the plan file says that planning failed, so it can't be applied"),
    ] {
        let run = daemon.queue("guarded", &auto());
        world.executor().script_of(run, Stage::Plan, Script::ends(end));
        let ended = daemon.ends_as(
            run,
            State::PlanErrored(Stage::Plan),
            &[Rule::Started, Launched, Rule::PlanFailed],
        );
        assert_eq!(ended.error().as_deref(), Some(why));
        assert_eq!(world.executor().started(run), [Stage::Plan]);
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn t04_cancel_interrupts_plan_once() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("net", &auto());
    world.executor().script_of(run, Stage::Plan, Script::gated());
    daemon.until("its plan runs", |executor| executor.is_running(run, Stage::Plan));
    daemon.act(run, RunAction::Cancel);
    daemon.ends_as(
        run,
        State::Canceled(Stage::Plan),
        &[Rule::Started, Launched, CancelRequested, Rule::PlanCanceled],
    );
    assert_eq!(world.executor().stops(run, Stage::Plan), (1, 0));
    assert_eq!(daemon.run(run).error(), None);
    world.assert_finished(&daemon, run);
}

#[test]
fn t04_plan_succeeding_after_cancel_is_canceled() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("net", &auto());
    world.executor().script_of(run, Stage::Plan, Script::succeeds_on_interrupt());
    daemon.until("its plan runs", |executor| executor.is_running(run, Stage::Plan));
    daemon.act(run, RunAction::Cancel);
    daemon.ends_as(
        run,
        State::Canceled(Stage::Plan),
        &[Rule::Started, Launched, CancelRequested, Rule::PlanCanceled],
    );
    world.assert_finished(&daemon, run);
}

#[test]
fn t04_force_cancel_kills_plan() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("net", &auto());
    world.executor().script_of(run, Stage::Plan, Script::ignores_interrupt());
    daemon.until("its plan runs", |executor| executor.is_running(run, Stage::Plan));
    assert!(daemon.try_act("owner", run, RunAction::ForceCancel).is_err(), "it was not canceled before");
    daemon.act(run, RunAction::Cancel);
    daemon.until("it was interrupted", |executor| executor.stops(run, Stage::Plan) == (1, 0));
    daemon.wait_idle();
    assert_eq!(daemon.run(run).state, State::Planning(Work::Executing(Execution::Canceling)));
    daemon.act(run, RunAction::ForceCancel);
    let rules = [Rule::Started, Launched, CancelRequested, ForceCancelRequested, Rule::PlanCanceled];
    daemon.ends_as(run, State::Canceled(Stage::Plan), &rules);
    assert_eq!(world.executor().stops(run, Stage::Plan), (1, 1));
    world.assert_finished(&daemon, run);
}

#[test]
fn t05_plan_without_changes_finishes_run() {
    let world = World::new();
    world.executor().script(Stage::Plan, Script::ends(End::NoChanges));
    let daemon = world.start_daemon();
    for workspace in ["net", "guarded"] {
        let run = daemon.queue(workspace, &auto());
        daemon.ends_as(run, State::NoChanges, &[Rule::Started, Launched, Rule::PlanEmpty]);
        assert_eq!(world.executor().started(run), [Stage::Plan]);
        world.assert_finished(&daemon, run);
    }
    let request = RunRequest { allow_empty_apply: true, ..plain() };
    daemon.reaches(daemon.queue("net", &request), State::NeedsConfirmation);
}

#[test]
fn t06_plan_with_changes_starts_policy_check() {
    let world = World::new();
    world.executor().script(Stage::PolicyCheck, Script::gated());
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    daemon.until("its policies are checked", |executor| executor.is_running(run, Stage::PolicyCheck));
    daemon.wait_idle();
    assert_eq!(daemon.run(run).state, State::PolicyCheck(Execution::Running));
    assert_eq!(daemon.rules(run), [Rule::Started, Launched, Rule::PolicyCheckDue]);
    assert_eq!(world.executor().started(run), [Stage::Plan, Stage::PolicyCheck]);
}

#[test]
fn t07_auto_apply_skips_confirmation() {
    let world = World::of(TestConfig { auto_apply: true, ..TestConfig::default() });
    let daemon = world.start_daemon();
    for request in [plain(), auto()] {
        let run = daemon.queue("net", &request);
        daemon.ends_as(
            run,
            State::Applied,
            &[Rule::Started, Launched, Rule::PlanAutoApplied, Launched, Rule::ApplySucceeded],
        );
        assert_eq!(world.executor().started(run), [Stage::Plan, Stage::Apply]);
        assert_eq!(daemon.run(run).confirmed_by, None);
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn t08_plan_without_auto_apply_needs_confirmation() {
    let destroy = RunRequest { destroy: true, ..plain() };
    for (auto_apply, user, request) in [
        (false, "operator", plain()),
        (true, "operator", RunRequest { auto_apply: Some(false), ..plain() }),
        (true, "operator", destroy),
        (true, "planner", plain()),
    ] {
        let world = World::of(TestConfig { auto_apply, ..TestConfig::default() });
        let daemon = world.start_daemon();
        let run = daemon.queue_as(user, "net", &request);
        daemon.ends_as(run, State::NeedsConfirmation, &[Rule::Started, Launched, Rule::ConfirmationDue]);
        assert_eq!(world.executor().started(run), [Stage::Plan]);
    }
}

#[test]
fn t09_confirm_applies_and_records_user() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("net", &plain());
    daemon.reaches(run, State::NeedsConfirmation);
    assert!(daemon.try_act("planner", run, RunAction::Apply).is_err());
    daemon.try_act("operator", run, RunAction::Apply).unwrap();
    assert!(daemon.try_act("operator", run, RunAction::Apply).is_err(), "once");
    daemon.ends_as(
        run,
        State::Applied,
        &[
            Rule::Started,
            Launched,
            Rule::ConfirmationDue,
            Rule::PlanConfirmed,
            Launched,
            Rule::ApplySucceeded,
        ],
    );
    assert_eq!(daemon.run(run).confirmed_by.as_deref(), Some("operator"));
    assert_eq!(world.executor().started(run), [Stage::Plan, Stage::Apply]);
    world.assert_finished(&daemon, run);
}

#[test]
fn t10_discarded_plan_is_never_applied() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("net", &plain());
    daemon.reaches(run, State::NeedsConfirmation);
    daemon.try_act("operator", run, RunAction::Discard).unwrap();
    daemon.ends_as(
        run,
        State::Discarded(Stage::Plan),
        &[Rule::Started, Launched, Rule::ConfirmationDue, Rule::PlanDiscarded],
    );
    assert!(daemon.try_act("operator", run, RunAction::Apply).is_err());
    assert_eq!(world.executor().started(run), [Stage::Plan]);
    world.assert_finished(&daemon, run);
}

#[test]
fn fetched_configuration_is_recorded_before_plan() {
    let world = World::new();
    world.executor().at(Stage::Plan, Point::Launch, Action::Hold);
    let daemon = world.start_daemon();
    let run = daemon.queue("fetched", &plain());
    daemon.until_held();
    assert_eq!(daemon.rules(run), [Rule::Started, Rule::Launched, Rule::Fetched]);
    let fetched = daemon.run(run);
    assert_eq!(fetched.state, State::Planning(Work::Executing(Execution::Running)));
    assert!(fetched.configuration_version.is_some());
    assert!(!world.executor().started(run).contains(&Stage::Plan));
}

#[test]
fn plan_saved_does_not_block_queue() {
    let world = World::new();
    let daemon = world.start_daemon();
    let request = RunRequest { save_plan: true, ..plain() };
    for (workspace, rules) in [
        ("net", vec![Rule::Started, Launched, Rule::PlanSaved]),
        ("guarded", vec![Rule::Started, Launched, Rule::PolicyCheckDue, Rule::PlanSaved]),
    ] {
        let saved = daemon.queue(workspace, &request);
        daemon.ends_as(saved, State::PlannedAndSaved, &rules);
        let other = daemon.queue(workspace, &auto());
        daemon.reaches(other, State::Applied);
    }
}

#[test]
fn saved_plan_confirmed_only_on_current_state() {
    let world = World::new();
    let daemon = world.start_daemon();
    let request = RunRequest { save_plan: true, ..plain() };
    let [first, second] = [(); 2].map(|()| {
        let run = daemon.queue("net", &request);
        daemon.reaches(run, State::PlannedAndSaved);
        run
    });
    let holder = daemon.queue("net", &plain());
    daemon.reaches(holder, State::NeedsConfirmation);
    let refused = daemon.try_act("operator", first, RunAction::Apply).unwrap_err().to_string();
    assert!(refused.contains("another run"), "{refused}");
    daemon.act(holder, RunAction::Discard);

    daemon.act(first, RunAction::Apply);
    let rules =
        [Rule::Started, Launched, Rule::PlanSaved, Rule::SavedPlanConfirmed, Launched, Rule::ApplySucceeded];
    daemon.ends_as(first, State::Applied, &rules);
    assert_eq!(daemon.run(first).confirmed_by.as_deref(), Some("owner"));
    // The second plan is now stale.
    daemon.ends_as(
        second,
        State::Discarded(Stage::Plan),
        &[Rule::Started, Launched, Rule::PlanSaved, Rule::PlanDiscarded],
    );
    let why = daemon.journal(second).last().and_then(|entry| entry.why.clone());
    assert_eq!(why.as_deref(), Some("the state has changed since the plan was made"));
    world.assert_finished(&daemon, second);
}
