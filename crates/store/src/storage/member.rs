//! A daemon of a cluster before it leads. It holds its data directory, and watches the lease.

use std::time::{Duration, Instant};

use async_util::blocking;
use lifecycle::id::RunId;

use super::Storage;
use super::binding::{Binding, DatabaseBinding, retire_sqlite};
use super::election::{ConfigStamp, LeaseRow, LeaseStatus, VALID_FOR, Watch};
use super::lease::Lease;
use super::open::{Candidate, Server, claim};
use super::ownership::{self, Installation};
use crate::data_dir::DataDir;
use crate::db::{Db, migrations};
use crate::disk_probe::DiskProbe;
use crate::{DatabaseFailure, Error, NotOwner, sql};

/// How often the number of commits is saved. It lets this daemon refuse a database that was rolled back.
const SAVE_EVERY: Duration = Duration::from_secs(2);

/// How long a daemon that is low on space leaves a free lease to the others.
const LAST_RESORT_DELAY: Duration = Duration::from_secs(5);

/// A follower.
pub struct Member {
    storage: Storage,
    address: String,
    data_dir: DataDir,
    binding: Binding,
    /// The last saved binding, and when it was saved.
    saved: Option<(Binding, Instant)>,
    server: Server,
    watch: Watch,
    disk: DiskProbe,
    /// When the lease was first seen to be free.
    free_since: Option<Instant>,
}

/// The result of polling the lease.
pub struct Leadership {
    /// The address of the daemon that holds the lease, unless it is this daemon's own.
    pub leader: Option<String>,
    /// Why this daemon will not take over.
    pub obstacle: Option<String>,
    /// Set if this daemon has just taken the lease.
    pub won: Option<Lease>,
}

impl Member {
    /// Joins the cluster in the database, or makes the installation a cluster. `has_files` says whether the data directory has
    /// files of a run.
    ///
    /// # Errors
    /// As for [`Store::open_storage`](crate::Store::open_storage); [`Error::Refused`] if a single daemon has left unfinished runs.
    pub async fn join(
        storage: &Storage,
        address: &str,
        has_files: impl Fn(RunId) -> bool,
    ) -> Result<Self, Error> {
        let (Some(url), Some(_)) = (&storage.database_url, &storage.bucket) else {
            return Err(Error::Refused("a cluster needs database_url and a bucket".to_owned()));
        };
        let (data_dir, binding, local) = claim(storage).await?;
        binding.check(storage, local)?;
        let server = Server::connect(url).await?;
        if LeaseRow::find(&mut server.readers.reader().await?).await?.is_none() {
            create_cluster(&server, &binding, has_files).await?;
        }
        let (storage, address) = (storage.clone(), address.to_owned());
        let disk = DiskProbe::new(data_dir.path());
        let mut member = Self {
            storage,
            address,
            data_dir,
            binding,
            saved: None,
            server,
            watch: Watch::default(),
            disk,
            free_since: None,
        };
        member.check_installation(&mut member.server.readers.reader().await?).await?;
        member.save_binding().await?;
        member.storage.check().await?;
        // Another leader may have rotated the encryption key.
        blocking(move || member.data_dir.empty_cache().map(|()| member)).await
    }

    /// Reads the lease, and takes it if it is free. With `is_low_on_space`, the other daemons go first.
    ///
    /// # Errors
    /// [`Error::NotOwner`] and [`Error::Refused`] are final. Repeat the call after any other.
    pub async fn poll(&mut self, config: ConfigStamp, is_low_on_space: bool) -> Result<Leadership, Error> {
        let polled = tokio::time::timeout(VALID_FOR, Box::pin(self.try_poll(config, is_low_on_space))).await;
        let reason = "the server does not answer".to_owned();
        let polled = polled.unwrap_or(Err(Error::Database { kind: DatabaseFailure::Unavailable, reason }));
        if polled.is_err() {
            // The leader may have had the same outage, so its time starts again.
            self.watch = Watch::default();
        }
        polled
    }

    async fn try_poll(&mut self, config: ConfigStamp, is_low_on_space: bool) -> Result<Leadership, Error> {
        let mut db = self.server.readers.reader().await?;
        self.check_installation(&mut db).await?;
        // A follower with a bad disk must still learn where to forward to.
        let disk_problem = match self.disk.outage().await {
            Some(outage) => Some(outage.to_string()),
            None => self.save_binding().await.err().map(|error| error.to_string()),
        };
        let row = LeaseRow::read(&mut db).await?.ok_or(Error::NotOwner(NotOwner::Other))?;
        let standing = self.watch.observe(&row, Instant::now());
        let is_own = row.address.as_ref() == Some(&self.address);
        if is_own && standing == LeaseStatus::Renewed {
            return Err(Error::Refused(format!(
                "cluster.address: the leader uses {} too; give each daemon its own address",
                self.address
            )));
        }
        let obstacle = if db.schema_version().await? > migrations::newest_migration() {
            Some("the database has the schema of a newer release; upgrade this daemon")
        } else {
            row.supersedes(config).then_some(
                "its config files differ from the leader's and are older; update them, or `touch` the config file to use them",
            )
        };
        let obstacle = disk_problem.or(obstacle.map(str::to_owned));
        self.free_since =
            (standing == LeaseStatus::Free).then(|| self.free_since.unwrap_or_else(Instant::now));
        let won = match (self.free_since, &obstacle) {
            (Some(since), None) if !is_low_on_space || since.elapsed() >= LAST_RESORT_DELAY => {
                Lease::take(&row, &self.address, config.digest, self.server.writer.clone()).await?
            }
            _ => None,
        };
        Ok(Leadership { leader: row.address.filter(|_| !is_own && won.is_none()), obstacle, won })
    }

    /// Binds a new data directory to the installation, and refuses a database that is another one or has lost commits.
    async fn check_installation(&mut self, db: &mut Db) -> Result<(), Error> {
        let stored = Installation::select(db, "SELECT * FROM installation").await?;
        if self.binding.database.is_some() {
            ownership::check(&self.binding, stored.as_ref()).map_err(Error::NotOwner)?;
        }
        let Some(Installation { owner, commits, bucket, .. }) = stored else { return Ok(()) };
        self.binding =
            Binding { database: Some(DatabaseBinding { id: owner, commits }), bucket, pending: None };
        Ok(())
    }

    async fn save_binding(&mut self) -> Result<(), Error> {
        let is_outdated =
            |(saved, at): &(Binding, Instant)| self.binding != *saved && at.elapsed() >= SAVE_EVERY;
        if self.binding.database.is_some() && self.saved.as_ref().is_none_or(is_outdated) {
            self.binding.save(self.data_dir.path()).await?;
            if self.saved.is_none() {
                retire_sqlite(self.data_dir.path())?;
            }
            self.saved = Some((self.binding.clone(), Instant::now()));
        }
        Ok(())
    }

    /// See [`DatabaseUrl::rotate`](crate::DatabaseUrl::rotate).
    pub fn rotate_credentials(&self, url: &str) {
        self.server.writer.url().rotate(url);
    }

    /// Promotes the follower after it has won the lease.
    pub async fn promote(self, lease: Lease) -> Candidate {
        self.server.readers.close().await;
        let Self { storage, data_dir, binding, .. } = self;
        Candidate { storage, data_dir, binding, lease }
    }
}

/// Makes the installation a cluster. Only its owner may, or any daemon if the database is empty.
async fn create_cluster(
    server: &Server,
    binding: &Binding,
    has_files: impl Fn(RunId) -> bool,
) -> Result<(), Error> {
    ownership::check(binding, server.stored.as_ref()).map_err(Error::NotOwner)?;
    server.migrate().await?;
    let mut db = Db::Postgres(server.writer.acquire().await?);
    let unfinished = sql::runs::non_final(&mut db).await?;
    if let Some(run) = unfinished.iter().find(|run| has_files(run.id)) {
        return Err(Error::Refused(format!(
            "{} is unfinished, and only this daemon has its files. Start without the cluster block, and finish or discard \
             every run first",
            run.id
        )));
    }
    db.run("INSERT INTO cluster DEFAULT VALUES ON CONFLICT DO NOTHING").await
}
