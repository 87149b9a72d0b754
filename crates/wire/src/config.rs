//! Config file status and reload previews, visible to owners.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;

/// Which config file the daemon uses, and whether its last reload was rejected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ConfigStatus {
    /// The absolute path of the main file.
    pub file: String,
    /// Set while the daemon uses an older configuration than the one in its files.
    pub rejected_reload: Option<RejectedReload>,
}

/// The state of a `workspace` block with `discover`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct DiscoveryStatus {
    /// The block's label.
    pub block: String,
    /// The repository's `owner/name` or URL.
    pub repository: String,
    /// The last commit that was searched.
    pub commit: Option<String>,
    /// The number of workspaces on the branch.
    pub workspaces: usize,
    /// Why the workspaces may be outdated.
    pub error: Option<String>,
    /// The root modules that have no workspace, each as `DIRECTORY: REASON`.
    pub conflicts: Vec<String>,
    /// The repository's settings that have no effect, in the same form.
    pub ignored: Vec<String>,
}

impl DiscoveryStatus {
    /// The error or the first conflict, if there is one.
    pub fn problem(&self) -> Option<&str> {
        self.error.as_ref().or(self.conflicts.first()).map(String::as_str)
    }
}

/// A rejected reload, which left the running configuration unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RejectedReload {
    /// When the reload was rejected.
    #[schemars(with = "DateTime")]
    pub at: Timestamp,
    /// The first errors, one line each, without secret values.
    pub errors: Vec<String>,
    /// The total number of errors.
    pub error_count: usize,
}

/// A candidate configuration to compare with the running one.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct ConfigDiffRequest {
    /// The files and variables that `signalbox config diff FILE` has read, in a form that can change with each release. Without it,
    /// the daemon reads its own files.
    #[serde(default)]
    pub candidate: Option<serde_json::Value>,
}

/// The changes that a reload would make.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ConfigDiff {
    /// Why the reload would be rejected, one line each. If there are any, there are no changes.
    pub errors: Vec<String>,
    /// The blocks that differ, sorted by address.
    pub changes: Vec<ConfigBlockChange>,
}

/// The changes that a reload would make, with their effects on stored workspaces.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigPreview {
    /// The changed settings.
    #[serde(flatten)]
    pub diff: ConfigDiff,
    /// The effects on workspaces and their waiting plans.
    pub workspaces: Vec<WorkspaceEffect>,
    /// What could not be checked, and the root modules that would get no workspace.
    #[serde(default)]
    pub warnings: Vec<String>,
}

impl ConfigPreview {
    /// The preview of a reload that would be rejected.
    pub fn rejected(errors: Vec<String>) -> Self {
        Self { diff: ConfigDiff { errors, changes: Vec::new() }, ..Self::default() }
    }
}

/// The effect of a reload on a stored workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceEffect {
    /// The workspace's name after the reload.
    pub name: String,
    /// The kind of effect.
    pub action: WorkspaceEffectKind,
    /// A human-readable description of the effect.
    pub message: String,
    /// The previous name, for a rename.
    pub renamed_from: Option<String>,
    /// The number of resources in a removed or restored workspace; `null` for other actions, or if unknown.
    pub resource_count: Option<usize>,
    /// The ID of the run whose apply starts, for `start-apply`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
}

impl WorkspaceEffect {
    /// An effect without a previous name, a resource count or a run.
    pub const fn new(name: String, action: WorkspaceEffectKind, message: String) -> Self {
        Self { name, action, message, renamed_from: None, resource_count: None, run: None }
    }
}

/// The kind of effect that a reload has on a stored workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum WorkspaceEffectKind {
    /// The workspace is renamed.
    Rename,
    /// `renamed_from` matches no workspace to rename.
    SkipRename,
    /// The config file adopts an API-managed workspace.
    Adopt,
    /// The workspace's block is removed.
    Remove,
    /// A removed workspace is restored with its resources.
    Restore,
    /// A conflict blocks the workspace's runs.
    Hold,
    /// The workspace's next plan with changes needs confirmation.
    Confirm,
    /// A block with `discover` gives a root module this workspace.
    Discover,
    /// An approval rule or a freeze no longer covers the workspace.
    LeaveControl,
    /// A waiting plan is applied, because no rule or freeze blocks it any longer.
    StartApply,
    /// An action that this release does not know.
    #[serde(other)]
    #[schemars(skip)]
    Other,
}

/// A workspace whose runs a conflict blocks, or that was removed from the config file and still has resources.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceNotice {
    /// The workspace's ID.
    pub id: String,
    /// The name.
    pub name: String,
    /// True if a conflict in the config file blocks the workspace's runs; false if it was removed.
    pub held: bool,
    /// The number of resources of a removed workspace, if it is known.
    pub resource_count: Option<usize>,
    /// The problem and the fix.
    pub message: String,
}

impl WorkspaceNotice {
    /// `blocked` or `removed`.
    pub const fn label(&self) -> &'static str {
        if self.held { "blocked" } else { "removed" }
    }
}

/// The kind of change to a block or setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ConfigAction {
    /// The block or setting is added.
    Add,
    /// The block or setting is modified.
    Change,
    /// The block or setting is removed.
    Remove,
}

/// A block that differs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ConfigBlockChange {
    /// The type and name, such as `workspace.network`.
    pub address: String,
    /// The kind of change.
    pub action: ConfigAction,
    /// The settings that differ. Empty if the block is removed.
    pub settings: Vec<ConfigSettingChange>,
}

/// A setting that differs. The values of secrets and variables are never included.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ConfigSettingChange {
    /// The name, such as `auto_apply` or `variables.region`.
    pub name: String,
    /// The kind of change.
    pub action: ConfigAction,
    /// The old value as JSON text; null if there is none or it is hidden.
    pub before: Option<String>,
    /// The new value as JSON text; null if there is none or it is hidden.
    pub after: Option<String>,
    /// Whether the change takes effect only after a restart.
    pub needs_restart: bool,
}

/// Marks an object that the config file manages. The API cannot change it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct FileDefinition {
    /// The location in the config file, such as `signalbox.hcl:12`.
    pub defined_at: String,
}
