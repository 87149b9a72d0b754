//! The loader's interface to the environment and file system.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

/// The loader's access to the environment and file system, which tests can mock.
pub trait Host {
    /// Returns the environment variable `name`, if it is set.
    fn env(&self, name: &str) -> Option<OsString>;

    /// Whether the path is a directory, or a link to one.
    fn is_dir(&self, path: &Path) -> bool;

    /// Reads a whole file. The message of any error is shown in a diagnostic.
    fn read_file(&self, path: &Path) -> io::Result<Vec<u8>>;

    /// The sorted paths of the files below a directory that match a relative pattern.
    ///
    /// # Errors
    ///
    /// A directory cannot be listed, or the search is too large.
    fn find_files(&self, directory: &Path, pattern: &str) -> io::Result<Vec<PathBuf>>;
}

/// The real environment and file system.
#[derive(Debug, Clone, Copy, Default)]
pub struct SystemHost;

impl SystemHost {
    /// The maximum size in bytes of a config file or a file read by `file("…")`. Enough for 10,000 large workspace
    /// blocks.
    pub const FILE_LIMIT: u64 = 16 << 20;
}

impl Host for SystemHost {
    fn env(&self, name: &str) -> Option<OsString> {
        std::env::var_os(name)
    }

    fn is_dir(&self, path: &Path) -> bool {
        path.is_dir()
    }

    fn read_file(&self, path: &Path) -> io::Result<Vec<u8>> {
        // Check first, because opening a FIFO would block a reload forever.
        if !std::fs::metadata(path)?.is_file() {
            return Err(io::Error::other("not a regular file"));
        }
        files::text::read_bytes(std::fs::File::open(path)?, Self::FILE_LIMIT)
    }

    fn find_files(&self, directory: &Path, pattern: &str) -> io::Result<Vec<PathBuf>> {
        crate::glob::find(directory, pattern)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_file_rejects_oversized_and_special_files() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        std::fs::write(&path, "content").unwrap();
        assert_eq!(SystemHost.read_file(&path).unwrap(), b"content");
        std::fs::File::options()
            .write(true)
            .open(&path)
            .unwrap()
            .set_len(SystemHost::FILE_LIMIT + 1)
            .unwrap();
        assert_eq!(SystemHost.read_file(&path).unwrap_err().to_string(), "larger than 16 MiB");
        assert_eq!(SystemHost.read_file(folder.path()).unwrap_err().to_string(), "not a regular file");
        assert!(SystemHost.is_dir(folder.path()) && !SystemHost.is_dir(&path));
    }
}
