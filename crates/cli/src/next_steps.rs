//! Suggests follow-up commands for a run.

use client::{Progress, Run, Stage};
use lifecycle::catalog::BlockerKind;
use wire::{NextStep, Offer};

use crate::paint::{self, Paint};
use crate::terminal;

/// A suggested command and its description.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) command: String,
    pub(crate) description: &'static str,
    pub(crate) shows_log: bool,
}

impl Step {
    pub(crate) const fn new(command: String, description: &'static str) -> Self {
        Self { command, description, shows_log: false }
    }

    const fn of_log(command: String, description: &'static str) -> Self {
        Self { command, description, shows_log: true }
    }
}

/// The waits for other workspaces.
const ORDER: [BlockerKind; 6] = [
    BlockerKind::UpstreamFailed,
    BlockerKind::UpstreamHook,
    BlockerKind::UpstreamUnfinished,
    BlockerKind::DownstreamFailed,
    BlockerKind::DownstreamUnfinished,
    BlockerKind::Conflict,
];

/// The command that confirms a plan.
pub(crate) fn confirm_command(id: &str) -> String {
    format!("signalbox run confirm {id}")
}

/// The command that overrides a code.
pub(crate) fn override_command(id: &str, code: &str) -> String {
    format!("signalbox run override {id} {code} --reason TEXT")
}

/// The daemon's sentence about the next step, and each warning.
pub(crate) fn sentences(step: &NextStep, paint: Paint) -> Vec<String> {
    let warnings = step
        .warnings
        .iter()
        .map(|warning| format!("{} {}", paint.with(paint::ATTENTION, "Warning:"), terminal::line(warning)));
    std::iter::once(terminal::line(&step.with_notes())).chain(warnings).collect()
}

/// One line for each command, with the descriptions aligned.
pub(crate) fn commands(steps: &[Step], paint: Paint) -> Vec<String> {
    let width = steps.iter().map(|step| step.command.len()).max().unwrap_or(0);
    let line = |step: &Step| {
        format!("{:width$}  {}", terminal::line(&step.command), paint.with(paint::FAINT, step.description))
    };
    steps.iter().map(line).collect()
}

/// The command for what the daemon offers.
fn offered(run: &Run) -> Option<Step> {
    let id = &run.id;
    let (command, description) = match run.next_step().offer? {
        Offer::Apply => (confirm_command(id), "apply the plan"),
        Offer::ApplyLater => (confirm_command(id), "apply the plan when that is possible"),
        Offer::ApproveAndApply => (confirm_command(id), "approve and apply the plan"),
        Offer::Approve => (confirm_command(id), "approve the plan"),
        Offer::OverridePolicies => (override_command(id, "policy-failed"), "override the failed policies"),
        Offer::Unlock => {
            (format!("signalbox workspace unlock {}", run.workspace_name.as_ref()?), "unlock the workspace")
        }
        Offer::Retry => (format!("signalbox run retry {id}"), "try it again"),
        Offer::OpenRun | Offer::Unknown => return None,
    };
    Some(Step::new(command, description))
}

/// Returns the actions available to the user, starting with the one that the daemon offers.
pub(crate) fn next_steps(run: &Run) -> Vec<Step> {
    let (can, may, id) = (run.actions, run.permissions, &run.id);
    let next = run.next_step();
    let mut steps = Vec::from_iter(offered(run));
    steps.extend(
        next.other_run
            .as_ref()
            .map(|other| Step::new(format!("signalbox run show {other}"), "look at that run")),
    );
    let works = !run.is_final() && !run.awaits_user();
    steps.extend(works.then(|| Step::of_log(format!("signalbox logs -f {id}"), "follow its log")));
    let mut step = |possible: bool, command: String, does| {
        if possible {
            steps.push(Step::new(command, does));
        }
    };
    // One code is enough: the override ends every wait for other workspaces.
    if let Some(order) = ORDER.into_iter().find_map(|kind| run.wait_reason(kind)) {
        step(run.can_release(), override_command(id, &order.code), "start it without waiting");
    }
    if let Some(held) = run.wait_reason(BlockerKind::EarlierHeld) {
        step(may.can_force_execute, override_command(id, &held.code), "discard the held run, and go first");
    }
    step(run.can_waive(), override_command(id, "plan-failed"), "let its pull request be merged");
    let has_warnings = !next.warnings.is_empty();
    step(
        has_warnings && can.is_discardable && may.can_discard && !run.plan_only,
        format!("signalbox run replan {id}"),
        "plan again, with the current code and settings",
    );
    step(can.is_discardable && may.can_discard, format!("signalbox run discard {id}"), "discard it");
    step(
        can.is_cancelable && !can.is_discardable && may.can_cancel,
        format!("signalbox run cancel {id}"),
        "cancel it",
    );
    let killable = run.is_canceling() && may.can_force_cancel;
    step(killable, format!("signalbox run cancel --force {id}"), "kill it");
    let has_log = Stage::EXECUTED.into_iter().any(|stage| run.progress(stage) == Progress::Begun);
    steps.extend((!works && has_log).then(|| Step::of_log(format!("signalbox logs {id}"), "read its log")));
    steps
}

/// Says in one line what comes after a decision. If the run now waits for another user, that is whom it waits for.
pub(crate) fn hint(run: &Run) -> Option<String> {
    match run.next_step() {
        _ if run.is_final() => None,
        next if next.offer.is_none() && run.awaits_user() => Some(next.with_notes()),
        _ => next_steps(run).first().map(|step| format!("{} with: {}", step.description, step.command)),
    }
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
    fn hint_names_whom_the_run_waits_for() {
        let mut waiting = run(State::NeedsConfirmation, |run| run.permissions = samples::permissions(true));
        waiting.resource.attributes.signalbox.standing.next_step =
            NextStep { sentence: "Waiting for approval by bob.".to_owned(), ..NextStep::default() };
        assert_eq!(hint(&waiting).unwrap(), "Waiting for approval by bob.");
        waiting.resource.attributes.signalbox.standing.next_step.offer = Some(Offer::Approve);
        assert_eq!(hint(&waiting).unwrap(), "approve the plan with: signalbox run confirm run-1");
    }

    #[test]
    fn suggests_only_available_and_permitted_actions() {
        let allowed = |state, all| run(state, |run| run.permissions = samples::permissions(all));
        let waiting = allowed(State::NeedsConfirmation, true);
        assert_eq!(commands(&waiting), ["signalbox run confirm", "signalbox run discard", "signalbox logs"]);

        let reader = allowed(State::NeedsConfirmation, false);
        assert_eq!(commands(&reader), ["signalbox logs"]);

        let overridable = allowed(State::PolicyOverride, true);
        assert_eq!(
            commands(&overridable),
            ["signalbox run override policy-failed --reason TEXT", "signalbox run discard", "signalbox logs"]
        );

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
