//! What the user must know about a proposal.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A remark about a file or directory.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub struct Note {
    /// Relative to the searched directory, except for state files.
    pub path: PathBuf,
    /// The problem, then the fix. It quotes no variable values, which may be secret.
    pub text: String,
}

/// The remarks of a proposal, in the order of their paths.
#[derive(Debug, Default)]
pub struct Notes {
    /// Files and directories that no workspace uses.
    pub left_out: BTreeSet<Note>,
    /// Assumptions that the files do not prove, and obstacles to a first run.
    pub to_check: BTreeSet<Note>,
    /// Settings of other tools that the config file does not reproduce.
    pub not_translated: BTreeSet<Note>,
}

impl Notes {
    pub(crate) fn leave_out(&mut self, path: &Path, text: impl Into<String>) {
        self.left_out.insert(Note { path: path.into(), text: text.into() });
    }

    pub(crate) fn check(&mut self, path: &Path, text: impl Into<String>) {
        self.to_check.insert(Note { path: path.into(), text: text.into() });
    }

    pub(crate) fn untranslated(&mut self, path: &Path, text: impl Into<String>) {
        self.not_translated.insert(Note { path: path.into(), text: text.into() });
    }
}
