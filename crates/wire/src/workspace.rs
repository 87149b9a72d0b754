//! Workspaces.

use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{Attributes, Relationship, Relationships, Resource, Text};

/// A workspace.
pub type Workspace = Resource<WorkspaceAttributes>;

impl Attributes for WorkspaceAttributes {
    const TYPE: &'static str = "workspaces";
    type Relationships = WorkspaceRelationships;
}

/// What a workspace is like.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceAttributes {
    /// Unique in its organization.
    pub name: String,
    /// For people.
    pub description: Option<String>,
    /// Always `default`.
    pub environment: Text,
    /// Where its runs are carried out: `remote` for here, `local` for where people call terraform.
    pub execution_mode: Text,
    /// Whether the execution mode is `remote`.
    pub operations: bool,
    /// Whether a run is applied without a person, where that is possible at all.
    pub auto_apply: bool,
    /// The same for runs that another workspace queued.
    pub auto_apply_run_trigger: bool,
    /// Whether a run may destroy everything.
    pub allow_destroy_plan: bool,
    /// Whether it is checked for drift.
    pub assessments_enabled: bool,
    /// Always `null`.
    pub auto_destroy_at: Option<Timestamp>,
    /// Always `null`: nothing is destroyed by itself.
    pub auto_destroy_activity_duration: Option<String>,
    /// Always false.
    pub inherits_project_auto_destroy: bool,
    /// When its last drift check ended.
    pub last_assessment_result_at: Option<Timestamp>,
    /// With a `vcs-repo`: whether only changes of its trigger paths start runs.
    pub file_triggers_enabled: bool,
    /// Whether every workspace of the organization may read its state.
    pub global_remote_state: bool,
    /// Whether every workspace of its project may read its state.
    pub project_remote_state: bool,
    /// By a person, or by the run that holds it.
    pub locked: bool,
    /// A person's words.
    pub locked_reason: String,
    /// With a `vcs-repo`: whether pushes start runs before the first manual run.
    pub queue_all_runs: bool,
    /// With a `vcs-repo`: whether pull requests are planned.
    pub speculative_enabled: bool,
    /// Stored without effect: logs are always plain text.
    pub structured_run_output_enabled: bool,
    /// The version or constraint that was set through the API, or else the version in use.
    pub terraform_version: String,
    /// Directories that are trigger paths, in addition to the derived ones.
    pub trigger_prefixes: Vec<String>,
    /// The same as globs.
    pub trigger_patterns: Vec<String>,
    /// Its tag names, without its tag bindings.
    pub tag_names: Vec<String>,
    /// Its repository. `null` for a workspace of the config file, because terraform refuses to apply in one that has it.
    pub vcs_repo: Option<Value>,
    /// That repository's `owner/name`.
    pub vcs_repo_identifier: Option<String>,
    /// The folder of its source in which terraform runs; empty for its root.
    pub working_directory: String,
    /// Always `tfe-api`. Where the configuration comes from stands in `signalbox.source`.
    pub source: Text,
    /// What made it, in its own words.
    pub source_name: Option<String>,
    /// Where that is.
    pub source_url: Option<String>,
    /// Which settings are its own.
    pub setting_overwrites: SettingOverwrites,
    /// When it was made, or first seen in the config file.
    pub created_at: Timestamp,
    /// When its own record last changed.
    pub updated_at: Timestamp,
    /// When something last happened to it.
    pub latest_change_at: Timestamp,
    /// How its runs went, where it is read by itself.
    #[serde(flatten)]
    pub measures: WorkspaceMeasures,
    /// How its runs invoke the engine.
    #[serde(flatten)]
    pub commands: CommandSettings,
    /// What could be done with it.
    pub actions: WorkspaceActions,
    /// What the reader may do with it.
    pub permissions: WorkspacePermissions,
    /// What this daemon says beyond the Terraform Enterprise API.
    pub signalbox: WorkspaceExtension,
}

/// How the runs of a workspace invoke the engine.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct CommandSettings {
    /// `terraform` or `tofu`.
    pub engine: String,
    /// Variable files, relative to the working directory. Later files win.
    pub var_files: Vec<String>,
    /// Backend configuration files, relative to the working directory. Later files win.
    pub backend_config_files: Vec<String>,
    /// Backend arguments, which override the files. Reading them takes the permission to read variables.
    pub backend_config: Option<BTreeMap<String, Value>>,
    /// Secret backend arguments. Each value reads as `null`, and writing `null` keeps it.
    pub sensitive_backend_config: Option<BTreeMap<String, Value>>,
    /// The Terraform CLI workspace, which is the value of `terraform.workspace`.
    pub terraform_workspace: Option<String>,
    /// `-parallelism` for plan and apply, from 1 to 256.
    pub parallelism: Option<u64>,
    /// `-lock-timeout` for plan and apply, such as `30s`.
    pub lock_timeout: Option<String>,
}

/// How the newest runs of a workspace went: those of the last 30 days, and 100 at most. `null` in lists.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct WorkspaceMeasures {
    /// How many they are.
    pub workspace_kpis_runs_count: Option<u64>,
    /// How many of them errored.
    pub run_failures: Option<u64>,
    /// How many did not pass their policies.
    pub policy_check_failures: Option<u64>,
    /// Milliseconds of a plan on average.
    pub plan_duration_average: Option<u64>,
    /// Milliseconds of an apply on average.
    pub apply_duration_average: Option<u64>,
    /// What terraform manages by the current state; `null` for a very large one too.
    pub resource_count: Option<u64>,
}

/// Which settings are of one's own, and not those of the organization.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct SettingOverwrites {
    /// Whether it has an execution mode of its own.
    pub execution_mode: bool,
    /// The same, as clients expect it.
    pub agent_pool: bool,
}

/// What could be done with a workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceActions {
    /// Whether it can be deleted here: those of the config file can't.
    pub is_destroyable: bool,
}

/// What the reader may do with a workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspacePermissions {
    /// Change it; nobody may, if it is in the config file.
    pub can_update: bool,
    /// Delete it; nobody may, if it is in the config file.
    pub can_destroy: bool,
    /// Delete it although terraform still manages something by its state.
    pub can_force_delete: bool,
    /// Queue a run.
    pub can_queue_run: bool,
    /// Queue a run that is applied, and confirm.
    pub can_queue_apply: bool,
    /// Queue a run that destroys, and confirm.
    pub can_queue_destroy: bool,
    /// Read its runs.
    pub can_read_run: bool,
    /// Read its variables.
    pub can_read_variable: bool,
    /// Change its variables.
    pub can_update_variable: bool,
    /// Read its states.
    pub can_read_state_versions: bool,
    /// Read the outputs of its states.
    pub can_read_state_outputs: bool,
    /// Bring a state.
    pub can_create_state_versions: bool,
    /// Lock it.
    pub can_lock: bool,
    /// Release their own lock.
    pub can_unlock: bool,
    /// Release the lock of another.
    pub can_force_unlock: bool,
    /// Read its settings.
    pub can_read_settings: bool,
    /// Change its tags.
    pub can_manage_tags: bool,
    /// Attach run tasks to it.
    pub can_manage_run_tasks: bool,
    /// Always false.
    pub can_manage_assessments: bool,
    /// Always false.
    pub can_read_assessment_results: bool,
    /// Always false.
    pub can_manage_ephemeral_workspaces: bool,
}

/// What this daemon says of a workspace beyond the Terraform Enterprise API.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceExtension {
    /// Who kept the state of its last run: `signalbox`, or the backend of its configuration by its kind; `null` before that.
    pub state_kept_by: Option<String>,
    /// Where its terraform configuration comes from; `null` for one that was removed from the config file.
    pub source: Option<WorkspaceSource>,
    /// The version that its runs use; `latest` if that is not known.
    #[serde(default)]
    pub terraform_version_in_use: Option<String>,
    /// Why the version of its terraform is not known.
    pub terraform_version_unknown: Option<String>,
    /// When a person locked it.
    pub locked_at: Option<Timestamp>,
    /// When it was removed from the config file.
    pub removed_at: Option<Timestamp>,
    /// Where the config file has it: `signalbox.hcl:12`; `null` for one that was made through the API.
    #[serde(default)]
    pub defined_at: Option<String>,
    /// Its drift, if it is checked for drift.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drift: Option<crate::Drift>,
}

/// Where the terraform configuration of a workspace comes from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum WorkspaceSource {
    /// A git repository.
    Git {
        /// Its address, without user and password.
        url: String,
        /// A branch, tag or commit.
        r#ref: String,
    },
    /// A directory of the daemon's machine.
    Directory {
        /// Absolute.
        path: String,
    },
    /// One that this release does not know.
    #[serde(other)]
    #[schemars(skip)]
    Other,
}

/// How many workspaces there are.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceCounts {
    /// All that the reader may see.
    pub total: u64,
    /// By the status of the run that they show. Those that never had one are in none.
    pub by_run_status: BTreeMap<Text, u64>,
}

/// What a workspace is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct WorkspaceRelationships {
    /// The organization that it belongs to.
    pub organization: Relationship,
    /// The run that holds it, or else its newest final one.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub current_run: Relationship,
    /// Its newest run, of whatever kind. Left out of lists.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub latest_run: Relationship,
    /// The result of its last drift check.
    pub current_assessment_result: Relationship,
    /// The workspaces whose runs may read its state.
    pub remote_state_consumers: Relationship,
    /// Its tags.
    pub tag_bindings: Relationship,
    /// Its current state.
    pub current_state_version: Relationship,
    /// The upload that its next run would take; where it has a source, what its current run has taken.
    pub current_configuration_version: Relationship,
    /// The user that locked it, or else the run that holds it.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub locked_by: Relationship,
    /// The outputs of its current state.
    pub outputs: Relationship,
    /// The project that it is in.
    pub project: Relationship,
    /// Always nothing: there are no agents.
    pub agent_pool: Relationship,
    /// What git is let in with.
    pub ssh_key: Relationship,
    /// Always nothing.
    pub readme: Relationship,
    /// Its variables, for who may see them. Left out of lists.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub vars: Relationship,
    /// Its tags and those of its project, where they come along.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub effective_tag_bindings: Relationship,
}

impl Relationships for WorkspaceRelationships {}
