//! The authorization to apply a run without confirmation, and whether it covers a given plan.
//!
//! [`Consent::of`] is recorded when the run is queued. [`Consent::check`] runs each time the run could be auto-applied.

use serde::{Deserialize, Serialize};

use crate::baseline::Hazard;
use crate::revision::Objection;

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

/// Where a run's configuration comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConfigurationOrigin {
    /// The workspace's source, or an upload that the run's creator named.
    Chosen,
    /// The latest upload, which a user with the permission to apply has accepted.
    Accepted,
    /// The latest upload, which has been neither accepted nor rejected.
    Undecided {
        /// Whether its uploader has the permission to apply.
        uploader_may_apply: bool,
    },
    /// The latest upload, whose run was discarded or canceled.
    Rejected,
    /// A commit that no workspace setting may apply.
    Commit(Objection),
}

/// The current conditions that auto-apply consent is checked against.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConsentContext {
    /// Whether the run's creator had the permission to apply when queueing it, and still has it.
    pub creator_may_apply: bool,
    /// The settings as they are now.
    pub settings: AutoApplySettings,
    /// The origin of the configuration.
    pub configuration: ConfigurationOrigin,
    /// Whether this is a destroy run, or its plan destroys every resource.
    pub destroys: bool,
    /// Whether no plan has been reviewed since a backup was restored.
    pub restored: bool,
    /// How the plan differs from the workspace's baseline, if it does.
    pub hazard: Option<Hazard>,
    /// For a run of a push in a workspace that auto-applies only reviewed plans: whether its plan matches the pull request's.
    pub matches_review: Option<bool>,
}

/// Why a run waits for a confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Withheld {
    #[error("auto-apply is off")]
    Off,
    #[error("the user who queued the run lacks the permission to apply")]
    NoPermission,
    #[error("this is the first plan since a backup was restored or the database was adopted")]
    Restored,
    #[error("the plan destroys every resource")]
    Destroys,
    #[error("no user with write access has accepted the uploaded configuration")]
    NotAccepted,
    #[error("the plan does not match the plan of a merged pull request")]
    NotReviewed,
    #[error(transparent)]
    Hazard(Hazard),
    #[error(transparent)]
    Commit(Objection),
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

    /// Checks that the plan may be applied without confirmation.
    ///
    /// # Errors
    /// The reason why confirmation is required.
    pub const fn check(self, now: ConsentContext) -> Result<(), Withheld> {
        use ConfigurationOrigin::{Accepted, Chosen, Undecided};
        match (self, now.configuration) {
            (Self::None, _) => Err(Withheld::Off),
            _ if !now.creator_may_apply => Err(Withheld::NoPermission),
            _ if now.restored => Err(Withheld::Restored),
            _ if let Some(hazard) = now.hazard => Err(Withheld::Hazard(hazard)),
            (Self::Creator, _) => Ok(()),
            _ if matches!(now.matches_review, Some(false)) => Err(Withheld::NotReviewed),
            (Self::WorkspaceSetting, _) if !now.settings.user_runs && now.matches_review.is_none() => {
                Err(Withheld::Off)
            }
            (Self::TriggerSetting, _) if !now.settings.triggered_runs => Err(Withheld::Off),
            _ if now.destroys => Err(Withheld::Destroys),
            (_, Chosen | Accepted) | (Self::WorkspaceSetting, Undecided { uploader_may_apply: true }) => {
                Ok(())
            }
            (_, ConfigurationOrigin::Commit(objection)) => Err(Withheld::Commit(objection)),
            _ => Err(Withheld::NotAccepted),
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

#[cfg(test)]
mod tests {
    use super::ConfigurationOrigin::{Accepted, Chosen, Rejected, Undecided};
    use super::*;

    fn flags<const N: usize>() -> impl Iterator<Item = [bool; N]> {
        (0..1 << N).map(|bits: u32| std::array::from_fn(|index| bits >> index & 1 == 1))
    }

    #[test]
    fn consent_rules_hold_for_all_combinations() {
        let user = |auto_apply| Requester::User { auto_apply };
        let undecided = |uploader_may_apply| Undecided { uploader_may_apply };
        let origins = [Chosen, Accepted, undecided(true), undecided(false), Rejected];
        // For each requester: the origins that may be auto-applied, the required setting, and whether it may destroy.
        type Rule<'a> = (Requester, &'a [ConfigurationOrigin], fn(AutoApplySettings) -> bool, bool);
        let rules: [Rule<'_>; 4] = [
            (user(Some(true)), &origins, |_| true, true),
            (user(Some(false)), &[], |_| true, false),
            (user(None), &origins[..3], |settings| settings.user_runs, false),
            (Requester::System, &origins[..2], |settings| settings.triggered_runs, false),
        ];
        let mut applied = 0;
        for (requester, allowed, is_on, may_destroy) in rules {
            for configuration in origins {
                for [a, b, c, d, creator_may_apply, destroys, restored] in flags() {
                    let queued = AutoApplySettings { user_runs: a, triggered_runs: b };
                    let settings = AutoApplySettings { user_runs: c, triggered_runs: d };
                    let now = ConsentContext {
                        creator_may_apply,
                        settings,
                        configuration,
                        destroys,
                        restored,
                        hazard: None,
                        matches_review: None,
                    };
                    let expected = creator_may_apply
                        && !restored
                        && allowed.contains(&configuration)
                        && is_on(queued)
                        && is_on(settings)
                        && (may_destroy || !destroys);
                    let found = Consent::of(requester, queued).check(now);
                    assert_eq!(found.is_ok(), expected, "{requester:?} {queued:?} {now:?}");
                    applied += u32::from(expected);
                }
            }
        }
        assert_eq!(applied, 5 * 32 + 3 * 4 + 2 * 4);
    }

    #[test]
    fn matching_review_replaces_only_auto_apply_setting() {
        let check = |user_runs, matches, destroys, restored| {
            Consent::WorkspaceSetting.check(ConsentContext {
                creator_may_apply: true,
                settings: AutoApplySettings { user_runs, triggered_runs: false },
                configuration: ConfigurationOrigin::Chosen,
                destroys,
                restored,
                hazard: None,
                matches_review: Some(matches),
            })
        };
        assert_eq!(check(false, true, false, false), Ok(()));
        assert_eq!(check(true, false, false, false), Err(Withheld::NotReviewed));
        assert_eq!(check(false, true, true, false), Err(Withheld::Destroys));
        assert_eq!(check(false, true, false, true), Err(Withheld::Restored));
    }
}
