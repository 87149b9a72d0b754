//! A scratch directory that is also a lock between processes.

use std::fs::{self, File, TryLockError};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

/// Exclusive use of an initially empty directory, which is removed on drop. The lock ends when its process dies.
pub(super) struct Staging {
    path: PathBuf,
    _lock: File,
}

impl Staging {
    pub(super) fn lock(path: &Path) -> io::Result<Self> {
        loop {
            if let Some(staging) = Self::attempt(path, |file| file.lock().map_err(TryLockError::Error))? {
                return Ok(staging);
            }
        }
    }

    pub(super) fn try_lock(path: &Path) -> io::Result<Option<Self>> {
        Self::attempt(path, File::try_lock)
    }

    fn attempt(path: &Path, lock: fn(&File) -> Result<(), TryLockError>) -> io::Result<Option<Self>> {
        if let Err(error) = fs::create_dir(path)
            && error.kind() != io::ErrorKind::AlreadyExists
        {
            return Err(error);
        }
        let file = match File::open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file?,
        };
        match lock(&file) {
            Err(TryLockError::WouldBlock) => return Ok(None),
            locked => locked?,
        }
        // The previous holder removes the directory before unlocking it.
        let inode = file.metadata()?.ino();
        if !path.metadata().is_ok_and(|current| current.ino() == inode) {
            return Ok(None);
        }
        files::empty_directory(path)?;
        Ok(Some(Self { path: path.to_owned(), _lock: file }))
    }

    pub(super) fn join(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        // On failure, the next trim removes it.
        let _ = files::remove_tree(&self.path);
    }
}
