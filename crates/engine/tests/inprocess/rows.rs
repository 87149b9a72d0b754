//! Checks that every row of the transition table has a test that is named after it and exercises it.

use std::collections::BTreeSet;

use lifecycle::{Event, Facts, Rule, State, step};

const TESTS: [&str; 5] = [
    include_str!("rows_plan.rs"),
    include_str!("rows_policy.rs"),
    include_str!("rows_apply.rs"),
    include_str!("rows_of_any_stage.rs"),
    include_str!("rows_tasks.rs"),
];

/// Returns the name prefix of a transition's tests. Such a test fails unless it records that transition.
const fn name(rule: Rule) -> &'static str {
    match rule {
        Rule::Started => "t01_",
        Rule::EndedBeforeStart => "t02_",
        Rule::PlanFailed => "t03_",
        Rule::PlanCanceled => "t04_",
        Rule::PlanEmpty => "t05_",
        Rule::PolicyCheckDue => "t06_",
        Rule::PlanAutoApplied => "t07_",
        Rule::ConfirmationDue => "t08_",
        Rule::PlanConfirmed => "t09_",
        Rule::PlanDiscarded => "t10_",
        Rule::PolicyHardFailed => "t11_",
        Rule::OverrideDue => "t12_",
        Rule::Overridden => "t13_",
        Rule::OverrideDeclined => "t14_",
        Rule::PolicyPassed => "t15_",
        Rule::CheckedAutoApplied => "t16_",
        Rule::CheckedDecided => "t17_",
        Rule::ApplySucceeded => "t18_",
        Rule::ApplyFailed => "t19_",
        Rule::ApplyCanceled => "t20_",
        Rule::Launched => "launched_",
        Rule::Fetched => "fetched_",
        Rule::CancelRequested => "cancel_requested_",
        Rule::ForceCancelRequested => "force_cancel_requested_",
        Rule::PlanOnlyEnded => "plan_only_ended_",
        Rule::PolicyCheckCanceled => "policy_check_canceled_",
        Rule::CanceledAtRest => "canceled_at_rest_",
        Rule::PlanSaved => "plan_saved_",
        Rule::SavedPlanConfirmed => "saved_plan_confirmed_",
        Rule::TasksDue => "tasks_due_",
        Rule::TasksPassed => "tasks_passed_",
        Rule::TasksFailed => "tasks_failed_",
    }
}

/// Enumerates all reachable transitions.
fn table() -> BTreeSet<Rule> {
    let mut rows = BTreeSet::new();
    for facts in Facts::all() {
        for state in State::all() {
            let steps = Event::all().into_iter().filter_map(|event| step(state, facts, event).ok());
            rows.extend(steps.map(|transition| transition.rule));
        }
    }
    rows
}

/// Returns the transition that the current test is named after. `None` with `--test-threads=1`, where tests run on the
/// main thread.
pub fn of_this_test() -> Option<Rule> {
    let thread = std::thread::current();
    let (module, test) = thread.name()?.split_once("::")?;
    if !module.starts_with("rows_") {
        return None;
    }
    Rule::ALL.into_iter().find(|rule| test.starts_with(name(*rule)))
}

#[test]
fn every_transition_has_test() {
    for rule in table() {
        let test = format!("#[test]\nfn {}", name(rule));
        assert!(TESTS.iter().any(|tests| tests.contains(&test)), "no test is named after {rule:?}");
    }
}

#[test]
fn every_transition_test_has_rule_prefix() {
    let names: Vec<_> = table().into_iter().map(name).collect();
    for test in TESTS.iter().flat_map(|tests| tests.split("#[test]\nfn ").skip(1)) {
        assert!(
            names.iter().any(|name| test.starts_with(name)),
            "{}",
            test.lines().next().unwrap_or_default()
        );
    }
}
