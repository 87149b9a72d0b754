//! Lists the files of a policy set.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use super::SetFile;
use crate::Diagnostic;

const MAX_DEPTH: usize = 32;
const MAX_FILES: usize = 10_000;

/// Lists the files under `set`, which is at `prefix` in `root`, with root-relative names. Also returns errors for
/// symlinks that escape the root, are broken, or point to special files.
pub(super) fn files(root: &Path, set: &Path, prefix: &str) -> (Vec<SetFile>, Vec<Diagnostic>) {
    let mut walk = Walk { root, set, linked: Vec::new(), files: Vec::new(), errors: Vec::new(), full: false };
    walk.folder(set, prefix, 0);
    (walk.files, walk.errors)
}

struct Walk<'a> {
    root: &'a Path,
    set: &'a Path,
    /// The symlink targets on the current path, for cycle detection.
    linked: Vec<PathBuf>,
    files: Vec<SetFile>,
    errors: Vec<Diagnostic>,
    full: bool,
}

impl Walk<'_> {
    /// Walks `folder`, which must be a canonical path.
    fn folder(&mut self, folder: &Path, prefix: &str, depth: usize) {
        if depth > MAX_DEPTH {
            self.errors.push(Diagnostic::of_file(prefix, format!("is more than {MAX_DEPTH} folders deep")));
            return;
        }
        let entries = match fs::read_dir(folder).and_then(Iterator::collect::<io::Result<Vec<_>>>) {
            Ok(entries) => entries,
            Err(e) => return self.errors.push(Diagnostic::of_file(prefix, format!("cannot be read: {e}"))),
        };
        for entry in entries {
            let name = entry.file_name();
            let name = name.to_string_lossy();
            if self.full {
                return;
            }
            if name.starts_with('.') {
                continue;
            }
            if self.files.len() >= MAX_FILES {
                self.full = true;
                self.errors.push(Diagnostic::of_file("", format!("the set has more than {MAX_FILES} files")));
                return;
            }
            let inside = if prefix.is_empty() { name.into_owned() } else { format!("{prefix}/{name}") };
            match entry.file_type() {
                Ok(kind) if kind.is_dir() => self.folder(&entry.path(), &inside, depth + 1),
                Ok(kind) if kind.is_file() => self.files.push(SetFile { name: inside, path: entry.path() }),
                Ok(kind) if kind.is_symlink() => self.symlink(folder, &entry.path(), inside, depth),
                Ok(_) => self.errors.push(
                    Diagnostic::of_file(inside, "is a device, a socket or a FIFO")
                        .help("keep only files in a policy set"),
                ),
                Err(e) => self.errors.push(Diagnostic::of_file(inside, format!("cannot be read: {e}"))),
            }
        }
    }

    /// Follows a symlink. A linked file is listed under the link's name.
    fn symlink(&mut self, folder: &Path, path: &Path, inside: String, depth: usize) {
        match fs::canonicalize(path) {
            Ok(target) if !target.starts_with(self.root) => self.errors.push(
                Diagnostic::of_file(inside, "is a symlink that leaves the policy set")
                    .help("put the file into the set"),
            ),
            Ok(target) if target.is_dir() => self.linked_folder(folder, target, inside, depth),
            Ok(target) if target.is_file() => self.files.push(SetFile { name: inside, path: target }),
            Ok(_) => {
                self.errors.push(Diagnostic::of_file(inside, "is a symlink to something that is not a file"))
            }
            Err(e) => self.errors.push(Diagnostic::of_file(inside, format!("is a broken symlink: {e}"))),
        }
    }

    /// Walks a symlinked directory so that its rules are not missed, unless the walk also reaches it directly.
    fn linked_folder(&mut self, folder: &Path, target: PathBuf, inside: String, depth: usize) {
        if self.is_walked_directly(&target) {
            return;
        }
        if folder.starts_with(&target) || self.linked.contains(&target) {
            let message = "is a symlink to a directory that contains it";
            self.errors
                .push(Diagnostic::of_file(inside, message).help("link only to the files that the set needs"));
            return;
        }
        self.linked.push(target.clone());
        self.folder(&target, &inside, depth + 1);
        self.linked.pop();
    }

    fn is_walked_directly(&self, target: &Path) -> bool {
        let is_hidden = |part: std::path::Component<'_>| part.as_os_str().to_string_lossy().starts_with('.');
        target.strip_prefix(self.set).is_ok_and(|within| !within.components().any(is_hidden))
    }
}
