//! The agent's identity and claims on disk.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use files::Replacement;
use runner::protocol::Ticket;

/// The free space needed to allocate an apply's state reserve.
const MIN_FREE_BYTES: u64 = 64 << 20;

/// A data directory that this process has locked.
pub(crate) struct DataDir {
    /// The canonical path.
    pub(crate) path: PathBuf,
    /// Identifies the agent within its pool.
    pub(crate) key: String,
    _lock: File,
}

impl DataDir {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        if path.join("blobs").exists() {
            return Err(io::Error::other("it belongs to a daemon"));
        }
        DirBuilder::new().recursive(true).mode(0o700).create(path.join("jobs"))?;
        let path = path.canonicalize()?;
        // An agent on a read-only disk still delivers the results that it has.
        let _ = files::ignore_in_git(&path);
        let lock = path.join("agent.lock");
        let lock = File::create(&lock).or_else(|error| File::open(&lock).map_err(|_| error))?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => io::Error::other("another agent uses it"),
            TryLockError::Error(error) => error,
        })?;
        Ok(Self { key: read_or_create_key(&path.join("agent.key"))?, path, _lock: lock })
    }

    /// Returns the reason that the disk cannot hold another job, if any.
    pub(crate) fn problem(&self) -> Option<String> {
        let (probe, path) = (self.path.join("write-test"), self.path.display());
        let written = fs::write(&probe, "test").and_then(|()| fs::remove_file(&probe));
        match written.and_then(|()| executor::space_left(&self.path)) {
            Ok(free) if free >= MIN_FREE_BYTES => None,
            Ok(_) => {
                Some(format!("its disk is full: {path} has less than {} free", text::bytes(MIN_FREE_BYTES)))
            }
            Err(error) => Some(format!("cannot write to {path}: {error}")),
        }
    }

    /// The jobs that have not been cleaned up.
    pub(crate) fn tickets(&self) -> io::Result<BTreeSet<Ticket>> {
        let mut tickets = BTreeSet::new();
        for entry in fs::read_dir(self.path.join("jobs"))? {
            tickets.extend(entry?.file_name().to_str().and_then(|name| name.parse::<Ticket>().ok()));
        }
        Ok(tickets)
    }

    /// Durably records a claim. An existing claim is unchanged.
    pub(crate) fn add(&self, ticket: Ticket) -> io::Result<()> {
        File::options().create(true).append(true).open(self.file_of(ticket))?.sync_all()?;
        files::sync_directory(&self.path.join("jobs"))
    }

    /// Records that only the job's cleanup remains. The mark is the file's length, which needs no free space.
    pub(crate) fn mark_finished(&self, ticket: Ticket) -> io::Result<()> {
        File::create(self.file_of(ticket))?.set_len(1)
    }

    pub(crate) fn is_finished(&self, ticket: Ticket) -> bool {
        self.file_of(ticket).metadata().is_ok_and(|file| file.len() > 0)
    }

    /// Durably removes the run's earlier claims, which a failed cleanup leaves behind. Resuming one after a restart would
    /// delete this job's execution, which would then start again.
    pub(crate) fn remove_earlier(&self, ticket: Ticket) -> io::Result<()> {
        for earlier in self.tickets()?.range(..ticket).filter(|earlier| earlier.run == ticket.run) {
            self.remove(*earlier)?;
        }
        // An earlier cleanup may also have removed its claim without syncing.
        files::sync_directory(&self.path.join("jobs"))
    }

    pub(crate) fn remove(&self, ticket: Ticket) -> io::Result<()> {
        files::remove(&self.file_of(ticket))
    }

    fn file_of(&self, ticket: Ticket) -> PathBuf {
        self.path.join("jobs").join(ticket.to_string())
    }
}

fn read_or_create_key(path: &Path) -> io::Result<String> {
    match fs::read_to_string(path) {
        Ok(key) if key.len() == 64 && key.bytes().all(|byte| byte.is_ascii_hexdigit()) => return Ok(key),
        Ok(_) => return Err(io::Error::other("agent.key is damaged")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => return Err(error),
    }
    let key = random_id()?;
    let mut file = Replacement::begin(path)?;
    file.file().write_all(key.as_bytes())?;
    file.commit_durably()?;
    Ok(key)
}

/// Generates 64 random hex digits.
pub(crate) fn random_id() -> io::Result<String> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(hex::encode(bytes))
}
