//! Workspaces.

use std::collections::BTreeMap;

use jiff::Timestamp;
use lifecycle::option_kinds::{self, Kind};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::date_time::DateTime;
use crate::{Attributes, Relationship, Relationships, Resource, Text};

/// A workspace.
pub type Workspace = Resource<WorkspaceAttributes>;

impl Attributes for WorkspaceAttributes {
    const TYPE: &'static str = "workspaces";
    type Relationships = WorkspaceRelationships;
}

/// The attributes of a workspace.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceAttributes {
    /// The name, unique within the organization.
    pub name: String,
    /// A free-form description.
    pub description: Option<String>,
    /// Always `default`.
    pub environment: Text,
    /// Where runs execute: `remote` (on the daemon), `agent` (in an agent pool) or `local` (on the user's machine).
    pub execution_mode: Text,
    /// Whether the execution mode is `remote` or `agent`.
    pub operations: bool,
    /// Whether eligible runs are applied without confirmation.
    pub auto_apply: bool,
    /// Whether eligible runs queued by a run trigger are applied without confirmation.
    pub auto_apply_run_trigger: bool,
    /// Whether destroy plans are allowed.
    pub allow_destroy_plan: bool,
    /// Whether drift detection is enabled.
    pub assessments_enabled: bool,
    /// Always `null`: auto-destroy is not supported.
    #[schemars(with = "Option<DateTime>")]
    pub auto_destroy_at: Option<Timestamp>,
    /// Always `null`: auto-destroy is not supported.
    pub auto_destroy_activity_duration: Option<String>,
    /// Always false: auto-destroy is not supported.
    pub inherits_project_auto_destroy: bool,
    /// When the last drift check finished.
    #[schemars(with = "Option<DateTime>")]
    pub last_assessment_result_at: Option<Timestamp>,
    /// Whether only changes to trigger paths start runs. Applies only with a `vcs-repo`.
    pub file_triggers_enabled: bool,
    /// Whether every workspace in the organization may read this workspace's state.
    pub global_remote_state: bool,
    /// Whether every workspace in the same project may read this workspace's state.
    pub project_remote_state: bool,
    /// Whether the workspace is locked by a user or a run.
    pub locked: bool,
    /// The reason that the user gave for locking.
    pub locked_reason: String,
    /// Whether pushes start runs before the first manual run. Applies only with a `vcs-repo`.
    pub queue_all_runs: bool,
    /// Whether pull requests are planned. Applies only with a `vcs-repo`.
    pub speculative_enabled: bool,
    /// Stored for compatibility, but has no effect: logs are always plain text.
    pub structured_run_output_enabled: bool,
    /// The version or constraint that was set through the API, or else the version in use.
    pub terraform_version: String,
    /// Directories that are trigger paths, in addition to the derived ones.
    pub trigger_prefixes: Vec<String>,
    /// Glob patterns that are trigger paths, in addition to the derived ones.
    pub trigger_patterns: Vec<String>,
    /// The tag names, excluding tag bindings.
    pub tag_names: Vec<String>,
    /// The VCS repository. `null` for a workspace from the config file, because the Terraform CLI refuses to apply in a
    /// VCS-connected workspace.
    pub vcs_repo: Option<Value>,
    /// The VCS repository's `owner/name`.
    pub vcs_repo_identifier: Option<String>,
    /// The directory in which Terraform runs, relative to the source root; empty for the root.
    pub working_directory: String,
    /// Always `tfe-api`. See `signalbox.source` for the source of the configuration.
    pub source: Text,
    /// The name of the client that created the workspace.
    pub source_name: Option<String>,
    /// The URL of the client that created the workspace.
    pub source_url: Option<String>,
    /// The settings that override project or organization defaults.
    pub setting_overwrites: SettingOverwrites,
    /// When the workspace was created or first appeared in the config file.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// When the workspace record was last updated.
    #[schemars(with = "DateTime")]
    pub updated_at: Timestamp,
    /// The time of the workspace's latest activity.
    #[schemars(with = "DateTime")]
    pub latest_change_at: Timestamp,
    /// Run statistics, returned only when fetching a single workspace.
    #[serde(flatten)]
    pub measures: WorkspaceMeasures,
    /// The Terraform or OpenTofu command settings.
    #[serde(flatten)]
    pub commands: CommandSettings,
    /// The actions currently available for the workspace.
    pub actions: WorkspaceActions,
    /// The caller's permissions.
    pub permissions: WorkspacePermissions,
    /// Signalbox extensions to the Terraform Enterprise API.
    pub signalbox: WorkspaceExtension,
}

/// The value of an option in a response.
trait Setting {
    fn is_omitted(&self) -> bool {
        false
    }
}

impl Setting for Vec<String> {}
impl Setting for Option<Vec<String>> {}
impl Setting for Option<String> {}
impl Setting for Option<u64> {}

/// A boolean is never `null`. Nor may an unset one read as `false`, which a client would write back.
impl Setting for Option<bool> {
    fn is_omitted(&self) -> bool {
        self.is_none()
    }
}

macro_rules! command_settings {
    ($(#[$doc:meta] $name:ident: $kind:ident $reference:tt)*) => {
        /// A workspace's Terraform or OpenTofu command settings.
        #[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
        #[serde(rename_all = "kebab-case", default)]
        pub struct CommandSettings {
            /// `terraform` or `tofu`.
            pub engine: String,
            /// Backend arguments, which override the files. Visible only with permission to read variables.
            pub backend_config: Option<BTreeMap<String, Value>>,
            /// Secret backend arguments. Each value reads as `null`, and writing `null` keeps it.
            pub sensitive_backend_config: Option<BTreeMap<String, Value>>,
            $(
                #[$doc]
                #[serde(skip_serializing_if = "Setting::is_omitted")]
                pub $name: <option_kinds::$kind as Kind>::Output,
            )*
        }
    };
}
lifecycle::workspace_options!(command_settings);

/// Statistics for up to 100 of a workspace's newest runs in the last 30 days. `null` in list responses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct WorkspaceMeasures {
    /// The number of runs in the statistics.
    pub workspace_kpis_runs_count: Option<u64>,
    /// The number of runs that errored.
    pub run_failures: Option<u64>,
    /// The number of runs that failed policy checks.
    pub policy_check_failures: Option<u64>,
    /// The average plan duration, in milliseconds.
    pub plan_duration_average: Option<u64>,
    /// The average apply duration, in milliseconds.
    pub apply_duration_average: Option<u64>,
    /// The number of managed resources in the current state; `null` if the state is too large to count.
    pub resource_count: Option<u64>,
}

/// The workspace settings that override project or organization defaults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct SettingOverwrites {
    /// Whether the workspace overrides the default execution mode.
    pub execution_mode: bool,
    /// Mirrors `execution-mode`, for client compatibility.
    pub agent_pool: bool,
}

/// The actions currently available for a workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceActions {
    /// Whether the workspace can be deleted through the API. False for workspaces from the config file.
    pub is_destroyable: bool,
}

/// The caller's permissions on a workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspacePermissions {
    /// Permission to update the workspace. False for workspaces from the config file.
    pub can_update: bool,
    /// Permission to delete the workspace. False for workspaces from the config file.
    pub can_destroy: bool,
    /// Permission to delete the workspace while it still manages resources.
    pub can_force_delete: bool,
    /// Permission to queue runs.
    pub can_queue_run: bool,
    /// Permission to queue and confirm applies.
    pub can_queue_apply: bool,
    /// Permission to queue and confirm destroy runs.
    pub can_queue_destroy: bool,
    /// Permission to read runs.
    pub can_read_run: bool,
    /// Permission to read variables.
    pub can_read_variable: bool,
    /// Permission to update variables.
    pub can_update_variable: bool,
    /// Permission to read state versions.
    pub can_read_state_versions: bool,
    /// Permission to read state outputs.
    pub can_read_state_outputs: bool,
    /// Permission to upload state.
    pub can_create_state_versions: bool,
    /// Permission to lock the workspace.
    pub can_lock: bool,
    /// Permission to release the caller's own lock.
    pub can_unlock: bool,
    /// Permission to release another user's lock.
    pub can_force_unlock: bool,
    /// Permission to read settings.
    pub can_read_settings: bool,
    /// Permission to manage tags.
    pub can_manage_tags: bool,
    /// Permission to attach run tasks.
    pub can_manage_run_tasks: bool,
    /// Permission to manage drift detection.
    pub can_manage_assessments: bool,
    /// Permission to read drift check results.
    pub can_read_assessment_results: bool,
    /// Always false: auto-destroy is not supported.
    pub can_manage_ephemeral_workspaces: bool,
}

/// Workspace attributes that Signalbox adds to the Terraform Enterprise API.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceExtension {
    /// Where the last run stored its state: `signalbox`, or the type of the configuration's backend. `null` before the
    /// first run.
    pub state_kept_by: Option<String>,
    /// Where the configuration's backend stores the state, without secrets. Needs permission to read variables. Lists of
    /// workspaces omit it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state_location: Option<String>,
    /// The source of the Terraform configuration; `null` if there is none, as for a workspace removed from the config
    /// file.
    pub source: Option<WorkspaceSource>,
    /// The Terraform version that runs use; `latest` if unknown.
    pub terraform_version_in_use: Option<String>,
    /// Why the Terraform version could not be determined.
    pub terraform_version_unknown: Option<String>,
    /// When a user locked the workspace.
    #[schemars(with = "Option<DateTime>")]
    pub locked_at: Option<Timestamp>,
    /// When the workspace was removed from the config file.
    #[schemars(with = "Option<DateTime>")]
    pub removed_at: Option<Timestamp>,
    /// The location in the config file, such as `signalbox.hcl:12`; `null` for an API-managed workspace.
    pub defined_at: Option<String>,
    /// The drift status, if drift detection is enabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drift: Option<crate::Drift>,
    /// Whether it is up to date, or why not. Present with `include=signalbox_status`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<Box<crate::WorkspaceStatus>>,
    /// The details behind that status, which come with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conditions: Option<Box<crate::WorkspaceConditions>>,
}

/// The source of a workspace's Terraform configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum WorkspaceSource {
    /// A git repository.
    Git {
        /// The repository URL, without credentials.
        url: String,
        /// A branch, tag or commit.
        r#ref: String,
    },
    /// A directory on the daemon's host.
    Directory {
        /// The absolute path.
        path: String,
    },
    /// A source type unknown to this release.
    #[serde(other)]
    #[schemars(skip)]
    Other,
}

/// Workspace counts.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceCounts {
    /// The number of workspaces that the caller can see.
    pub total: u64,
    /// Counts by the status of the current run. Workspaces without runs are omitted.
    pub by_run_status: BTreeMap<Text, u64>,
    /// How many of the pending runs are held by a failure in another workspace.
    pub held: u64,
    /// How many workspaces have a pause, a failure or a run that needs a person.
    pub needs_attention: u64,
    /// How many others have an unfinished run.
    pub in_progress: u64,
}

/// The relationships of a workspace.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct WorkspaceRelationships {
    /// The workspace's organization.
    pub organization: Relationship,
    /// The run that holds the workspace lock, or else the latest finished run.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub current_run: Relationship,
    /// The latest run of any kind. Omitted in list responses.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub latest_run: Relationship,
    /// The result of the last drift check.
    pub current_assessment_result: Relationship,
    /// The workspaces whose runs may read this workspace's state.
    pub remote_state_consumers: Relationship,
    /// The tags.
    pub tag_bindings: Relationship,
    /// The current state.
    pub current_state_version: Relationship,
    /// The upload that the next run will use or, if the workspace has a source, the current run's configuration.
    pub current_configuration_version: Relationship,
    /// The user or run that holds the lock.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub locked_by: Relationship,
    /// The outputs of the current state.
    pub outputs: Relationship,
    /// The workspace's project.
    pub project: Relationship,
    /// The agent pool, if the execution mode is `agent`.
    pub agent_pool: Relationship,
    /// The SSH key that Git authenticates with.
    pub ssh_key: Relationship,
    /// Always `null`: workspace READMEs are not supported.
    pub readme: Relationship,
    /// The variables, if the caller may read them. Omitted in list responses.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub vars: Relationship,
    /// The workspace's own and inherited tags, if requested with `include`.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub effective_tag_bindings: Relationship,
}

impl Relationships for WorkspaceRelationships {}
