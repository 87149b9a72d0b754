//! Selects the wait that comes first. The choice is the same for every reader.

use super::step::QUEUED;
use crate::State;
use crate::catalog::HELD;
use crate::readiness::{Blocker, Ending, Readiness};

/// What must happen first for a run to continue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Situation<'r> {
    /// The run has ended.
    Finished,
    /// The run was canceled after its apply had started. Its state does not show that, so the caller chooses this.
    Interrupted,
    /// The run was applied, but an `after_apply` hook failed. Its state does not show that either.
    HookFailed,
    /// The daemon is about to end the run.
    Ending(&'r Ending),
    /// No decision on this run helps until the blocker is gone.
    Blocked(&'r Blocker),
    /// The run waits for the pool with this name, which has no agent online. The caller chooses this too.
    NoAgent(&'r str),
    /// A soft-mandatory policy has failed.
    NeedsOverride,
    /// An approval rule is not met.
    NeedsApproval,
    /// The plan needs a confirmation.
    NeedsConfirmation,
    /// A stage is running, or about to start.
    Working,
}

impl<'r> Situation<'r> {
    /// Returns the situation of a run in this state.
    pub fn of(state: State, readiness: &'r Readiness) -> Self {
        let is_undecided = state.waits_for_person() && !readiness.is_confirmed;
        // A confirmation is recorded in spite of these, and takes effect when they are gone.
        let only_delays_apply = |blocker: &Blocker| matches!(blocker, Blocker::Freeze(_) | Blocker::Fetch);
        let blocker = readiness.blockers.iter().find(|blocker| !(is_undecided && only_delays_apply(blocker)));
        match (&readiness.ending, blocker) {
            _ if state.is_final() => Self::Finished,
            (Some(ending), _) => Self::Ending(ending),
            (None, Some(blocker)) => Self::Blocked(blocker),
            _ if state == State::PolicyOverride => Self::NeedsOverride,
            _ if is_undecided && readiness.needs_approval() => Self::NeedsApproval,
            _ if is_undecided => Self::NeedsConfirmation,
            _ => Self::Working,
        }
    }

    /// The status of a run in this situation, as every interface shows it.
    pub fn label(self, state: State, readiness: &Readiness) -> &'static str {
        match self {
            _ if self.is_queued() => QUEUED,
            _ if readiness.is_held() => HELD,
            _ => readiness.label(state),
        }
    }

    /// Whether the run waits only for a slot or an agent.
    pub const fn is_queued(self) -> bool {
        matches!(
            self,
            Self::NoAgent(_) | Self::Blocked(Blocker::Slot(_) | Blocker::Agent { .. } | Blocker::Launcher(_))
        )
    }

    /// Whether a person must decide on the run's own plan.
    pub const fn needs_decision(self) -> bool {
        matches!(self, Self::NeedsOverride | Self::NeedsApproval | Self::NeedsConfirmation)
    }
}
