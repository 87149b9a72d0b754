//! What makes and changes organizations and workspaces.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::Patch;

/// What makes or changes a workspace. What is absent stays as it is.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct WorkspaceSettings {
    /// Letters, digits, `-` and `_`, at most 90.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// For people.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// `remote` or `local`; `agent` is refused.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub execution_mode: Patch<String>,
    /// The old way to say the same: true for `remote`, false for `local`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub operations: Patch<bool>,
    /// Whether runs are applied without a person, where that is possible at all.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub auto_apply: Patch<bool>,
    /// The same for runs that another workspace queued.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub auto_apply_run_trigger: Patch<bool>,
    /// Whether a run may destroy everything.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub allow_destroy_plan: Patch<bool>,
    /// Whether every workspace of the organization may read its state.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub global_remote_state: Patch<bool>,
    /// Whether every workspace of its project may read its state. It takes the place of a list of those that may.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub project_remote_state: Patch<bool>,
    /// A version, a constraint, or `latest` for the one that is there.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub terraform_version: Patch<String>,
    /// The folder of the configuration in which terraform runs.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub working_directory: Patch<String>,
    /// `terraform` or `tofu`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub engine: Patch<String>,
    /// Variable files, relative to the working directory. Later files win.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub var_files: Patch<Vec<String>>,
    /// Backend configuration files, relative to the working directory. Later files win.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub backend_config_files: Patch<Vec<String>>,
    /// Backend arguments, which override the files. Reading them takes the permission to read variables.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub backend_config: Patch<BTreeMap<String, Value>>,
    /// Secret backend arguments. Each value reads as `null`, and writing `null` keeps it.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub sensitive_backend_config: Patch<BTreeMap<String, Value>>,
    /// The Terraform CLI workspace, which is the value of `terraform.workspace`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub terraform_workspace: Patch<String>,
    /// `-parallelism` for plan and apply, from 1 to 256.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub parallelism: Patch<u64>,
    /// `-lock-timeout` for plan and apply, such as `30s`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub lock_timeout: Patch<String>,
    /// Whether it is checked for drift every day.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub assessments_enabled: Patch<bool>,
    /// Refused unless `null`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub auto_destroy_at: Patch<String>,
    /// Refused unless `null`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub auto_destroy_activity_duration: Patch<String>,
    /// The repository that it follows.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub vcs_repo: Patch<crate::VcsRepoSettings>,
    /// The pool for the execution mode `agent`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub agent_pool_id: Patch<String>,
    /// With a `vcs-repo`: whether only changes of its trigger paths start runs.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub file_triggers_enabled: Patch<bool>,
    /// With a `vcs-repo`: whether pushes start runs before the first manual run.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub queue_all_runs: Patch<bool>,
    /// With a `vcs-repo`: whether pull requests are planned.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub speculative_enabled: Patch<bool>,
    /// Stored without effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub structured_run_output_enabled: Patch<bool>,
    /// Directories that are trigger paths, in addition to the derived ones.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub trigger_prefixes: Patch<Vec<String>>,
    /// The same as globs.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub trigger_patterns: Patch<Vec<String>>,
    /// What made it, for people.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub source_name: Patch<String>,
    /// Where that is.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub source_url: Patch<String>,
    /// Which settings are its own: `execution-mode: false` takes that of the project or organization.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub setting_overwrites: Patch<OverwritePatch>,
}

/// Which settings are the workspace's own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct OverwritePatch {
    /// Whether it has an execution mode of its own.
    pub execution_mode: Option<bool>,
}

/// What makes or changes an organization. What is absent stays as it is.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct OrganizationSettings {
    /// Letters, digits, `-` and `_`, at most 60.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// Whom to write to.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub email: Patch<String>,
    /// `remote` or `local`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub default_execution_mode: Patch<String>,
    /// Whether admins of a workspace may delete it although terraform still manages something by its state.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub allow_force_delete_workspaces: Patch<bool>,
    /// `password`; `two_factor_mandatory` is refused.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub collaborator_auth_policy: Patch<String>,
    /// Refused: a sign-in is for all organizations, and ends with its token at the latest.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub session_timeout: Patch<u64>,
    /// The same.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub session_remember: Patch<u64>,
    /// `true`; `false` is refused.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub user_tokens_enabled: Patch<bool>,
    /// `false`; `true` is refused.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub assessments_enforced: Patch<bool>,
    /// `false`; `true` is refused.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub enforce_hyok: Patch<bool>,
    /// `false`; `true` is refused.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub max_ttl_enabled: Patch<bool>,
    /// Stored without effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub cost_estimation_enabled: Patch<bool>,
    /// Stored without effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub speculative_plan_management_enabled: Patch<bool>,
    /// Stored without effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub aggregated_commit_status_enabled: Patch<bool>,
    /// Stored without effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub send_passing_statuses_for_untriggered_speculative_plans: Patch<bool>,
    /// Stored without effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub stacks_enabled: Patch<bool>,
    /// Stored without effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub owners_team_saml_role_id: Patch<String>,
}
