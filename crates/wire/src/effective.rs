//! The effective variables and settings of a workspace's next run.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A workspace's variables after precedence is applied.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct EffectiveVariables {
    /// Terraform variables and then environment variables, by key.
    pub variables: Vec<EffectiveVariable>,
}

/// The definition of a variable that takes effect.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct EffectiveVariable {
    /// The name.
    pub key: String,
    /// `terraform` or `env`.
    pub category: String,
    /// The value; `null` if the variable is sensitive.
    pub value: Option<String>,
    /// Where the variable is defined.
    pub source: String,
    /// The sources of the overridden definitions, highest precedence first.
    pub overrides: Vec<String>,
    /// Whether a priority variable set prevents run variables from overriding this value.
    pub fixed: bool,
}

/// Settings available only in the config file. All lists are empty for an API-managed workspace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct FileSettings {
    /// Teams and their access levels.
    pub teams: Vec<FileSetting>,
    /// Hooks, in the order in which they run at each point, without their commands.
    pub hooks: Vec<FileSetting>,
    /// The settings of the `vcs` block, including defaults.
    pub vcs: Vec<FileSetting>,
    /// Schedules and drift detection.
    pub schedules: Vec<FileSetting>,
}

impl FileSettings {
    /// The lists that are not empty, with their titles. [`AccessGrant`](crate::AccessGrant)s show the teams.
    pub fn sections(&self) -> Vec<(&'static str, &[FileSetting])> {
        let all = [("Hooks", &self.hooks), ("VCS", &self.vcs), ("Schedules", &self.schedules)];
        all.into_iter()
            .filter(|(_, list)| !list.is_empty())
            .map(|(title, list)| (title, list.as_slice()))
            .collect()
    }
}

/// One setting, for display.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct FileSetting {
    /// The name.
    pub name: String,
    /// The value.
    pub value: String,
}
