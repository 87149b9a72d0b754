//! The reasons why a plan needs a user's confirmation.

use std::fmt;

use crate::Refresh;
use crate::baseline::{Basis, Hazard};
use crate::catalog::ReasonKind;
use crate::claims::Claim;
use crate::deletions::Unlisted;
use crate::pause::PauseReason;
use crate::requirement::Tally;
use crate::revision::Objection;

/// Why a plan needs confirmation. `Display` is phrased to follow "because".
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the catalog describes the variants")]
pub enum Reason {
    Off,
    SavedPlan,
    NoPermission,
    /// The creator has since been suspended or had a token revoked, so someone else may have had their token.
    CreatorDistrusted,
    WasWithheld,
    /// With the principal, and the cause.
    Lapsed(String, String),
    Unapproved(Box<Tally>),
    Paused {
        reason: Box<PauseReason>,
        /// For a copy, the name of its upstream workspace, if the reader may know it.
        origin: Option<String>,
        /// Whether the workspace no longer has the reason.
        has_ended: bool,
    },
    /// With the old and new values of the settings that cause it.
    Hazard(Hazard, Vec<String>),
    /// With the other workspace's name.
    Claimed(String, Box<Claim>),
    FirstPlan,
    NewExternalState,
    NotReviewed,
    Destroys,
    UnreviewedDestruction(Unlisted),
    /// With their names.
    Dependents(Vec<String>),
    Commit(Objection),
    NotAccepted,
    RejectedUpload,
    /// With the newer commit's hash.
    NewerCommit(String),
    /// With their names.
    VariablesChanged(Vec<String>),
    /// With the names of the freezes.
    FreezeLifted(Vec<String>),
    /// With the other changes that an undo takes back.
    AlsoUndoes(Vec<String>),
    /// With the number of resources that an undo creates or replaces.
    CreatesAgain(u64),
    DiffersFromReview {
        /// The pull request's number.
        number: u64,
        /// The refresh of its plan.
        refresh: Refresh,
    },
}

/// Which kinds of auto-apply a reason prevents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Force {
    /// The run has no authorization. That says nothing about its plan.
    Unauthorized,
    /// Not even a confirmation in advance covers the plan.
    Always,
    /// No workspace setting covers the plan, but a confirmation in advance does.
    OverSettings,
    /// The reason is only shown to the approver of a plan that waits for another one.
    Advisory,
}

impl ReasonKind {
    /// Which kinds of auto-apply the reason prevents.
    pub const fn force(self) -> Force {
        match self {
            Self::Off
            | Self::SavedPlan
            | Self::NoPermission
            | Self::WasWithheld
            | Self::Lapsed
            | Self::Unapproved => Force::Unauthorized,
            Self::Paused
            | Self::SourceChanged
            | Self::LocationChanged
            | Self::EmptyState
            | Self::UnrelatedState
            | Self::OlderState
            | Self::SharedState
            | Self::Claimed
            | Self::TeamValuesChanged
            | Self::FirstPlan
            | Self::NewerCommit
            | Self::FreezeLifted
            | Self::VariablesChanged => Force::Always,
            Self::NewExternalState
            | Self::NotReviewed
            | Self::Destroys
            | Self::UnreviewedDestruction
            | Self::Dependents
            | Self::Rollback
            | Self::Unreviewed
            | Self::Unverified
            | Self::Superseded
            | Self::NotAccepted => Force::OverSettings,
            Self::DiffersFromReview => Force::Advisory,
        }
    }
}

impl Reason {
    /// The reason's entry in the catalog.
    pub const fn kind(&self) -> ReasonKind {
        match self {
            Self::Off => ReasonKind::Off,
            Self::SavedPlan => ReasonKind::SavedPlan,
            Self::NoPermission | Self::CreatorDistrusted => ReasonKind::NoPermission,
            Self::WasWithheld => ReasonKind::WasWithheld,
            Self::Unapproved(_) => ReasonKind::Unapproved,
            Self::Paused { .. } => ReasonKind::Paused,
            Self::Hazard(Hazard::SourceChanged, _) => ReasonKind::SourceChanged,
            Self::Hazard(Hazard::LocationChanged, _) => ReasonKind::LocationChanged,
            Self::Hazard(Hazard::EmptyState, _) => ReasonKind::EmptyState,
            Self::Hazard(Hazard::UnrelatedState, _) => ReasonKind::UnrelatedState,
            Self::Hazard(Hazard::OlderState, _) => ReasonKind::OlderState,
            Self::Hazard(Hazard::SharedState, _) => ReasonKind::SharedState,
            Self::Hazard(Hazard::TeamValuesChanged, _) => ReasonKind::TeamValuesChanged,
            Self::Claimed(..) => ReasonKind::Claimed,
            Self::FirstPlan => ReasonKind::FirstPlan,
            Self::NewExternalState => ReasonKind::NewExternalState,
            Self::NotReviewed => ReasonKind::NotReviewed,
            Self::Destroys => ReasonKind::Destroys,
            Self::UnreviewedDestruction(_) => ReasonKind::UnreviewedDestruction,
            Self::Dependents(_) => ReasonKind::Dependents,
            Self::Commit(Objection::Rollback) | Self::AlsoUndoes(_) | Self::CreatesAgain(_) => {
                ReasonKind::Rollback
            }
            Self::Commit(Objection::Unreviewed) => ReasonKind::Unreviewed,
            Self::Commit(Objection::Unverified) => ReasonKind::Unverified,
            Self::Commit(Objection::Superseded) => ReasonKind::Superseded,
            Self::NotAccepted | Self::RejectedUpload => ReasonKind::NotAccepted,
            Self::NewerCommit(_) => ReasonKind::NewerCommit,
            Self::Lapsed(..) => ReasonKind::Lapsed,
            Self::VariablesChanged(_) => ReasonKind::VariablesChanged,
            Self::FreezeLifted(_) => ReasonKind::FreezeLifted,
            Self::DiffersFromReview { .. } => ReasonKind::DiffersFromReview,
        }
    }

    /// Whether the reason concerns the plan, which a bulk confirmation must then select explicitly.
    pub const fn is_warning(&self) -> bool {
        !matches!(self.kind().force(), Force::Unauthorized)
    }

    /// The warning of a current reason for a pause, which names no other workspace.
    pub fn paused(reason: &PauseReason) -> Self {
        Self::Paused { reason: Box::new(reason.clone()), origin: None, has_ended: false }
    }

    /// Identifies a warning in a stored confirmation. It is the same for every viewer.
    pub fn key(&self) -> String {
        let subject = match self {
            Self::Paused { reason, .. } => return reason.key.clone(),
            Self::Claimed(_, claim) => claim.addresses.join(" "),
            Self::NewerCommit(sha) => sha.clone(),
            Self::VariablesChanged(names) | Self::FreezeLifted(names) | Self::AlsoUndoes(names) => {
                names.join(" ")
            }
            _ => return self.kind().description().code.to_owned(),
        };
        format!("{} {subject}", self.kind().description().code)
    }

    /// Its text for a timeline, whose readers may not be allowed to see other workspaces.
    pub fn for_any_reader(&self) -> String {
        match self {
            Self::Paused { reason, has_ended, .. } => paused(reason, None, *has_ended),
            Self::Dependents(_) | Self::Claimed(..) => self.kind().description().summary.to_owned(),
            _ => self.to_string(),
        }
    }

    /// Whether it is a pause or a claim that arose after the plan with this basis had ended.
    pub fn arose_since(&self, basis: &Basis) -> bool {
        match self {
            Self::Claimed(_, claim) => !basis.destruction.claims.contains(claim),
            Self::Paused { reason, .. } => basis.pause.iter().all(|known| known.key != reason.key),
            _ => false,
        }
    }

    /// Whether the warning would be gone from a new run, because that has the current code and variables.
    pub const fn is_new_input(&self) -> bool {
        matches!(self, Self::NewerCommit(_) | Self::VariablesChanged(_))
    }

    /// Whether a user would be surprised that the run waits. Without auto-apply, every plan does.
    pub const fn is_unexpected(&self) -> bool {
        !matches!(self, Self::Off | Self::SavedPlan) && !matches!(self.kind().force(), Force::Advisory)
    }
}

fn paused(reason: &PauseReason, origin: Option<&str>, has_ended: bool) -> String {
    let start =
        if has_ended { "auto-apply was paused while this plan waited" } else { "auto-apply is paused" };
    format!("{start}: {}", reason.words(origin))
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Off => "auto-apply is off for this run",
            Self::SavedPlan => "a saved plan is never auto-applied",
            Self::NoPermission => "the user who queued the run lacks the permission to apply",
            Self::CreatorDistrusted => "the user who queued the run has since been suspended, or had a token revoked",
            Self::WasWithheld => "the plan could not be auto-applied when it finished",
            Self::Unapproved(tally) => return tally.fmt(f),
            Self::Paused { reason, origin, has_ended } => return f.write_str(&paused(reason, origin.as_deref(), *has_ended)),
            Self::Hazard(hazard, changes) if changes.is_empty() => return hazard.fmt(f),
            Self::Hazard(hazard, changes) => return write!(f, "{hazard} ({})", changes.join("; ")),
            Self::Claimed(workspace, claim) => return f.write_str(&claim.warning(workspace)),
            Self::FirstPlan => "this is the workspace's first plan",
            Self::NewExternalState => {
                "the workspace's first plan found an empty state, as a wrong state key would"
            }
            Self::NotReviewed => "the plan does not match the plan of a merged pull request",
            Self::Destroys => "the plan destroys every resource",
            Self::UnreviewedDestruction(unlisted) => return unlisted.fmt(f),
            Self::Dependents(names) => {
                return write!(f, "workspaces that depend on this one still have resources: {}", names.join(", "));
            }
            Self::Commit(objection) => return objection.fmt(f),
            Self::NotAccepted => "no user with write access has accepted the uploaded configuration",
            Self::RejectedUpload => "no user with write access has accepted the uploaded configuration, and a run of it was discarded or canceled",
            Self::NewerCommit(sha) => return write!(f, "the newer commit {sha:.10} changes this workspace"),
            Self::Lapsed(by, cause) => return write!(f, "the confirmation of {by} has lapsed: {cause}"),
            Self::VariablesChanged(names) => {
                return write!(f, "the plan has the old value of {}", text::escaped(&text::listed(names, "and")));
            }
            Self::FreezeLifted(names) => {
                return write!(f, "the freeze {} held this plan, until a change of the configuration lifted it", text::escaped(&text::listed(names, "and")));
            }
            Self::AlsoUndoes(others) => return write!(f, "this also undoes {}", text::escaped(&text::listed(others, "and"))),
            Self::CreatesAgain(count) => {
                let resources = text::count(usize::try_from(*count).unwrap_or(usize::MAX), "resource");
                return write!(f, "this creates {resources} again, and does not restore any data");
            }
            Self::DiffersFromReview { number, refresh } => {
                let cause = refresh.labels().map(|labels| format!(", possibly because that {}", labels.predicate));
                let cause = cause.unwrap_or_default();
                return write!(f, "it differs from the plan of pull request #{number}{cause}");
            }
        })
    }
}
