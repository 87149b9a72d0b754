//! Access to an installation whose daemon may be running.

use std::path::PathBuf;

use async_util::blocking;

use super::Storage;
use super::apply_markers::Markers;
use super::binding::{Binding, Local};
use super::election::LeaseRow;
use super::open::Server;
use crate::bucket::Bucket;
use crate::data_dir::DATABASE;
use crate::db::{Db, migrations, sqlite};
use crate::{Error, ReencryptStats, upgrade};

/// The external database and bucket in use, if any.
pub(crate) struct Inspected {
    /// A snapshot of the PostgreSQL database.
    pub(crate) records: Option<Db>,
    pub(crate) bucket: Option<Bucket>,
}

impl Storage {
    /// The bucket, if the blobs are in it.
    fn bound_bucket(&self) -> Result<Option<Bucket>, Error> {
        let binding = Binding::read(&self.data_dir)?;
        binding.check_configured(self)?;
        Bucket::of(self.bucket.as_ref(), binding.bucket.as_deref())
    }

    /// A snapshot of the PostgreSQL database, whatever its schema. Data that was not moved yet is found in the data directory,
    /// whatever the settings say.
    pub(crate) async fn postgres_snapshot(&self) -> Result<Option<Db>, Error> {
        let binding = Binding::read(&self.data_dir)?;
        let server = if binding.database.is_some() { Server::of(self, &binding).await? } else { None };
        let Some(server) = server else { return Ok(None) };
        server.readers.snapshot().await.map(Some)
    }

    /// Refuses a PostgreSQL database of another release.
    pub(crate) async fn inspect(&self) -> Result<Inspected, Error> {
        let bucket = self.bound_bucket()?;
        let Some(mut db) = self.postgres_snapshot().await? else {
            return Ok(Inspected { records: None, bucket });
        };
        let migration = db.schema_version().await?;
        if migration > migrations::newest_migration() {
            return Err(Error::NewerRelease { path: "database_url".into(), migration });
        }
        if migration < migrations::newest_migration() || !upgrade::are_rows_current(&mut db).await? {
            let reason = "the database has the schema of an earlier release: use that release, or start the daemon first";
            return Err(Error::Refused(reason.to_owned()));
        }
        Ok(Inspected { records: Some(db), bucket })
    }

    /// The address of the daemon that holds the cluster's lease, if there is one.
    pub async fn leader(&self) -> Result<Option<String>, Error> {
        let Some(url) = &self.database_url else { return Ok(None) };
        let mut db = Server::connect(url).await?.readers.reader().await?;
        Ok(LeaseRow::find(&mut db).await?.and_then(|row| row.address))
    }

    /// Checks what a daemon would check before it uses the database and the bucket, and changes nothing.
    ///
    /// # Errors
    /// With the name of the setting that is wrong.
    pub async fn check(&self) -> Result<(), Error> {
        let binding = Binding::read(&self.data_dir)?;
        binding.check(self, Local::of(&self.data_dir)?)?;
        let (mut directory, mut readers) = (binding.bucket.clone(), None);
        if let Some(url) = &self.database_url {
            let server = Server::connect(url).await?;
            let may_join = binding.database.is_none()
                && LeaseRow::find(&mut server.readers.reader().await?).await?.is_some();
            if may_join {
                directory = server.stored.and_then(|stored| stored.bucket);
            } else {
                super::ownership::check(&binding, server.stored.as_ref()).map_err(Error::NotOwner)?;
            }
            readers = Some(server.readers);
        }
        let bucket = Bucket::of(self.bucket.as_ref(), Some(directory.as_deref().unwrap_or("unused")))?;
        let Some(bucket) = bucket else { return Ok(()) };
        if directory.is_some() {
            let bucket = bucket.clone();
            blocking(move || bucket.keys()).await?;
        }
        let markers = Markers::list(Some(&bucket)).await?;
        match readers {
            _ if markers.is_empty() => Ok(()),
            Some(readers) => markers.verify(&mut readers.reader().await?).await,
            None => {
                let mut db = Db::Sqlite(sqlite::open_for_inspection(&self.data_dir.join(DATABASE)).await?);
                let verified = markers.verify(&mut db).await;
                verified.and(db.close().await)
            }
        }
    }
}

/// Rewrites all blobs, and the small files in `beside`, with the current key. Blocks. With a bucket, it must be called on a
/// blocking thread of a tokio runtime.
///
/// # Errors
/// When a key is missing, a running daemon writes with another key, or the data directory or bucket cannot be used.
pub fn reencrypt(
    storage: &Storage,
    beside: &[PathBuf],
    progress: impl FnMut(&ReencryptStats),
) -> Result<ReencryptStats, Error> {
    crate::blobs::reencrypt(
        &storage.data_dir,
        &storage.keys,
        storage.bound_bucket()?.as_ref(),
        beside,
        progress,
    )
}
