//! The search across workspaces.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The result of a search across workspaces.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct SearchResult {
    /// The workspaces with matches, sorted by name.
    pub workspaces: Vec<SearchMatch>,
    /// The names of the workspaces whose newest state or run has not been indexed.
    pub unindexed: Vec<String>,
}

/// The matches in one workspace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct SearchMatch {
    /// The workspace's name.
    pub workspace: String,
    /// The first matches: lines that start with `engine`, `provider` or `module`, and then resource addresses.
    pub matches: Vec<String>,
    /// The index of the first resource address among them.
    #[serde(default)]
    pub first_resource: usize,
    /// The total number of matches.
    pub count: usize,
}
