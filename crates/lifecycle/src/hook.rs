//! Operator-defined commands that run around `init`, `plan` and `apply` (docs/guides/variables.md).

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// When a hook runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HookPoint {
    /// Before modules and providers are installed.
    BeforeInit,
    /// After `init` has succeeded.
    AfterInit,
    /// Before `plan`.
    BeforePlan,
    /// After `plan` has succeeded.
    AfterPlan,
    /// After the plan was approved.
    BeforeApply,
    /// After `apply` has succeeded.
    AfterApply,
}

impl HookPoint {
    /// Every hook point, in run order.
    pub const ALL: [Self; 6] = [
        Self::BeforeInit,
        Self::AfterInit,
        Self::BeforePlan,
        Self::AfterPlan,
        Self::BeforeApply,
        Self::AfterApply,
    ];

    /// The name used in the config file.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::BeforeInit => "before_init",
            Self::AfterInit => "after_init",
            Self::BeforePlan => "before_plan",
            Self::AfterPlan => "after_plan",
            Self::BeforeApply => "before_apply",
            Self::AfterApply => "after_apply",
        }
    }
}

/// A hook command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Hook {
    /// The name, unique within the workspace.
    pub name: String,
    /// When the hook runs. Hooks at the same point run in declaration order.
    pub when: HookPoint,
    /// A script for `/bin/sh`.
    pub command: String,
    /// The time after which the hook is interrupted.
    pub time_limit: Duration,
    /// Whether runs of a pull request's code omit the hook.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skips_pull_requests: bool,
    /// Whether a run with the weaker environment for pull requests gets its exports.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub exports_to_pull_requests: bool,
}
