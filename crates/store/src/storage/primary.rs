//! The writer's transactions, on either database.

use std::future::pending;
use std::path::PathBuf;

use tokio::sync::watch;

use super::ownership::Ownership;
use crate::db::{Db, sqlite};
use crate::{Error, NotOwner};

pub(crate) enum Primary {
    Sqlite(PathBuf),
    Postgres(Ownership),
}

impl Primary {
    /// Begins a transaction on the connection of the last one, or on a new one.
    pub(crate) async fn begin(&self, last: Option<Db>) -> Result<Db, Error> {
        match self {
            Self::Sqlite(path) => {
                let mut db = match last {
                    Some(db) => db,
                    None => Db::Sqlite(sqlite::buffered(sqlite::writer(path).await?).await?),
                };
                db.begin().await?;
                Ok(db)
            }
            Self::Postgres(ownership) => {
                // The server may have closed it meanwhile.
                if let Some(mut db) = last
                    && ownership.begin(&mut db).await.is_ok()
                {
                    return Ok(db);
                }
                let mut db = ownership.connect().await?;
                ownership.begin(&mut db).await?;
                Ok(db)
            }
        }
    }

    /// Returns the connection if it is still usable.
    pub(crate) async fn commit(
        &self,
        mut db: Db,
        closing: &watch::Receiver<bool>,
    ) -> Result<Option<Db>, Error> {
        match self {
            Self::Sqlite(_) => db.commit().await.map(|()| Some(db)),
            Self::Postgres(ownership) => ownership.commit(db, closing).await,
        }
    }

    /// Monitors database ownership while the writer runs.
    pub(crate) async fn watch(&self) -> ! {
        match self {
            Self::Sqlite(_) => pending().await,
            Self::Postgres(ownership) => ownership.watch().await,
        }
    }

    pub(crate) async fn lost(&self) -> NotOwner {
        match self {
            Self::Sqlite(_) => pending().await,
            Self::Postgres(ownership) => ownership.lost().await,
        }
    }

    pub(crate) async fn close(&self) {
        if let Self::Postgres(ownership) = self {
            ownership.close().await;
        }
    }
}
