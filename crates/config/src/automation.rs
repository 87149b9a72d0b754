//! The settings that start runs without a user: pushes, pull requests, schedules and drift detection.

use indexmap::IndexMap;
use lifecycle::Refresh;
use vcs_types::{PathPatterns, TagFilter};

use crate::schedule::Schedule;
use crate::sensitive::Sensitive;

/// A workspace's `vcs` block.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct VcsConfig {
    /// Whether pushes start runs.
    pub push: bool,
    /// If set, matching tags start runs instead of the branch.
    pub tags: Option<TagFilter>,
    /// Trigger paths, in addition to the derived ones.
    pub paths: PathPatterns,
    /// Whether a push's run is auto-applied if, and only if, its plan matches the pull request's.
    pub auto_apply_reviewed: bool,
    /// Whether a newer push discards an older push's unconfirmed plan.
    pub supersede: bool,
    /// Set if pull requests are planned. The source then has a [`ForgeLink`].
    pub pull_requests: Option<PullRequestConfig>,
}

/// Identifies a repository on a forge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForgeLink {
    /// The name of a top-level `vcs` block.
    pub connection: String,
    /// The repository's `owner/name`.
    pub identifier: String,
}

/// A `pull_requests` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PullRequestConfig {
    /// Whether drafts are planned.
    pub drafts: bool,
    /// Whether a user may approve an untrusted commit. Otherwise it is never planned.
    pub approve_forks: bool,
    /// Patterns of authors whose pull requests are treated like those of forks.
    pub untrusted_authors: Vec<String>,
    /// Patterns of source branches whose pull requests are treated like those of forks.
    pub untrusted_branches: Vec<String>,
    /// What the comment shows of the workspace.
    pub comment: Commenting,
    /// Whether users can plan by comment, and confirm plans by comment after the merge.
    pub takes_commands: bool,
    /// Whether a new commit cancels the plan of the previous one.
    pub cancel_outdated: bool,
    /// Which resources plans read first.
    pub refresh: Refresh,
    /// Replaces the workspace's environment variables.
    pub environment: Option<Environment>,
}

impl Default for PullRequestConfig {
    fn default() -> Self {
        Self {
            drafts: false,
            approve_forks: true,
            untrusted_authors: Vec::new(),
            untrusted_branches: Vec::new(),
            comment: Commenting::Addresses,
            takes_commands: false,
            cancel_outdated: true,
            refresh: Refresh::Full,
            environment: None,
        }
    }
}

/// What a pull request's comment shows of a workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Commenting {
    /// Nothing.
    Off,
    /// Addresses, actions and the names of attributes and checks.
    Addresses,
    /// Also masked values and messages, unless the repository is public.
    Values,
}

impl Commenting {
    /// Whether the workspace appears in the comment.
    pub fn is_on(self) -> bool {
        self != Self::Off
    }

    /// The value of `comment`.
    pub fn setting(self) -> serde_json::Value {
        match self {
            Self::Values => "values".into(),
            Self::Off | Self::Addresses => self.is_on().into(),
        }
    }
}

/// Plain and sensitive environment variables.
pub(crate) type Environment = (IndexMap<String, String>, IndexMap<String, Sensitive<String>>);

/// A `drift_detection` block.
#[derive(Debug, Clone, PartialEq)]
pub struct DriftConfig {
    /// The schedule of drift checks.
    pub schedule: Schedule,
    /// Patterns of addresses whose changes are not drift.
    pub ignore: Vec<String>,
}

impl DriftConfig {
    /// The default cron expression.
    pub const DAILY: &str = "0 0 * * *";
}

/// A `schedule` block.
#[derive(Debug, Clone, PartialEq)]
pub struct ScheduleConfig {
    /// The schedule's name, unique within its workspace.
    pub name: String,
    /// When to queue a run.
    pub schedule: Schedule,
    /// The kind of run to queue.
    pub run: ScheduledRun,
}

/// The kinds of run that a schedule can queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScheduledRun {
    /// An ordinary run.
    PlanAndApply,
    /// A run that is never applied.
    PlanOnly,
    /// A run that only updates the state.
    RefreshOnly,
    /// A destroy run, which always waits for a confirmation.
    Destroy,
}

impl ScheduledRun {
    /// Returns the name used in the config file.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::PlanAndApply => "plan-and-apply",
            Self::PlanOnly => "plan-only",
            Self::RefreshOnly => "refresh-only",
            Self::Destroy => "destroy",
        }
    }
}
