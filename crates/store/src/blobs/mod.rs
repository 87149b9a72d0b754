//! Content-addressed storage for configurations, plans, logs, states and reports.

mod blob;
mod cache;
mod keys_in_use;
mod put;
mod reencrypt;
mod scratch;
mod sink;
mod states;
mod sweep;

use std::collections::HashSet;
use std::fs::{DirBuilder, File};
use std::io::{self, Read};
use std::ops::Deref;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, RwLock};

use async_util::blocking;
use encryption::Keyring;
use files::{Hashed, Replacement};

pub use self::blob::Blob;
pub(crate) use self::keys_in_use::{EncryptionState, KeysInUse, any_blob};
pub use self::reencrypt::ReencryptStats;
pub(crate) use self::reencrypt::reencrypt;
pub use self::scratch::Scratch;
pub use self::sink::BlobSink;
pub use self::sweep::SweepStats;
use crate::bucket::Bucket;
use crate::data_dir::UNFINISHED;
use crate::{Digest, Error};

/// The file extension of encrypted blobs.
pub(crate) const SEALED: &str = "sealed";

/// Read access to blobs, stored with mode 0600 at `blobs/<first two digits>/<digest>`, plus `.sealed` if encrypted.
///
/// An acknowledged blob is complete, durable and immutable.
#[derive(Debug, Clone)]
pub struct Blobs {
    dir: Arc<Path>,
    keys: Keyring,
    /// The backing bucket, if any. `dir` is then its cache.
    bucket: Option<Bucket>,
}

/// Read and write access to blobs. Writes are idempotent. An unreferenced blob may be deleted a day after its last
/// write.
#[derive(Debug, Clone)]
pub struct BlobStore {
    blobs: Blobs,
    /// Held shared to publish a blob, and exclusively to delete one.
    publishing: Arc<RwLock<()>>,
    /// The directories in `dir` whose own entries this process has synced.
    durable_shards: Arc<Mutex<HashSet<PathBuf>>>,
}

impl Deref for BlobStore {
    type Target = Blobs;

    fn deref(&self) -> &Blobs {
        &self.blobs
    }
}

/// The result of storing a blob.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PutBlob {
    /// The content's digest.
    pub digest: Digest,
    /// The content's size in bytes.
    pub size: u64,
}

impl Blobs {
    /// Returns the encryption keyring.
    pub const fn keys(&self) -> &Keyring {
        &self.keys
    }

    /// Returns the path of a blob's unencrypted file.
    fn plaintext_path(&self, digest: Digest) -> PathBuf {
        let name = digest.to_string();
        self.dir.join(&name[..2]).join(name)
    }

    /// Returns the path of a blob's encrypted file.
    fn encrypted_path(&self, digest: Digest) -> PathBuf {
        self.plaintext_path(digest).with_extension(SEALED)
    }

    /// Returns the path at which a blob would be written with the current keyring.
    pub fn path(&self, digest: Digest) -> PathBuf {
        match self.keys.current() {
            Some(_) => self.encrypted_path(digest),
            None => self.plaintext_path(digest),
        }
    }

    /// Opens a blob without verifying its digest.
    ///
    /// # Errors
    /// [`Error::NotFound`] if it is missing; [`Error::NoKey`] or [`Error::BlobDamaged`] if it cannot be decrypted.
    pub async fn open(&self, digest: Digest) -> Result<Blob, Error> {
        let blobs = self.clone();
        blocking(move || blobs.open_blocking(digest)).await
    }

    fn open_blocking(&self, digest: Digest) -> Result<Blob, Error> {
        match self.open_file(digest) {
            Err(Error::NotFound(_) | Error::BlobDamaged { .. }) if self.fetch(digest)? => {
                self.open_file(digest)
            }
            opened => opened,
        }
    }

    /// Repeats a verified read with the bucket's copy, if the cached one is damaged.
    fn repaired<T>(&self, digest: Digest, read: impl Fn() -> Result<T, Error>) -> Result<T, Error> {
        match read() {
            Err(Error::BlobDamaged { .. } | Error::Blob { .. }) if self.fetch(digest)? => read(),
            read => read,
        }
    }

    fn open_file(&self, digest: Digest) -> Result<Blob, Error> {
        let (sealed, clear) = (self.encrypted_path(digest), self.plaintext_path(digest));
        // Key rotation may replace one form with the other between attempts, so retry the first.
        for path in [&sealed, &clear, &sealed] {
            match File::open(path) {
                Ok(file) if *path == sealed => return Blob::encrypted(file, path, &self.keys),
                Ok(file) => return Blob::plaintext(file).map_err(|error| Error::blob(path, &error)),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(Error::blob(path, &error)),
            }
        }
        Err(Error::NotFound(format!("blob {digest}")))
    }

    /// Opens a blob after verifying its digest, which detects corrupt or swapped files.
    ///
    /// # Errors
    /// See [`read`](Self::read).
    pub async fn open_verified(&self, digest: Digest) -> Result<Blob, Error> {
        let blobs = self.clone();
        blocking(move || blobs.open_verified_blocking(digest)).await
    }

    /// Like [`open_verified`](Self::open_verified), but blocks.
    pub fn open_verified_blocking(&self, digest: Digest) -> Result<Blob, Error> {
        self.repaired(digest, || self.open_and_hash(digest))
    }

    fn open_and_hash(&self, digest: Digest) -> Result<Blob, Error> {
        let path = self.path(digest);
        let blob = self.open_blocking(digest)?;
        let mut sum = Hashed::new(io::sink());
        copy(&mut blob.reader(), &path, &mut sum, &path)?;
        let (_, sha256, _) = sum.into_parts();
        if Digest::new(sha256) == digest { Ok(blob) } else { Err(Error::BlobDamaged { path }) }
    }

    /// Reads and verifies a whole blob.
    ///
    /// # Errors
    /// [`Error::BlobDamaged`] on a digest mismatch. See also [`open`](Self::open).
    pub async fn read(&self, digest: Digest) -> Result<Vec<u8>, Error> {
        let blobs = self.clone();
        blocking(move || {
            blobs.repaired(digest, || {
                let path = blobs.path(digest);
                let mut bytes = Vec::new();
                let blob = blobs.open_blocking(digest)?;
                blob.reader().read_to_end(&mut bytes).map_err(|error| Error::blob(&path, &error))?;
                if Digest::of(&bytes) == digest { Ok(bytes) } else { Err(Error::BlobDamaged { path }) }
            })
        })
        .await
    }

    /// Verifies a blob's content against its digest.
    ///
    /// # Errors
    /// See [`read`](Self::read).
    pub async fn verify(&self, digest: Digest) -> Result<(), Error> {
        self.open_verified(digest).await.map(drop)
    }

    /// Verifies a blob, and returns a plaintext file for other processes to read. An encrypted or bucket-backed blob is
    /// written to `copy`, with mode 0600.
    ///
    /// # Errors
    /// See [`read`](Self::read).
    pub async fn plaintext_file(&self, digest: Digest, copy: PathBuf) -> Result<PathBuf, Error> {
        let blobs = self.clone();
        blocking(move || {
            let blob = blobs.open_verified_blocking(digest)?;
            // A cached file may be evicted while the other process needs it.
            if blob.key().is_none() && blobs.bucket.is_none() {
                return Ok(blobs.plaintext_path(digest));
            }
            let cannot = |error: io::Error| Error::blob(&copy, &error);
            if let Some(parent) = copy.parent() {
                DirBuilder::new().recursive(true).mode(0o700).create(parent).map_err(cannot)?;
            }
            let mut file = Replacement::begin(&copy).map_err(cannot)?;
            io::copy(&mut blob.reader(), file.file()).map_err(cannot)?;
            file.commit().map_err(cannot)?;
            Ok(copy)
        })
        .await
    }

    /// Encrypts bytes with the current key, or returns them unchanged if there is none.
    ///
    /// # Errors
    /// Fails if the OS random number generator fails.
    pub fn seal(&self, bytes: Vec<u8>) -> io::Result<Vec<u8>> {
        match self.keys.current() {
            Some(key) => encryption::seal(key, &bytes),
            None => Ok(bytes),
        }
    }

    /// Reverses [`seal`](Self::seal). `path` is used in errors.
    ///
    /// # Errors
    /// [`Error::NoKey`] or [`Error::BlobDamaged`] if decryption fails.
    pub fn unseal(&self, bytes: Vec<u8>, path: &Path) -> Result<Vec<u8>, Error> {
        if encryption::sealed_with(&bytes).is_none() {
            return Ok(bytes);
        }
        encryption::open(&self.keys, &bytes).map_err(|error| Error::sealed(path, error))
    }
}

impl BlobStore {
    pub(crate) fn new(dir: PathBuf, keys: Keyring, bucket: Option<Bucket>) -> Self {
        Self {
            blobs: Blobs { dir: dir.into(), keys, bucket },
            publishing: Arc::default(),
            durable_shards: Arc::default(),
        }
    }

    /// Returns a read-only view.
    pub(crate) const fn reader(&self) -> &Blobs {
        &self.blobs
    }
}

/// Copies `source` to `into`, naming the failing side in errors.
fn copy(
    mut source: impl Read,
    name: &Path,
    into: &mut impl io::Write,
    into_name: &Path,
) -> Result<(), Error> {
    let mut buffer = vec![0; encryption::CHUNK_SIZE];
    loop {
        let read = match source.read(&mut buffer) {
            Ok(0) => return Ok(()),
            Ok(read) => &buffer[..read],
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(Error::blob(name, &error)),
        };
        into.write_all(read).map_err(|error| Error::blob(into_name, &error))?;
    }
}

/// The SHA-256 of a file.
pub(crate) fn checksum(path: &Path) -> Result<Digest, Error> {
    let (sha256, _) = File::open(path).and_then(files::sha256).map_err(|error| Error::file(path, &error))?;
    Ok(Digest::new(sha256))
}

/// The digest that a blob's file is named by.
pub(crate) fn digest_of(path: &Path) -> Option<Digest> {
    path.file_stem()?.to_str()?.parse().ok()
}

/// Returns a unique temporary path.
fn temp_path(blobs: &Path) -> PathBuf {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let name = format!("{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
    blobs.join(UNFINISHED).join(name)
}
