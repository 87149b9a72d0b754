//! A run's progress relative to each stage.

use crate::{Stage, State, TaskStage, Work};

/// A run's progress relative to a stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    /// The run may still reach the stage.
    Ahead,
    /// The stage has started or finished, so it may have a log.
    Begun,
    /// The run will never reach the stage.
    Never,
}

impl State {
    /// Returns the progress relative to `stage` of a run in this state. `checked` is whether the run has a policy
    /// check.
    pub fn progress(self, stage: Stage, plan_only: bool, checked: bool) -> Progress {
        let begun_or_never = |begun| if begun { Progress::Begun } else { Progress::Never };
        let in_queue =
            matches!(self, Self::Pending | Self::Tasks(TaskStage::PrePlan) | Self::Planning(Work::Queued));
        match stage {
            Stage::Pending => Progress::Begun,
            Stage::Plan if in_queue => Progress::Ahead,
            Stage::Plan => begun_or_never(self.stage() != Stage::Pending),
            // Run tasks have no log.
            Stage::Tasks => Progress::Never,
            Stage::PolicyCheck if !checked => Progress::Never,
            Stage::PolicyCheck
                if in_queue || matches!(self, Self::Planning(_) | Self::Tasks(TaskStage::PostPlan)) =>
            {
                Progress::Ahead
            }
            Stage::PolicyCheck => begun_or_never(match self {
                // These states follow a plan with changes, so an existing policy check must have started.
                Self::PlannedAndFinished | Self::PlannedAndSaved | Self::Discarded(Stage::Plan) => true,
                other => other.stage() >= Stage::PolicyCheck,
            }),
            Stage::Apply => match self {
                Self::Applying(Work::Executing(_)) => Progress::Begun,
                Self::Tasks(TaskStage::PostApply) => Progress::Begun,
                Self::Applied | Self::ApplyErrored | Self::Canceled(Stage::Apply) => Progress::Begun,
                _ if self.is_final() || plan_only => Progress::Never,
                _ => Progress::Ahead,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Event, Facts, step, wire};

    #[test]
    fn stage_progress_never_regresses() {
        for plan_only in [false, true] {
            let facts = Facts { plan_only, ..Facts::default() };
            let mut reached = vec![State::Pending];
            let mut steps = Vec::new();
            while let Some(state) = reached.pop() {
                for transition in Event::all().into_iter().filter_map(|event| step(state, facts, event).ok())
                {
                    if !steps.contains(&(state, transition.to)) {
                        steps.push((state, transition.to));
                        reached.push(transition.to);
                    }
                }
            }
            for (from, to) in steps {
                for stage in Stage::EXECUTED {
                    let before = from.progress(stage, plan_only, true);
                    let after = to.progress(stage, plan_only, true);
                    // Only runs without a policy check reach NeedsConfirmation, but this test assumes a check.
                    let other_run = stage == Stage::PolicyCheck && from == State::NeedsConfirmation;
                    let stays = before == Progress::Ahead || before == after || other_run;
                    assert!(stays, "{stage}: {from:?} to {to:?}: {before:?} to {after:?}");
                }
            }
        }
    }

    #[test]
    fn progress_matches_final_and_executing_states() {
        for state in State::all() {
            for stage in Stage::EXECUTED {
                let progress = state.progress(stage, false, true);
                assert!(!state.is_final() || progress != Progress::Ahead, "{stage}: {state:?}");
                let executes = state.execution().is_some_and(|(executed, _)| executed == stage);
                assert!(!executes || progress == Progress::Begun, "{stage}: {state:?}");
            }
        }
    }

    #[test]
    fn progress_matches_plan_and_apply_status() {
        let of_status = |status| match status {
            "pending" | "queued" => Progress::Ahead,
            "unreachable" => Progress::Never,
            _ => Progress::Begun,
        };
        for state in State::all() {
            assert_eq!(state.progress(Stage::Plan, false, true), of_status(wire::plan_status(state)));
            assert_eq!(state.progress(Stage::Apply, false, true), of_status(wire::apply_status(state)));
        }
    }

    #[test]
    fn policy_check_follows_plan_with_changes() {
        let table = [
            (State::Pending, Progress::Ahead),
            (State::Planning(Work::Queued), Progress::Ahead),
            (State::NeedsConfirmation, Progress::Never),
            (State::PolicyOverride, Progress::Begun),
            (State::Applied, Progress::Begun),
            (State::NoChanges, Progress::Never),
            (State::PlannedAndFinished, Progress::Begun),
            (State::PlanErrored(Stage::Plan), Progress::Never),
            (State::PlanErrored(Stage::PolicyCheck), Progress::Begun),
            (State::Discarded(Stage::Pending), Progress::Never),
            (State::Discarded(Stage::Plan), Progress::Begun),
            (State::Canceled(Stage::Plan), Progress::Never),
        ];
        for (state, expected) in table {
            assert_eq!(state.progress(Stage::PolicyCheck, false, true), expected, "{state:?}");
            assert_eq!(state.progress(Stage::PolicyCheck, false, false), Progress::Never, "{state:?}");
        }
    }

    #[test]
    fn plan_only_run_never_reaches_apply() {
        for state in [State::Pending, State::Planning(Work::Queued), State::PolicyChecked] {
            assert_eq!(state.progress(Stage::Apply, true, false), Progress::Never, "{state:?}");
            assert_eq!(state.progress(Stage::Apply, false, false), Progress::Ahead, "{state:?}");
        }
    }
}
