//! Reading files on behalf of a run, from a process that has more access than the run.

use std::fs;
use std::io;
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// Pseudo-filesystems whose contents depend on the reading process.
const ALWAYS_HIDDEN: [&str; 3] = ["/proc", "/sys", "/dev"];

/// The paths that a run may read. The deepest rule that matches a path applies; a path without a rule is readable.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct ReadScope {
    /// Files and directories that the run may not read.
    pub hidden: Vec<PathBuf>,
    /// Exceptions inside hidden directories.
    pub visible: Vec<PathBuf>,
}

impl ReadScope {
    /// Resolves the symbolic links in a path.
    ///
    /// # Errors
    /// If the path does not exist or leads to a hidden location.
    pub fn resolve(&self, path: &Path) -> io::Result<PathBuf> {
        let resolved = fs::canonicalize(path)?;
        let depth = |rule: &Path| {
            let rule = fs::canonicalize(rule).ok()?;
            resolved.starts_with(&rule).then(|| rule.components().count())
        };
        let hidden = self.hidden.iter().map(PathBuf::as_path).chain(ALWAYS_HIDDEN.map(Path::new));
        let hidden = hidden.filter_map(depth).max();
        if hidden.is_some() && hidden >= self.visible.iter().filter_map(|rule| depth(rule)).max() {
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, "runs may not read this path"));
        }
        Ok(resolved)
    }

    /// Opens a regular file. Never blocks on a FIFO.
    ///
    /// # Errors
    /// If the file is missing, hidden or not a regular file.
    pub fn open(&self, path: &Path) -> io::Result<fs::File> {
        let resolved = self.resolve(path)?;
        let file = files::open(&resolved)?.file()?;
        // Another run could have replaced a parent directory with a symbolic link since the check.
        if cfg!(target_os = "linux")
            && fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd()))? != resolved
        {
            return Err(io::Error::other("the file was moved while it was being opened"));
        }
        Ok(file)
    }

    /// Reads a UTF-8 file of at most `max_mib` MiB.
    ///
    /// # Errors
    /// As for [`open`](Self::open), or if the file is too large or not UTF-8.
    pub fn read(&self, path: &Path, max_mib: u64) -> io::Result<String> {
        let bytes = files::text::read_bytes(self.open(path)?, max_mib << 20)?;
        Ok(files::text::decode(&bytes)?.to_owned())
    }

    /// The sorted UTF-8 names in a directory. A missing directory has none.
    ///
    /// # Errors
    /// If the directory is hidden or unreadable.
    pub fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        use io::ErrorKind::{NotADirectory, NotFound};
        let entries = match self.resolve(directory).and_then(fs::read_dir) {
            Err(error) if matches!(error.kind(), NotFound | NotADirectory) => return Ok(Vec::new()),
            entries => entries?,
        };
        let mut names = Vec::new();
        for entry in entries {
            names.extend(entry?.file_name().into_string());
        }
        names.sort();
        Ok(names)
    }
}
