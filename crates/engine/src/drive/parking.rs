//! Decides when a run gives up its checkout. One that continues at once keeps it, which saves two passes over its files.

use jiff::{SignedDuration, Timestamp};
use lifecycle::{Due, State};
use store::Run;

/// An apply normally leaves the queue sooner, because it gets the next slot.
const BRIEF_WAIT: SignedDuration = SignedDuration::from_secs(2);

/// Whether the run's working directory is on this machine, has no process, and may stay unused for long. A wait for a slot
/// within a stage is covered by `LocalStage`.
pub(super) fn is_idle(run: &Run, due: Option<&Due>, now: Timestamp) -> bool {
    let is_on_agent = run.facts.on_agent && run.plan.is_some();
    !is_on_agent
        && match due {
            None | Some(Due::RunTasks(_)) => !run.has_launched_apply(),
            Some(Due::WaitInQueue) => {
                !matches!(run.state, State::Applying(_))
                    || now.duration_since(run.state_changed_at) >= BRIEF_WAIT
            }
            Some(Due::AutoApply | Due::Execute(..) | Due::CleanUp) => false,
        }
}
