//! What was taken: the contents of the report file.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// Written when everything is in its place; where it is missing, nothing was taken.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TakeReport {
    /// [`FORMAT`](crate::FORMAT) of the writer.
    pub format: u32,
    /// Where terraform runs: absolute, `work` or the working directory in it.
    pub root: PathBuf,
    /// The commit, for a git source.
    pub commit: Option<Commit>,
    /// The archive, if the request asked for one.
    pub digest: Option<Digest>,
    /// Who keeps the state of the workspace.
    pub state: StateKept,
    /// Where terraform reads and writes the state, if signalbox keeps it.
    #[serde(default)]
    pub state_file: Option<PathBuf>,
    /// The branch or tag that a git source named.
    #[serde(default)]
    pub git_ref: Option<GitRef>,
    /// The variables that the root module declares.
    #[serde(default, skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub variables: std::collections::BTreeMap<String, crate::variables::Declaration>,
    /// Present if the working directory is a Terragrunt unit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<Unit>,
}

impl TakeReport {
    /// Whether `root`, `state` and `variables` describe the root module. That of a unit exists only once Terragrunt has run.
    pub fn is_complete(&self) -> bool {
        self.unit.as_ref().is_none_or(|unit| unit.is_inspected)
    }
}

/// What [`inspect_unit`](crate::inspect_unit) needs from the request, possibly on another machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unit {
    pub(crate) workspace: String,
    pub(crate) has_state: bool,
    pub(crate) kept: Option<StateKept>,
    pub(crate) allow_new_state: bool,
    pub(crate) is_inspected: bool,
}

/// What the `ref` of a git source resolved to.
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
    /// Its full name, in lower-case hexadecimal.
    pub sha: String,
    /// Its message, or the beginning of a long one; none if that is empty.
    #[serde(alias = "subject")]
    pub message: Option<String>,
    /// The name of its author.
    #[serde(default)]
    pub author: Option<String>,
}

impl Commit {
    /// The first line of its message.
    pub fn subject(&self) -> Option<&str> {
        self.message.as_ref()?.lines().next()
    }
}

/// What identifies the archive. Equal configurations give equal archives.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    /// SHA-256 in lower-case hexadecimal.
    pub sha256: String,
    /// Bytes.
    pub size: u64,
}

/// Who keeps the state of a workspace, which its configuration decides.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "by", rename_all = "snake_case")]
pub enum StateKept {
    /// Signalbox. Terraform reads and writes [`TakeReport::state_file`], from where it is taken back after every apply.
    #[serde(rename = "daemon")]
    ByDaemon,
    /// The backend that the configuration names; signalbox leaves it alone.
    #[serde(rename = "backend")]
    ByBackend {
        /// The label of the `backend` block, as `s3`.
        kind: String,
    },
}
