//! The supervisor's decisions, without I/O.

use std::time::Duration;

use executor::Observation;
use lifecycle::{Execution, Stage};

use crate::ended::Ended;

/// How long a killed execution may take to end before its executor is killed too.
pub(super) const KILL_TIMEOUT: Duration = Duration::from_secs(30);

/// The caller's desired state for an execution.
#[derive(Debug, Clone, Copy)]
pub struct Request {
    /// The execution's stage.
    pub stage: Stage,
    /// Whether it should run, stop or be killed.
    pub action: Execution,
    /// How long an interrupted execution has to stop.
    pub grace: Duration,
    /// The caller has stopped retrying its errors, so nothing is launched any more.
    pub has_given_up: bool,
}

impl Request {
    /// The action to take. Giving up kills any stage except an apply, which only a user may stop.
    pub fn effective_action(self) -> Execution {
        if self.has_given_up && self.stage != Stage::Apply { Execution::ForceCanceling } else { self.action }
    }
}

/// The next thing to do with an execution.
#[derive(Debug)]
pub(super) enum Step {
    Launch,
    /// Prevent a launch, including one whose caller died and that is still in progress.
    Revoke,
    Wait,
    Interrupt,
    /// Kill its processes, and wait at most this long.
    Kill(Duration),
    /// Kill the executor itself.
    Destroy,
    Report(Ended),
}

/// Chooses the next step. `since_kill` is the time since the first attempt to kill the execution.
pub(super) fn next(observation: Observation, request: Request, since_kill: Duration) -> Step {
    match (observation, request.effective_action()) {
        (Observation::Finished(result), _) => Step::Report(Ended::Finished(result)),
        (Observation::Lost(lost), _) => Step::Report(Ended::Lost(lost)),
        (Observation::NotStarted, Execution::Running) if !request.has_given_up => Step::Launch,
        (Observation::NotStarted, _) => Step::Revoke,
        (Observation::Running(running), Execution::Canceling) if !running.interrupted => Step::Interrupt,
        (Observation::Running(_), Execution::Running | Execution::Canceling) => Step::Wait,
        (Observation::Running(_), Execution::ForceCanceling) if since_kill >= KILL_TIMEOUT => Step::Destroy,
        (Observation::Running(_), Execution::ForceCanceling) => Step::Kill(KILL_TIMEOUT - since_kill),
    }
}

/// Whether an execution that cannot be observed is reported as ended, with an unknown outcome.
pub(super) fn may_abandon(request: Request, may_be_alive: bool) -> bool {
    request.has_given_up && (!may_be_alive || request.effective_action() == Execution::ForceCanceling)
}

#[cfg(test)]
mod tests {
    use executor::Running;

    use super::*;

    #[test]
    fn only_force_cancel_kills_running_apply() {
        for action in [Execution::Running, Execution::Canceling] {
            for (has_given_up, interrupted) in [(false, false), (false, true), (true, false), (true, true)] {
                let request = Request { stage: Stage::Apply, action, grace: Duration::ZERO, has_given_up };
                let running = Running { executor_pid: 1, step: None, child_pid: None, interrupted };
                let step = next(Observation::Running(running), request, Duration::MAX);
                assert!(matches!(step, Step::Wait | Step::Interrupt), "{request:?}: {step:?}");
                assert!(!may_abandon(request, true), "{request:?}");
                assert_eq!(may_abandon(request, false), has_given_up);
            }
        }
    }
}
