//! Progress records.

use jiff::Timestamp;

use super::{Change, Records, Store};
use crate::consent_inputs::Lapses;
use crate::db::query;
use crate::record::{AuditEvent, Tracked, TrackedWrite};
use crate::writer::Tx;
use crate::{Error, Extent, sql};

impl Store {
    /// Stores and deletes progress records in one transaction.
    pub async fn track(&self, writes: Vec<TrackedWrite>) -> Result<(), Error> {
        self.track_for(None, writes).await
    }

    /// Like [`Self::track`], but also publishes a change to the workspace whose API document shows the records.
    pub async fn track_for(
        &self,
        shown_in: Option<lifecycle::id::WorkspaceId>,
        writes: Vec<TrackedWrite>,
    ) -> Result<(), Error> {
        if writes.is_empty() {
            return Ok(());
        }
        self.write(Lapses::AsFound, move |tx| {
            Box::pin(async move {
                match shown_in {
                    Some(id) => {
                        tx.invalidate_only(id);
                        tx.changed(Change::Workspace { id });
                    }
                    None => tx.invalidate_nothing(),
                }
                write(tx, &writes).await
            })
        })
        .await
    }

    /// Does [`Self::track`] and [`Self::record_config_audit`] in one transaction.
    pub async fn track_with_config_audit(
        &self,
        writes: Vec<TrackedWrite>,
        events: Vec<AuditEvent>,
        baseline: String,
    ) -> Result<(), Error> {
        self.write(Lapses::AsFound, move |tx| {
            Box::pin(async move {
                tx.invalidate_nothing();
                sql::audit::insert(tx.sql(), events, Timestamp::now()).await?;
                sql::audit::set_baseline(tx.sql(), &baseline).await?;
                write(tx, &writes).await
            })
        })
        .await
    }

    /// Deletes all records of these kinds and owners.
    pub async fn untrack(&self, owners: Vec<(String, String)>) -> Result<(), Error> {
        self.write(Lapses::Anywhere, move |tx| {
            Box::pin(async move {
                for (kind, owner) in &owners {
                    sql::tracked::remove_all(tx.sql(), kind, owner).await?;
                }
                Ok(())
            })
        })
        .await
    }
}

/// Stores or deletes records within a write.
pub(super) async fn write(tx: &mut Tx, writes: &[TrackedWrite]) -> Result<(), Error> {
    for write in writes.iter().filter(|write| write.affects_consent) {
        tx.affects_consent(write.owner.parse().map_or(Extent::All, Extent::Workspace));
    }
    sql::tracked::write(tx.sql(), writes).await
}

impl Records {
    /// The records of one owner.
    pub async fn tracked<T: Tracked>(&self, owner: impl ToString + Send) -> Result<Vec<T>, Error> {
        Ok(self.tracked_of(Some(&[owner.to_string()])).await?.into_iter().map(|(_, record)| record).collect())
    }

    /// Returns a progress record by owner and name.
    pub async fn tracked_named<T: Tracked>(&self, owner: &str, name: &str) -> Result<Option<T>, Error> {
        let data = sql::tracked::named(&mut self.reader().await?, T::KIND, owner, name).await?;
        Ok(data.and_then(|data| sql::tracked::decode(owner, &data)))
    }

    /// The records of these owners, or of all, each with its owner. One that cannot be decoded is logged and left out.
    pub async fn tracked_of<T: Tracked>(&self, owners: Option<&[String]>) -> Result<Vec<(String, T)>, Error> {
        let rows = sql::tracked::read(&mut self.snapshot().await?, T::KIND, owners).await?;
        Ok(rows
            .into_iter()
            .filter_map(|(owner, data)| sql::tracked::decode(&owner, &data).map(|record| (owner, record)))
            .collect())
    }

    /// The kinds and owners that have records.
    pub async fn tracked_owners(&self) -> Result<Vec<(String, String)>, Error> {
        query("SELECT DISTINCT kind, owner FROM tracked").all(&mut self.reader().await?).await
    }
}
