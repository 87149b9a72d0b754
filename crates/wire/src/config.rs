//! The state of the daemon's config file, for owners.

use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Which config file the daemon uses, and whether its last reload was rejected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ConfigStatus {
    /// The absolute path of the main file.
    pub file: String,
    /// Set while the daemon uses an older configuration than the one in its files.
    pub rejected_reload: Option<RejectedReload>,
}

/// A reload that changed nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RejectedReload {
    /// When it was rejected.
    pub at: Timestamp,
    /// The first errors, one line each, without secret values.
    pub errors: Vec<String>,
    /// How many errors there are in total.
    pub error_count: usize,
}

/// What to compare with the running configuration.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct ConfigDiffRequest {
    /// The settings of each block, as `signalbox config diff FILE` flattens them. Without it, the daemon reads its own files.
    #[serde(default)]
    pub candidate: Option<BTreeMap<String, BTreeMap<String, String>>>,
}

/// What a reload would change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ConfigDiff {
    /// Why the reload would be rejected, one line each. If there are any, there are no changes.
    pub errors: Vec<String>,
    /// The blocks that differ, sorted by address.
    pub changes: Vec<ConfigBlockChange>,
}

/// What a reload would change, with its effects on stored workspaces.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct ConfigPreview {
    /// The changes of settings.
    #[serde(flatten)]
    pub diff: ConfigDiff,
    /// The renames, adoptions, removals and conflicts.
    #[serde(default)]
    pub workspaces: Vec<WorkspaceEffect>,
}

impl ConfigPreview {
    /// The preview of a reload that would be rejected.
    pub fn rejected(errors: Vec<String>) -> Self {
        Self { diff: ConfigDiff { errors, changes: Vec::new() }, workspaces: Vec::new() }
    }
}

/// What a reload would do to a stored workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub struct WorkspaceEffect {
    /// Its name after the reload.
    pub name: String,
    /// What happens to it.
    pub action: WorkspaceEffectKind,
    /// The same as a sentence.
    pub message: String,
    /// Its previous name, for a rename.
    pub renamed_from: Option<String>,
    /// The resources that it leaves behind or returns with; null for other actions, or if the number is unknown.
    pub resource_count: Option<usize>,
}

impl WorkspaceEffect {
    /// An effect without a previous name or a resource count.
    pub const fn new(name: String, action: WorkspaceEffectKind, message: String) -> Self {
        Self { name, action, message, renamed_from: None, resource_count: None }
    }
}

/// What happens to a stored workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum WorkspaceEffectKind {
    /// It gets another name.
    Rename,
    /// Its `renamed_from` has nothing to move.
    SkipRename,
    /// The config file takes it over from the API.
    Adopt,
    /// Its block is removed.
    Remove,
    /// Its block returns, and inherits its resources.
    Restore,
    /// A conflict holds its runs.
    Hold,
    /// An action that this release does not know.
    #[serde(other)]
    #[schemars(skip)]
    Other,
}

/// A workspace whose runs are held, or that was removed from the config file and still has resources.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub struct WorkspaceNotice {
    /// The workspace's ID.
    pub id: String,
    /// Its name.
    pub name: String,
    /// Whether its runs are held. Otherwise it was removed.
    pub held: bool,
    /// The number of resources of a removed workspace, if it is known.
    pub resource_count: Option<usize>,
    /// The problem and the fix.
    pub message: String,
}

impl WorkspaceNotice {
    /// `held` or `removed`.
    pub const fn label(&self) -> &'static str {
        if self.held { "held" } else { "removed" }
    }
}

/// What happens to a block or a setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ConfigAction {
    /// It is new.
    Add,
    /// It gets another value.
    Change,
    /// It disappears.
    Remove,
}

/// A block that differs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ConfigBlockChange {
    /// Its type and name, such as `workspace.network`.
    pub address: String,
    /// What happens to it.
    pub action: ConfigAction,
    /// The settings that differ. Empty if the block is removed.
    pub settings: Vec<ConfigSettingChange>,
}

/// A setting that differs. The values of secrets and variables are never included.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ConfigSettingChange {
    /// Its name, such as `auto_apply` or `variables.region`.
    pub name: String,
    /// What happens to it.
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
    /// Where it is defined, such as `signalbox.hcl:12`.
    pub defined_at: String,
}
