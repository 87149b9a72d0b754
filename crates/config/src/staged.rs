//! Presents a copy of the configuration as if it were installed in the daemon's directory.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use crate::host::Host;

pub(crate) struct Staged<'a> {
    pub(crate) host: &'a dyn Host,
    /// The main file of the copy.
    pub(crate) candidate: &'a Path,
    /// The daemon's main file.
    pub(crate) installed: &'a Path,
}

impl Staged<'_> {
    /// The counterpart of an installed path in the copy.
    fn staged(&self, path: &Path) -> PathBuf {
        let relative = self.installed.parent().and_then(|directory| path.strip_prefix(directory).ok());
        match (relative, self.candidate.parent()) {
            _ if path == self.installed => self.candidate.to_owned(),
            (Some(relative), Some(directory)) => Path::new(".").join(directory).join(relative),
            _ => path.to_owned(),
        }
    }
}

impl Host for Staged<'_> {
    fn env(&self, name: &str) -> Option<OsString> {
        self.host.env(name)
    }

    fn is_dir(&self, path: &Path) -> bool {
        self.host.is_dir(&self.staged(path)) || self.host.is_dir(path)
    }

    fn read_file(&self, path: &Path) -> io::Result<Vec<u8>> {
        match self.host.read_file(&self.staged(path)) {
            // Secrets are usually not part of the copy.
            Err(error) if error.kind() == io::ErrorKind::NotFound && path != self.installed => {
                self.host.read_file(path)
            }
            result => result,
        }
    }

    fn find_files(&self, directory: &Path, pattern: &str) -> io::Result<Vec<PathBuf>> {
        let staged = self.staged(directory);
        if !self.host.is_dir(&staged) {
            return self.host.find_files(directory, pattern);
        }
        let found = self.host.find_files(&staged, pattern)?;
        let candidate = Path::new(".").join(self.candidate);
        let others = found.iter().filter(|path| **path != candidate);
        Ok(others.filter_map(|path| Some(directory.join(path.strip_prefix(&staged).ok()?))).collect())
    }
}
