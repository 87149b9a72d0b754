//! An installation's directory in an S3-compatible bucket. It has the data directory's `keys` and `blobs/`, and `applies/`.
//!
//! Every call blocks, and must be made on a thread that may.

#[cfg_attr(not(feature = "s3"), path = "s3_absent.rs")]
mod s3;
mod types;

use std::collections::HashMap;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub use types::BucketSettings;
pub(crate) use types::Object;

use crate::Error;
use crate::data_dir::{BLOBS, KEYS};

/// Enough for the header of an encrypted file.
const START: u64 = 256;

/// Objects are named by their paths relative to a data directory.
#[derive(Debug, Clone)]
pub(crate) struct Bucket(Arc<s3::Client>);

impl Bucket {
    /// Sends no request. Needs a tokio runtime if both are given.
    pub(crate) fn of(
        settings: Option<&BucketSettings>,
        directory: Option<&str>,
    ) -> Result<Option<Self>, Error> {
        let client =
            settings.zip(directory).map(|(settings, directory)| s3::Client::new(settings, directory));
        Ok(client.transpose()?.map(|client| Self(client.into())))
    }

    /// The list of keys in use. It also marks the directory, so this fails for a wrong bucket.
    pub(crate) fn keys(&self) -> Result<String, Error> {
        let mut text = Vec::new();
        if !self.0.get(Path::new(KEYS), None, &mut text)? {
            let location = self.0.location();
            return Err(Error::Bucket(format!(
                "{location} does not have this installation's files; check `url` and `endpoint`"
            )));
        }
        Ok(String::from_utf8_lossy(&text).into_owned())
    }

    /// Uploads an object atomically.
    pub(crate) fn upload(&self, name: &Path, content: &mut dyn Read) -> Result<(), Error> {
        self.0.put(name, content)
    }

    /// Returns whether the object exists.
    pub(crate) fn download(&self, name: &Path, into: &mut dyn Write) -> Result<bool, Error> {
        self.0.get(name, None, into)
    }

    /// The first bytes of an object that is not empty.
    pub(crate) fn start_of(&self, name: &Path) -> Result<Vec<u8>, Error> {
        let mut start = Vec::new();
        self.0.get(name, Some(START), &mut start)?;
        Ok(start)
    }

    pub(crate) fn find(&self, name: &Path) -> Result<Option<Object>, Error> {
        self.0.head(name)
    }

    /// All blobs.
    pub(crate) fn list(&self) -> Result<HashMap<PathBuf, Object>, Error> {
        self.list_in(Path::new(BLOBS))
    }

    /// All objects below a directory.
    pub(crate) fn list_in(&self, directory: &Path) -> Result<HashMap<PathBuf, Object>, Error> {
        self.0.list(directory)
    }

    pub(crate) fn delete(&self, name: &Path) -> Result<(), Error> {
        self.0.delete(name)
    }
}
