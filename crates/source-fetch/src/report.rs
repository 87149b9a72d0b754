//! The report file that describes a fetched configuration.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// The result of a fetch. It is written last, so its presence marks success.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchReport {
    /// [`FORMAT`](crate::FORMAT) of the writer.
    pub format: u32,
    /// The absolute path of the directory in which Terraform runs.
    pub root: PathBuf,
    /// The commit, for a git source.
    pub commit: Option<Commit>,
    /// The archive's digest, if an archive was requested and is not a list of parts.
    pub digest: Option<Digest>,
    /// Where the workspace's state is stored.
    pub state: DetectedStorage,
    /// The local state file, if Signalbox stores the state.
    #[serde(default)]
    pub state_file: Option<PathBuf>,
    /// The branch or tag that a git source named.
    #[serde(default)]
    pub git_ref: Option<GitRef>,
    /// The variables that the root module declares.
    #[serde(default, skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub variables: std::collections::BTreeMap<String, crate::variables::Declaration>,
    /// The variables that the workspace's `var_files` set.
    #[serde(default, skip_serializing_if = "std::collections::BTreeSet::is_empty")]
    pub in_var_files: std::collections::BTreeSet<String>,
    /// Present if the working directory is a Terragrunt unit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<Unit>,
}

impl FetchReport {
    /// Whether `root`, `state` and `variables` describe the root module, which for a unit exists only after Terragrunt
    /// has run.
    pub fn is_complete(&self) -> bool {
        self.unit.as_ref().is_none_or(|unit| unit.is_inspected)
    }
}

/// The request fields that [`inspect_unit`](crate::inspect_unit) needs, possibly on another machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unit {
    pub(crate) workspace: String,
    pub(crate) has_state: bool,
    pub(crate) kept: Option<DetectedStorage>,
    pub(crate) allow_new_state: bool,
    pub(crate) is_inspected: bool,
}

/// The resolved `ref` of a git source.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GitRef {
    /// A branch, by its short name.
    Branch(String),
    /// A tag, by its short name.
    Tag(String),
}

/// A commit of a git repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commit {
    /// The full hash, in lowercase hexadecimal.
    pub sha: String,
    /// The commit message, truncated if long; `None` if empty.
    #[serde(alias = "subject")]
    pub message: Option<String>,
    /// The author's name.
    #[serde(default)]
    pub author: Option<String>,
}

impl Commit {
    /// The first line of the commit message.
    pub fn subject(&self) -> Option<&str> {
        self.message.as_ref()?.lines().next()
    }
}

/// The checksum and size of a configuration's archive, which is reproducible.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    /// SHA-256 in lower-case hexadecimal.
    pub sha256: String,
    /// The size in bytes.
    pub size: u64,
}

/// Where a workspace's state is stored, as determined by its configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "by", rename_all = "snake_case")]
pub enum DetectedStorage {
    /// In Signalbox. Terraform uses [`FetchReport::state_file`], which is collected after every apply.
    #[serde(rename = "daemon")]
    ByDaemon,
    /// In the configuration's own backend, which Signalbox does not manage.
    #[serde(rename = "backend")]
    ByBackend {
        /// The backend type, such as `s3`.
        kind: String,
    },
}
