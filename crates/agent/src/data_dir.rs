//! The agent's identity and claims on disk.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use files::Replacement;
use runner::protocol::Ticket;

/// A data directory that this process has locked.
pub(crate) struct DataDir {
    /// Without symbolic links.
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
        let lock = File::create(path.join("agent.lock"))?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => io::Error::other("another agent uses it"),
            TryLockError::Error(error) => error,
        })?;
        Ok(Self { key: read_or_create_key(&path.join("agent.key"))?, path, _lock: lock })
    }

    /// The jobs whose results the daemon has not confirmed.
    pub(crate) fn tickets(&self) -> io::Result<BTreeSet<Ticket>> {
        let mut tickets = BTreeSet::new();
        for entry in fs::read_dir(self.path.join("jobs"))? {
            tickets.extend(entry?.file_name().to_str().and_then(|name| name.parse::<Ticket>().ok()));
        }
        Ok(tickets)
    }

    /// Survives a power cut.
    pub(crate) fn add(&self, ticket: Ticket) -> io::Result<()> {
        File::create(self.file_of(ticket))?.sync_all()?;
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
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    let key = text::hex(&bytes);
    let mut file = Replacement::begin(path)?;
    file.file().write_all(key.as_bytes())?;
    file.commit_durably()?;
    Ok(key)
}
