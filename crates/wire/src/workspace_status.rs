//! A workspace's status.

use jiff::Timestamp;
pub use lifecycle::status::Summary as StatusSummary;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Whether a workspace is up to date, or why not.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct WorkspaceStatus {
    /// The workspace's ID.
    pub workspace: String,
    /// The status in a word.
    #[serde(rename = "currency")]
    pub summary: StatusSummary,
    /// A few words that follow its label, such as `with its branch`.
    pub remark: String,
    /// The ID of the run that shows it.
    pub run: Option<String>,
    /// Whether something stays wrong until a person acts.
    pub needs_attention: bool,
    /// What a list shows after the workspace's name, such as `undone by bob`.
    pub labels: Vec<String>,
    /// Its flags, newest first. While it has any, its plans wait for a person.
    pub flags: Vec<WorkspaceFlag>,
}

/// Something unusual that has happened in a workspace, and that no plan has settled.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct WorkspaceFlag {
    /// The code of the wait reason that it gives a plan.
    pub code: String,
    /// What has happened.
    pub message: String,
    /// What to do about it.
    pub advice: String,
    /// Who did it.
    pub by: String,
    /// When.
    pub at: Timestamp,
    /// The ID of the run that it concerns.
    pub run: Option<String>,
}
