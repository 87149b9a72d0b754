//! Expires old records and collects unreferenced blobs.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::SystemTime;

use async_util::blocking;
use jiff::{SignedDuration, Timestamp};
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::retention::Retention;

use super::{Change, Records, Store};
use crate::blobs::SweepStats;
use crate::consent_inputs::Lapses;
use crate::sql::blob_refs::Holder;
use crate::{Digest, Error, sql};

/// The maximum number of records per write, which limits how long other writes wait.
const BATCH_SIZE: usize = 200;

/// The records deleted by one call to [`Store::expire`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Expired {
    /// The deleted runs. The caller must remove their directories.
    pub runs: Vec<RunId>,
    /// The number of deleted state versions.
    pub states: usize,
    /// Whether more expired records remain.
    pub more: bool,
}

impl Store {
    /// Deletes a batch of a workspace's expired runs and state versions, oldest first. The next
    /// [`sweep_blobs`](Self::sweep_blobs) removes their blobs.
    ///
    /// Unfinished runs, those `in_use`, those that later runs read, and the current state are retained. In a deleted workspace
    /// everything expires, and finally the workspace itself.
    pub async fn expire(
        &self,
        workspace: WorkspaceId,
        retention: Retention,
        in_use: Arc<HashSet<RunId>>,
        now: Timestamp,
    ) -> Result<Expired, Error> {
        if !self.has_expired(workspace, retention, &in_use, now).await? {
            return Ok(Expired::default());
        }
        self.write_in(workspace, move |tx| {
            Box::pin(async move {
                // Query again in the transaction, because a new run may need one of these records.
                let mut runs =
                    sql::retention::expired_runs(tx.sql(), workspace, retention.runs, &in_use, now).await?;
                let mut states =
                    sql::retention::expired_states(tx.sql(), workspace, retention.states, now).await?;
                let more = runs.len() > BATCH_SIZE || states.len() > BATCH_SIZE;
                // the oldest first
                runs.reverse();
                states.reverse();
                runs.truncate(BATCH_SIZE);
                states.truncate(BATCH_SIZE);
                if !runs.is_empty() {
                    sql::retention::remove_runs(tx.sql(), workspace, &runs).await?;
                }
                if !states.is_empty() {
                    sql::retention::remove_states(tx.sql(), &states).await?;
                }
                if let Some(before) = cutoff(retention, now) {
                    sql::retention::remove_unused_configurations(tx.sql(), workspace, before).await?;
                }
                if !more && sql::retention::is_deleted(tx.sql(), workspace, now).await? {
                    sql::retention::remove_workspace(tx.sql(), workspace).await?;
                }
                if !runs.is_empty() || !states.is_empty() {
                    tx.changed(Change::Workspace { id: workspace });
                }
                Ok(Expired { states: states.len(), runs, more })
            })
        })
        .await
    }

    /// Compares `blob_refs` with every record and corrects it. Returns how many records it corrected: all that have
    /// blobs after an upgrade, and otherwise only those that were edited outside of the store.
    pub async fn repair_blob_refs(&self) -> Result<usize, Error> {
        let mut repaired = 0;
        for holder in Holder::ALL {
            let outdated = sql::blob_refs::outdated(&mut self.snapshot().await?, holder).await?;
            repaired += outdated.len();
            for ids in outdated.chunks(BATCH_SIZE).map(<[String]>::to_vec) {
                self.write::<(), Error, _>(Lapses::Nowhere, move |tx| {
                    Box::pin(async move {
                        for id in ids {
                            sql::blob_refs::refresh(tx.sql(), holder, id).await?;
                        }
                        Ok(())
                    })
                })
                .await?;
            }
        }
        Ok(repaired)
    }

    /// Deletes unreferenced blobs that were last written over a day ago. The first call after opening the store also
    /// [repairs](Self::repair_blob_refs) the references.
    pub async fn sweep_blobs(&self, now: SystemTime) -> Result<SweepStats, Error> {
        if !self.blob_refs_repaired.load(Ordering::Acquire) {
            self.repair_blob_refs().await?;
            self.blob_refs_repaired.store(true, Ordering::Release);
        }
        let (blobs, lease) = (self.blobs.clone(), self.lease().cloned());
        // First, because a run's files become references of its record.
        let run_files = if lease.is_some() { self.needed_run_files().await? } else { Vec::new() };
        let mut referred_to = sql::blob_refs::all(&mut self.reader().await?).await?;
        referred_to.extend(run_files.into_iter().map(|file| file.digest));
        referred_to.extend(self.needed_archive_parts().await?);
        let may_delete = move || lease.as_ref().is_none_or(crate::Lease::is_valid);
        blocking(move || blobs.sweep(&referred_to, now, &may_delete)).await
    }

    /// The parts of large configurations. Forgets those that no record needs.
    async fn needed_archive_parts(&self) -> Result<Vec<Digest>, Error> {
        if sql::archive_parts::has_unused(&mut self.reader().await?).await? {
            self.write_unaudited(Lapses::Nowhere, |tx| {
                tx.invalidate_nothing();
                Box::pin(sql::archive_parts::delete_unused(tx.sql()))
            })
            .await?;
        }
        sql::archive_parts::all(&mut self.reader().await?).await
    }
}

impl Records {
    /// Whether the workspace has expired records. Checking first avoids an empty write per workspace.
    async fn has_expired(
        &self,
        workspace: WorkspaceId,
        retention: Retention,
        in_use: &HashSet<RunId>,
        now: Timestamp,
    ) -> Result<bool, Error> {
        let mut db = self.snapshot().await?;
        let unused = match cutoff(retention, now) {
            Some(before) => sql::retention::has_unused_configurations(&mut db, workspace, before).await?,
            None => false,
        };
        Ok(unused
            || sql::retention::is_deleted(&mut db, workspace, now).await?
            || !sql::retention::expired_runs(&mut db, workspace, retention.runs, in_use, now)
                .await?
                .is_empty()
            || !sql::retention::expired_states(&mut db, workspace, retention.states, now).await?.is_empty())
    }
}

/// Returns the age cutoff, if there is an age limit.
fn cutoff(retention: Retention, now: Timestamp) -> Option<Timestamp> {
    let age = SignedDuration::from_hours(24 * i64::from(retention.runs.days?));
    Some(now.checked_sub(age).unwrap_or(Timestamp::MIN))
}
