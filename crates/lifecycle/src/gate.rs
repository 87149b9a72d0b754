//! The check before every apply.
//!
//! The store calls [`check`] in the transaction that launches an apply, on the daemon or on an agent, and cannot record the
//! launch without the [`Permit`].

use crate::baseline::{Baseline, Basis};
use crate::consent::Withheld;
use crate::id::{RunId, StateVersionId};

/// The authorization for an apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Approval {
    /// A user confirmed this plan.
    Confirmed,
    /// The run's [`Consent`](crate::Consent) still covers the plan.
    Automatic,
    /// The run's consent no longer covers the plan.
    Withdrawn,
}

/// The plan to apply.
#[derive(Debug, Clone, Copy)]
pub struct Plan<'a> {
    /// The run.
    pub run: RunId,
    /// The state version that was current when the plan started.
    pub state: Option<StateVersionId>,
    /// `None` for a plan of an earlier release.
    pub basis: Option<&'a Basis>,
    /// The authorization.
    pub approval: Approval,
}

/// The workspace, as of the transaction.
#[derive(Debug, Clone, Copy)]
pub struct Workspace<'a> {
    /// The current state version.
    pub state: Option<StateVersionId>,
    /// The baseline established by earlier runs.
    pub baseline: &'a Baseline,
    /// The lock reason, if the workspace is locked.
    pub lock: Option<&'a str>,
    /// Whether no plan has been accepted since a restore.
    pub is_restored: bool,
}

/// Proof that an apply passed the gate. Only [`check`] creates one:
///
/// ```compile_fail,E0423
/// let permit = lifecycle::gate::Permit(lifecycle::id::RunId::generate());
/// ```
#[derive(Debug)]
pub struct Permit(RunId);

impl Permit {
    /// The run that may be applied.
    pub const fn run(&self) -> RunId {
        self.0
    }
}

/// Why a plan may not be applied.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Denied {
    #[error("the state has changed since it was planned; plan again")]
    Outdated,
    #[error("the workspace is locked: {0}")]
    Locked(String),
    #[error("auto-apply or the permission to apply was withdrawn before the apply started; plan again")]
    ConsentWithdrawn,
    #[error("no user confirmed it, and {0}; plan again")]
    Unconfirmed(Withheld),
}

/// Whether the plan may be applied now.
///
/// # Errors
/// The first rule that it breaks.
pub fn check(plan: Plan<'_>, workspace: Workspace<'_>) -> Result<Permit, Denied> {
    if plan.state != workspace.state || workspace.baseline.outdated_runs.contains(&plan.run) {
        return Err(Denied::Outdated);
    }
    if let Some(reason) = workspace.lock {
        return Err(Denied::Locked(reason.to_owned()));
    }
    let hazard = workspace.baseline.hazard(plan.basis);
    match (plan.approval, hazard) {
        (Approval::Confirmed, _) => Ok(Permit(plan.run)),
        (_, Some(hazard)) => Err(Denied::Unconfirmed(Withheld::Hazard(hazard))),
        _ if workspace.is_restored => Err(Denied::Unconfirmed(Withheld::Restored)),
        (Approval::Withdrawn, None) => Err(Denied::ConsentWithdrawn),
        (Approval::Automatic, None) => Ok(Permit(plan.run)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn confirmation_cannot_bypass_lock_or_stale_state() {
        let run = RunId::from_entropy([1; 16]);
        let clean = Workspace { state: None, baseline: &Baseline::default(), lock: None, is_restored: false };
        let incomplete = Baseline {
            open_hazard: Some(crate::baseline::Hazard::IncompleteApply(run)),
            ..Baseline::default()
        };
        let outdated = Baseline { outdated_runs: vec![run], ..Baseline::default() };
        for (workspace, expected) in [
            (clean, [true, true, false]),
            (Workspace { is_restored: true, ..clean }, [true, false, false]),
            (Workspace { baseline: &incomplete, ..clean }, [true, false, false]),
            (Workspace { baseline: &outdated, ..clean }, [false; 3]),
            (Workspace { state: Some(run.sibling()), ..clean }, [false; 3]),
            (Workspace { lock: Some(""), ..clean }, [false; 3]),
        ] {
            let passes =
                |approval| check(Plan { run, state: None, basis: None, approval }, workspace).is_ok();
            assert_eq!(
                [Approval::Confirmed, Approval::Automatic, Approval::Withdrawn].map(passes),
                expected,
                "{workspace:?}"
            );
        }
    }
}
