//! Files that are named by their content: configurations, plans, logs, states, reports.

mod blob;
mod cache;
mod keys_in_use;
mod put;
mod reseal;
mod scratch;
mod sink;
mod states;
mod sweep;

use std::fs::{DirBuilder, File};
use std::io::{self, Read};
use std::ops::Deref;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, RwLock};

use files::{Hashed, Replacement};
use seal::Keyring;

pub use self::blob::Blob;
pub(crate) use self::keys_in_use::{KeysInUse, Lies, any_blob};
pub use self::reseal::Resealed;
pub(crate) use self::reseal::reseal;
pub use self::scratch::Scratch;
pub use self::sink::BlobSink;
pub use self::sweep::Swept;
use crate::bucket::Bucket;
use crate::data_dir::UNFINISHED;
use crate::{Digest, Error, blocking};

/// What stands behind the name of a blob that is sealed.
pub(crate) const SEALED: &str = "sealed";

/// The blobs of a data directory, for reading: `blobs/<first two digits>/<digest>`, for this user alone (0600), with
/// `.sealed` behind it where it is encrypted.
///
/// A blob that was acknowledged is there as a whole, also after a power cut, and never changes.
#[derive(Debug, Clone)]
pub struct Blobs {
    dir: Arc<Path>,
    keys: Keyring,
    /// If there is one, `dir` is its cache.
    bucket: Option<Bucket>,
}

/// The blobs of a data directory, for reading and writing. Putting the same content twice is fine. What no record refers to
/// goes a day after it was put last.
#[derive(Debug, Clone)]
pub struct BlobStore {
    blobs: Blobs,
    /// Held by who gives a blob its name, and alone by who takes one away.
    publishing: Arc<RwLock<()>>,
}

impl Deref for BlobStore {
    type Target = Blobs;

    fn deref(&self) -> &Blobs {
        &self.blobs
    }
}

/// A blob that was put.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PutBlob {
    /// Its name.
    pub digest: Digest,
    /// The bytes of its content.
    pub size: u64,
}

impl Blobs {
    /// The keys that it reads and writes with.
    pub const fn keys(&self) -> &Keyring {
        &self.keys
    }

    /// Where the blob with this digest is, or would be, when it lies in clear.
    fn clear_path(&self, digest: Digest) -> PathBuf {
        let name = digest.to_string();
        self.dir.join(&name[..2]).join(name)
    }

    /// The same when it is sealed.
    fn sealed_path(&self, digest: Digest) -> PathBuf {
        self.clear_path(digest).with_extension(SEALED)
    }

    /// The file of the blob with this digest, as a blob that is put now would have it.
    pub fn path(&self, digest: Digest) -> PathBuf {
        match self.keys.current() {
            Some(_) => self.sealed_path(digest),
            None => self.clear_path(digest),
        }
    }

    /// Opens a blob for reading. Its content is not verified.
    ///
    /// # Errors
    /// [`Error::NotFound`], [`Error::Blob`]; [`Error::NoKey`], [`Error::BlobDamaged`] of one that is sealed.
    pub async fn open(&self, digest: Digest) -> Result<Blob, Error> {
        let blobs = self.clone();
        blocking(move || blobs.open_now(digest)).await
    }

    fn open_now(&self, digest: Digest) -> Result<Blob, Error> {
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
        let (sealed, clear) = (self.sealed_path(digest), self.clear_path(digest));
        // Either may be made, and the other removed then, while this looks. So each is asked for again.
        for path in [&sealed, &clear, &sealed] {
            match File::open(path) {
                Ok(file) if *path == sealed => return Blob::sealed(file, path, &self.keys),
                Ok(file) => return Blob::clear(file).map_err(|error| Error::blob(path, &error)),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(Error::blob(path, &error)),
            }
        }
        Err(Error::NotFound(format!("blob {digest}")))
    }

    /// Opens a blob of which all will be read, after holding its content against its name: one that was damaged, or exchanged for
    /// another, is handed to nobody.
    ///
    /// # Errors
    /// As [`read`](Self::read).
    pub async fn open_verified(&self, digest: Digest) -> Result<Blob, Error> {
        let blobs = self.clone();
        blocking(move || blobs.open_verified_now(digest)).await
    }

    fn open_verified_now(&self, digest: Digest) -> Result<Blob, Error> {
        self.repaired(digest, || self.open_and_hash(digest))
    }

    fn open_and_hash(&self, digest: Digest) -> Result<Blob, Error> {
        let path = self.path(digest);
        let blob = self.open_now(digest)?;
        let mut sum = Hashed::new(io::sink());
        copy(&mut blob.reader(), &path, &mut sum, &path)?;
        let (_, sha256, _) = sum.into_parts();
        if Digest::new(sha256) == digest { Ok(blob) } else { Err(Error::BlobDamaged { path }) }
    }

    /// The whole content of a blob, verified.
    ///
    /// # Errors
    /// As [`open`](Self::open); [`Error::BlobDamaged`] when it is not what was put.
    pub async fn read(&self, digest: Digest) -> Result<Vec<u8>, Error> {
        let blobs = self.clone();
        blocking(move || {
            blobs.repaired(digest, || {
                let path = blobs.path(digest);
                let mut bytes = Vec::new();
                let blob = blobs.open_now(digest)?;
                blob.reader().read_to_end(&mut bytes).map_err(|error| Error::blob(&path, &error))?;
                if Digest::of(&bytes) == digest { Ok(bytes) } else { Err(Error::BlobDamaged { path }) }
            })
        })
        .await
    }

    /// Reads a blob to its end, and holds it against its name.
    ///
    /// # Errors
    /// As [`read`](Self::read).
    pub async fn verify(&self, digest: Digest) -> Result<(), Error> {
        self.open_verified(digest).await.map(drop)
    }

    /// A file in which other processes can read the content, which is verified: that of the blob if it lies in clear, or else
    /// `copy`, which is made for it, for this user alone.
    ///
    /// # Errors
    /// As [`read`](Self::read); [`Error::Blob`] when the copy can't be written.
    pub async fn in_clear(&self, digest: Digest, copy: PathBuf) -> Result<PathBuf, Error> {
        let blobs = self.clone();
        blocking(move || {
            let blob = blobs.open_verified_now(digest)?;
            // A cached file may be evicted while the other process needs it.
            if blob.key().is_none() && blobs.bucket.is_none() {
                return Ok(blobs.clear_path(digest));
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

    /// Bytes as they lie on the disk: sealed if this seals.
    ///
    /// # Errors
    /// When the operating system has no random bytes.
    pub fn seal(&self, bytes: Vec<u8>) -> io::Result<Vec<u8>> {
        match self.keys.current() {
            Some(key) => seal::seal(key, &bytes),
            None => Ok(bytes),
        }
    }

    /// What [`seal`](Self::seal) was given. `path` is what words call it.
    ///
    /// # Errors
    /// [`Error::NoKey`], [`Error::BlobDamaged`].
    pub fn unseal(&self, bytes: Vec<u8>, path: &Path) -> Result<Vec<u8>, Error> {
        if seal::sealed_with(&bytes).is_none() {
            return Ok(bytes);
        }
        seal::open(&self.keys, &bytes).map_err(|error| Error::sealed(path, error))
    }
}

impl BlobStore {
    pub(crate) fn new(dir: PathBuf, keys: Keyring, bucket: Option<Bucket>) -> Self {
        Self { blobs: Blobs { dir: dir.into(), keys, bucket }, publishing: Arc::default() }
    }

    /// The same, for who only reads.
    pub(crate) const fn reader(&self) -> &Blobs {
        &self.blobs
    }
}

/// Writes all of the source.
fn copy(
    mut source: impl Read,
    name: &Path,
    into: &mut impl io::Write,
    into_name: &Path,
) -> Result<(), Error> {
    let mut buffer = vec![0; seal::PIECE];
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
    let mut hashed = Hashed::new(io::sink());
    let read = File::open(path).and_then(|mut file| io::copy(&mut file, &mut hashed));
    read.map_err(|error| Error::file(path, &error))?;
    Ok(Digest::new(hashed.into_parts().1))
}

/// The digest that a blob's file is named by.
pub(crate) fn digest_of(path: &Path) -> Option<Digest> {
    path.file_stem()?.to_str()?.parse().ok()
}

/// A name that nobody else uses.
fn unfinished_name(blobs: &Path) -> PathBuf {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let name = format!("{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
    blobs.join(UNFINISHED).join(name)
}
