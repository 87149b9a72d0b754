//! The result of an import. Its serialized form is the output of `--json`.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::options::Mode;

/// The result of an import or a preview.
#[derive(Debug, Serialize)]
pub struct Report {
    /// The mode in which the import ran.
    pub mode: Mode,
    /// The number of selected objects of each type.
    pub counts: BTreeMap<&'static str, usize>,
    /// The selected workspaces, by name.
    pub workspaces: Vec<WorkspaceReport>,
    /// Everything that was not copied, or needs attention.
    pub findings: Vec<Finding>,
}

impl Report {
    /// Returns whether every phase of the selected mode succeeded.
    pub fn is_success(&self) -> bool {
        let has_errors = self.findings.iter().any(|finding| finding.kind == Kind::Error);
        match self.mode {
            Mode::Preview => true,
            Mode::Settings => !has_errors,
            Mode::State => !has_errors && self.workspaces.iter().all(|one| one.status == Status::Moved),
        }
    }
}

/// The import result for one workspace.
#[derive(Debug, Serialize)]
pub struct WorkspaceReport {
    /// The workspace's name in the source.
    pub name: String,
    /// The workspace's migration status.
    pub status: Status,
    /// The state that this invocation verified.
    pub state: Option<StateSummary>,
}

/// A workspace's migration status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// Signalbox has no copy.
    New,
    /// Signalbox has a locked copy.
    Prepared,
    /// Signalbox has the state, and accepts runs.
    Moved,
}

/// A state that is identical in both servers.
#[derive(Debug, Serialize)]
pub struct StateSummary {
    /// The state's serial.
    pub serial: u64,
    /// The state's lineage.
    pub lineage: String,
    /// The SHA-256 of the state file.
    pub sha256: String,
}

/// The type of a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A step failed. This cannot be ignored.
    Error,
    /// A sensitive value cannot be read from the source.
    Secret,
    /// The source hides a list, which may or may not be empty.
    Unreadable,
    /// Signalbox differs from the source.
    Different,
    /// The import cannot copy the object.
    NotCopied,
}

/// A problem or difference that needs the user's attention.
#[derive(Debug, Serialize)]
pub struct Finding {
    /// The finding's category.
    pub kind: Kind,
    /// The path of the object, such as `workspaces/app/variables/password`.
    pub id: String,
    /// A description of the problem and its fix.
    pub message: String,
    /// The workspaces whose cutover is blocked until the finding is resolved or ignored.
    pub holds: BTreeSet<String>,
}

impl Finding {
    pub(crate) fn new(kind: Kind, id: impl Into<String>, message: impl Into<String>) -> Self {
        Self { kind, id: id.into(), message: message.into(), holds: BTreeSet::new() }
    }

    pub(crate) fn failed(workspace: &str, message: impl Into<String>) -> Self {
        Self::new(Kind::Error, format!("workspaces/{workspace}"), message).holding(&[workspace])
    }

    pub(crate) fn holding(self, workspaces: &[&str]) -> Self {
        Self { holds: workspaces.iter().map(|name| (*name).to_owned()).collect(), ..self }
    }
}
