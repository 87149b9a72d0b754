//! The store's error types.

use std::path::{Path, PathBuf};

use files::Failure;
use lifecycle::id::RunId;
use lifecycle::{BackingRefused, Illegal};

use crate::record::lock::Lock;

/// A store error. Nothing was changed unless the variant documents otherwise.
///
/// It is `Clone` so that a failed commit can be reported to every write in its batch.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// Another daemon has locked the data directory.
    #[error(
        "data directory {} is in use by {}: stop it, or give this daemon another data_dir",
        path.display(),
        pid.map_or_else(|| "another process".to_owned(), |pid| format!("process {pid}"))
    )]
    DataDirInUse {
        /// The data directory.
        path: PathBuf,
        /// The lock holder's PID, if known.
        pid: Option<u32>,
    },
    /// The data directory cannot be created, read or written.
    #[error("data directory {}: {reason}: give data_dir a directory that this user can write to", path.display())]
    DataDir {
        /// The failing path.
        path: PathBuf,
        /// The OS error.
        reason: Failure,
    },
    /// The data were written by a newer release.
    #[error("the data in {} were written by a newer release (migration {migration}): use that release", path.display())]
    NewerRelease {
        /// The database.
        path: PathBuf,
        /// The first migration that this release does not know.
        migration: i64,
    },
    /// The database failed.
    #[error("database: {kind}: {reason}")]
    Database {
        /// The failure's category.
        kind: DatabaseFailure,
        /// The database's error message.
        reason: String,
    },
    /// The PostgreSQL database is not this data directory's.
    #[error("database_url: {0}")]
    NotOwner(NotOwner),
    /// The database is older than the bucket's evidence of this run's apply.
    #[error(
        "the database has lost changes: the bucket records an apply of {0} that it lacks. Use the current database, or run \
         `signalbox storage adopt`, which ends the unfinished runs and locks the affected workspaces"
    )]
    LostApply(RunId),
    /// A request to the bucket failed.
    #[error("bucket: {0}")]
    Bucket(String),
    /// A record cannot be decoded.
    #[error("the record of {id} can't be read: {reason}")]
    Damaged {
        /// The record's ID.
        id: String,
        /// The decoding error.
        reason: String,
    },
    /// There is no such record.
    #[error("there is no {0}")]
    NotFound(String),
    /// The workspace was removed from the config file.
    #[error("workspace {0} was removed from the configuration")]
    WorkspaceRemoved(String),
    /// The record already exists.
    #[error("{0} exists already")]
    Exists(String),
    /// The request is invalid, or conflicts with other records.
    #[error("{0}")]
    Refused(String),
    /// A stored file cannot be read or written.
    #[error("{}: {reason}", path.display())]
    Blob {
        /// The file.
        path: PathBuf,
        /// The OS error.
        reason: Failure,
    },
    /// A blob's content does not match its digest.
    #[error("{}: the content does not match its name: the file was damaged", path.display())]
    BlobDamaged {
        /// The file.
        path: PathBuf,
    },
    /// Data is encrypted with a key that is not configured.
    #[error(
        "{} is encrypted with key {key}, which is not among the keys of the configuration: add that key to \
         previous_encryption_keys",
        path.display()
    )]
    NoKey {
        /// A file, or the data directory.
        path: PathBuf,
        /// The missing key's ID.
        key: encryption::KeyId,
    },
    /// The store was closed, or the write was aborted.
    #[error("the store is closed")]
    Closed,
}

/// Why a data directory may not use its database.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotOwner {
    /// Another data directory owns the database.
    #[error(
        "the database belongs to another data directory. If that directory's daemon is permanently lost, run `signalbox storage \
         adopt`; otherwise use another database"
    )]
    Other,
    /// It belongs to a cluster, and this daemon is not configured for one.
    #[error(
        "the database belongs to a cluster: add the cluster block. To return to a single daemon, stop every daemon and run \
         `signalbox storage adopt`"
    )]
    Cluster,
    /// Another daemon of the cluster has taken the lease.
    #[error("another daemon is now the leader; restart this one to make it a follower")]
    Replaced,
    /// The database is empty.
    #[error(
        "the database is empty, but this installation has records: correct the URL, or restore the database"
    )]
    Empty,
    /// The database has lost commits.
    #[error(
        "the database has lost changes, as after a restore or a failover to an asynchronous replica: run `signalbox storage \
         adopt`, which ends the unfinished runs"
    )]
    RolledBack,
    /// Another daemon has claimed the database.
    #[error(
        "another daemon has taken over the database; unless this is a failover, add a cluster block to each"
    )]
    TakenOver,
}

/// The category of a database failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DatabaseFailure {
    /// No space left.
    #[error("the disk is full")]
    Full,
    /// Another process, such as a backup or a database shell, holds the lock.
    #[error("busy, another process holds it")]
    Busy,
    /// The database is read-only.
    #[error("it can't be written")]
    ReadOnly,
    /// The file is damaged, or is not a database.
    #[error("the file is damaged")]
    Corrupt,
    /// The disk failed.
    #[error("input or output failed")]
    Io,
    /// The server cannot be reached, or refuses connections.
    #[error("unavailable")]
    Unavailable,
    /// A unique constraint was violated.
    #[error("duplicate value")]
    Duplicate,
    /// Any other failure.
    #[error("failed")]
    Other,
}

impl Error {
    /// Whether a retry may succeed. Callers must report other errors instead of retrying.
    pub const fn is_transient(&self) -> bool {
        match self {
            // A daemon that is not the owner stops, and must not end runs meanwhile.
            Self::DataDirInUse { .. } | Self::Closed | Self::Bucket(_) | Self::NotOwner(_) => true,
            Self::DataDir { reason, .. } | Self::Blob { reason, .. } => reason.is_transient(),
            Self::Database { kind, .. } => match kind {
                DatabaseFailure::Full
                | DatabaseFailure::Busy
                | DatabaseFailure::ReadOnly
                | DatabaseFailure::Io
                | DatabaseFailure::Unavailable => true,
                DatabaseFailure::Corrupt | DatabaseFailure::Duplicate | DatabaseFailure::Other => false,
            },
            Self::NewerRelease { .. }
            | Self::LostApply(_)
            | Self::Damaged { .. }
            | Self::NotFound(_)
            | Self::WorkspaceRemoved(_)
            | Self::Exists(_)
            | Self::Refused(_)
            | Self::BlobDamaged { .. }
            | Self::NoKey { .. } => false,
        }
    }

    /// Wraps an I/O error with the file's path.
    pub fn file(path: impl Into<PathBuf>, reason: &std::io::Error) -> Self {
        Self::Blob { path: path.into(), reason: reason.into() }
    }

    pub(crate) fn not_found(id: impl std::fmt::Display) -> Self {
        Self::NotFound(id.to_string())
    }

    pub(crate) fn damaged(id: impl std::fmt::Display, reason: impl std::fmt::Display) -> Self {
        Self::Damaged { id: id.to_string(), reason: reason.to_string() }
    }

    pub(crate) fn data_dir(path: &Path, reason: &std::io::Error) -> Self {
        Self::DataDir { path: path.to_owned(), reason: reason.into() }
    }

    pub(crate) fn sealed(path: &Path, error: encryption::OpenError) -> Self {
        match error {
            encryption::OpenError::UnknownKey(key) => Self::NoKey { path: path.to_owned(), key },
            encryption::OpenError::Damaged => Self::BlobDamaged { path: path.to_owned() },
            encryption::OpenError::Io(error) => Self::blob(path, &error),
        }
    }

    pub(crate) fn blob(path: &Path, reason: &std::io::Error) -> Self {
        Self::file(path, reason)
    }
}

impl From<Error> for lifecycle::StageError {
    fn from(error: Error) -> Self {
        if error.is_transient() { Self::Storage(Box::new(error)) } else { Self::Permanent(error.to_string()) }
    }
}

impl From<sqlx::Error> for Error {
    fn from(error: sqlx::Error) -> Self {
        let kind = match &error {
            sqlx::Error::PoolTimedOut => DatabaseFailure::Busy,
            sqlx::Error::PoolClosed | sqlx::Error::WorkerCrashed => return Self::Closed,
            sqlx::Error::Io(_) => DatabaseFailure::Io,
            sqlx::Error::Database(database) if database.is_unique_violation() => DatabaseFailure::Duplicate,
            sqlx::Error::Database(database) => {
                // SQLite's extended result codes hold the primary one in their lowest byte
                match database.code().and_then(|code| code.parse::<u32>().ok()).map(|code| code & 0xff) {
                    Some(13) => DatabaseFailure::Full,
                    Some(5 | 6) => DatabaseFailure::Busy,
                    Some(3 | 8 | 14) => DatabaseFailure::ReadOnly,
                    Some(11 | 26) => DatabaseFailure::Corrupt,
                    Some(10) => DatabaseFailure::Io,
                    _ => DatabaseFailure::Other,
                }
            }
            _ => DatabaseFailure::Other,
        };
        Self::Database { kind, reason: error.to_string() }
    }
}

/// Why an event was not recorded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// The event is illegal in the run's current state.
    #[error(transparent)]
    Illegal(#[from] Illegal),
    /// The run cannot start, because other runs are ahead or the workspace is locked. Retry when the workspace
    /// changes.
    #[error("{0} has to wait for its turn")]
    NotNextInQueue(RunId),
    /// See [`Workspace::hold_reason`](crate::Workspace::hold_reason).
    #[error("the workspace's runs are blocked, because {0}")]
    Held(String),
    /// Something that consent depends on has changed since the launch was checked. Check it again.
    #[error("the consent to the apply of {0} must be checked again")]
    Outdated(RunId),
    /// The plan of this run is saved, and its workspace is locked or held by another run.
    #[error(
        "{0} can't be applied now: its workspace is locked, or has another run in progress; apply it afterwards"
    )]
    WorkspaceInUse(RunId),
    /// The plan did not pass the gate.
    #[error("{0} can't be applied: {1}")]
    Denied(RunId, lifecycle::gate::Denied),
    /// The run has left the state on which the caller based its decision.
    #[error("{0} has changed state; check it and try again")]
    StateChanged(RunId),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] Error),
}

impl RecordError {
    /// Whether a retry may succeed. See [`Error::is_transient`].
    pub const fn is_transient(&self) -> bool {
        match self {
            Self::Illegal(_) | Self::Denied(..) => false,
            Self::NotNextInQueue(_)
            | Self::Held(_)
            | Self::Outdated(_)
            | Self::WorkspaceInUse(_)
            | Self::StateChanged(_) => true,
            Self::Store(error) => error.is_transient(),
        }
    }
}

/// Treats what is damaged or deleted as missing. Only errors that a retry can resolve remain.
pub fn unless_lost<T>(read: Result<T, Error>) -> Result<Option<T>, Error> {
    match read {
        Err(error) if !error.is_transient() => Ok(None),
        read => read.map(Some),
    }
}

/// Formats a lock holder with the prefix that clients use to distinguish users from teams.
fn locker(by: &str) -> String {
    match by.strip_prefix("team:") {
        Some(team) => format!("Team {team}"),
        None => format!("User {by}"),
    }
}

/// Why a workspace was not locked or unlocked.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LockError {
    /// The workspace is already locked.
    #[error("the workspace is locked by {}", locker(&.0.by))]
    Locked(Lock),
    /// A run holds the workspace (docs/reference/api.md, "Locks").
    #[error("the workspace is locked by Run {0}")]
    HeldByRun(RunId),
    /// The workspace is not locked.
    #[error("the workspace is not locked")]
    NotLocked,
    /// Another principal holds the lock, so unlocking requires force.
    #[error("the workspace is locked by {}", locker(&.0.by))]
    LockedByAnother(Lock),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] Error),
}

/// Why a state was not added.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AddStateError {
    /// The state conflicts with the current one.
    #[error(transparent)]
    Conflict(#[from] StateConflict),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] Error),
}

/// An error from pushing a state.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PushStateError {
    /// The user does not hold the workspace's lock, so a run could be changing the state.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// The state conflicts with the current one.
    #[error(transparent)]
    Conflict(#[from] StateConflict),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] Error),
}

/// The reason that a state cannot replace the current one.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StateConflict {
    /// The current state changed after the apply was planned.
    #[error(
        "the workspace's state has changed since the apply was planned, so each may have resources that the other lacks"
    )]
    Diverged,
    /// The lineages differ.
    #[error(
        "the state's lineage is {given:?}, but the workspace's is {current:?}: it belongs to other infrastructure"
    )]
    OtherLineage {
        /// The current lineage.
        current: String,
        /// The rejected lineage.
        given: String,
    },
    /// The serial is lower than the current one.
    #[error("the state's serial is {given}, and the workspace is at {current} already: it is older")]
    OlderSerial {
        /// The current serial.
        current: u64,
        /// The rejected serial.
        given: u64,
    },
    /// The serials are equal, but the content differs.
    #[error("the workspace has another state with serial {serial}: a changed state needs a higher serial")]
    OtherContent {
        /// The shared serial.
        serial: u64,
    },
}

/// An error from deleting or restoring a version's backing data.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BackingError {
    /// The action is not allowed.
    #[error(transparent)]
    Refused(#[from] BackingRefused),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] Error),
}

/// Why the config file was not copied into the store. Nothing was changed.
#[derive(Debug, thiserror::Error)]
pub enum SyncError {
    /// It would replace or delete something that was created through the API.
    #[error("the config file conflicts with what was created through the API")]
    Conflicts(Vec<Conflict>),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] Error),
}

/// One reason for [`SyncError::Conflicts`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conflict {
    /// The ID of the config file's object or workspace.
    pub id: String,
    /// The problem, then the fix.
    pub message: String,
}
