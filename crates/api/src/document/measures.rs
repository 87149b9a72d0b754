//! Run statistics for a workspace.

use lifecycle::{PolicyOutcome, State};
use store::Run;
use wire::WorkspaceMeasures;

/// Aggregates failure counts and average durations over `runs`.
pub(crate) fn of(runs: &[Run], resource_count: Option<u64>) -> WorkspaceMeasures {
    let count = |is_one: fn(&Run) -> bool| Some(runs.iter().filter(|run| is_one(run)).count() as u64);
    WorkspaceMeasures {
        workspace_kpis_runs_count: Some(runs.len() as u64),
        run_failures: count(|run| matches!(run.state, State::PlanErrored(_) | State::ApplyErrored)),
        policy_check_failures: count(|run| {
            run.policy.as_ref().is_some_and(|check| check.outcome != PolicyOutcome::Passed)
        }),
        plan_duration_average: average(runs, "planning-at", &["planned-at", "planned-and-finished-at"]),
        apply_duration_average: average(runs, "applying-at", &["applied-at"]),
        resource_count,
    }
}

/// Returns the mean milliseconds between two timestamps, or 0 if no run has both.
fn average(runs: &[Run], from: &str, to: &[&str]) -> Option<u64> {
    let took = |run: &Run| {
        let end = to.iter().find_map(|name| run.timestamps.get(*name))?;
        u64::try_from(end.duration_since(*run.timestamps.get(from)?).as_millis()).ok()
    };
    let all: Vec<u64> = runs.iter().filter_map(took).collect();
    Some(all.iter().sum::<u64>().checked_div(all.len() as u64).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::super::fixture;
    use super::*;

    #[test]
    fn aggregates_failures_and_durations() {
        let run = |state, stamps: &[(&str, i64)]| Run {
            state,
            timestamps: stamps.iter().map(|(name, at)| ((*name).to_owned(), fixture::at(*at))).collect(),
            ..fixture::run_in(state, None)
        };
        let runs = [
            run(
                State::Applied,
                &[("planning-at", 0), ("planned-at", 4), ("applying-at", 5), ("applied-at", 15)],
            ),
            run(State::NoChanges, &[("planning-at", 0), ("planned-and-finished-at", 2)]),
            run(State::PlanErrored(lifecycle::Stage::Plan), &[("planning-at", 0)]),
        ];
        let expected = WorkspaceMeasures {
            workspace_kpis_runs_count: Some(3),
            run_failures: Some(1),
            policy_check_failures: Some(0),
            plan_duration_average: Some(3000),
            apply_duration_average: Some(10_000),
            resource_count: Some(7),
        };
        assert_eq!(of(&runs, Some(7)), expected);
        assert_eq!(of(&[], None).plan_duration_average, Some(0));
    }
}
