//! Garbage collection of unreferenced blobs.

use std::collections::HashSet;
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::PoisonError;
use std::time::{Duration, SystemTime};

use super::{BlobStore, UNFINISHED, digest_of};
use crate::{Digest, Error};

/// Blobs written within this period are retained, because their records may not be committed yet.
pub(super) const GRACE: Duration = Duration::from_secs(24 * 60 * 60);

/// The result of garbage collection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SweepStats {
    /// The number of files deleted.
    pub files: u64,
    /// The number of bytes freed.
    pub bytes: u64,
}

impl BlobStore {
    /// Deletes unreferenced blobs older than [`GRACE`]. Failed deletions are left for the next sweep. `may_delete` is
    /// false if another daemon may be using the bucket.
    pub(crate) fn sweep(
        &self,
        referred_to: &HashSet<Digest>,
        now: SystemTime,
        may_delete: &dyn Fn() -> bool,
    ) -> Result<SweepStats, Error> {
        if let Some(bucket) = &self.bucket {
            return self.sweep_bucket(bucket, referred_to, now, may_delete);
        }
        let mut unused = self.files()?;
        unused.retain(|file| digest_of(file).is_some_and(|digest| !referred_to.contains(&digest)));
        let sizes = unused.iter().filter_map(|file| self.remove_if_old(file, now));
        Ok(sizes.fold(SweepStats::default(), |swept, size| SweepStats {
            files: swept.files + 1,
            bytes: swept.bytes + size,
        }))
    }

    /// The files of all blobs in the data directory.
    pub(super) fn files(&self) -> Result<Vec<PathBuf>, Error> {
        let listed = |dir: &Path| -> Result<Vec<PathBuf>, Error> {
            let entries = fs::read_dir(dir).and_then(|all| all.map(|entry| Ok(entry?.path())).collect());
            entries.map_err(|error| Error::blob(dir, &error))
        };
        let mut files = Vec::new();
        for shard in listed(&self.dir)?.iter().filter(|shard| shard.is_dir() && !shard.ends_with(UNFINISHED))
        {
            // Ignore files that are not named by a digest.
            files.extend(listed(shard)?.into_iter().filter(|file| digest_of(file).is_some()));
        }
        Ok(files)
    }

    /// Deletes the file if it is older than [`GRACE`], and returns its size.
    pub(super) fn remove_if_old(&self, file: &Path, now: SystemTime) -> Option<u64> {
        self.try_remove_if_old(file, now).unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                tracing::warn!(path = %file.display(), %error, "cannot remove an unused blob");
            }
            None
        })
    }

    /// Holds the publishing lock, so a concurrent write of the same content waits and then recreates the blob.
    fn try_remove_if_old(&self, file: &Path, now: SystemTime) -> io::Result<Option<u64>> {
        let _guard = self.publishing.write().unwrap_or_else(PoisonError::into_inner);
        let metadata = fs::symlink_metadata(file)?;
        // Both linking and storing the blob again update its ctime.
        let changed = u64::try_from(metadata.ctime()).unwrap_or_default();
        let changed = SystemTime::UNIX_EPOCH + Duration::from_secs(changed);
        if now.duration_since(changed).is_ok_and(|age| age >= GRACE) {
            fs::remove_file(file)?;
            return Ok(Some(metadata.len()));
        }
        Ok(None)
    }
}
