//! Notes that accompany a proposal.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A note about a file or directory.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub struct Note {
    /// The path, relative to the searched directory unless it is a state file.
    pub path: PathBuf,
    /// The problem, then the fix. It quotes no variable values, which may be secret.
    pub text: String,
}

/// A proposal's notes, sorted by path.
#[derive(Debug, Default)]
pub struct Notes {
    /// Files and directories that no workspace uses.
    pub left_out: BTreeSet<Note>,
    /// Unverified assumptions, and problems to fix before the first run.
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
