//! Classifies failures of the storage, so that clients learn the cause without seeing paths or addresses.

use std::io;

use lifecycle::StageError;
use rustix::io::Errno;

use crate::{DatabaseFailure, Error};

/// Why the storage cannot be used at the moment. Any client may see the message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Outage {
    /// The data directory's disk or quota is full.
    #[error("the daemon's data directory has no space left: nothing was changed; free some space there")]
    DiskFull,
    /// The data directory's file system is read-only.
    #[error("the daemon's data directory is read-only; repair its file system, and mount it writable")]
    DiskReadOnly,
    /// The data directory's permissions refuse the daemon.
    #[error("the daemon's data directory is read-only or inaccessible to its user; correct the permissions")]
    DiskDenied,
    /// The data directory's disk fails or hangs.
    #[error("the daemon's data directory has I/O errors; check its disk")]
    DiskFailing,
    /// The database's disk is full.
    #[error("the daemon's database has no space left: nothing was changed; free some space on its disk")]
    DatabaseFull,
    /// The database refuses writes.
    #[error("the daemon's database is read-only; make it writable, or connect to the primary server")]
    DatabaseReadOnly,
    /// SQLite does not report which error its disk returned.
    #[error("the daemon's database has I/O errors; check whether its disk is read-only, full or failing")]
    DatabaseFailing,
    /// The database is locked.
    #[error("another process holds the daemon's database, a backup for instance: try again")]
    DatabaseBusy,
    /// The database server does not answer, or belongs to another daemon.
    #[error("the daemon cannot reach its database; try again later")]
    DatabaseUnreachable,
    /// The bucket's server or quota is full.
    #[error("the daemon's bucket has no space left; free some space, or raise its quota")]
    BucketFull,
    /// The bucket refuses the request.
    #[error("the daemon's bucket is read-only or denies access; check its policy and the credentials")]
    BucketDenied,
    /// Any other failure of the bucket.
    #[error("the daemon cannot reach its bucket; try again later")]
    BucketUnreachable,
}

const DISK_ERRORS: [(Errno, Outage); 8] = [
    (Errno::NOSPC, Outage::DiskFull),
    (Errno::DQUOT, Outage::DiskFull),
    (Errno::ROFS, Outage::DiskReadOnly),
    (Errno::ACCESS, Outage::DiskDenied),
    (Errno::PERM, Outage::DiskDenied),
    (Errno::IO, Outage::DiskFailing),
    (Errno::STALE, Outage::DiskFailing),
    (Errno::UCLEAN, Outage::DiskFailing),
];

const DATABASE_ERRORS: [(DatabaseFailure, Outage); 5] = [
    (DatabaseFailure::Full, Outage::DatabaseFull),
    (DatabaseFailure::ReadOnly, Outage::DatabaseReadOnly),
    (DatabaseFailure::Io, Outage::DatabaseFailing),
    (DatabaseFailure::Busy, Outage::DatabaseBusy),
    (DatabaseFailure::Unavailable, Outage::DatabaseUnreachable),
];

impl Outage {
    /// The outage behind an error of the store, if any.
    pub fn of(error: &Error) -> Option<Self> {
        match error {
            Error::DataDir { reason, .. } | Error::Blob { reason, .. } => Self::of_disk(&reason.to_string()),
            Error::Database { kind, .. } => {
                DATABASE_ERRORS.into_iter().find_map(|(known, outage)| (known == *kind).then_some(outage))
            }
            Error::NotOwner(_) => Some(Self::DatabaseUnreachable),
            Error::Bucket(response) => Some(Self::of_bucket(response)),
            _ => None,
        }
    }

    /// The outage behind an error of a file in the data directory, if any.
    pub fn of_file(error: &io::Error) -> Option<Self> {
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Some(Self::DiskFull),
            _ => match error.get_ref().and_then(|cause| cause.downcast_ref()) {
                Some(of_store) => Self::of(of_store),
                None => Self::of_disk(&error.to_string()),
            },
        }
    }

    /// The outage behind an error of a stage, if any.
    pub fn of_stage(error: &StageError) -> Option<Self> {
        match error {
            StageError::Storage(error) => Self::of(error.downcast_ref()?),
            StageError::Transient(message) | StageError::Permanent(message) => Self::of_disk(message),
        }
    }

    /// Looks for the operating system's own words.
    fn of_disk(message: &str) -> Option<Self> {
        let is_quoted = |errno: Errno| message.contains(&io::Error::from(errno).to_string());
        DISK_ERRORS.into_iter().find_map(|(errno, outage)| is_quoted(errno).then_some(outage))
    }

    fn of_bucket(response: &str) -> Self {
        if ["507 Insufficient Storage", "QuotaExceeded"].iter().any(|code| response.contains(code)) {
            Self::BucketFull
        } else if response.contains("403 Forbidden") {
            Self::BucketDenied
        } else {
            Self::BucketUnreachable
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outage_is_recognized_in_a_stage_too() {
        let disk = DISK_ERRORS.map(|(errno, outage)| (Error::file("file", &errno.into()), Some(outage)));
        let database = DATABASE_ERRORS
            .map(|(kind, outage)| (Error::Database { kind, reason: String::new() }, Some(outage)));
        let others = [
            (Error::Bucket("status code: 403 Forbidden".to_owned()), Some(Outage::BucketDenied)),
            (Error::Bucket("error sending request".to_owned()), Some(Outage::BucketUnreachable)),
            (Error::file("file", &Errno::MFILE.into()), None),
            (Error::Closed, None),
        ];
        for (error, outage) in disk.into_iter().chain(database).chain(others) {
            assert_eq!(Outage::of(&error), outage, "{error}");
            assert_eq!(Outage::of_stage(&error.into()), outage);
        }
    }
}
