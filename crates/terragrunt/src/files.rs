//! Access to a repository's files.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::path;

/// The names of a unit's configuration, in Terragrunt's order of preference.
pub const UNIT_FILES: [&str; 2] = ["terragrunt.hcl.json", "terragrunt.hcl"];
/// The name of a file from which Terragrunt generates units.
pub const STACK_FILE: &str = "terragrunt.stack.hcl";
/// The file that Terragrunt merges over the unit beside it.
pub(crate) const AUTOINCLUDE_FILE: &str = "terragrunt.autoinclude.hcl";
/// The file whose blocks Terragrunt adds to the stack beside it.
pub(crate) const STACK_AUTOINCLUDE_FILE: &str = "terragrunt.autoinclude.stack.hcl";
/// The maximum size of a file that is evaluated.
pub const MAX_FILE_BYTES: usize = 1 << 20;

/// The type of a file system entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entry {
    /// A regular file.
    File,
    /// A directory.
    Directory,
}

/// A repository. Paths start at its root, which is `""`. Both methods follow symbolic links that stay inside it.
pub trait Files {
    /// Returns the type of `path`, or `None` if it does not exist.
    fn entry(&self, path: &str) -> Option<Entry>;

    /// A file's text. `None` if it is unavailable, not UTF-8, or larger than [`MAX_FILE_BYTES`].
    fn read(&self, path: &str) -> Option<Cow<'_, str>>;
}

/// An in-memory repository that maps paths to file contents.
impl Files for BTreeMap<&str, &str> {
    fn entry(&self, path: &str) -> Option<Entry> {
        if self.contains_key(path) {
            return Some(Entry::File);
        }
        self.keys().any(|file| path::contains(path, file)).then_some(Entry::Directory)
    }

    fn read(&self, path: &str) -> Option<Cow<'_, str>> {
        self.get(path).map(|text| Cow::Borrowed(*text))
    }
}
