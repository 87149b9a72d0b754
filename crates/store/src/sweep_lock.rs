//! Mutual exclusion between garbage collection and backups.

use std::fs::{File, TryLockError};
use std::path::Path;

use crate::Error;

/// A file lock in the data directory, released on drop.
#[derive(Debug)]
pub struct SweepLock(#[expect(dead_code, reason = "it is held")] File);

impl SweepLock {
    fn open(data_dir: &Path) -> Result<(File, std::path::PathBuf), Error> {
        let path = data_dir.join("sweep.lock");
        let mut options = File::options();
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let file = options.read(true).write(true).create(true).truncate(false).open(&path);
        Ok((file.map_err(|error| Error::data_dir(&path, &error))?, path))
    }

    /// Takes the exclusive lock for garbage collection. Returns `None` if the lock is held.
    pub fn try_exclusive(data_dir: &Path) -> Result<Option<Self>, Error> {
        let (file, path) = Self::open(data_dir)?;
        match file.try_lock() {
            Ok(()) => Ok(Some(Self(file))),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(Error::data_dir(&path, &error)),
        }
    }

    /// Takes a shared lock, blocking until garbage collection has finished.
    pub fn shared(data_dir: &Path) -> Result<Self, Error> {
        let (file, path) = Self::open(data_dir)?;
        file.lock_shared().map_err(|error| Error::data_dir(&path, &error))?;
        Ok(Self(file))
    }
}
