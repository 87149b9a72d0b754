//! The authorization to apply a run without confirmation, and whether it covers a given plan.
//!
//! [`Consent::of`] is recorded when the run is queued. [`Consent::decide`] runs each time the run could be auto-applied.

use serde::{Deserialize, Serialize};

use crate::confirmation::{Force, Reason};

/// The authority for applying a plan that no user has confirmed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Consent {
    /// No authorization: the run waits for confirmation.
    #[default]
    None,
    /// The user who queued the run confirmed it in advance, whatever it plans.
    Creator,
    /// The workspace's `auto-apply` setting, for a run that a user or a push queued.
    WorkspaceSetting,
    /// The workspace's `auto-apply-run-trigger` setting, for a run that the daemon queued.
    TriggerSetting,
}

/// The creator of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Requester {
    /// A user or an API token.
    User {
        /// The run's own `auto-apply` attribute.
        auto_apply: Option<bool>,
    },
    /// The daemon. It cannot confirm anything.
    System,
}

/// A workspace's auto-apply settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct AutoApplySettings {
    /// For runs that users queue.
    pub user_runs: bool,
    /// For runs that the daemon queues.
    pub triggered_runs: bool,
}

/// Whether a plan may be applied without confirmation now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    /// The run's consent covers the plan.
    Allowed,
    /// The plan needs confirmation, for this reason and possibly others.
    Withheld(Reason),
}

impl Default for Decision {
    fn default() -> Self {
        Self::OFF
    }
}

impl Decision {
    /// For an event that must not lead to an apply.
    pub const OFF: Self = Self::Withheld(Reason::Off);
}

impl Consent {
    /// Every variant.
    pub const ALL: [Self; 4] = [Self::None, Self::Creator, Self::WorkspaceSetting, Self::TriggerSetting];

    /// The consent of a new run.
    pub const fn of(requester: Requester, settings: AutoApplySettings) -> Self {
        match requester {
            Requester::User { auto_apply: Some(true) } => Self::Creator,
            Requester::User { auto_apply: None } if settings.user_runs => Self::WorkspaceSetting,
            Requester::System if settings.triggered_runs => Self::TriggerSetting,
            Requester::User { .. } | Requester::System => Self::None,
        }
    }

    /// Decides on a plan with these reasons for confirmation.
    pub fn decide<'a>(self, reasons: impl IntoIterator<Item = &'a Reason>) -> Decision {
        let prevents = |reason: &&Reason| match reason.kind().force() {
            Force::Unauthorized | Force::Always => true,
            Force::OverSettings => self != Self::Creator,
            Force::Advisory => false,
        };
        match reasons.into_iter().find(prevents) {
            Some(reason) => Decision::Withheld(reason.clone()),
            None if self == Self::None => Decision::OFF,
            None => Decision::Allowed,
        }
    }

    /// Describes the apply's authorization, for the run's timeline.
    pub fn authority(self, creator: &str) -> String {
        match self {
            Self::None => "not authorized".to_owned(),
            Self::Creator => format!("confirmed in advance by {creator}"),
            Self::WorkspaceSetting => format!("auto-applied for {creator} by the workspace setting"),
            Self::TriggerSetting => "auto-applied by the workspace setting for triggered runs".to_owned(),
        }
    }
}
