//! Suggests follow-up commands for a run.

use client::{Progress, Run, Stage};
use lifecycle::catalog::BlockerKind;

/// A suggested command and its description.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) command: String,
    pub(crate) description: &'static str,
}

/// Returns the actions available to the user, most likely first.
pub(crate) fn next_steps(run: &Run) -> Vec<Step> {
    let (can, may, id) = (run.actions, run.permissions, &run.id);
    let mut steps = Vec::new();
    let mut step = |possible: bool, command: String, does| {
        if possible {
            steps.push(Step { command, description: does });
        }
    };
    let overridable = run.can_override();
    step(overridable, format!("signalbox run override {id}"), "override the failed policies");
    step(can.is_confirmable && may.can_apply, format!("signalbox run confirm {id}"), "apply the plan");
    let works = !run.is_final() && !run.awaits_user();
    step(works, format!("signalbox logs -f {id}"), "follow its log");
    step(run.can_release(), format!("signalbox run release {id}"), "start it without waiting");
    let is_behind_hold = run.wait_reason(BlockerKind::EarlierHeld).is_some() && may.can_force_execute;
    step(is_behind_hold, format!("signalbox run force-execute {id}"), "discard the held run, and go first");
    step(run.can_waive(), format!("signalbox run waive {id}"), "let its pull request be merged");
    step(can.is_discardable && may.can_discard, format!("signalbox run discard {id}"), "discard it");
    step(can.is_cancelable && may.can_cancel, format!("signalbox run cancel {id}"), "cancel it");
    let killable = run.is_canceling() && may.can_force_cancel;
    step(killable, format!("signalbox run cancel --force {id}"), "kill it");
    let has_log = Stage::EXECUTED.into_iter().any(|stage| run.progress(stage) == Progress::Begun);
    step(!works && has_log, format!("signalbox logs {id}"), "read its log");
    steps
}

#[cfg(test)]
mod tests {
    use lifecycle::{Execution, State, Work};
    use wire::samples;

    use super::*;
    use crate::sample::run;

    fn commands(run: &Run) -> Vec<String> {
        next_steps(run).into_iter().map(|step| step.command.replace(" run-1", "")).collect()
    }

    #[test]
    fn suggests_only_available_and_permitted_actions() {
        let allowed = |state, all| run(state, |run| run.permissions = samples::permissions(all));
        let waiting = allowed(State::NeedsConfirmation, true);
        assert_eq!(commands(&waiting), ["signalbox run confirm", "signalbox run discard", "signalbox logs"]);
        assert_eq!(waiting.waits_for_others(), None);

        let reader = allowed(State::NeedsConfirmation, false);
        assert_eq!(commands(&reader), ["signalbox logs"]);
        assert!(reader.waits_for_others().unwrap().contains("write access"));

        let overridable = allowed(State::PolicyOverride, true);
        assert_eq!(
            commands(&overridable),
            ["signalbox run override", "signalbox run discard", "signalbox logs"]
        );
        let reader = allowed(State::PolicyOverride, false);
        assert!(reader.waits_for_others().unwrap().contains("an owner"));

        let planning = allowed(State::Planning(Work::Executing(Execution::Running)), true);
        assert_eq!(commands(&planning), ["signalbox logs -f", "signalbox run cancel"]);

        let canceling = run(State::Applying(Work::Executing(Execution::Canceling)), |run| {
            run.canceled_at = Some(samples::start());
            run.permissions = samples::permissions(true);
        });
        assert_eq!(commands(&canceling), ["signalbox logs -f", "signalbox run cancel --force"]);

        assert_eq!(commands(&allowed(State::Applied, true)), ["signalbox logs"]);
    }
}
