//! Storage locations for records and blobs, and the checks that bind a data directory to them.

pub(crate) mod apply_markers;
mod binding;
mod election;
mod inspect;
mod lease;
mod member;
mod open;
mod ownership;
mod primary;
mod relocate;

use std::path::PathBuf;

use encryption::Keyring;

pub use apply_markers::LostApply;
pub use election::ConfigStamp;
pub(crate) use inspect::Inspected;
pub use inspect::reencrypt;
pub use lease::Lease;
pub use member::{Leadership, Member};
pub use open::{Adoption, Candidate};
pub(crate) use open::{Opened, open, open_as_leader};
pub(crate) use primary::Primary;
pub use relocate::{Moved, move_storage};

use crate::bucket::BucketSettings;
use crate::db::DatabaseUrl;

/// The storage settings. Holds credentials, so it has no `Debug`.
#[derive(Clone)]
pub struct Storage {
    /// The directory for runs' working directories and all locally stored data.
    pub data_dir: PathBuf,
    /// Blobs are encrypted with the current key, if there is one.
    pub keys: Keyring,
    /// A PostgreSQL database for the records, instead of SQLite.
    pub database_url: Option<DatabaseUrl>,
    /// A bucket for the blobs. The data directory then only caches them.
    pub bucket: Option<BucketSettings>,
}

impl Storage {
    /// Returns settings that store everything in the data directory.
    pub fn local(data_dir: impl Into<PathBuf>, keys: &Keyring) -> Self {
        Self { data_dir: data_dir.into(), keys: keys.clone(), database_url: None, bucket: None }
    }

    /// Whether everything is in the data directory.
    pub const fn is_local(&self) -> bool {
        self.database_url.is_none() && self.bucket.is_none()
    }
}

/// Identifies a data directory or a directory in a bucket.
fn new_id() -> String {
    lifecycle::id::RunId::generate().to_string().replace("run-", "")
}
