//! File access for a policy set, confined to its root directory.
//!
//! The set may be in a subdirectory of the root. Its manifest can then refer to other files under the root, such as
//! modules that several sets share.

mod decode;
mod walk;

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::atomic::{AtomicU64, Ordering},
};

pub(crate) use self::decode::decode;
use crate::{Diagnostic, LoadError};

const MAX_FILE_BYTES: u64 = 4 * 1024 * 1024;
/// The maximum total size of the files read. Parsed data takes many times as much memory.
const MAX_BYTES: u64 = 64 * 1024 * 1024;

/// A regular file of a policy set.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SetFile {
    /// The `/`-separated path, relative to the root directory.
    pub name: String,
    pub(super) path: PathBuf,
}

/// A policy set's root directory, and the set's non-hidden files.
#[derive(Debug)]
pub struct SetFolder {
    root: PathBuf,
    /// The set's subdirectory, without leading or trailing `/`. Empty for the root.
    policies: String,
    files: Vec<SetFile>,
    /// The number of bytes read so far.
    read: AtomicU64,
}

impl SetFolder {
    /// Lists the set in the subdirectory `policies` of `path` (empty for the root). Also returns errors for symlinks
    /// that escape the root, are broken, or point to special files.
    ///
    /// # Errors
    ///
    /// If `path` is not a readable directory.
    pub(super) fn open(path: &Path, policies: &str) -> Result<(Self, Vec<Diagnostic>), LoadError> {
        let root = fs::canonicalize(path)
            .and_then(|root| match root.is_dir() {
                true => Ok(root),
                false => Err(io::Error::new(io::ErrorKind::NotADirectory, "not a folder")),
            })
            .map_err(|e| {
                Diagnostic::of_file("", format!("cannot read the policy set {}: {e}", path.display()))
                    .help("give the path of a directory with a policies.hcl or a sentinel.hcl")
            })?;
        let policies = policies.trim_matches('/').to_owned();
        let (mut files, diagnostics) = walk::files(&root, &folder_of_set(&root, &policies)?, &policies);
        files.sort();
        Ok((Self { root, policies, files, read: AtomicU64::new(0) }, diagnostics))
    }

    /// Returns the canonical path of the root directory.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Returns the set's `/`-separated subdirectory. Empty for the root.
    pub fn policies(&self) -> &str {
        &self.policies
    }

    /// The files of the set, sorted by name.
    pub fn files(&self) -> &[SetFile] {
        &self.files
    }

    /// The hidden regular files of the set whose names are `wanted`, unless a symlink in the set leads to them.
    #[cfg(feature = "rego")]
    pub(crate) fn hidden_files(&self, wanted: fn(&str) -> bool) -> Result<Vec<SetFile>, Diagnostic> {
        let listed: std::collections::BTreeSet<&PathBuf> = self.files.iter().map(|file| &file.path).collect();
        let mut found = Vec::new();
        let mut pending = vec![self.name_in_set("")];
        while let Some(prefix) = pending.pop() {
            let unreadable = |error| Diagnostic::of_file(&prefix, format!("cannot be read: {error}"));
            let directory = fs::canonicalize(self.root.join(&prefix)).map_err(unreadable)?;
            for entry in fs::read_dir(directory).map_err(unreadable)? {
                let entry = entry.map_err(unreadable)?;
                let (own, kind) = (entry.file_name(), entry.file_type().map_err(unreadable)?);
                let own = own.to_string_lossy();
                let (name, path) = (format!("{prefix}{own}"), entry.path());
                // Git's own files and the resource forks that macOS adds to archives are not source files.
                if own == ".git" || own.starts_with("._") {
                    continue;
                }
                if kind.is_dir() {
                    pending.push(name + "/");
                } else if kind.is_file() && wanted(&name) && !listed.contains(&path) {
                    found.push(SetFile { name, path });
                }
            }
        }
        found.sort();
        Ok(found)
    }

    /// Converts a path relative to the set into one relative to the root directory.
    pub fn name_in_set(&self, name: &str) -> String {
        match self.policies.as_str() {
            "" => name.to_owned(),
            policies => format!("{policies}/{name}"),
        }
    }

    /// Reads the manifest, and returns its root-relative path and its text.
    ///
    /// # Errors
    ///
    /// If it is missing or cannot be read.
    pub fn manifest(&self, name: &str) -> Result<(String, String), Diagnostic> {
        let name = self.name_in_set(name);
        match self.file(&name) {
            Some(file) => Ok((name, self.read(&file)?)),
            None => Err(Diagnostic::of_file(name, "is missing")),
        }
    }

    /// Looks up a file by its root-relative path, which may be outside the set's subdirectory.
    pub fn file(&self, name: &str) -> Option<SetFile> {
        self.files.iter().find(|file| file.name == name).cloned().or_else(|| self.unlisted_file(name))
    }

    /// Looks up a file outside the set's subdirectory. These are not listed in advance, because the repository may be
    /// large.
    fn unlisted_file(&self, name: &str) -> Option<SetFile> {
        if name.split('/').any(|part| part.is_empty() || part.starts_with('.')) {
            return None;
        }
        let path = fs::canonicalize(self.root.join(name)).ok()?;
        let is_inside = path.starts_with(&self.root) && path.is_file();
        is_inside.then(|| SetFile { name: name.to_owned(), path })
    }

    /// Reads a text file of the set.
    ///
    /// # Errors
    ///
    /// If the file is unreadable, is not UTF-8, or exceeds the per-file or total size limit.
    pub fn read(&self, file: &SetFile) -> Result<String, Diagnostic> {
        let unreadable = |e: io::Error| Diagnostic::of_file(&file.name, format!("cannot be read: {e}"));
        let bytes = fs::metadata(&file.path).map_err(unreadable)?.len();
        if bytes > MAX_FILE_BYTES {
            return Err(Diagnostic::of_file(&file.name, format!("is {bytes} bytes long"))
                .help(format!("a file of a policy set may have {MAX_FILE_BYTES} bytes")));
        }
        if self.read.fetch_add(bytes, Ordering::Relaxed).saturating_add(bytes) > MAX_BYTES {
            let message = format!("the files of the set have more than {MAX_BYTES} bytes together");
            return Err(
                Diagnostic::of_file(&file.name, message).help("keep data that is this large out of policies")
            );
        }
        decode(&file.name, &fs::read(&file.path).map_err(unreadable)?)
    }
}

/// Returns the canonical path of the set's subdirectory of `root`.
fn folder_of_set(root: &Path, policies: &str) -> Result<PathBuf, LoadError> {
    if policies.is_empty() {
        return Ok(root.to_owned());
    }
    let refused = |why: String| {
        Diagnostic::of_file("", format!("the folder {policies} of the policy set {} {why}", root.display()))
            .help("`policies_path` is the set's location within the directory that `path` names")
            .into()
    };
    if policies.split('/').any(|part| part.is_empty() || part.starts_with('.')) {
        return Err(refused("is hidden or outside: no part of it may begin with a dot".to_owned()));
    }
    match fs::canonicalize(root.join(policies)) {
        Err(e) => Err(refused(format!("cannot be read: {e}"))),
        Ok(folder) if !folder.starts_with(root) => Err(refused("is a symlink that leaves it".to_owned())),
        Ok(folder) if !folder.is_dir() => Err(refused("is not a folder".to_owned())),
        Ok(folder) => Ok(folder),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;
    use crate::Location;

    fn names(folder: &SetFolder) -> Vec<&str> {
        folder.files().iter().map(|file| file.name.as_str()).collect()
    }

    #[test]
    fn lists_subdirectories_and_skips_hidden_files() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir_all(dir.path().join("lib/deep")).unwrap();
        fs::create_dir_all(dir.path().join(".git")).unwrap();
        for name in ["z.rego", "lib/deep/a.rego", ".git/config", ".hidden.rego"] {
            fs::write(dir.path().join(name), "x").unwrap();
        }
        let (folder, diagnostics) = SetFolder::open(dir.path(), "").unwrap();
        assert_eq!(names(&folder), ["lib/deep/a.rego", "z.rego"]);
        assert_eq!(diagnostics, []);
    }

    #[test]
    fn symlinks_cannot_escape_set() {
        let outside = tempfile::tempdir().unwrap();
        fs::write(outside.path().join("secret.rego"), "x").unwrap();
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("lib")).unwrap();
        fs::write(dir.path().join("lib/a.rego"), "x").unwrap();
        symlink("lib/a.rego", dir.path().join("alias.rego")).unwrap();
        symlink("..", dir.path().join("lib/loop")).unwrap();
        symlink(outside.path().join("secret.rego"), dir.path().join("file.rego")).unwrap();
        symlink(outside.path(), dir.path().join("folder")).unwrap();
        symlink("gone", dir.path().join("gone.rego")).unwrap();
        let (folder, mut diagnostics) = SetFolder::open(dir.path(), "").unwrap();
        assert_eq!(names(&folder), ["alias.rego", "lib/a.rego"]);
        diagnostics.sort_by(|a, b| a.file.cmp(&b.file));
        let files: Vec<_> =
            diagnostics.iter().map(|m| (m.file.as_str(), m.message.split(':').next().unwrap())).collect();
        assert_eq!(
            files,
            [
                ("file.rego", "is a symlink that leaves the policy set"),
                ("folder", "is a symlink that leaves the policy set"),
                ("gone.rego", "is a broken symlink"),
            ]
        );
    }

    #[test]
    fn symlinked_directories_are_listed_once() {
        let dir = tempfile::tempdir().unwrap();
        for folder in ["lib", "aws/.hidden", "aws/own"] {
            fs::create_dir_all(dir.path().join(folder)).unwrap();
        }
        for name in ["lib/b.rego", "aws/.hidden/c.rego", "aws/own/d.rego"] {
            fs::write(dir.path().join(name), "x").unwrap();
        }
        for (target, link) in
            [("../lib", "aws/lib"), (".hidden", "aws/shown"), ("own", "aws/again"), ("../../aws", "lib/back")]
        {
            symlink(target, dir.path().join(link)).unwrap();
        }
        let (folder, diagnostics) = SetFolder::open(dir.path(), "aws").unwrap();
        assert_eq!(names(&folder), ["aws/lib/b.rego", "aws/own/d.rego", "aws/shown/c.rego"]);
        assert!(diagnostics.iter().all(|diagnostic| diagnostic.file == "aws/lib/back"), "{diagnostics:?}");
    }

    #[test]
    fn symlink_cycle_is_rejected() {
        let dir = tempfile::tempdir().unwrap();
        for folder in ["set", "one", "two"] {
            fs::create_dir(dir.path().join(folder)).unwrap();
        }
        for (target, link) in
            [("../one", "set/one"), ("../two", "one/two"), ("../one", "two/one"), ("..", "set/up")]
        {
            symlink(target, dir.path().join(link)).unwrap();
        }
        let (_, mut diagnostics) = SetFolder::open(dir.path(), "set").unwrap();
        diagnostics.sort_by(|a, b| a.file.cmp(&b.file));
        let files: Vec<_> = diagnostics.iter().map(|diagnostic| diagnostic.file.as_str()).collect();
        assert_eq!(files, ["set/one/two/one", "set/up"]);
    }

    #[test]
    fn sibling_files_are_accessible_but_unlisted() {
        let dir = tempfile::tempdir().unwrap();
        for folder in ["set", "lib", ".git"] {
            fs::create_dir(dir.path().join(folder)).unwrap();
        }
        for name in ["set/a.rego", "lib/b.rego", ".git/config"] {
            fs::write(dir.path().join(name), "x").unwrap();
        }
        symlink("/etc/passwd", dir.path().join("lib/out")).unwrap();
        let (folder, diagnostics) = SetFolder::open(dir.path(), "set/").unwrap();
        assert_eq!((names(&folder), diagnostics), (vec!["set/a.rego"], vec![]));
        let found = |name| folder.file(name).is_some();
        assert!(found("lib/b.rego") && found("set/a.rego"));
        for name in ["lib/out", "lib", ".git/config", "lib/../lib/b.rego", "../x", "/etc/passwd", ""] {
            assert!(!found(name), "{name}");
        }
    }

    #[test]
    fn invalid_policies_path_is_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let outside = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join(".hidden")).unwrap();
        fs::write(dir.path().join("file"), "x").unwrap();
        symlink(outside.path(), dir.path().join("out")).unwrap();
        for (policies, why) in [
            ("gone", "cannot be read"),
            ("file", "is not a folder"),
            ("out", "is a symlink that leaves it"),
            (".hidden", "is hidden"),
            ("a/../..", "is hidden or outside"),
        ] {
            let error = SetFolder::open(dir.path(), policies).unwrap_err().to_string();
            assert!(error.contains(why) && error.contains("policies_path"), "{error}");
        }
    }

    #[test]
    fn byte_order_mark_is_stripped() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("a.rego"), "\u{feff}package a\n").unwrap();
        let (folder, _) = SetFolder::open(dir.path(), "").unwrap();
        assert_eq!(folder.read(&folder.files()[0]).unwrap(), "package a\n");
    }

    #[test]
    fn invalid_utf8_error_has_location() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("a.rego"), b"package a\n# \xff").unwrap();
        let (folder, _) = SetFolder::open(dir.path(), "").unwrap();
        let diagnostic = folder.read(&folder.files()[0]).unwrap_err();
        assert_eq!(diagnostic.place, Some(Location { line: 2, column: 3 }));
    }
}
