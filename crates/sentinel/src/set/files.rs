//! File access for policies, modules and data.

use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::error::{Error, ErrorKind};
use crate::host::HostError;

/// The files of a policy set. Paths are `/`-separated, and come from [`Files::resolve`].
pub trait Files: Send + Sync {
    /// Resolves `path` relative to `folder`, or returns `None` if it is not allowed. The default confines paths to the
    /// set's root.
    fn resolve(&self, folder: &str, path: &str) -> Option<String> {
        normalize(folder, path)
    }

    /// Reads a file.
    fn read(&self, path: &str) -> io::Result<Vec<u8>>;

    /// Lists a directory. Subdirectory names end with `/`. The root is the empty path.
    fn list(&self, folder: &str) -> io::Result<Vec<String>>;

    /// Fetches a remote source. The caller passes only `https` URLs, and verifies the checksum. The default returns an
    /// error.
    fn fetch(&self, url: &str) -> Result<Vec<u8>, HostError> {
        Err(format!("cannot fetch {url}: remote sources are not available here").into())
    }

    /// Fetches a source without a checksum: an `https` URL or `git::URL//PATH?ref=REF`. The default returns `None`
    /// (unsupported), because such a source could change unnoticed.
    fn fetch_unsummed(&self, _source: &str) -> Option<Result<Vec<u8>, HostError>> {
        None
    }
}

/// Joins `path` to `folder`, resolving `.` and `..`. Returns `None` if `path` is absolute or escapes the root.
pub fn normalize(folder: &str, path: &str) -> Option<String> {
    if path.starts_with('/') {
        return None;
    }
    let mut parts: Vec<&str> = Vec::new();
    for part in folder.split('/').chain(path.split('/')) {
        match part {
            "" | "." => {}
            ".." => {
                parts.pop()?;
            }
            part => parts.push(part),
        }
    }
    Some(parts.join("/"))
}

/// Returns a path's parent directory.
pub(crate) fn folder(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// Whether a source is a URL or Git address rather than a local path.
pub(crate) fn is_remote(source: &str) -> bool {
    source.contains("://") || source.contains("::") || source.starts_with("git@")
}

/// Reads a file as text.
pub(crate) fn read_text(files: &dyn Files, path: &str) -> Result<String, Error> {
    let refused = |why: String| Error::new(ErrorKind::File, format!("cannot read `{path}`: {why}"));
    let bytes = files.read(path).map_err(|error| refused(error.to_string()))?;
    String::from_utf8(bytes).map_err(|_| refused("it is not UTF-8".into()))
}

/// Strips a leading byte order mark.
pub(crate) fn without_bom(text: &str) -> &str {
    text.strip_prefix('\u{feff}').unwrap_or(text)
}

/// The maximum file size, well above that of any real policy, module or mock.
const MAX_FILE: u64 = 64 << 20;

/// Reads to the end, failing if there are more than `limit` bytes.
fn read_within(file: impl Read, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.take(limit + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("it has more than {limit} bytes")));
    }
    Ok(bytes)
}

/// A policy set rooted at a directory. Rejects symlinks that point outside it.
#[derive(Debug, Clone)]
pub struct DirFiles {
    root: PathBuf,
}

impl DirFiles {
    /// Opens the directory `root`.
    pub fn new(root: impl AsRef<Path>) -> io::Result<DirFiles> {
        Ok(DirFiles { root: root.as_ref().canonicalize()? })
    }

    /// The canonical root directory.
    pub fn root(&self) -> &Path {
        &self.root
    }

    fn inside(&self, path: &str) -> io::Result<PathBuf> {
        let full = self.root.join(path).canonicalize()?;
        if full.starts_with(&self.root) {
            Ok(full)
        } else {
            Err(io::Error::new(io::ErrorKind::PermissionDenied, "it is outside of the policy set"))
        }
    }
}

impl Files for DirFiles {
    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        // Open only regular files: an untrusted FIFO would block, and a device may never end.
        read_within(::files::open(&self.inside(path)?)?.file()?, MAX_FILE)
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        names_in(&self.inside(folder)?)
    }
}

/// Unconfined file system access, for trusted policies on the command line. Paths are absolute or relative to the
/// working directory, and may start with `..`.
#[derive(Debug, Clone, Copy, Default)]
pub struct LocalFiles;

impl Files for LocalFiles {
    fn resolve(&self, folder: &str, path: &str) -> Option<String> {
        let folder = if path.starts_with('/') { "" } else { folder };
        let is_absolute = path.starts_with('/') || folder.starts_with('/');
        let mut parts: Vec<&str> = Vec::new();
        for part in folder.split('/').chain(path.split('/')) {
            match (part, parts.last()) {
                ("" | ".", _) => {}
                ("..", None) if is_absolute => {}
                ("..", Some(last)) if *last != ".." => drop(parts.pop()),
                (part, _) => parts.push(part),
            }
        }
        let path = parts.join("/");
        Some(if is_absolute { format!("/{path}") } else { path })
    }

    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        read_within(fs::File::open(path)?, MAX_FILE)
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        names_in(Path::new(if folder.is_empty() { "." } else { folder }))
    }
}

fn names_in(folder: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        // Symlinks are listed as files; their targets are checked on read.
        names.push(if entry.file_type()?.is_dir() { name + "/" } else { name });
    }
    names.sort();
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn normalize_confines_paths_to_root() {
        assert_eq!(normalize("test/p", "../../modules/a.sentinel").as_deref(), Some("modules/a.sentinel"));
        assert_eq!(normalize("", "./a//b/./c").as_deref(), Some("a/b/c"));
        assert_eq!(normalize("test", "/modules/a"), None);
        assert_eq!(normalize("test/p", "../../../etc/passwd"), None);
    }

    #[test]
    fn local_files_allow_parent_and_absolute_paths() {
        let resolve = |folder: &str, path: &str| LocalFiles.resolve(folder, path).unwrap();
        assert_eq!(resolve("test/p", "../../modules/a.sentinel"), "modules/a.sentinel");
        assert_eq!(resolve("test/p", "../../../modules/a.sentinel"), "../modules/a.sentinel");
        assert_eq!(resolve("../up", "../../a"), "../../a");
        assert_eq!(resolve("", "./"), "");
        assert_eq!(resolve("", "/sets//a/../b"), "/sets/b");
        assert_eq!(resolve("/sets/a/test/p", "../../m.sentinel"), "/sets/a/m.sentinel");
        assert_eq!(resolve("/sets", "../../../a"), "/a");
    }

    #[test]
    fn rejects_non_regular_files() {
        let root = tempfile::tempdir().unwrap();
        let created = std::process::Command::new("mkfifo").arg(root.path().join("pipe")).status().unwrap();
        assert!(created.success());
        fs::create_dir(root.path().join("folder")).unwrap();
        let files = DirFiles::new(root.path()).unwrap();
        for path in ["pipe", "folder"] {
            assert_eq!(files.read(path).unwrap_err().to_string(), "it is not a regular file", "{path}");
        }
    }

    #[test]
    fn rejects_oversized_file() {
        let root = tempfile::tempdir().unwrap();
        fs::File::create(root.path().join("sparse")).unwrap().set_len(3 << 30).unwrap();
        let error = DirFiles::new(root.path()).unwrap().read("sparse").unwrap_err();
        assert_eq!(error.to_string(), "it has more than 67108864 bytes");
        assert_eq!(read_within(&b"1234"[..], 4).unwrap(), b"1234");
        assert!(read_within(&b"12345"[..], 4).is_err());
    }

    #[test]
    fn rejects_symlink_outside_root() {
        let outside = tempfile::tempdir().unwrap();
        let inside = tempfile::tempdir().unwrap();
        fs::write(outside.path().join("secret"), "s").unwrap();
        #[cfg(unix)]
        std::os::unix::fs::symlink(outside.path().join("secret"), inside.path().join("link")).unwrap();
        let files = DirFiles::new(inside.path()).unwrap();
        assert_eq!(files.read("link").unwrap_err().kind(), io::ErrorKind::PermissionDenied);
    }
}
