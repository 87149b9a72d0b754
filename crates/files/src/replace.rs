//! Atomic and durable file operations.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

/// An atomic file replacement. Dropping it before the commit deletes the temporary file.
#[derive(Debug)]
pub struct Replacement<'p> {
    path: &'p Path,
    temporary: PathBuf,
    file: File,
}

impl<'p> Replacement<'p> {
    /// Creates a temporary file in the directory of `path`, which must exist.
    pub fn begin(path: &'p Path) -> io::Result<Self> {
        static SERIAL: AtomicU64 = AtomicU64::new(0);
        let mut name = path.file_name().ok_or(io::ErrorKind::IsADirectory)?.to_owned();
        name.push(format!(".{}.{}.tmp", std::process::id(), SERIAL.fetch_add(1, Ordering::Relaxed)));
        let temporary = path.with_file_name(name);
        Ok(Self { path, file: create_private(&temporary)?, temporary })
    }

    /// Returns the temporary file to write to.
    pub const fn file(&mut self) -> &mut File {
        &mut self.file
    }

    /// Atomically replaces the target without syncing. After a power failure, it may be empty or have its old content.
    ///
    /// # Errors
    /// If the rename fails, the target is unchanged.
    pub fn commit(self) -> io::Result<()> {
        fs::rename(&self.temporary, self.path)
    }

    /// Like [`commit`](Self::commit), but syncs the file and its directory.
    pub fn commit_durably(self) -> io::Result<()> {
        self.file.sync_all()?;
        let path = self.path;
        self.commit()?;
        sync_directory(directory_of(path))
    }
}

impl Drop for Replacement<'_> {
    fn drop(&mut self) {
        // After a commit, the temporary file no longer exists.
        let _ = fs::remove_file(&self.temporary);
    }
}

/// Creates a file with mode 0600, or truncates an existing one.
pub fn create_private(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path)
}

/// Removes a file if it exists.
pub fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

/// Syncs a directory, making changes to its entries durable.
pub fn sync_directory(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// Returns the parent directory, or `.` for a bare file name.
fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    fn names(directory: &Path) -> Vec<String> {
        let entries = fs::read_dir(directory).unwrap();
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
    }

    #[test]
    fn old_content_remains_until_commit() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        fs::write(&path, "old").unwrap();
        for commit in [Replacement::commit, Replacement::commit_durably] {
            let mut replacement = Replacement::begin(&path).unwrap();
            replacement.file().write_all(b"new").unwrap();
            assert_eq!(fs::read(&path).unwrap(), b"old");
            commit(replacement).unwrap();
            assert_eq!(fs::read(&path).unwrap(), b"new");
            assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
            assert_eq!(names(dir.path()), ["file"]);
            fs::write(&path, "old").unwrap();
        }
    }

    #[test]
    fn dropped_replacement_leaves_no_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        let mut replacement = Replacement::begin(&path).unwrap();
        replacement.file().write_all(b"half").unwrap();
        drop(replacement);
        assert!(names(dir.path()).is_empty());
        // A failed commit preserves the target and removes the temporary file.
        fs::create_dir(&path).unwrap();
        Replacement::begin(&path).unwrap().commit().unwrap_err();
        assert_eq!(names(dir.path()), ["file"]);
        Replacement::begin(Path::new("/")).unwrap_err();
    }

    #[test]
    fn remove_ignores_missing_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        create_private(&path).unwrap();
        remove(&path).unwrap();
        remove(&path).unwrap();
        remove(dir.path()).unwrap_err();
    }
}
