//! The check before every apply.
//!
//! The store calls [`check`] in the transaction that launches an apply, on the daemon or on an agent, and cannot record the
//! launch without the [`Permit`].

use crate::approvals::{Approvals, Tally};
use crate::baseline::{Baseline, Basis};
use crate::confirmation::Reason;
use crate::consent::Decision;
use crate::controls::{Controls, Freeze};
use crate::id::{RunId, StateVersionId};
use crate::pause::{PauseReason, RunProfile};

/// The authorization for an apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Approval<'a> {
    /// A user confirmed this plan, with the warnings that the confirmation records.
    Confirmed,
    /// No user confirmed it, so the run's [`Consent`](crate::Consent) decides.
    Automatic(&'a Decision),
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
    /// What pauses depend on.
    pub profile: &'a RunProfile,
    /// The name of a workspace whose outputs have changed since the plan read them.
    pub changed_input: Option<&'a str>,
    /// The authorization.
    pub approval: Approval<'a>,
    /// The recorded confirmations and overrides.
    pub approvals: &'a Approvals,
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
    /// The reasons of its pause.
    pub pause: &'a [PauseReason],
    /// The rules that match the plan, and the freezes.
    pub controls: &'a Controls,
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
    #[error("the outputs of workspace {0} have changed since it was planned; plan again")]
    InputChanged(String),
    #[error("the workspace is locked: {0}")]
    Locked(String),
    #[error("no user confirmed it, and {0}; plan again")]
    Unconfirmed(Reason),
    #[error("{0}")]
    Unapproved(Box<Tally>),
    #[error("applies are stopped by {0}")]
    Frozen(Box<Freeze>),
    #[error("{0}")]
    Held(String),
}

/// Whether the state has changed, or another apply's result has arrived, since the run was planned on `planned_on`.
pub fn is_outdated(
    run: RunId,
    planned_on: Option<StateVersionId>,
    current: Option<StateVersionId>,
    baseline: &Baseline,
) -> bool {
    planned_on != current || baseline.outdated_runs.contains(&run)
}

/// Whether the plan may be applied now.
///
/// # Errors
/// The first rule that it breaks.
pub fn check(plan: Plan<'_>, workspace: Workspace<'_>) -> Result<Permit, Denied> {
    if is_outdated(plan.run, plan.state, workspace.state, workspace.baseline) {
        return Err(Denied::Outdated);
    }
    if let Some(name) = plan.changed_input {
        return Err(Denied::InputChanged(name.to_owned()));
    }
    if let Some(reason) = workspace.lock {
        return Err(Denied::Locked(reason.to_owned()));
    }
    if let Some(cause) = &workspace.controls.hold {
        return Err(Denied::Held(cause.clone()));
    }
    if let Some(tally) = workspace.controls.unmet(plan.approvals).next() {
        return Err(Denied::Unapproved(Box::new(tally)));
    }
    if let Some(freeze) = workspace.controls.holding(plan.approvals).next() {
        return Err(Denied::Frozen(Box::new(freeze.clone())));
    }
    // The consent was judged before this transaction, so the stored conditions are checked again.
    let mut warnings = of_pause(workspace.pause, plan.basis, plan.profile)
        .chain(of_baseline(workspace.baseline, plan.basis));
    let confirmations = &plan.approvals.confirmations;
    let uncovered = match plan.approval {
        // Releases up to format 4 recorded no confirmations.
        Approval::Confirmed if confirmations.is_empty() => None,
        Approval::Confirmed => warnings.find(|warning| !confirmations.iter().any(|one| one.covers(warning))),
        Approval::Automatic(Decision::Allowed) => warnings.next(),
        Approval::Automatic(Decision::Withheld(reason)) => warnings.next().or_else(|| Some(reason.clone())),
    };
    uncovered.map_or(Ok(Permit(plan.run)), |reason| Err(Denied::Unconfirmed(reason)))
}

/// The reasons of the workspace's pause that hold the plan, and then those that have ended while it waited.
pub(crate) fn of_pause<'a>(
    current: &'a [PauseReason],
    basis: Option<&'a Basis>,
    profile: &'a RunProfile,
) -> impl Iterator<Item = Reason> + 'a {
    let made_under = basis.into_iter().flat_map(|basis| &basis.pause);
    let ended = made_under.filter(|old| current.iter().all(|reason| reason.key != old.key));
    let all = current.iter().map(|reason| (reason, false)).chain(ended.map(|reason| (reason, true)));
    all.filter(|(reason, _)| reason.holds(profile)).map(|(reason, has_ended)| Reason::Paused {
        reason: Box::new(reason.clone()),
        origin: None,
        has_ended,
    })
}

/// The ways in which the plan may be for the wrong thing.
pub(crate) fn of_baseline<'a>(
    baseline: &'a Baseline,
    basis: Option<&'a Basis>,
) -> impl Iterator<Item = Reason> + 'a {
    let mut hazards: Vec<_> = baseline.hazards(basis).collect();
    // The plan was made under this hazard, even if a later run has cleared it.
    let cleared = basis.and_then(|basis| basis.hazard).filter(|hazard| !hazards.contains(hazard));
    hazards.extend(cleared);
    hazards.into_iter().map(move |hazard| {
        Reason::Hazard(hazard, basis.map(|basis| baseline.changes(hazard, basis)).unwrap_or_default())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::approvals::Requirement;

    #[test]
    fn confirmation_cannot_bypass_lock_rule_freeze_or_stale_state() {
        let run = RunId::from_entropy([1; 16]);
        let clean = Workspace {
            state: None,
            baseline: &Baseline::default(),
            lock: None,
            pause: &[],
            controls: &Controls::default(),
        };
        let paused = [PauseReason::of_request("bob", jiff::Timestamp::MIN, "")];
        let outdated = Baseline { outdated_runs: vec![run], ..Baseline::default() };
        let (off, approvals) = (Decision::OFF, &Approvals::default());
        let frozen = Controls { freezes: vec![Freeze::default()], ..Controls::default() };
        let rule = Requirement::new("rule", 1, ["bob".to_owned()].into(), &[]);
        let unapproved = Controls { requirements: vec![rule], ..Controls::default() };
        for (workspace, expected) in [
            (clean, [true, true, false]),
            (Workspace { pause: &paused, ..clean }, [true, false, false]),
            (Workspace { baseline: &outdated, ..clean }, [false; 3]),
            (Workspace { state: Some(run.sibling()), ..clean }, [false; 3]),
            (Workspace { lock: Some(""), ..clean }, [false; 3]),
            (Workspace { controls: &frozen, ..clean }, [false; 3]),
            (
                Workspace {
                    controls: &Controls { hold: Some(String::new()), ..Controls::default() },
                    ..clean
                },
                [false; 3],
            ),
            (Workspace { controls: &unapproved, ..clean }, [false; 3]),
        ] {
            let passes = |approval| {
                check(
                    Plan {
                        run,
                        state: None,
                        basis: None,
                        profile: &RunProfile::default(),
                        changed_input: None,
                        approval,
                        approvals,
                    },
                    workspace,
                )
                .is_ok()
            };
            assert_eq!(
                [Approval::Confirmed, Approval::Automatic(&Decision::Allowed), Approval::Automatic(&off)]
                    .map(passes),
                expected,
                "{workspace:?}"
            );
        }
    }
}
