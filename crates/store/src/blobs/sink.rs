//! Streams content into a new blob.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use encryption::Sealer;
use files::{Hashed, sync_directory};

use super::{BlobStore, PutBlob, temp_path};
use crate::{Digest, Error};

/// A blocking writer for a new blob. Dropping it without calling [`finish`](Self::finish) discards the content.
pub struct BlobSink {
    blobs: BlobStore,
    unfinished: TempFile,
    destination: Hashed<Destination>,
}

enum Destination {
    Clear(File),
    Sealed(Box<Sealer<File>>),
}

impl BlobStore {
    /// Creates a writer for a new blob.
    pub fn sink(&self) -> Result<BlobSink, Error> {
        let path = temp_path(&self.dir);
        let begin = || {
            let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
            let unfinished = TempFile { path: path.clone() };
            let destination = match self.keys.current() {
                Some(key) => Destination::Sealed(Box::new(Sealer::new(key, file)?)),
                None => Destination::Clear(file),
            };
            Ok((unfinished, destination))
        };
        let (unfinished, destination) = begin().map_err(|error| Error::blob(&path, &error))?;
        Ok(BlobSink { blobs: self.clone(), unfinished, destination: Hashed::new(destination) })
    }
}

impl BlobSink {
    /// Returns the temporary file's path, for error messages.
    pub(super) fn path(&self) -> &Path {
        &self.unfinished.path
    }

    /// Stores the written content as a blob.
    pub fn finish(self) -> Result<PutBlob, Error> {
        let blobs = self.blobs.clone();
        let (unfinished, _, blob) = self.end()?;
        blobs.publish(&unfinished.path, blob.digest)?;
        Ok(blob)
    }

    /// Atomically replaces `path` with the written content. Returns false instead if the content does not match
    /// `digest`.
    pub(super) fn replace(self, digest: Digest, path: &Path) -> Result<bool, Error> {
        let (unfinished, file, blob) = self.end()?;
        if blob.digest != digest {
            return Ok(false);
        }
        let replace = || {
            file.sync_all()?;
            fs::rename(&unfinished.path, path)?;
            path.parent().map_or(Ok(()), sync_directory)
        };
        replace().map_err(|error| Error::blob(path, &error))?;
        Ok(true)
    }

    fn end(self) -> Result<(TempFile, File, PutBlob), Error> {
        let Self { blobs: _, unfinished, destination } = self;
        let (destination, sha256, size) = destination.into_parts();
        let finished = match destination {
            Destination::Clear(file) => Ok(file),
            Destination::Sealed(sealer) => sealer.finish(),
        };
        let file = finished.map_err(|error| Error::blob(&unfinished.path, &error))?;
        Ok((unfinished, file, PutBlob { digest: Digest::new(sha256), size }))
    }
}

impl Write for Destination {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::Clear(file) => file.write(bytes),
            Self::Sealed(sealer) => sealer.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Self::Clear(file) => file.flush(),
            Self::Sealed(sealer) => sealer.flush(),
        }
    }
}

impl Write for BlobSink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.destination.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.destination.flush()
    }
}

/// A temporary file, deleted on drop.
pub(super) struct TempFile {
    pub(super) path: PathBuf,
}

impl Drop for TempFile {
    fn drop(&mut self) {
        // The file may have been renamed. Leftovers are removed at the next start.
        let _ = fs::remove_file(&self.path);
    }
}
