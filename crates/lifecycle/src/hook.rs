//! Commands that the operator has run around `init`, `plan` and `apply` (docs/guides/hooks.md).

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
    /// In the order of a run.
    pub const ALL: [Self; 6] = [
        Self::BeforeInit,
        Self::AfterInit,
        Self::BeforePlan,
        Self::AfterPlan,
        Self::BeforeApply,
        Self::AfterApply,
    ];

    /// The word in the config file.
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

/// One command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Hook {
    /// Unique in its workspace.
    pub name: String,
    /// When it runs. Hooks of one point run in their order.
    pub when: HookPoint,
    /// A script for `/bin/sh`.
    pub command: String,
    /// When it is interrupted.
    pub time_limit: Duration,
}
