//! The obstacles that a user can override.

use crate::catalog::ReasonKind;
use crate::readiness::{Blocker, Readiness};

/// The code of failed soft-mandatory policies.
pub const POLICY_FAILED: &str = "policy-failed";

/// What an override lifts. The variants are in the order in which they are lifted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    /// The runs of other workspaces.
    Order,
    /// The earlier runs of the same workspace.
    Queue,
    /// The failed plan of a pull request.
    Failure,
    /// Failed soft-mandatory policies.
    Policies,
    /// The current freezes.
    Freezes,
    /// The approval rules that are not met.
    Rules,
    /// The fetch of a repository that cannot be reached.
    Fetch,
}

impl Obstacle {
    /// The codes of failures, which are not waits.
    pub const FAILURES: [(&str, Self); 2] = [(POLICY_FAILED, Self::Policies), ("plan-failed", Self::Failure)];

    /// Whether overriding it also confirms the plan.
    pub const fn confirms(self) -> bool {
        matches!(self, Self::Freezes | Self::Rules | Self::Fetch)
    }

    /// The obstacle that a blocker belongs to, if it can be overridden.
    pub fn of(blocker: &Blocker) -> Option<Self> {
        match blocker {
            Blocker::Unmatched(_)
            | Blocker::Upstream(..)
            | Blocker::Downstream(..)
            | Blocker::DownstreamUndo(..) => Some(Self::Order),
            Blocker::Run { .. } | Blocker::FrozenRun(_) | Blocker::HeldRun(_) => Some(Self::Queue),
            Blocker::Freeze(_) => Some(Self::Freezes),
            Blocker::Fetch => Some(Self::Fetch),
            _ => None,
        }
    }

    /// Lists the waits of a run that can be overridden, with their codes.
    pub fn among(readiness: &Readiness) -> Vec<(&'static str, Self)> {
        let mut codes = Vec::new();
        for blocker in &readiness.blockers {
            let code = Self::of(blocker).map(|obstacle| (blocker.description().code, obstacle));
            codes.extend(code.filter(|code| !codes.contains(code)));
        }
        if readiness.needs_approval() {
            codes.push((ReasonKind::Unapproved.description().code, Self::Rules));
        }
        codes
    }
}

impl Readiness {
    /// Whether the run waits for another workspace, and can be released from that.
    pub fn is_releasable(&self) -> bool {
        self.blockers.iter().any(|blocker| Obstacle::of(blocker) == Some(Obstacle::Order))
    }
}
