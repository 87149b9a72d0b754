//! Workspace settings.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use lifecycle::CommandOptions;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use versions::{Engine, EngineSettings};

use super::vcs::VcsRepo;
use crate::Digest;

/// Where a workspace's runs execute.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExecutionMode {
    /// On the daemon's machine.
    #[default]
    Remote,
    /// On the user's machine. The daemon only stores the state.
    Local,
    /// On the agents of this pool.
    Agent(lifecycle::id::AgentPoolId),
}

impl ExecutionMode {
    /// Returns the name used in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Remote => "remote",
            Self::Local => "local",
            Self::Agent(_) => "agent",
        }
    }

    /// The pool, if runs execute on agents.
    pub const fn agent_pool(self) -> Option<lifecycle::id::AgentPoolId> {
        match self {
            Self::Agent(pool) => Some(pool),
            Self::Remote | Self::Local => None,
        }
    }
}

/// A workspace's settings.
#[derive(Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct Settings {
    /// The execution mode. `None` inherits from the project or organization.
    pub execution_mode: Option<ExecutionMode>,
    /// Whether runs queued by run triggers are auto-applied.
    pub auto_apply_run_trigger: bool,
    /// Whether destroy runs are forbidden.
    pub forbid_destroy: bool,
    /// Whether every workspace of the organization may read its state.
    pub global_remote_state: bool,
    /// Whether every workspace of its project may read its state.
    pub project_remote_state: bool,
    /// The SSH key that its runs fetch modules with.
    pub ssh_key: Option<lifecycle::id::SshKeyId>,
    /// The repository of a workspace that is managed through the API. [`Self::source`] follows from it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vcs_repo: Option<VcsRepo>,
    /// Whether it is checked for drift.
    pub assessments_enabled: bool,
    /// Whether runs of pushes are auto-applied if, and only if, their plan matches the pull request's.
    pub auto_apply_reviewed: bool,
    /// API attributes that are stored as they were given, such as trigger paths and the spelling of the version.
    pub notes: BTreeMap<String, Value>,
    /// The workspace's description.
    pub description: Option<String>,
    /// The configuration's source, or `None` if it is uploaded.
    pub source: Option<Source>,
    /// The working directory within the source, `/`-separated and without `..`. Empty for the root.
    pub working_directory: String,
    /// The Terraform or OpenTofu binary to use.
    #[serde(flatten)]
    pub engine: EngineSettings,
    /// Whether eligible runs are auto-applied.
    pub auto_apply: bool,
    /// Terraform variables.
    pub variables: BTreeMap<String, Value>,
    /// Sensitive Terraform variables, disjoint from [`Self::variables`].
    pub sensitive_variables: BTreeMap<String, Value>,
    /// Environment variables for terraform.
    pub environment: BTreeMap<String, String>,
    /// Sensitive environment variables, disjoint from [`Self::environment`].
    pub sensitive_environment: BTreeMap<String, String>,
    /// The names of the environment variables that were set through the API, and not by the operator.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub api_environment: BTreeSet<String>,
    /// In a workspace of the config file, the names of the environment variables that its project's team set.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub team_environment: BTreeSet<String>,
    /// The same for Terraform variables.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub team_variables: BTreeSet<String>,
    /// The team's variables that have no effect, each with the reason.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub ignored_variables: BTreeMap<String, String>,
    /// What a run does with each of the team's variables.
    #[serde(skip_serializing_if = "lifecycle::team_values::TeamValues::is_unknown")]
    pub team_values: lifecycle::team_values::TeamValues,
    /// Whether the environment is the weaker one for pull requests. Set only in the settings of a run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_weaker_environment: bool,
    /// The names of the workspace's environment variables, if the weaker environment has replaced them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub replaced_environment: BTreeSet<String>,
    /// The run's own variables. Only a run's snapshot has them; they are never in the database.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub run_variables: Vec<lifecycle::RunVariable>,
    /// Terraform variables that a run cannot override.
    pub fixed_variables: BTreeSet<String>,
    /// Options of terraform commands.
    pub command_options: CommandOptions,
    /// Secret backend arguments. Only a run's snapshot has them; they are never in the database.
    pub sensitive_backend_config: BTreeMap<String, Value>,
    /// The blobs that hold those arguments as JSON, for a workspace managed through the API.
    pub backend_secrets: BTreeMap<String, Digest>,
    /// The engine that was chosen through the API.
    pub chosen_engine: Option<Engine>,
    /// The hooks of a config file workspace. Only a run's snapshot has them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hooks: Vec<lifecycle::hook::Hook>,
    /// The private SSH key. Only a run's snapshot has it.
    pub ssh_private_key: Option<String>,
}

/// Where a terraform configuration comes from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// A commit of a Git repository.
    Git {
        /// The clone URL; never begins with `-`.
        url: String,
        /// A branch, tag, full ref or commit; never begins with `-`.
        reference: String,
    },
    /// A directory on the daemon's machine, absolute.
    Directory {
        /// The absolute path. Its existence is checked when a run fetches it.
        path: PathBuf,
    },
}

/// Omits variable values, so that logging the settings leaks no secret.
impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |text: &BTreeMap<String, String>| text.keys().cloned().collect::<Vec<_>>();
        let keys = |values: &BTreeMap<String, Value>| values.keys().cloned().collect::<Vec<_>>();
        f.debug_struct("Settings")
            .field("source", &self.source)
            .field("working_directory", &self.working_directory)
            .field("engine", &self.engine)
            .field("auto_apply", &self.auto_apply)
            .field("variables", &keys(&self.variables))
            .field("sensitive_variables", &keys(&self.sensitive_variables))
            .field("environment", &names(&self.environment))
            .field("sensitive_environment", &names(&self.sensitive_environment))
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn legacy_binary_setting_deserializes() {
        let old = r#"{"description": null, "source": null, "working-directory": "", "terraform": "terraform",
            "auto-apply": false, "variables": {"n": 1.5}, "sensitive-variables": {}, "environment": {},
            "sensitive-environment": {}}"#;
        let settings: Settings = serde_json::from_str(old).unwrap();
        assert_eq!(settings.engine.terraform.as_deref(), Some(std::path::Path::new("terraform")));
        assert_eq!(settings.variables["n"], 1.5);
    }

    #[test]
    fn debug_omits_variable_values() {
        let settings = Settings {
            sensitive_variables: [("password".to_owned(), Value::from("hunter2"))].into(),
            sensitive_environment: [("TOKEN".to_owned(), "hunter2".to_owned())].into(),
            ..Settings::default()
        };
        let shown = format!("{settings:?}");
        assert!(
            shown.contains("password") && shown.contains("TOKEN") && !shown.contains("hunter2"),
            "{shown}"
        );
    }
}
