//! `<data_dir>/storage.json`: the database and bucket that a data directory belongs to.
//!
//! Starting on the wrong storage would look like an installation without state, whose next plans create everything again.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::path::Path;

use async_util::blocking;
use files::Replacement;
use serde::{Deserialize, Serialize};

use super::Storage;
use crate::Error;
use crate::blobs::any_blob;
use crate::data_dir::{BLOBS, DATABASE};

const FILE: &str = "storage.json";

/// Takes the place of the SQLite file, so that a release without PostgreSQL support does not start with no records.
const PLACEHOLDER: &str =
    "The records of this installation are in PostgreSQL. See database_url in the config file.\n";

/// The file is absent if all are `None`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Binding {
    pub(super) database: Option<DatabaseBinding>,
    /// The installation's directory in the bucket.
    pub(super) bucket: Option<String>,
    /// The ID under which an unfinished move or first start writes to the database and the bucket.
    pub(super) pending: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DatabaseBinding {
    /// The database names this ID as its owner.
    pub(super) id: String,
    /// The database has at least this many commits.
    pub(super) commits: i64,
}

/// The kinds of data stored in the data directory itself.
#[derive(Debug, Clone, Copy)]
pub(super) struct Local {
    pub(super) records: bool,
    pub(super) blobs: bool,
}

impl Local {
    pub(super) fn of(data_dir: &Path) -> Result<Self, Error> {
        let unusable = |error: io::Error| Error::data_dir(data_dir, &error);
        let mut start = Vec::new();
        match File::open(data_dir.join(DATABASE)) {
            Ok(file) => drop(file.take(PLACEHOLDER.len() as u64).read_to_end(&mut start).map_err(unusable)?),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(unusable(error)),
        }
        let records = !start.is_empty() && start != PLACEHOLDER.as_bytes();
        Ok(Self { records, blobs: any_blob(&data_dir.join(BLOBS)).map_err(unusable)? })
    }
}

impl Binding {
    pub(super) fn read(data_dir: &Path) -> Result<Self, Error> {
        let path = data_dir.join(FILE);
        match fs::read(&path) {
            Ok(bytes) => {
                serde_json::from_slice(&bytes).map_err(|error| Error::damaged(path.display(), error))
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Self::default()),
            Err(error) => Err(Error::data_dir(&path, &error)),
        }
    }

    pub(super) async fn save(&self, data_dir: &Path) -> Result<(), Error> {
        let (binding, path) = (self.clone(), data_dir.join(FILE));
        let write = move || {
            let text = serde_json::to_vec(&binding).map_err(io::Error::from);
            text.and_then(|text| replace(&path, &text)).map_err(|error| Error::data_dir(&path, &error))
        };
        blocking(write).await
    }

    /// The pending ID, which is saved before it is first used.
    pub(super) async fn pending_id(&mut self, data_dir: &Path) -> Result<String, Error> {
        let id = self.pending.get_or_insert_with(super::new_id).clone();
        self.save(data_dir).await?;
        Ok(id)
    }

    /// Rejects settings that omit the bound database or bucket.
    pub(super) fn check_configured(&self, storage: &Storage) -> Result<(), Error> {
        let missing = match self {
            Self { database: Some(_), .. } if storage.database_url.is_none() => {
                "its records in PostgreSQL: set database_url"
            }
            Self { bucket: Some(_), .. } if storage.bucket.is_none() => {
                "its files in a bucket: add the bucket block"
            }
            _ => return Ok(()),
        };
        Err(Error::Refused(format!(
            "the installation in {} stores {missing} in the server block",
            storage.data_dir.display()
        )))
    }

    /// Rejects settings that do not match the data's actual location.
    pub(super) fn check(&self, storage: &Storage, local: Local) -> Result<(), Error> {
        self.check_configured(storage)?;
        let (setting, what) = match self {
            Self { database: None, .. } if storage.database_url.is_some() && local.records => {
                ("database_url", "records")
            }
            Self { bucket: None, .. } if storage.bucket.is_some() && local.blobs => ("bucket", "files"),
            _ => return Ok(()),
        };
        Err(Error::Refused(format!(
            "{setting} is set, but the {what} are still in {}: stop the daemon and run `signalbox storage move`",
            storage.data_dir.display()
        )))
    }
}

/// Puts the placeholder where the SQLite file was. One that has records is kept as `signalbox.db.moved`.
pub(super) fn retire_sqlite(data_dir: &Path) -> Result<(), Error> {
    let (path, has_records) = (data_dir.join(DATABASE), Local::of(data_dir)?.records);
    let retire = || {
        if has_records {
            fs::rename(&path, data_dir.join(format!("{DATABASE}.moved")))?;
        }
        replace(&path, PLACEHOLDER.as_bytes())
    };
    retire().map_err(|error| Error::data_dir(&path, &error))
}

fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut file = Replacement::begin(path)?;
    file.file().write_all(content)?;
    file.commit_durably()
}
