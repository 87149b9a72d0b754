//! Writes blobs durably.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::Path;
use std::sync::PoisonError;

use async_util::blocking;
use files::{Hashed, sync_directory};

use super::{Blob, BlobStore, Blobs, PutBlob, SEALED, copy, temp_path};
use crate::{Digest, Error};

impl BlobStore {
    /// Stores bytes as a blob.
    pub async fn put_bytes(&self, bytes: impl Into<Vec<u8>>) -> Result<PutBlob, Error> {
        let (blobs, bytes) = (self.clone(), bytes.into());
        blocking(move || blobs.put(bytes.as_slice(), Path::new("bytes in memory"))).await
    }

    /// Stores a copy of a regular file.
    ///
    /// It never hard-links, because Terraform rewrites its state file in place. The digest covers the copied bytes,
    /// even if the file changes meanwhile.
    pub async fn put_file(&self, path: impl AsRef<Path>) -> Result<PutBlob, Error> {
        let (blobs, path) = (self.clone(), path.as_ref().to_owned());
        blocking(move || blobs.put(open_regular(&path)?, &path)).await
    }

    /// Stores a copy of an open file. `path` is used in errors.
    pub async fn put_opened(&self, file: File, path: impl AsRef<Path>) -> Result<PutBlob, Error> {
        let (blobs, path) = (self.clone(), path.as_ref().to_owned());
        blocking(move || blobs.put(file, &path)).await
    }

    /// Stores buffered content, such as a request body.
    pub async fn put_blob(&self, blob: Blob) -> Result<PutBlob, Error> {
        let blobs = self.clone();
        blocking(move || blobs.put(blob.reader(), Path::new("the upload"))).await
    }

    /// Stores a file by hard-linking it and setting its mode to 0600. Copies it instead if linking is unsupported or
    /// encryption is enabled.
    ///
    /// Use this only for files that no longer change, such as the output of a finished execution.
    pub async fn adopt_file(&self, path: impl AsRef<Path>) -> Result<PutBlob, Error> {
        let (blobs, path) = (self.clone(), path.as_ref().to_owned());
        blocking(move || blobs.adopt(&path)).await
    }

    fn put(&self, source: impl Read, name: &Path) -> Result<PutBlob, Error> {
        let mut sink = self.sink()?;
        let into = sink.path().to_owned();
        copy(source, name, &mut sink, &into)?;
        sink.finish()
    }

    fn adopt(&self, source: &Path) -> Result<PutBlob, Error> {
        let file = open_regular(source)?;
        if self.keys.current().is_some() {
            return self.put(file, source);
        }
        let mut hashed = Hashed::new(io::sink());
        copy(&file, source, &mut hashed, source)?;
        let (_, sha256, size) = hashed.into_parts();
        let digest = Digest::new(sha256);
        let owned = || {
            if fs::symlink_metadata(source)?.is_symlink() {
                // A hard link would refer to the symlink itself.
                return Err(io::ErrorKind::CrossesDevices.into());
            }
            file.set_permissions(Permissions::from_mode(0o600))
        };
        let published = owned()
            .map_err(PublishError::Io)
            .and_then(|()| self.try_publish(source, &self.path(digest), digest));
        match published {
            Ok(()) => Ok(PutBlob { digest, size }),
            Err(PublishError::Io(error)) if can_be_copied(&error) => self.put(open_regular(source)?, source),
            Err(error) => Err(error.of(&self.path(digest))),
        }
    }

    /// Links a file to its content-addressed path, durably.
    pub(super) fn publish(&self, file: &Path, digest: Digest) -> Result<(), Error> {
        let path = self.path(digest);
        self.try_publish(file, &path, digest).map_err(|error| error.of(&path))?;
        if self.keys.current().is_some() {
            // Remove any redundant plaintext copy.
            match fs::remove_file(self.plaintext_path(digest)) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    return Err(Error::blob(&path, &error));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn try_publish(&self, file: &Path, path: &Path, digest: Digest) -> Result<(), PublishError> {
        let shard = path.parent().unwrap_or(&self.dir);
        let durable_shards = || self.durable_shards.lock().unwrap_or_else(PoisonError::into_inner);
        match DirBuilder::new().mode(0o700).create(shard) {
            Ok(()) => drop(durable_shards().remove(shard)),
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error.into()),
            Err(_) => {}
        }
        let _no_sweep = self.publishing.read().unwrap_or_else(PoisonError::into_inner);
        // Unlike a rename, a link never replaces an existing file.
        match fs::hard_link(file, path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                if !self.holds(path, digest)? {
                    tracing::warn!(path = %path.display(), "replaced a damaged blob with its correct content");
                    let other = temp_path(&self.dir);
                    fs::hard_link(file, &other)?;
                    fs::rename(&other, path)?;
                }
                // Update the ctime to restart the sweep's grace period.
                fs::set_permissions(path, Permissions::from_mode(0o600))?;
            }
            done => done?,
        }
        // Sync the file and its directory, even for an existing blob, whose writer may have crashed before syncing.
        // Syncing after the link lets one journal commit cover them all. A crash in between leaves only an
        // unacknowledged blob, which the next write of that content replaces.
        File::open(path)?.sync_all()?;
        sync_directory(shard)?;
        if !durable_shards().contains(shard) {
            sync_directory(&self.dir)?;
            durable_shards().insert(shard.to_owned());
        }
        // Upload even an existing object, to restart the sweep's grace period.
        self.bucket.iter().try_for_each(|bucket| self.upload(bucket, path)).map_err(PublishError::Store)
    }
}

impl Blobs {
    /// Whether a blob file's content matches `digest`.
    pub(super) fn holds(&self, path: &Path, digest: Digest) -> Result<bool, PublishError> {
        let file = File::open(path)?;
        let blob = if path.extension().is_some_and(|extension| extension == SEALED) {
            match Blob::encrypted(file, path, &self.keys) {
                Ok(blob) => blob,
                Err(Error::BlobDamaged { .. }) => return Ok(false),
                Err(error) => return Err(PublishError::Store(error)),
            }
        } else {
            Blob::plaintext(file)?
        };
        match files::sha256(blob.reader()) {
            Err(error) if error.kind() == io::ErrorKind::InvalidData => Ok(false),
            hashed => Ok(Digest::new(hashed?.0) == digest),
        }
    }
}

/// An error from publishing a blob.
pub(super) enum PublishError {
    Io(io::Error),
    Store(Error),
}

impl From<io::Error> for PublishError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl PublishError {
    pub(super) fn of(self, path: &Path) -> Error {
        match self {
            Self::Io(error) => Error::blob(path, &error),
            Self::Store(error) => error,
        }
    }
}

/// Whether a failed hard link should fall back to a copy.
fn can_be_copied(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::CrossesDevices
            | io::ErrorKind::TooManyLinks
            | io::ErrorKind::Unsupported
            | io::ErrorKind::PermissionDenied
    )
}

/// Opens a file, rejecting anything but a regular file.
fn open_regular(path: &Path) -> Result<File, Error> {
    let unusable = |error: io::Error| Error::blob(path, &error);
    // Opening a FIFO would block until it has a writer.
    if !fs::metadata(path).map_err(unusable)?.is_file() {
        return Err(unusable(io::Error::other("not a regular file")));
    }
    File::open(path).map_err(unusable)
}
