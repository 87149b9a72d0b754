//! Overrides of what blocks a run.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The body of an override.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct NewOverride {
    /// The codes to override, at least one.
    pub codes: Vec<String>,
    /// The reason, for the run's timeline and the audit log.
    pub reason: String,
    /// The `token` of each override that the user was shown. An override whose effect has changed since is refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shown: Option<Vec<String>>,
}

/// An obstacle of a run that can be overridden.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct RunOverride {
    /// The obstacle's code, such as `frozen` or `policy-failed`.
    pub code: String,
    /// What an override does, as a sentence.
    pub effect: String,
    /// Why the caller cannot override it; `null` if they can.
    pub refusal: Option<String>,
    /// If the caller cannot, the users who have the permission to.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub permitted: Vec<String>,
    /// Whether it ships the run's unapplied commits.
    pub ships: bool,
    /// Whether it also confirms the plan, with its warnings.
    pub confirms: bool,
    /// Whether it starts the apply.
    pub applies: bool,
    /// Identifies its effect.
    pub token: String,
    /// The runs that it discards or cancels, oldest first.
    pub discards: Vec<EarlierRun>,
}

/// A run that an override stops.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct EarlierRun {
    /// The run's ID.
    pub id: String,
    /// The state's display name.
    pub state_name: String,
    /// The user who queued the run.
    pub created_by: String,
    /// The run's message.
    pub message: String,
}

impl std::fmt::Display for EarlierRun {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({}, queued by {})", self.id, self.state_name, self.created_by)?;
        self.message.lines().next().map_or(Ok(()), |line| write!(f, ": {line}"))
    }
}
