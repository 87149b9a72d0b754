//! The entries of a configuration's file tree.

use std::collections::BTreeMap;
use std::path::PathBuf;

/// A configuration's entries by relative path. Parents sort before their children.
pub(crate) type Entries = BTreeMap<PathBuf, Entry>;

/// A directory, file or symlink in a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Entry {
    Directory,
    File { mode: u32, size: u64 },
    Link { target: PathBuf },
}
