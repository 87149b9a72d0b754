//! Blobs in a bucket. The data directory's blobs are then a cache: a blob is acknowledged only after the bucket has it, and a
//! cached file is removed only if the bucket has it.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::PoisonError;
use std::time::SystemTime;

use files::Hashed;

use super::put::PublishError;
use super::sink::TempFile;
use super::sweep::{GRACE, SweepStats};
use super::{BlobStore, Blobs, checksum, digest_of, temp_path};
use crate::bucket::{Bucket, Object};
use crate::data_dir::{BLOBS, private_dir};
use crate::{Digest, Error};

impl Blobs {
    pub(crate) const fn bucket(&self) -> Option<&Bucket> {
        self.bucket.as_ref()
    }

    /// The name of a cached file in the bucket.
    pub(super) fn object_name(&self, path: &Path) -> PathBuf {
        Path::new(BLOBS).join(path.strip_prefix(&self.dir).unwrap_or(path))
    }

    pub(super) fn upload(&self, bucket: &Bucket, path: &Path) -> Result<(), Error> {
        let mut file = File::open(path).map_err(|error| Error::blob(path, &error))?;
        bucket.upload(&self.object_name(path), &mut file)
    }

    /// Downloads a blob into the cache, after verifying it. Returns whether the bucket has it.
    pub(super) fn fetch(&self, digest: Digest) -> Result<bool, Error> {
        let Some(bucket) = &self.bucket else { return Ok(false) };
        let (sealed, clear) = (self.encrypted_path(digest), self.plaintext_path(digest));
        let (usual, other) = if self.keys.current().is_some() { (sealed, clear) } else { (clear, sealed) };
        // A key rotation may rename it meanwhile.
        for (path, alternative) in [(&usual, &other), (&other, &usual), (&usual, &other)] {
            let cannot = |error: io::Error| Error::blob(path, &error);
            let download =
                TempFile { path: temp_path(&self.dir).with_extension(path.extension().unwrap_or_default()) };
            let mut file = files::create_private(&download.path).map_err(cannot)?;
            if !bucket.download(&self.object_name(path), &mut file)? {
                continue;
            }
            if !self.holds(&download.path, digest).map_err(|error: PublishError| error.of(path))? {
                return Err(Error::BlobDamaged { path: self.object_name(path) });
            }
            file.sync_all().and_then(|()| private_dir(path.parent().unwrap_or(&self.dir))).map_err(cannot)?;
            fs::rename(&download.path, path).and_then(|()| files::remove(alternative)).map_err(cannot)?;
            return Ok(true);
        }
        // A missing bucket looks like a missing object, and can come back.
        bucket.keys().map(|_| false)
    }
}

impl BlobStore {
    /// Uploads every blob and reads it back. Returns their number.
    pub(crate) fn copy_to(&self, bucket: &Bucket) -> Result<u64, Error> {
        let files = self.files()?;
        for path in &files {
            let original = checksum(path)?;
            self.upload(bucket, path)?;
            let mut copy = Hashed::new(io::sink());
            if !bucket.download(&self.object_name(path), &mut copy)?
                || Digest::new(copy.into_parts().1) != original
            {
                return Err(Error::Bucket(format!(
                    "the copy of {} differs from the original",
                    path.display()
                )));
            }
        }
        Ok(files.len() as u64)
    }

    /// Deletes old objects that nothing refers to, uploads what the bucket has lost, and empties the cache of old files.
    pub(super) fn sweep_bucket(
        &self,
        bucket: &Bucket,
        referred_to: &HashSet<Digest>,
        now: SystemTime,
        may_delete: &dyn Fn() -> bool,
    ) -> Result<SweepStats, Error> {
        let is_old = |object: &Object| now.duration_since(object.modified).is_ok_and(|age| age >= GRACE);
        bucket.keys()?;
        let objects = bucket.list()?;
        let mut swept = SweepStats::default();
        for (name, object) in &objects {
            if !is_old(object) || digest_of(name).is_none_or(|digest| referred_to.contains(&digest)) {
                continue;
            }
            // It may have been put again since the listing.
            let _guard = self.publishing.write().unwrap_or_else(PoisonError::into_inner);
            if bucket.find(name)?.is_some_and(|object| is_old(&object)) && may_delete() {
                bucket.delete(name)?;
                swept.files += 1;
                swept.bytes += object.size;
            }
        }
        for path in self.files()? {
            let is_needed = digest_of(&path).is_some_and(|digest| referred_to.contains(&digest));
            if is_needed && !objects.contains_key(&self.object_name(&path)) && path.exists() {
                tracing::warn!(path = %path.display(), "the bucket lacks a blob; uploading the cached copy");
                self.upload(bucket, &path)?;
            }
            self.remove_if_old(&path, now);
        }
        Ok(swept)
    }
}
