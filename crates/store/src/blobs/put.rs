//! Writes blobs durably.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::Path;
use std::sync::PoisonError;

use files::{Hashed, sync_directory};

use super::{Blob, BlobStore, Blobs, PutBlob, SEALED, copy, unfinished_name};
use crate::{Digest, Error, blocking};

impl BlobStore {
    /// Keeps these bytes.
    ///
    /// # Errors
    /// [`Error::Blob`]: nothing was kept.
    pub async fn put_bytes(&self, bytes: impl Into<Vec<u8>>) -> Result<PutBlob, Error> {
        let (blobs, bytes) = (self.clone(), bytes.into());
        blocking(move || blobs.put(bytes.as_slice(), Path::new("bytes in memory"))).await
    }

    /// Keeps a copy of what a file holds now.
    ///
    /// A copy and never a hard link: terraform writes its state file in place, and would write into the
    /// blob. The digest is that of the bytes that were copied, even if the file changes meanwhile.
    ///
    /// # Errors
    /// [`Error::Blob`], also when the file can't be read or is none: nothing was kept.
    pub async fn put_file(&self, path: impl AsRef<Path>) -> Result<PutBlob, Error> {
        let (blobs, path) = (self.clone(), path.as_ref().to_owned());
        blocking(move || blobs.put(open_regular(&path)?, &path)).await
    }

    /// The same of a file that is open. `path` is what words call it.
    ///
    /// # Errors
    /// [`Error::Blob`]: nothing was kept.
    pub async fn put_opened(&self, file: File, path: impl AsRef<Path>) -> Result<PutBlob, Error> {
        let (blobs, path) = (self.clone(), path.as_ref().to_owned());
        blocking(move || blobs.put(file, &path)).await
    }

    /// Keeps what was written elsewhere first, as a request is.
    ///
    /// # Errors
    /// [`Error::Blob`]: nothing was kept.
    pub async fn put_blob(&self, blob: Blob) -> Result<PutBlob, Error> {
        let blobs = self.clone();
        blocking(move || blobs.put(blob.reader(), Path::new("the upload"))).await
    }

    /// Keeps a file without writing it again: the blob is a second name of it (or a copy, where the file system
    /// can't do that, or blobs are sealed), and it is this user's alone from now on.
    ///
    /// For what nobody writes to any more: the log and the files of an execution that is over.
    ///
    /// # Errors
    /// As for [`BlobStore::put_file`].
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
                // it would be the link that gets the other name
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

    /// Gives a file the name of its content, and has the disk keep both.
    pub(super) fn publish(&self, file: &Path, digest: Digest) -> Result<(), Error> {
        let path = self.path(digest);
        self.try_publish(file, &path, digest).map_err(|error| error.of(&path))?;
        if self.keys.current().is_some() {
            // what lay in clear is there a second time
            match fs::remove_file(self.clear_path(digest)) {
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
        match DirBuilder::new().mode(0o700).create(shard) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error.into()),
            _ => {}
        }
        let _no_sweep = self.publishing.read().unwrap_or_else(PoisonError::into_inner);
        // a link never replaces what is there, as a rename would
        match fs::hard_link(file, path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                if !self.holds(path, digest)? {
                    tracing::warn!(path = %path.display(), "replaced a damaged blob with its correct content");
                    let other = unfinished_name(&self.dir);
                    fs::hard_link(file, &other)?;
                    fs::rename(&other, path)?;
                }
                // so that a sweep sees that it was put again
                fs::set_permissions(path, Permissions::from_mode(0o600))?;
            }
            done => done?,
        }
        // The content, its name, and the directory's: without any of them the blob is lost in a power cut, also one
        // that was there, since who put it may not have got so far. The content after its name, and not before: the
        // file system writes all that has changed in its directories at once, so that the last two find nothing to
        // do. A name whose content never came is not a blob that anybody was told of, and is replaced if it comes again.
        File::open(path)?.sync_all()?;
        sync_directory(shard)?;
        sync_directory(&self.dir)?;
        // Even if the bucket has it, so that a sweep sees that it was put again.
        self.bucket.iter().try_for_each(|bucket| self.upload(bucket, path)).map_err(PublishError::Store)
    }
}

impl Blobs {
    /// Whether a file of ours has this content.
    pub(super) fn holds(&self, path: &Path, digest: Digest) -> Result<bool, PublishError> {
        let file = File::open(path)?;
        let blob = if path.extension().is_some_and(|extension| extension == SEALED) {
            match Blob::sealed(file, path, &self.keys) {
                Ok(blob) => blob,
                Err(Error::BlobDamaged { .. }) => return Ok(false),
                Err(error) => return Err(PublishError::Store(error)),
            }
        } else {
            Blob::clear(file)?
        };
        let mut present = Hashed::new(io::sink());
        match io::copy(&mut blob.reader(), &mut present) {
            Err(error) if error.kind() == io::ErrorKind::InvalidData => return Ok(false),
            copied => copied?,
        };
        Ok(Digest::new(present.finish()?.0) == digest)
    }
}

/// Why a file did not get the name of its content.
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

/// Whether a file can't be given another name, which does not keep anybody from copying it: another file system below,
/// more names than this one gives to a file, or none at all, or the file of another user.
fn can_be_copied(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::CrossesDevices
            | io::ErrorKind::TooManyLinks
            | io::ErrorKind::Unsupported
            | io::ErrorKind::PermissionDenied
    )
}

/// Opens a file of which all can be read.
fn open_regular(path: &Path) -> Result<File, Error> {
    let unusable = |error: io::Error| Error::blob(path, &error);
    // opening a FIFO would wait for somebody to write into it
    if !fs::metadata(path).map_err(unusable)?.is_file() {
        return Err(unusable(io::Error::other("not a regular file")));
    }
    File::open(path).map_err(unusable)
}
