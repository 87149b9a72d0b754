//! The right to write to a PostgreSQL database.
//!
//! The database names the data directory that owns it, because the claims that keep an apply from running twice are files in
//! that directory. Every write transaction starts by locking that row, and checks the owner, the epoch and the number of
//! commits. A daemon stops if another has taken over, or if the database has lost commits. The data directories of a cluster
//! share one owner ID, and each new leader raises the epoch.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use tokio::sync::watch;

use super::binding::{Binding, DatabaseBinding};
use crate::db::postgres::Pool;
use crate::db::{Db, Row, query};
use crate::{Error, NotOwner};

const WATCH_INTERVAL: Duration = Duration::from_secs(2);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// The row of the `installation` table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Installation {
    pub(super) owner: String,
    pub(super) epoch: i64,
    pub(super) commits: i64,
    pub(super) bucket: Option<String>,
}

impl Installation {
    fn from_row(row: &Row) -> Result<Self, Error> {
        Ok(Self {
            owner: row.try_get("owner")?,
            epoch: row.try_get("epoch")?,
            commits: row.try_get("commits")?,
            bucket: row.try_get("bucket")?,
        })
    }

    pub(super) async fn select(db: &mut Db, statement: &'static str) -> Result<Option<Self>, Error> {
        query(statement).fetch_optional(db).await?.as_ref().map(Self::from_row).transpose()
    }

    /// `None` if the database is empty.
    pub(super) async fn read(db: &mut Db) -> Result<Option<Self>, Error> {
        if !db.tables().await?.iter().any(|table| table == "installation") {
            return Ok(None);
        }
        Self::select(db, "SELECT * FROM installation").await
    }

    /// Writes the row, unless it has changed since `seen` was read. The owner's own commits do not count as a change.
    pub(super) async fn replace(&self, db: &mut Db, seen: Option<&Self>) -> Result<i64, Error> {
        let upsert = query(
            "INSERT INTO installation AS i (owner, epoch, commits, bucket) VALUES ($1, $2, $3, $4) ON CONFLICT (only_row) \
             DO UPDATE SET owner = $1, epoch = $2, commits = greatest($3, i.commits + 1), bucket = $4 \
             WHERE i.owner = $5 AND i.epoch = $6 RETURNING commits",
        );
        let upsert = upsert.bind(&self.owner).bind(self.epoch).bind(self.commits).bind(&self.bucket);
        let upsert = upsert.bind(seen.map(|seen| &seen.owner)).bind(seen.map(|seen| seen.epoch));
        upsert.optional(db).await?.ok_or(Error::NotOwner(NotOwner::TakenOver))
    }
}

/// Whether a data directory may use a database that is in this state.
pub(super) fn check(binding: &Binding, stored: Option<&Installation>) -> Result<(), NotOwner> {
    match (&binding.database, stored) {
        (None, None) => Ok(()),
        (None, Some(stored)) if binding.pending.as_ref() == Some(&stored.owner) => Ok(()),
        (None, Some(_)) => Err(NotOwner::Other),
        (Some(_), None) => Err(NotOwner::Empty),
        (Some(bound), Some(stored)) if bound.id != stored.owner => Err(NotOwner::Other),
        (Some(bound), Some(stored)) if bound.commits > stored.commits => Err(NotOwner::RolledBack),
        (Some(_), Some(_)) => Ok(()),
    }
}

pub(crate) struct Ownership {
    pool: Pool,
    /// As of the claim.
    claimed: Installation,
    commits: AtomicI64,
    /// Where the binding is saved; `None` during an adoption.
    data_dir: Option<PathBuf>,
    lost: watch::Sender<Option<NotOwner>>,
}

impl Ownership {
    /// Claims the database from the owner in `seen`.
    pub(super) async fn claim(
        pool: Pool,
        seen: Option<&Installation>,
        owner: String,
        bucket: Option<String>,
        data_dir: Option<&Path>,
    ) -> Result<Self, Error> {
        let epoch = seen.map_or(1, |seen| seen.epoch + 1);
        let mut claimed = Installation { owner, epoch, commits: 1, bucket };
        claimed.commits = claimed.replace(&mut Db::Postgres(pool.acquire().await?), seen).await?;
        let (commits, data_dir) = (claimed.commits.into(), data_dir.map(Path::to_owned));
        Ok(Self { pool, claimed, commits, data_dir, lost: watch::Sender::new(None) })
    }

    fn commits(&self) -> i64 {
        self.commits.load(Ordering::Acquire)
    }

    pub(super) fn binding(&self) -> Binding {
        let database = DatabaseBinding { id: self.claimed.owner.clone(), commits: self.commits() };
        Binding { database: Some(database), bucket: self.claimed.bucket.clone(), pending: None }
    }

    pub(super) async fn save(&self) -> Result<(), Error> {
        match &self.data_dir {
            Some(data_dir) => self.binding().save(data_dir).await,
            None => Ok(()),
        }
    }

    /// Returns the stored number of commits. A failure is final.
    async fn verify(&self, stored: Option<Installation>, at_least: i64) -> Result<i64, Error> {
        let lost = match stored {
            None => NotOwner::Empty,
            Some(stored) if stored.epoch < self.claimed.epoch => NotOwner::RolledBack,
            Some(stored) if (&stored.owner, stored.epoch) != (&self.claimed.owner, self.claimed.epoch) => {
                NotOwner::TakenOver
            }
            Some(stored) if stored.commits < at_least => NotOwner::RolledBack,
            Some(stored) => return Ok(stored.commits),
        };
        // First, so that the next start is refused as well.
        if let Err(error) = self.save().await {
            tracing::error!(%error, "cannot save the number of commits");
        }
        self.lost.send_replace(Some(lost));
        Err(Error::NotOwner(lost))
    }

    pub(super) async fn lost(&self) -> NotOwner {
        let lost = self.lost.subscribe().wait_for(Option::is_some).await.map(|lost| *lost);
        lost.ok().flatten().unwrap_or(NotOwner::TakenOver)
    }

    pub(super) async fn connect(&self) -> Result<Db, Error> {
        Ok(Db::Postgres(self.pool.acquire().await?))
    }

    pub(super) async fn begin(&self, db: &mut Db) -> Result<(), Error> {
        if let Some(lost) = *self.lost.borrow() {
            return Err(Error::NotOwner(lost));
        }
        db.begin().await?;
        let stored =
            Installation::select(db, "UPDATE installation SET commits = commits + 1 RETURNING *").await?;
        self.verify(stored, self.commits() + 1).await.map(drop)
    }

    /// Commits. If the acknowledgement is lost, polls the database to learn the outcome. Returns the connection if it
    /// is still usable.
    pub(super) async fn commit(
        &self,
        mut db: Db,
        closing: &watch::Receiver<bool>,
    ) -> Result<Option<Db>, Error> {
        let before = self.commits();
        let Err(error) = db.commit().await else {
            self.commits.store(before + 1, Ordering::Release);
            return Ok(Some(db));
        };
        drop(db);
        tracing::warn!(%error, "the outcome of a commit is unknown; writes wait until the database answers");
        loop {
            // The lock waits for the earlier transaction to end.
            let read = async {
                Installation::select(&mut self.connect().await?, "SELECT * FROM installation FOR UPDATE")
                    .await
            };
            match read.await {
                Ok(stored) => {
                    let commits = self.verify(stored, before).await?;
                    self.commits.store(commits, Ordering::Release);
                    return if commits > before { Ok(None) } else { Err(error) };
                }
                Err(_) if *closing.borrow() || closing.has_changed().is_err() => return Err(error),
                Err(_) => tokio::time::sleep(RETRY_INTERVAL).await,
            }
        }
    }

    /// Notices a loss of ownership while nothing is written, and keeps the binding current. Never ends.
    pub(super) async fn watch(&self) -> ! {
        let mut saved = self.commits();
        loop {
            tokio::time::sleep(WATCH_INTERVAL).await;
            let commits = self.commits();
            if commits != saved && self.save().await.is_ok() {
                saved = commits;
            }
            let read = async {
                Installation::select(&mut self.connect().await?, "SELECT * FROM installation").await
            };
            if let Ok(stored) = read.await {
                // `lost` reports a failure.
                let _ = self.verify(stored, commits).await;
            }
        }
    }

    pub(super) async fn close(&self) {
        if let Err(error) = self.save().await {
            tracing::warn!(%error, "cannot save the number of commits");
        }
        self.pool.close().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requires_owner_and_current_database() {
        let stored = |owner: &str, commits| {
            Some(Installation { owner: owner.to_owned(), epoch: 1, commits, bucket: None })
        };
        let bound = Binding {
            database: Some(DatabaseBinding { id: "a".to_owned(), commits: 5 }),
            ..Binding::default()
        };
        let pending = Binding { pending: Some("a".to_owned()), ..Binding::default() };
        for (binding, stored, expected) in [
            (&Binding::default(), None, Ok(())),
            (&Binding::default(), stored("a", 1), Err(NotOwner::Other)),
            (&pending, stored("a", 1), Ok(())),
            (&pending, stored("b", 1), Err(NotOwner::Other)),
            (&bound, None, Err(NotOwner::Empty)),
            (&bound, stored("b", 9), Err(NotOwner::Other)),
            (&bound, stored("a", 4), Err(NotOwner::RolledBack)),
            (&bound, stored("a", 5), Ok(())),
            (&bound, stored("a", 6), Ok(())),
        ] {
            assert_eq!(check(binding, stored.as_ref()), expected, "{binding:?} {stored:?}");
        }
    }
}
