//! Plans of the edits in a user's working tree (docs/guides/plan-your-edits.md).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Asks which commits of a clone the daemon has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CommitQuery {
    /// The URLs of the clone's remotes, without credentials.
    pub remotes: Vec<String>,
    /// Full hashes, at most 5,000.
    pub commits: Vec<String>,
}

impl CommitQuery {
    /// The maximum number of commits per request.
    pub const MAX_COMMITS: usize = 5000;
}

/// The commits that the daemon has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KnownCommits {
    /// In the order of the query.
    pub commits: Vec<String>,
}

/// Asks for plans of a working tree.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct WorkingTreePlan {
    /// The URLs of the clone's remotes, without credentials.
    pub remotes: Vec<String>,
    /// The newest commits of its history that the daemon has. It has several only after a merge that is not pushed.
    pub parents: Vec<String>,
    /// The branch that the clone's own tracks, or else its name. Without names, the workspaces that follow it are selected, if any do.
    pub branch: Option<String>,
    /// The files that differ from the first parent: at most 5,000, with 8 MiB in all.
    pub files: Vec<EditedFile>,
    /// Names, or patterns with `*`. If there are none, the workspaces that the edits affect are planned.
    pub workspaces: Vec<String>,
    /// Rehearses a provider upgrade. Workspaces that are known not to use the providers are left out, and without names, all others
    /// are planned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<lifecycle::upgrade::Upgrade>,
    /// Rehearses a version or constraint of the engine. Without names, all workspaces are planned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub terraform_version: Option<String>,
    /// Whether to generate configuration for imports. Only one workspace may be selected.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub generate_configuration: bool,
}

impl WorkingTreePlan {
    /// The maximum number of files.
    pub const MAX_FILES: usize = 5000;
    /// The maximum size of their contents.
    pub const MAX_BYTES: u64 = 8 << 20;
}

/// A file that was added, changed or deleted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EditedFile {
    /// Its path in the repository.
    pub path: String,
    /// What it is now, or `null` if it was deleted.
    pub now: Option<FileContent>,
}

/// A file as git would commit it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FileContent {
    /// Its type.
    pub mode: FileMode,
    /// Its bytes, or the target of a link.
    pub base64: String,
}

/// The type of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FileMode {
    /// An ordinary file.
    Plain,
    /// An executable file.
    Executable,
    /// A symbolic link.
    Link,
}

/// The plans of a working tree, limited to the workspaces that the caller can see.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct QueuedPlans {
    /// The ID of their change, unless there are none.
    pub change: Option<String>,
    /// The number of files that a merge would change.
    pub changed_files: usize,
    /// The plans, by workspace name.
    pub plans: Vec<QueuedPlan>,
    /// The selected workspaces that got no plan.
    pub skipped: Vec<SkippedWorkspace>,
    /// Remarks, such as on a new root module.
    pub notes: Vec<String>,
}

/// One plan of a working tree.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QueuedPlan {
    /// The workspace's name.
    pub workspace: String,
    /// The run's ID.
    pub run: String,
    /// The path of its root module in the repository.
    pub directory: String,
    /// Why the workspace was selected.
    pub reason: String,
}

/// A selected workspace that got no plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct SkippedWorkspace {
    /// Its name.
    pub workspace: String,
    /// Why.
    pub reason: String,
    /// Whether its plan was refused, as opposed to left out.
    pub is_error: bool,
}
