//! Policy check transitions: T11 to T17.

use authz::Principal;
use engine::RunAction;
use lifecycle::Rule::{self, Launched, PlanOnlyEnded, PolicyCheckCanceled};
use lifecycle::{Stage, State};
use policy::EnforcementLevel::{Advisory, HardMandatory, SoftMandatory};
use store::Actor;

use crate::support::{End, Script, TestDaemon, World, auto, plain, plan_only};

const CHECKED: [Stage; 2] = [Stage::Plan, Stage::PolicyCheck];

/// Returns the transitions up to the policy check, followed by `more`.
fn rules(more: &[Rule]) -> Vec<Rule> {
    [&[Rule::Started, Launched, Rule::PolicyCheckDue], more].concat()
}

/// A run that a soft-mandatory policy stopped.
fn soft_failed(world: &World, daemon: &TestDaemon, request: &engine::RunRequest) -> lifecycle::id::RunId {
    let run = daemon.queue("guarded", request);
    world.executor().script_of(run, Stage::PolicyCheck, Script::ends(End::PolicyFails(SoftMandatory)));
    daemon.reaches(run, State::PolicyOverride);
    run
}

#[test]
fn t11_hard_failure_or_check_error_fails_run() {
    let world = World::new();
    let daemon = world.start_daemon();
    for (end, why) in [
        (End::PolicyFails(HardMandatory), "policy baseline/never failed (hard-mandatory)"),
        (End::Fails("policy-check"), "policy-check exited with 1"),
    ] {
        let run = daemon.queue("guarded", &auto());
        world.executor().script_of(run, Stage::PolicyCheck, Script::ends(end));
        let ended =
            daemon.ends_as(run, State::PlanErrored(Stage::PolicyCheck), &rules(&[Rule::PolicyHardFailed]));
        assert_eq!(ended.error().as_deref(), Some(why));
        assert_eq!(world.executor().started(run), CHECKED);
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn t12_soft_failure_blocks_auto_apply() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = soft_failed(&world, &daemon, &auto());
    daemon.ends_as(run, State::PolicyOverride, &rules(&[Rule::OverrideDue]));
    assert!(daemon.try_act("owner", run, RunAction::Apply).is_err(), "an override comes first");
    assert_eq!(daemon.run(run).policy.unwrap().counts.soft_failed, 1);
    assert_eq!(world.executor().started(run), CHECKED);
}

#[test]
fn t13_override_records_user_and_reason() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = soft_failed(&world, &daemon, &plain());
    assert!(daemon.try_act("operator", run, RunAction::OverridePolicies).is_err());
    let why = Some("it is only a test".to_owned());
    daemon
        .wait(
            "an override",
            daemon.engine().act(Principal::User("owner"), run, RunAction::OverridePolicies, why.clone()),
        )
        .unwrap();
    daemon.ends_as(run, State::PolicyChecked, &rules(&[Rule::OverrideDue, Rule::Overridden]));
    let entry = daemon.journal(run).pop().unwrap();
    assert_eq!((entry.by, entry.why), (Actor::User("owner".into()), why));
}

#[test]
fn t14_writer_discards_soft_failed_run() {
    let world = World::new();
    let daemon = world.start_daemon();
    for user in ["owner", "operator"] {
        let run = soft_failed(&world, &daemon, &plain());
        assert!(daemon.try_act("planner", run, RunAction::Discard).is_err());
        daemon.try_act(user, run, RunAction::Discard).unwrap();
        daemon.ends_as(
            run,
            State::Discarded(Stage::Plan),
            &rules(&[Rule::OverrideDue, Rule::OverrideDeclined]),
        );
        assert_eq!(world.executor().started(run), CHECKED);
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn t15_advisory_failure_passes_check() {
    let world = World::new();
    let daemon = world.start_daemon();
    for (end, advisory_failed) in [(End::Success, 0), (End::PolicyFails(Advisory), 1)] {
        let run = daemon.queue("guarded", &plain());
        world.executor().script_of(run, Stage::PolicyCheck, Script::ends(end));
        let checked = daemon.ends_as(run, State::PolicyChecked, &rules(&[Rule::PolicyPassed]));
        assert_eq!(checked.policy.unwrap().counts.advisory_failed, advisory_failed);
        assert_eq!(checked.failure, None);
        daemon.act(run, RunAction::Discard);
        daemon.ends(run);
    }
}

#[test]
fn t16_auto_applies_after_pass_or_override() {
    let world = World::new();
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    daemon.ends_as(
        run,
        State::Applied,
        &rules(&[Rule::PolicyPassed, Rule::CheckedAutoApplied, Launched, Rule::ApplySucceeded]),
    );
    world.assert_finished(&daemon, run);

    let run = soft_failed(&world, &daemon, &auto());
    daemon.act(run, RunAction::OverridePolicies);
    let after =
        [Rule::OverrideDue, Rule::Overridden, Rule::CheckedAutoApplied, Launched, Rule::ApplySucceeded];
    daemon.ends_as(run, State::Applied, &rules(&after));
    assert_eq!(world.executor().started(run), Stage::EXECUTED);
    world.assert_finished(&daemon, run);
}

#[test]
fn t17_checked_plan_awaits_confirm_or_discard() {
    let world = World::new();
    let daemon = world.start_daemon();
    for (action, state, after) in [
        (
            RunAction::Apply,
            State::Applied,
            &[Rule::PolicyPassed, Rule::CheckedDecided, Launched, Rule::ApplySucceeded][..],
        ),
        (RunAction::Discard, State::Discarded(Stage::Plan), &[Rule::PolicyPassed, Rule::CheckedDecided]),
    ] {
        let run = daemon.queue("guarded", &plain());
        daemon.ends_as(run, State::PolicyChecked, &rules(&[Rule::PolicyPassed]));
        assert!(daemon.try_act("planner", run, action).is_err());
        daemon.try_act("operator", run, action).unwrap();
        daemon.ends_as(run, state, &rules(after));
        world.assert_finished(&daemon, run);
    }
}

#[test]
fn policy_check_canceled_interrupts_once() {
    let world = World::new();
    world.executor().script(Stage::PolicyCheck, Script::gated());
    let daemon = world.start_daemon();
    let run = daemon.queue("guarded", &auto());
    daemon.until("its policies are checked", |executor| executor.is_running(run, Stage::PolicyCheck));
    daemon.act(run, RunAction::Cancel);
    let after = rules(&[Rule::CancelRequested, PolicyCheckCanceled]);
    daemon.ends_as(run, State::Canceled(Stage::PolicyCheck), &after);
    assert_eq!(world.executor().stops(run, Stage::PolicyCheck), (1, 0));
    world.assert_finished(&daemon, run);
}

#[test]
fn plan_only_ended_after_policy_check() {
    let world = World::new();
    let daemon = world.start_daemon();
    for (end, state) in [
        (End::Success, State::PlannedAndFinished),
        (End::PolicyFails(SoftMandatory), State::PolicySoftFailed),
    ] {
        let run = daemon.queue("guarded", &plan_only());
        world.executor().script_of(run, Stage::PolicyCheck, Script::ends(end));
        daemon.ends_as(run, state, &rules(&[PlanOnlyEnded]));
        world.assert_finished(&daemon, run);
    }
}
