//! The data directory and its exclusive lock.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{Read as _, Seek as _, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use crate::Error;

/// The directory for partially written blobs, emptied on open.
pub(crate) const UNFINISHED: &str = "unfinished";

pub(crate) const DATABASE: &str = "signalbox.db";
pub(crate) const BLOBS: &str = "blobs";
pub(crate) const KEYS: &str = "keys";
/// The staging directory of a restore.
pub(crate) const RESTORING: &str = ".restoring";

/// A locked data directory. The lock is released on drop, or by the kernel when the process dies.
#[derive(Debug)]
pub(crate) struct DataDir {
    path: PathBuf,
    claimed_at: SystemTime,
    _lock: File,
}

impl DataDir {
    /// Creates the directory layout if needed, and locks it.
    pub(crate) fn claim(path: &Path) -> Result<Self, Error> {
        private_dir(path).map_err(|error| Error::data_dir(path, &error))?;
        // children may run in another directory, and paths are recorded
        let path = path.canonicalize().map_err(|error| Error::data_dir(path, &error))?;
        if path.join(RESTORING).exists() && !path.join(DATABASE).exists() {
            return Err(Error::Refused(format!(
                "a restore into {} has not finished: wait for it, or run `signalbox restore` again",
                path.display()
            )));
        }
        let lock = lock(&path)?;
        // The daemon must still start on a full disk.
        let _ = files::ignore_in_git(&path);
        let claimed_at = lock.metadata().and_then(|metadata| metadata.modified());
        let claimed_at = claimed_at.map_err(|error| Error::data_dir(&path, &error))?;
        let claimed = Self { path, claimed_at, _lock: lock };
        for dir in [claimed.blobs(), claimed.blobs().join(UNFINISHED)] {
            private_dir(&dir).map_err(|error| Error::data_dir(&dir, &error))?;
        }
        let database = claimed.database();
        claimed.prepare_database(&database).map_err(|error| Error::data_dir(&database, &error))?;
        remove_unfinished(&claimed.blobs())?;
        Ok(claimed)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns when the lock was acquired, by the file system's clock.
    pub(crate) const fn claimed_at(&self) -> SystemTime {
        self.claimed_at
    }

    pub(crate) fn database(&self) -> PathBuf {
        self.path.join(DATABASE)
    }

    pub(crate) fn blobs(&self) -> PathBuf {
        self.path.join(BLOBS)
    }

    /// Deletes the cached blobs and the list of their keys. Only for a data directory whose blobs are in a bucket.
    pub(crate) fn empty_cache(&self) -> Result<(), Error> {
        let emptied = files::remove_tree(&self.blobs())
            .and_then(|()| files::remove(&self.path.join(KEYS)))
            .and_then(|()| private_dir(&self.blobs().join(UNFINISHED)));
        emptied.map_err(|error| Error::data_dir(&self.blobs(), &error))
    }

    /// Creates the database file with mode 0600, which its journals inherit. SQLite would make it world-readable.
    fn prepare_database(&self, database: &Path) -> std::io::Result<()> {
        OpenOptions::new().create(true).append(true).mode(0o600).open(database)?;
        files::sync_directory(&self.path)
    }
}

/// How long to wait for a live lock holder, which may be shutting down.
const LIVE_HOLDER_TIMEOUT: Duration = Duration::from_secs(1);

/// How long to wait if the lock holder is dead. A child inherits the lock between fork and exec, and may outlive a
/// killed parent.
const DEAD_HOLDER_TIMEOUT: Duration = Duration::from_secs(10);

const LOCK_PAUSE: Duration = Duration::from_millis(10);

/// Reads the holder's PID from the lock file.
fn holder(file: &mut File) -> Option<u32> {
    let mut holder = String::new();
    file.rewind().ok()?;
    file.read_to_string(&mut holder).ok()?;
    holder.trim().parse().ok()
}

fn is_alive(pid: u32) -> bool {
    Path::new("/proc").join(pid.to_string()).exists()
}

fn lock(dir: &Path) -> Result<File, Error> {
    let path = dir.join("lock");
    let unusable = |error: &std::io::Error| Error::data_dir(&path, error);
    let mut options = OpenOptions::new();
    options.create(true).truncate(false).read(true).write(true).mode(0o600);
    let mut file = options.open(&path).map_err(|error| unusable(&error))?;
    let started = Instant::now();
    loop {
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => break,
            Err(Errno::WOULDBLOCK) => {}
            Err(error) => return Err(unusable(&error.into())),
        }
        let holder = holder(&mut file);
        let timeout = if holder.is_some_and(is_alive) { LIVE_HOLDER_TIMEOUT } else { DEAD_HOLDER_TIMEOUT };
        if started.elapsed() >= timeout {
            return Err(Error::DataDirInUse { path: dir.to_owned(), pid: holder });
        }
        std::thread::sleep(LOCK_PAUSE);
    }
    let write = |file: &mut File| {
        file.set_len(0)?;
        file.rewind()?;
        writeln!(file, "{}", std::process::id())
    };
    write(&mut file).map_err(|error| unusable(&error))?;
    Ok(file)
}

/// Creates a directory and its parents with mode 0700. Existing directories are unchanged.
pub(crate) fn private_dir(path: &Path) -> std::io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    if let Some(parent) = path.parent().filter(|parent| !parent.as_os_str().is_empty()) {
        private_dir(parent)?;
    }
    match DirBuilder::new().mode(0o700).create(path) {
        // The directory was created concurrently.
        Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists && path.is_dir() => Ok(()),
        Err(error) => Err(error),
        Ok(()) => match path.parent().filter(|parent| !parent.as_os_str().is_empty()) {
            Some(parent) => files::sync_directory(parent),
            None => Ok(()),
        },
    }
}

/// Removes partially written blobs left by a crash.
fn remove_unfinished(blobs: &Path) -> Result<(), Error> {
    let dir = blobs.join(UNFINISHED);
    let remove = || fs::read_dir(&dir)?.try_for_each(|entry| fs::remove_file(entry?.path()));
    remove().map_err(|error| Error::data_dir(&dir, &error))
}
