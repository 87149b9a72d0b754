//! How often an unfinished run must be examined, besides when its own workspace changes.

use crate::State;
use crate::readiness::{Blocker, Readiness};

/// What else can give a run something to do. A workspace needs the highest value of its runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Attention {
    /// It waits for a user or a slot. It is examined before it uses either, so nothing else is urgent.
    Resting,
    /// Any stored record, such as another workspace's run or a variable.
    OnWrite,
    /// Time, a process, or something else that is not stored.
    Always,
}

/// What matters about a plan that waits.
#[derive(Debug, Clone, Copy, Default)]
pub struct WaitingPlan {
    /// Whether it has a confirmation or may be auto-applied, which can lapse or take effect.
    pub has_consent: bool,
    /// Whether it has read the outputs of another workspace.
    pub has_inputs: bool,
    /// Whether the lookup of its authors is to be repeated.
    pub lacks_authors: bool,
}

impl Attention {
    /// Classifies a run.
    pub fn of(state: State, awaits_agent: bool, readiness: &Readiness, plan: WaitingPlan) -> Self {
        let of_blockers = readiness.blockers.iter().map(|blocker| match blocker {
            // The run ahead is in the same workspace.
            Blocker::Slot(_) | Blocker::Run { .. } | Blocker::FrozenRun(_) => Self::Resting,
            Blocker::Fetch if !plan.has_consent => Self::Resting,
            Blocker::Conflict(_)
            | Blocker::Unmatched(_)
            | Blocker::Upstream(..)
            | Blocker::Downstream(..)
            | Blocker::DownstreamUndo(..)
            | Blocker::HeldRun(_)
            | Blocker::Lock(_)
            | Blocker::Freeze(_) => Self::OnWrite,
            Blocker::Launcher(_)
            | Blocker::Recovery(_)
            | Blocker::Space(_)
            | Blocker::RecordingPush
            | Blocker::Fetch
            | Blocker::Agent { .. } => Self::Always,
        });
        let own = match state {
            _ if readiness.ending.is_some() || awaits_agent || plan.lacks_authors => Self::Always,
            _ if state.waits_for_person() && (plan.has_consent || plan.has_inputs) => Self::OnWrite,
            _ if state.has_waiting_plan() || state == State::Pending => Self::Resting,
            _ => Self::Always,
        };
        of_blockers.fold(own, Self::max)
    }
}
