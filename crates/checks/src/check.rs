//! One check of one run.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Report;

/// A hook, a run task or a policy, and how it ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "RunCheck")]
pub struct Check {
    /// What kind of check it is.
    pub source: Source,
    /// Its name in the configuration. A policy's is `SET/POLICY`.
    pub name: String,
    /// The point of a hook or the stage of a run task, such as `after_plan`.
    pub when: Option<String>,
    /// How it ended.
    pub result: Verdict,
    /// The enforcement level of a run task or a policy.
    pub enforcement: Option<Enforcement>,
    /// What it said. All free text is in here.
    pub report: Report,
}

/// The kinds of checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "CheckSource")]
pub enum Source {
    /// A command of the workspace.
    Hook,
    /// An external service.
    Task,
    /// A policy, or a set that could not be loaded.
    Policy,
}

impl Source {
    /// The noun for one check of this kind.
    pub const fn words(self) -> &'static str {
        match self {
            Self::Hook => "hook",
            Self::Task => "run task",
            Self::Policy => "policy",
        }
    }
}

/// How a check ended, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "CheckResult")]
pub enum Verdict {
    /// It failed, and is not advisory.
    Failed,
    /// A policy set could not be loaded, which fails the run.
    NotLoaded,
    /// It failed, and a user let the run continue.
    Overridden,
    /// It does not stop the run, but failed or found errors or warnings.
    Warned,
    /// The run ended before it answered.
    Unfinished,
    /// It has yet to answer.
    Running,
    /// It passed.
    Passed,
}

impl Verdict {
    /// The words after the check's name.
    pub const fn words(self) -> &'static str {
        match self {
            Self::Failed => "failed",
            Self::NotLoaded => "could not be loaded",
            Self::Overridden => "overridden",
            Self::Warned => "warned",
            Self::Unfinished => "did not finish",
            Self::Running => "running",
            Self::Passed => "passed",
        }
    }

    /// Whether it stops the run.
    pub const fn is_failure(self) -> bool {
        matches!(self, Self::Failed | Self::NotLoaded)
    }
}

/// What the failure of a run task or a policy does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "CheckEnforcement")]
pub enum Enforcement {
    /// A policy that ends the run.
    HardMandatory,
    /// A run task that stops the run.
    Mandatory,
    /// A policy that stops the run until it is overridden.
    SoftMandatory,
    /// The run continues.
    Advisory,
}

impl Enforcement {
    /// The level's name in the configuration.
    pub const fn words(self) -> &'static str {
        match self {
            Self::HardMandatory => "hard-mandatory",
            Self::Mandatory => "mandatory",
            Self::SoftMandatory => "soft-mandatory",
            Self::Advisory => "advisory",
        }
    }
}
