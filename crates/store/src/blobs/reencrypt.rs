//! Rewrites stored files to enable, rotate or disable encryption.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use encryption::Keyring;
use files::{Replacement, sync_directory};

use super::keys_in_use::{EncryptionState, KeysInUse};
use super::{Blob, BlobStore, SEALED, UNFINISHED, copy, digest_of};
use crate::Error;
use crate::bucket::Bucket;
use crate::data_dir::DataDir;

/// The progress or result of re-encryption.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReencryptStats {
    /// The number of files rewritten.
    pub rewritten: u64,
    /// The plaintext size of the rewritten files, in bytes.
    pub bytes: u64,
    /// The number of files that needed no change.
    pub unchanged: u64,
    /// An error message for each file that could not be rewritten.
    pub failed: Vec<String>,
}

/// Rewrites all blobs, and the small files in `beside`, with the current key. Files are replaced atomically, so a
/// daemon with the same key may be running.
///
/// Unreadable files are reported and skipped, and the old keys then remain required. Calling again resumes.
///
/// # Errors
/// [`Error::NoKey`], before any change, if a key in use is missing; [`Error::Refused`] if a running daemon writes with
/// another key.
pub(crate) fn reencrypt(
    data_dir: &Path,
    keys: &Keyring,
    bucket: Option<&Bucket>,
    beside: &[PathBuf],
    mut progress: impl FnMut(&ReencryptStats),
) -> Result<ReencryptStats, Error> {
    let mut in_use = KeysInUse::read_with(data_dir, bucket)?;
    in_use.check(keys)?;
    let way = EncryptionState::written_with(keys);
    let _claim = match DataDir::claim(data_dir) {
        Ok(claim) => {
            in_use.add(way)?;
            bucket.into_iter().try_for_each(|bucket| in_use.upload(bucket))?;
            Some(claim)
        }
        Err(Error::DataDirInUse { .. }) if in_use.has(way) => None,
        Err(Error::DataDirInUse { .. }) => {
            return Err(Error::Refused(
                "the running daemon does not write with this key yet: restart it first".to_owned(),
            ));
        }
        Err(error) => return Err(error),
    };
    let blobs = BlobStore::new(data_dir.join("blobs"), keys.clone(), bucket.cloned());
    let mut done = ReencryptStats::default();
    for path in beside {
        done.count(path, reencrypt_small(&blobs, path));
        progress(&done);
    }
    let listed = |dir: &Path| {
        let entries = fs::read_dir(dir).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        entries.map_err(|error| Error::data_dir(dir, &error))
    };
    let shards: Vec<PathBuf> = listed(&blobs.dir)?;
    for shard in shards.iter().filter(|shard| !shard.ends_with(UNFINISHED)) {
        let files: Vec<PathBuf> = listed(shard)?;
        for path in &files {
            let resealed = blobs.reencrypt_file(path);
            // With a bucket, its objects are counted instead.
            if bucket.is_none() || resealed.is_err() {
                done.count(path, resealed);
                progress(&done);
            }
        }
    }
    if let Some(bucket) = bucket {
        for (name, object) in bucket.list()? {
            done.count(&name, blobs.reencrypt_object(bucket, &name, object.size));
            progress(&done);
        }
    }
    if done.failed.is_empty() {
        in_use.only(way)?;
        bucket.into_iter().try_for_each(|bucket| in_use.upload(bucket))?;
    }
    Ok(done)
}

impl ReencryptStats {
    /// Counts one file's result. `None` means that it needed no change or no longer exists.
    fn count(&mut self, path: &Path, resealed: Result<Option<u64>, Error>) {
        match resealed {
            Ok(Some(bytes)) => {
                self.rewritten += 1;
                self.bytes += bytes;
            }
            Ok(None) => self.unchanged += 1,
            Err(error) => {
                let (path, error) = (path.display().to_string(), error.to_string());
                self.failed.push(if error.contains(&path) { error } else { format!("{path}: {error}") });
            }
        }
    }
}

impl BlobStore {
    /// [`reencrypt`](Self::reencrypt) for an object in the bucket, by way of the cache.
    fn reencrypt_object(&self, bucket: &Bucket, name: &Path, size: u64) -> Result<Option<u64>, Error> {
        let digest = digest_of(name).ok_or_else(|| Error::damaged(name.display(), "it is not a blob"))?;
        let (place, wanted) = (self.path(digest), self.keys.current_id());
        let has_its_name = name == self.object_name(&place);
        if has_its_name
            && (wanted.is_none() || size > 0 && encryption::sealed_with(&bucket.start_of(name)?) == wanted)
        {
            return Ok(None);
        }
        let was_cached = place.exists();
        let bytes = match self.open_verified_blocking(digest) {
            // swept meanwhile
            Err(Error::NotFound(_)) => return Ok(None),
            opened => opened?.len(),
        };
        self.reencrypt_file(&self.encrypted_path(digest))?;
        self.reencrypt_file(&self.plaintext_path(digest))?;
        self.upload(bucket, &place)?;
        if !has_its_name {
            bucket.delete(name)?;
        }
        if !was_cached {
            files::remove(&place).map_err(|error| Error::blob(&place, &error))?;
        }
        Ok(Some(bytes))
    }

    /// Rewrites one blob with the current key. Returns its size if it was rewritten.
    fn reencrypt_file(&self, path: &Path) -> Result<Option<u64>, Error> {
        let sealed = path.extension().is_some_and(|extension| extension == SEALED);
        let digest = digest_of(path).ok_or_else(|| Error::damaged(path.display(), "it is not a blob"))?;
        let cannot = |error: &io::Error| Error::blob(path, error);
        let file = match File::open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            opened => opened.map_err(|error| cannot(&error))?,
        };
        let blob = if sealed {
            Blob::encrypted(file, path, &self.keys)?
        } else {
            Blob::plaintext(file).map_err(|error| cannot(&error))?
        };
        if blob.key() == self.keys.current_id() {
            return Ok(None);
        }
        let mut sink = self.sink()?;
        let into = sink.path().to_owned();
        copy(blob.reader(), path, &mut sink, &into)?;
        let bytes = blob.len();
        let place = self.path(digest);
        if !sink.replace(digest, &place)? {
            return Err(Error::BlobDamaged { path: path.to_owned() });
        }
        if place != path {
            fs::remove_file(path).map_err(|error| cannot(&error))?;
            sync_directory(path.parent().unwrap_or(&self.dir)).map_err(|error| cannot(&error))?;
        }
        Ok(Some(bytes))
    }
}

/// Re-encrypts a small file in memory. Returns its size if it was rewritten.
fn reencrypt_small(blobs: &BlobStore, path: &Path) -> Result<Option<u64>, Error> {
    let cannot = |error: &io::Error| Error::blob(path, error);
    let mut bytes = Vec::new();
    match File::open(path).and_then(|mut file| file.read_to_end(&mut bytes)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        read => read.map_err(|error| cannot(&error))?,
    };
    if encryption::sealed_with(&bytes) == blobs.keys.current_id() {
        return Ok(None);
    }
    let content = blobs.unseal(bytes, path)?;
    let length = content.len() as u64;
    let write = || {
        let sealed = blobs.seal(content)?;
        let mut file = Replacement::begin(path)?;
        file.file().write_all(&sealed)?;
        if !path.exists() {
            // The run has finished, so do not recreate its file.
            return Ok(());
        }
        file.commit_durably()
    };
    write().map_err(|error| cannot(&error))?;
    Ok(Some(length))
}
