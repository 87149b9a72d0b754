//! Tracks the encryption keys that stored files need.

use std::collections::BTreeSet;
use std::fmt;
use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use encryption::{KeyId, Keyring};
use files::Replacement;

use super::UNFINISHED;
use crate::Error;
use crate::bucket::Bucket;

/// How a stored file is encrypted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum EncryptionState {
    Plaintext,
    EncryptedWith(KeyId),
}

impl EncryptionState {
    /// Returns the state of files written with this keyring.
    pub(crate) fn written_with(keys: &Keyring) -> Self {
        keys.current_id().map_or(Self::Plaintext, Self::EncryptedWith)
    }
}

impl fmt::Display for EncryptionState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Plaintext => f.write_str("clear"),
            Self::EncryptedWith(key) => key.fmt(f),
        }
    }
}

impl FromStr for EncryptionState {
    type Err = encryption::InvalidKeyId;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text == "clear" { Ok(Self::Plaintext) } else { text.parse().map(Self::EncryptedWith) }
    }
}

/// `<data_dir>/keys`, which lists the encryption states of stored files, one per line. It lets the daemon detect a
/// missing key at startup.
#[derive(Debug, Clone)]
pub(crate) struct KeysInUse {
    path: PathBuf,
    states: BTreeSet<EncryptionState>,
}

impl KeysInUse {
    /// Reads the data directory's list.
    pub(crate) fn read(data_dir: &Path) -> Result<Self, Error> {
        let path = data_dir.join(crate::data_dir::KEYS);
        let ways = match fs::read_to_string(&path) {
            Ok(text) => parse(&text, &path)?,
            // Any existing blobs predate encryption support.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let there =
                    any_blob(&data_dir.join("blobs")).map_err(|error| Error::data_dir(&path, &error))?;
                there.then_some(EncryptionState::Plaintext).into_iter().collect()
            }
            Err(error) => return Err(Error::data_dir(&path, &error)),
        };
        Ok(Self { path, states: ways })
    }

    /// Reads the data directory's list, merged with the bucket's.
    pub(crate) fn read_with(data_dir: &Path, bucket: Option<&Bucket>) -> Result<Self, Error> {
        let mut in_use = Self::read(data_dir)?;
        if let Some(bucket) = bucket {
            if !in_use.path.exists() {
                // The presence of cached files does not imply that they are plaintext.
                in_use.states.clear();
            }
            in_use.states.extend(parse(&bucket.keys()?, Path::new("`keys` in the bucket"))?);
        }
        Ok(in_use)
    }

    /// Replaces the data directory's list and the bucket's.
    pub(crate) fn upload(&self, bucket: &Bucket) -> Result<(), Error> {
        self.write()?;
        let text: String = self.states.iter().map(|way| way.to_string() + "\n").collect();
        bucket.upload(Path::new(crate::data_dir::KEYS), &mut text.as_bytes())
    }

    /// Fails if the keyring lacks a key that is in use.
    pub(crate) fn check(&self, keys: &Keyring) -> Result<(), Error> {
        for way in &self.states {
            if let EncryptionState::EncryptedWith(key) = way
                && keys.key(*key).is_none()
            {
                let path = self.path.parent().unwrap_or(&self.path).to_owned();
                return Err(Error::NoKey { path, key: *key });
            }
        }
        Ok(())
    }

    pub(crate) fn has(&self, way: EncryptionState) -> bool {
        self.states.contains(&way)
    }

    /// Durably adds an encryption state to the list.
    pub(crate) fn add(&mut self, way: EncryptionState) -> Result<(), Error> {
        if self.states.insert(way) { self.write() } else { Ok(()) }
    }

    /// Records that all files have this encryption state.
    pub(crate) fn only(&mut self, way: EncryptionState) -> Result<(), Error> {
        self.states = BTreeSet::from([way]);
        self.write()
    }

    fn write(&self) -> Result<(), Error> {
        let write = || {
            let mut file = Replacement::begin(&self.path)?;
            self.states.iter().try_for_each(|way| writeln!(file.file(), "{way}"))?;
            file.commit_durably()
        };
        write().map_err(|error| Error::data_dir(&self.path, &error))
    }
}

fn parse(text: &str, path: &Path) -> Result<BTreeSet<EncryptionState>, Error> {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    lines.map(|line| line.parse().map_err(|error| Error::damaged(path.display(), error))).collect()
}

pub(crate) fn any_blob(blobs: &Path) -> io::Result<bool> {
    match fs::read_dir(blobs) {
        Ok(mut entries) => entries.try_fold(false, |any, entry| Ok(any || entry?.file_name() != UNFINISHED)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}
