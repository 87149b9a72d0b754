//! The search across workspaces.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The workspaces that hold or use something.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct SearchResult {
    /// Every workspace with a match, by name.
    pub workspaces: Vec<SearchMatch>,
    /// The names of the workspaces whose newest state or run has not been indexed.
    pub unindexed: Vec<String>,
}

/// The matches in one workspace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct SearchMatch {
    /// Its name.
    pub workspace: String,
    /// The first matches: lines that start with `engine`, `provider` or `module`, and then resource addresses.
    pub matches: Vec<String>,
    /// The number of all matches.
    pub count: usize,
}
