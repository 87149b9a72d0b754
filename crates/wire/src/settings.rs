//! Request attributes for organizations and workspaces.

use std::collections::BTreeMap;

use lifecycle::option_kinds::{self, Kind};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::Patch;

macro_rules! workspace_settings {
    ($(#[$doc:meta] $name:ident: $kind:ident $reference:tt)*) => {
        /// The attributes for creating or updating a workspace. Omitted attributes are unchanged.
        #[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
        #[serde(rename_all = "kebab-case", default)]
        pub struct WorkspaceSettings {
            /// The name: up to 90 letters, digits, `-` and `_`.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub name: Patch<String>,
            /// A free-form description.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub description: Patch<String>,
            /// `remote`, `local` or `agent`. The `agent` mode needs an `agent-pool-id`.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub execution_mode: Patch<String>,
            /// The legacy form of `execution-mode`: true for `remote`, false for `local`.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub operations: Patch<bool>,
            /// Whether eligible runs are applied without confirmation.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub auto_apply: Patch<bool>,
            /// Whether eligible runs queued by a run trigger are applied without confirmation.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub auto_apply_run_trigger: Patch<bool>,
            /// Whether destroy plans are allowed.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub allow_destroy_plan: Patch<bool>,
            /// Whether every workspace in the organization may read this workspace's state.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub global_remote_state: Patch<bool>,
            /// Whether every workspace in the same project may read this workspace's state. Replaces the list of remote state
            /// consumers.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub project_remote_state: Patch<bool>,
            /// A version, a version constraint, or `latest` for no constraint.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub terraform_version: Patch<String>,
            /// The directory in which Terraform runs, relative to the configuration root.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub working_directory: Patch<String>,
            /// `terraform` or `tofu`.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub engine: Patch<String>,
            /// Backend arguments, which override the files. Visible only with permission to read variables.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub backend_config: Patch<BTreeMap<String, Value>>,
            /// Secret backend arguments. Each value reads as `null`, and writing `null` keeps it.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub sensitive_backend_config: Patch<BTreeMap<String, Value>>,
            /// Whether daily drift detection is enabled.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub assessments_enabled: Patch<bool>,
            /// Must be `null`: auto-destroy is not supported.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub auto_destroy_at: Patch<String>,
            /// Must be `null`: auto-destroy is not supported.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub auto_destroy_activity_duration: Patch<String>,
            /// The VCS repository to track.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub vcs_repo: Patch<crate::VcsRepoSettings>,
            /// The pool for the execution mode `agent`.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub agent_pool_id: Patch<String>,
            /// Whether only changes to trigger paths start runs. Applies only with a `vcs-repo`.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub file_triggers_enabled: Patch<bool>,
            /// Whether pushes start runs before the first manual run. Applies only with a `vcs-repo`.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub queue_all_runs: Patch<bool>,
            /// Whether pull requests are planned. Applies only with a `vcs-repo`.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub speculative_enabled: Patch<bool>,
            /// Stored for compatibility, but has no effect.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub structured_run_output_enabled: Patch<bool>,
            /// Directories that are trigger paths, in addition to the derived ones.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub trigger_prefixes: Patch<Vec<String>>,
            /// Glob patterns that are trigger paths, in addition to the derived ones.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub trigger_patterns: Patch<Vec<String>>,
            /// The name of the client that creates the workspace.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub source_name: Patch<String>,
            /// The URL of the client that creates the workspace.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub source_url: Patch<String>,
            /// The settings that override defaults. `execution-mode: false` inherits the mode from the project or organization.
            #[serde(skip_serializing_if = "Patch::is_kept")]
            pub setting_overwrites: Patch<OverwritePatch>,
            $(
                #[$doc]
                #[serde(skip_serializing_if = "Patch::is_kept")]
                pub $name: Patch<<option_kinds::$kind as Kind>::Input>,
            )*
        }
    };
}
lifecycle::workspace_options!(workspace_settings);

/// Selects the workspace settings that override project or organization defaults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct OverwritePatch {
    /// Whether the workspace overrides the default execution mode.
    pub execution_mode: Option<bool>,
}

/// The attributes for creating or updating an organization. Omitted attributes are unchanged.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct OrganizationSettings {
    /// The name: up to 60 letters, digits, `-` and `_`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// The contact email address.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub email: Patch<String>,
    /// `remote` or `local`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub default_execution_mode: Patch<String>,
    /// Whether workspace admins may delete a workspace that still manages resources.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub allow_force_delete_workspaces: Patch<bool>,
    /// Must be `password`; `two_factor_mandatory` is not supported.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub collaborator_auth_policy: Patch<String>,
    /// Not supported: a session spans all organizations, and expires no later than its token.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub session_timeout: Patch<u64>,
    /// Not supported; see `session-timeout`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub session_remember: Patch<u64>,
    /// Must be true.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub user_tokens_enabled: Patch<bool>,
    /// Must be false: drift detection is enabled per workspace.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub assessments_enforced: Patch<bool>,
    /// Must be false.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub enforce_hyok: Patch<bool>,
    /// Must be false.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub max_ttl_enabled: Patch<bool>,
    /// Stored for compatibility, but has no effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub cost_estimation_enabled: Patch<bool>,
    /// Stored for compatibility, but has no effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub speculative_plan_management_enabled: Patch<bool>,
    /// Stored for compatibility, but has no effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub aggregated_commit_status_enabled: Patch<bool>,
    /// Stored for compatibility, but has no effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub send_passing_statuses_for_untriggered_speculative_plans: Patch<bool>,
    /// Stored for compatibility, but has no effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub stacks_enabled: Patch<bool>,
    /// Stored for compatibility, but has no effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub owners_team_saml_role_id: Patch<String>,
}
