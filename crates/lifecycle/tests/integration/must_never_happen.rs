//! Property tests of the lifecycle's safety invariants, over random event sequences.

use lifecycle::{ApplyOutcome, Due, Event, Execution, Facts, State, TaskStage, Work, due, step};
use proptest::prelude::*;

fn facts() -> impl Strategy<Value = Facts> {
    proptest::sample::select(Facts::all().collect::<Vec<_>>())
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    prop::collection::vec(prop::sample::select(Event::all()), 0..40)
}

/// The history of a run: each state with the event that led there.
fn replay(facts: Facts, events: &[Event]) -> Vec<(Option<Event>, State)> {
    let mut history = vec![(None, State::Pending)];
    for event in events {
        let state = history[history.len() - 1].1;
        if let Ok(transition) = step(state, facts, *event) {
            history.push((Some(*event), transition.to));
        }
    }
    history
}

const APPLYING: State = State::Applying(Work::Executing(Execution::Running));

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4096))]

    #[test]
    fn apply_requires_confirmation_or_auto_apply(facts in facts(), events in events()) {
        let history = replay(facts, &events);
        if history.iter().any(|(_, state)| *state == APPLYING) {
            let confirmed = history.iter().any(|(event, _)| *event == Some(Event::Confirm));
            prop_assert!(!facts.plan_only);
            prop_assert!(confirmed || facts.can_be_auto_applied());
        }
    }

    #[test]
    fn apply_is_launched_at_most_once(facts in facts(), events in events()) {
        let launches = replay(facts, &events).windows(2).filter(|pair| {
            pair[0].1 == State::Applying(Work::Queued) && pair[1].1 == APPLYING
        }).count();
        prop_assert!(launches <= 1);
    }

    #[test]
    fn soft_failure_requires_override(facts in facts(), events in events()) {
        let history = replay(facts, &events);
        if let Some(at) = history.iter().position(|(_, state)| *state == State::PolicyOverride) {
            for (_, state) in &history[at..] {
                if matches!(state, State::PolicyChecked | State::PlannedAndSaved) {
                    prop_assert!(history[at..].iter().any(|(event, _)| *event == Some(Event::Override)));
                }
            }
        }
    }

    #[test]
    fn run_tasks_gate_plan_and_apply(facts in facts(), events in events()) {
        let history = replay(facts, &events);
        let is_first = |state: State, stage| {
            let begun = history.iter().position(|(_, reached)| *reached == state);
            let lets_go = |event: &Option<Event>| {
                matches!(event, Some(Event::TasksEnded { stage: asked, passed: true, .. }) if *asked == stage)
            };
            let let_go = history.iter().position(|(event, _)| lets_go(event));
            begun.is_none_or(|begun| !facts.tasks.has(stage) || let_go.is_some_and(|let_go| let_go <= begun))
        };
        if facts.fetches && facts.tasks.has(TaskStage::PrePlan) {
            // The plan is launched only after the configuration is fetched.
            let mut fetched = history.iter().filter(|(event, _)| *event == Some(Event::Fetched));
            prop_assert!(fetched.all(|(_, state)| *state == State::Tasks(TaskStage::PrePlan)));
        } else {
            prop_assert!(is_first(State::Planning(Work::Queued), TaskStage::PrePlan));
        }
        prop_assert!(is_first(State::Applying(Work::Queued), TaskStage::PostPlan));
        prop_assert!(is_first(State::Applying(Work::Queued), TaskStage::PreApply));
    }

    #[test]
    fn final_run_never_changes(facts in facts(), events in events(), late in events()) {
        let last = replay(facts, &events).last().unwrap().1;
        if last.is_final() {
            for event in late {
                prop_assert!(step(last, facts, event).is_err());
            }
        }
    }

    #[test]
    fn run_is_applied_iff_apply_succeeded(facts in facts(), events in events()) {
        let succeeded = Some(Event::ApplyEnded(ApplyOutcome::Succeeded));
        let mut has_succeeded = false;
        for (event, state) in replay(facts, &events) {
            has_succeeded |= event == succeeded;
            let is_applied = matches!(state, State::Applied | State::Tasks(TaskStage::PostApply));
            prop_assert_eq!(is_applied, has_succeeded);
        }
    }

    #[test]
    fn canceled_state_requires_cancel_event(facts in facts(), events in events()) {
        let history = replay(facts, &events);
        if let (_, State::Canceled(_)) = history.last().unwrap() {
            prop_assert!(history.iter().any(|(event, _)| *event == Some(Event::Cancel)));
        }
    }

    #[test]
    fn repeated_events_have_no_effect(facts in facts(), events in events()) {
        let mut state = State::Pending;
        for event in events {
            if let Ok(first) = step(state, facts, event) {
                // `Fetched` may repeat, because it can leave the state unchanged.
                if let Ok(second) = step(first.to, facts, event) && (event != Event::Fetched || second.to != first.to) {
                    prop_assert!(false, "{event:?} led from {state:?} to {:?} and on to {:?}", first.to, second.to);
                }
                state = first.to;
            }
        }
    }
}

#[test]
fn every_state_has_work_or_awaits_user() {
    for facts in Facts::all() {
        for state in State::all() {
            let due = due(state, facts);
            assert!(state.waits_for_person() || due.is_some(), "{state:?}");
            assert_eq!(state.is_final(), due == Some(Due::CleanUp), "{state:?}");
        }
    }
}

#[test]
fn cancel_is_accepted_unless_final_or_canceling() {
    for state in State::all() {
        let stopping = state.execution().is_some_and(|(_, e)| e != Execution::Running);
        let accepted = step(state, Facts::default(), Event::Cancel).is_ok();
        assert_eq!(accepted, !state.is_final() && !stopping, "{state:?}");
    }
}
