//! A run, as far as pauses depend on it.

use crate::id::{ChangeId, RunId};
use crate::revision::Provenance;

/// What a run's apply does.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub enum Purpose {
    /// It applies the run's code.
    #[default]
    Code,
    /// It destroys resources.
    Destroy,
    /// It only refreshes the state.
    Refresh,
    /// It takes back this run.
    Undo(RunId),
    /// It edits the state with this command.
    Repair(String),
}

/// A run that can be applied.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct RunProfile {
    /// Its ID.
    pub id: Option<RunId>,
    /// Its change.
    pub change: Option<ChangeId>,
    /// The start of its message.
    pub title: String,
    /// Who queued it.
    pub creator: String,
    /// Whether that user could apply then.
    pub creator_may_apply: bool,
    /// What its apply does.
    pub purpose: Purpose,
    /// Where its code came from.
    pub provenance: Provenance,
    /// Whether a newer commit had changed the workspace before it took effect.
    pub has_newer_commit: bool,
    /// Whether it targets, excludes or replaces resources, or has not refreshed them all.
    pub has_options: bool,
    /// The names of its own variables.
    pub variables: Vec<String>,
}

impl RunProfile {
    /// Whether it plans the whole current source, without options. No other run can end a pause.
    pub fn is_plain(&self) -> bool {
        self.purpose == Purpose::Code
            && self.provenance == Provenance::Current
            && !self.has_newer_commit
            && !self.has_options
            && self.variables.is_empty()
    }
}
