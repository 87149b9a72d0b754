//! Orders a followed run's logs by stage.

use client::{Progress, Run, Stage};

/// Selects the next log to show: each once, in stage order.
#[derive(Debug)]
pub(super) struct LogOrder {
    rest: std::vec::IntoIter<Stage>,
    next: Option<Stage>,
}

/// The next action when no log is streaming.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// Stream this stage's log to its end.
    Log(Stage),
    /// Wait until the run changes.
    Wait,
    /// The run has finished, and every log was shown.
    Done,
}

impl LogOrder {
    pub(super) fn new(first: Stage) -> Self {
        let stages: Vec<_> = Stage::EXECUTED.into_iter().filter(|stage| *stage >= first).collect();
        let mut rest = stages.into_iter();
        let next = rest.next();
        Self { rest, next }
    }

    pub(super) fn next(&mut self, run: &Run) -> Next {
        while let Some(stage) = self.next {
            match run.progress(stage) {
                Progress::Ahead => return Next::Wait,
                Progress::Begun => {
                    self.next = self.rest.next();
                    return Next::Log(stage);
                }
                Progress::Never => self.next = self.rest.next(),
            }
        }
        if run.is_final() { Next::Done } else { Next::Wait }
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::{Execution, State, Work};

    use super::*;
    use crate::sample;

    const PLANNING: State = State::Planning(Work::Executing(Execution::Running));
    const APPLYING: State = State::Applying(Work::Executing(Execution::Running));

    fn order(first: Stage, states: &[State]) -> Vec<Next> {
        let mut plot = LogOrder::new(first);
        states.iter().map(|state| plot.next(&sample::run(*state, |_| {}))).collect()
    }

    #[test]
    fn logs_are_shown_once_in_order() {
        use Next::{Done, Log, Wait};
        let queued = State::Applying(Work::Queued);
        let states =
            [State::Pending, PLANNING, State::NeedsConfirmation, queued, APPLYING, APPLYING, State::Applied];
        let expected = [Wait, Log(Stage::Plan), Wait, Wait, Log(Stage::Apply), Wait, Done];
        assert_eq!(order(Stage::Plan, &states), expected);
    }

    #[test]
    fn finished_run_shows_all_logs() {
        use Next::{Done, Log};
        let states = [State::ApplyErrored; 3];
        assert_eq!(order(Stage::Plan, &states), [Log(Stage::Plan), Log(Stage::Apply), Done]);
    }

    #[test]
    fn earlier_stages_are_skipped() {
        use Next::{Done, Log, Wait};
        let states = [State::NeedsConfirmation, APPLYING, State::Applied];
        assert_eq!(order(Stage::Apply, &states), [Wait, Log(Stage::Apply), Done]);
    }

    #[test]
    fn finished_run_without_log_is_done() {
        assert_eq!(order(Stage::Apply, &[State::Discarded(Stage::Plan)]), [Next::Done]);
    }
}
