//! The one answer to "how is this workspace?". Lists, counts, pages, the CLI and the API all print it.
//!
//! It follows from the workspace's [pause](crate::pause), its branch, and its conditions. A condition, such as a failed plan, needs
//! attention but holds nothing, because the fix is usually the next push.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::branch;
use crate::id::RunId;
use crate::pause::{PauseReason, Scope};

/// Something to report about a workspace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Finding {
    /// Its block of the config file cannot take effect.
    Conflict,
    /// It was removed, and still has resources.
    Orphaned,
    /// Its plans wait for a person.
    Paused {
        /// Why.
        reason: PauseReason,
        /// Whether the pause keeps something from being applied, or will.
        needs_attention: bool,
    },
    /// This apply failed or was canceled midway, and no run of the whole configuration has succeeded since.
    PartlyApplied(RunId),
    /// An `after_apply` hook of this run failed.
    HookFailed(RunId),
    /// The plan of its last run failed.
    PlanFailed(RunId),
    /// This run destroyed everything.
    Destroyed(RunId),
    /// This commit changes it, and is not applied.
    Behind(String),
    /// This plan of the whole configuration has changes, and is not applied.
    UnappliedPlan(RunId),
    /// Its repository cannot be fetched, or its pushes get no runs.
    MissesPushes,
    /// The forge does not accept its statuses.
    MissesStatuses,
    /// This run, its last drift check, found something.
    Drift(RunId),
    /// Its last drift check, by this run if there was one, failed or is overdue.
    DriftUnknown(Option<RunId>),
}

/// What a workspace's status is derived from.
#[derive(Debug, Clone, Default)]
pub struct Facts {
    /// The reasons of its pause, oldest first.
    pub pause: Vec<PauseReason>,
    /// Whether a setting would otherwise auto-apply its plans.
    pub auto_applies: bool,
    /// Every finding but those of the pause and the branch.
    pub conditions: Vec<Finding>,
    /// Set if it watches a repository, and it is known what it has applied.
    pub branch: Option<branch::Status>,
    /// Whether a plan of its whole configuration has ever succeeded.
    pub has_succeeded: bool,
    /// Whether a run is in its queue.
    pub is_busy: bool,
}

/// A workspace's status in a word or two.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Summary {
    /// It is not paused, it has no condition, and its code is applied.
    UpToDate,
    /// A commit, or the last plan, is not applied.
    Behind,
    /// Its plans wait for a person.
    Paused,
    /// An apply failed or was canceled midway, and no run of the whole configuration has succeeded since.
    PartlyApplied,
    /// An `after_apply` hook failed, and none has passed since.
    HookFailed,
    /// The last apply destroyed all resources.
    Destroyed,
    /// The config file has a conflict, or no longer has the workspace.
    Blocked,
    /// The last drift check found something.
    Drifted,
    /// The last plan failed, there is none, the repository cannot be reached, or the last drift check failed.
    #[default]
    #[serde(other)]
    Unknown,
}

/// A workspace's status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    /// That of the first finding, if there is one.
    pub summary: Summary,
    /// A few words that follow the summary.
    pub remark: String,
    /// Everything to report, worst first.
    pub findings: Vec<Finding>,
    /// Whether something stays wrong until a person acts.
    pub needs_attention: bool,
    /// Whether a run is in its queue.
    pub is_busy: bool,
}

/// Derives a workspace's status.
pub fn of(Facts { pause, auto_applies, conditions, branch, has_succeeded, is_busy }: Facts) -> Status {
    let is_destroyed = conditions.iter().any(|finding| matches!(finding, Finding::Destroyed(_)));
    let mut findings = conditions;
    let is_behind = matches!(branch, Some(branch::Status::Behind(_))) && !is_destroyed;
    for reason in pause.into_iter().rev() {
        let needs_attention = (auto_applies || is_behind) && reason.scope != Scope::Others;
        findings.push(Finding::Paused { reason, needs_attention });
    }
    if let Some(branch::Status::Behind(commit)) = &branch {
        findings.push(Finding::Behind(commit.clone()));
    }
    findings
        .retain(|finding| !(is_destroyed && matches!(finding, Finding::Behind(_) | Finding::HookFailed(_))));
    findings.sort_by_key(Finding::rank);
    let (summary, remark) = match (findings.first(), branch) {
        (Some(worst), _) => (worst.summary(), worst.remark()),
        (None, Some(_)) => (Summary::UpToDate, "with its branch".to_owned()),
        (None, None) if has_succeeded => (Summary::UpToDate, "as of its last whole plan".to_owned()),
        (None, None) => (Summary::Unknown, "no plan has covered all of it".to_owned()),
    };
    let needs_attention = findings.iter().any(|finding| finding.needs_attention(is_busy));
    Status { summary, remark, findings, needs_attention, is_busy }
}

impl Finding {
    /// Whether it stays wrong until a person acts. `is_busy` is whether a run is in the workspace's queue.
    pub const fn needs_attention(&self, is_busy: bool) -> bool {
        match self {
            Self::Destroyed(_) | Self::UnappliedPlan(_) => false,
            // The run says itself whether it needs someone.
            Self::Behind(_) => !is_busy,
            Self::Paused { needs_attention, .. } => *needs_attention,
            _ => true,
        }
    }

    const fn rank(&self) -> u8 {
        match self {
            Self::Conflict | Self::Orphaned => 0,
            Self::PartlyApplied(_) => 1,
            Self::HookFailed(_) => 2,
            Self::Destroyed(_) => 3,
            Self::Paused { .. } => 4,
            Self::Behind(_) => 5,
            Self::PlanFailed(_) | Self::UnappliedPlan(_) => 6,
            Self::MissesPushes => 7,
            Self::Drift(_) | Self::DriftUnknown(_) => 8,
            Self::MissesStatuses => 9,
        }
    }

    /// The status of a workspace whose worst finding this is.
    pub const fn summary(&self) -> Summary {
        match self {
            Self::Conflict | Self::Orphaned => Summary::Blocked,
            Self::Paused { .. } => Summary::Paused,
            Self::PartlyApplied(_) => Summary::PartlyApplied,
            Self::HookFailed(_) => Summary::HookFailed,
            Self::Destroyed(_) => Summary::Destroyed,
            Self::Behind(_) | Self::UnappliedPlan(_) => Summary::Behind,
            Self::PlanFailed(_) | Self::MissesPushes | Self::MissesStatuses | Self::DriftUnknown(_) => {
                Summary::Unknown
            }
            Self::Drift(_) => Summary::Drifted,
        }
    }

    /// A few words that follow the summary.
    pub fn remark(&self) -> String {
        match self {
            Self::Paused { reason, .. } => return reason.to_string(),
            Self::Behind(commit) => return format!("{commit:.10} is not applied"),
            Self::Conflict => "by a conflict in the config file",
            Self::Orphaned => "removed, but it still has resources",
            Self::PartlyApplied(_) => "an apply did not finish",
            Self::HookFailed(_) => "after the last apply",
            Self::PlanFailed(_) => "the last plan failed",
            Self::Destroyed(_) => "by its last run",
            Self::UnappliedPlan(_) => "the last plan is not applied",
            Self::MissesPushes => "pushes are not arriving",
            Self::MissesStatuses => "statuses are not reaching the forge",
            Self::Drift(_) => "as of its last check",
            Self::DriftUnknown(_) => "its drift could not be checked",
        }
        .to_owned()
    }

    /// What follows the workspace's name in a list. `None` if the list has a column for it.
    pub fn label(&self) -> Option<String> {
        let label = match self {
            Self::Paused { reason, .. } => return Some(reason.label()),
            Self::Conflict => "blocked",
            Self::Orphaned => "removed",
            Self::PartlyApplied(_) => "partly applied",
            Self::HookFailed(_) => "hook failed",
            Self::Behind(_) => "behind",
            Self::MissesPushes => "no pushes",
            Self::MissesStatuses => "no statuses",
            Self::PlanFailed(_)
            | Self::Destroyed(_)
            | Self::UnappliedPlan(_)
            | Self::Drift(_)
            | Self::DriftUnknown(_) => {
                return None;
            }
        };
        Some(label.to_owned())
    }

    /// The run that shows it.
    pub const fn run(&self) -> Option<RunId> {
        match self {
            Self::PartlyApplied(run)
            | Self::HookFailed(run)
            | Self::PlanFailed(run)
            | Self::Destroyed(run)
            | Self::Drift(run)
            | Self::UnappliedPlan(run) => Some(*run),
            Self::Paused { reason: PauseReason { run, .. }, .. } | Self::DriftUnknown(run) => *run,
            Self::Conflict | Self::Orphaned | Self::Behind(_) | Self::MissesPushes | Self::MissesStatuses => {
                None
            }
        }
    }
}

impl Status {
    /// The reasons of the workspace's pause, newest first.
    pub fn pause(&self) -> impl Iterator<Item = &PauseReason> {
        self.findings.iter().filter_map(|finding| match finding {
            Finding::Paused { reason, .. } => Some(reason),
            _ => None,
        })
    }
}

impl Summary {
    /// The words for a page.
    pub const fn label(self) -> &'static str {
        match self {
            Self::UpToDate => "Up to date",
            Self::Behind => "Behind",
            Self::Paused => "Paused",
            Self::PartlyApplied => "Partly applied",
            Self::HookFailed => "Hook failed",
            Self::Destroyed => "Destroyed",
            Self::Blocked => "Blocked",
            Self::Drifted => "Drifted",
            Self::Unknown => "Unknown",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn applied() -> Facts {
        Facts { branch: Some(branch::Status::UpToDate), has_succeeded: true, ..Facts::default() }
    }

    #[test]
    fn up_to_date_means_that_there_is_nothing_to_report() {
        assert_eq!(of(applied()).summary, Summary::UpToDate);
        for condition in [
            Finding::MissesPushes,
            Finding::Drift(RunId::generate()),
            Finding::DriftUnknown(None),
            Finding::PlanFailed(RunId::generate()),
        ] {
            let status = of(Facts { conditions: vec![condition], ..applied() });
            assert!(status.summary != Summary::UpToDate && status.needs_attention);
        }
        assert_eq!(of(Facts::default()).summary, Summary::Unknown);
    }

    #[test]
    fn pause_needs_attention_only_if_it_holds_something_and_is_no_users_own() {
        let behind =
            Facts { branch: Some(branch::Status::Behind("c0ffee".to_owned())), is_busy: true, ..applied() };
        for scope in Scope::ALL {
            let reason = PauseReason { scope, ..PauseReason::of_request("bob", jiff::Timestamp::MIN, "") };
            for (facts, holds) in [
                (applied(), false),
                (Facts { auto_applies: true, ..applied() }, true),
                (behind.clone(), true),
            ] {
                let status = of(Facts { pause: vec![reason.clone()], ..facts });
                assert_eq!(status.summary, Summary::Paused);
                assert_eq!(status.needs_attention, holds && scope != Scope::Others);
            }
        }
    }

    #[test]
    fn commit_needs_attention_only_if_no_run_is_on_its_way() {
        let behind = Facts { branch: Some(branch::Status::Behind("c0ffee".to_owned())), ..applied() };
        assert!(of(behind.clone()).needs_attention);
        assert!(!of(Facts { is_busy: true, ..behind.clone() }).needs_attention);
        let destroyed = of(Facts { conditions: vec![Finding::Destroyed(RunId::generate())], ..behind });
        assert_eq!((destroyed.summary, destroyed.needs_attention), (Summary::Destroyed, false));
    }
}
