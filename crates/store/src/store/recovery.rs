//! Records applies in the bucket, and recovers a database that has lost some.

use std::time::Duration;

use jiff::Timestamp;
use lifecycle::Stage;
use lifecycle::id::RunId;
use tokio::sync::broadcast::error::RecvError;

use super::{Change, Store};
use crate::bucket::Bucket;
use crate::consent_inputs::Lapses;
use crate::db::Readers;
use crate::sql::recovery::{self, LatestApply};
use crate::storage::apply_markers::{LostApply, Marker, Markers, Phase};
use crate::{Error, sql};

const RETRY_INTERVAL: Duration = Duration::from_secs(2);

impl Store {
    /// Stores durable evidence of an apply in the bucket. It is idempotent, and does nothing for other stages or
    /// without a bucket.
    ///
    /// Call it after the commit that starts the stage, and before every attempt to execute it. The apply must not
    /// execute until a call succeeds.
    pub async fn mark_launch(&self, run: RunId, stage: Stage) -> Result<(), Error> {
        let (Stage::Apply, Some(bucket)) = (stage, self.blobs.bucket()) else { return Ok(()) };
        let marker = self.number_apply(run).await?;
        marker.upload(bucket).await?;
        // A successor claims the database before it lists the markers. Either it sees this one, or this write is fenced off.
        self.number_apply(run).await?;
        self.mark_end_later(marker);
        Ok(())
    }

    /// Makes the run its workspace's latest apply, unless it already is.
    async fn number_apply(&self, run: RunId) -> Result<Marker, Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                tx.invalidate_nothing();
                let workspace = sql::repair::workspace_of(tx.sql(), run).await?;
                let number = match recovery::latest_apply(tx.sql(), workspace).await? {
                    Some(latest) if latest.run == run => latest.number,
                    earlier => {
                        let number = earlier.map_or(1, |earlier| earlier.number.saturating_add(1));
                        recovery::set_latest_apply(tx.sql(), workspace, LatestApply { number, run }).await?;
                        number
                    }
                };
                Ok(Marker { workspace, number, run, phase: Phase::Started })
            })
        })
        .await
    }

    /// Replaces the marker when its run is final, so that a rollback to the middle of the apply is detected too.
    fn mark_end_later(&self, started: Marker) {
        let Some(bucket) = self.blobs.bucket().cloned() else { return };
        let (readers, mut changes) = (self.readers.clone(), self.changes());
        let awaited = Change::Run { workspace: started.workspace, run: started.run };
        async_util::spawn(async move {
            while !changes.is_closed() {
                match mark_end(&readers, &bucket, started).await {
                    Ok(true) | Err(Error::Closed | Error::NotFound(_)) => return,
                    Ok(false) => loop {
                        match changes.recv().await {
                            Ok(change) if change != awaited => {}
                            Ok(_) | Err(RecvError::Lagged(_)) => break,
                            Err(RecvError::Closed) => return,
                        }
                    },
                    Err(error) => {
                        tracing::warn!(%error, run = %started.run, "cannot record the end of an apply in the bucket");
                        if !error.is_transient() {
                            return;
                        }
                        tokio::time::sleep(RETRY_INTERVAL).await;
                    }
                }
            }
        });
    }

    /// Checks a store that has just claimed its database against the bucket, and closes it if that fails.
    pub(super) async fn unless_rolled_back(self) -> Result<Self, Error> {
        if self.blobs.bucket().is_some()
            && let Err(error) = Box::pin(self.resume_markers()).await
        {
            self.close().await;
            return Err(error);
        }
        Ok(self)
    }

    async fn resume_markers(&self) -> Result<(), Error> {
        let markers = Markers::list(self.blobs.bucket()).await?;
        markers.verify(&mut self.reader().await?).await?;
        markers.in_progress().for_each(|marker| self.mark_end_later(marker));
        Ok(())
    }

    /// The applies that the bucket records and the database has lost. Only a store from [`Store::adopt`] can have any.
    pub async fn lost_applies(&self) -> Result<Vec<LostApply>, Error> {
        let markers = Markers::list(self.blobs.bucket()).await?;
        markers.lost_by(&mut self.reader().await?).await
    }

    /// Records a restore or an adoption, which lets a daemon start despite these lost applies. Call it after their workspaces
    /// were locked and the unfinished runs were ended.
    pub async fn record_recovery(&self, lost: Vec<LostApply>, at: Timestamp) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                for LostApply { workspace, run, number, .. } in lost {
                    let latest = LatestApply { number: number.saturating_add(1), run };
                    recovery::set_latest_apply(tx.sql(), workspace, latest).await?;
                }
                crate::sql::applies::record_recovery(tx.sql(), at).await?;
                recovery::set_pending_since(tx.sql(), Some(at.as_second())).await
            })
        })
        .await
    }

    /// At the first start after a recovery, extends [`Store::pause_restored`] to the workspaces that the config file has just
    /// added. They may have been created and applied in the period that the database has lost.
    /// `reminders` are stored then too, for the workspaces that are added later.
    pub async fn finish_recovery(&self, reminders: Vec<crate::TrackedWrite>) -> Result<(), Error> {
        let Some(second) = recovery::pending_since(&mut self.reader().await?).await? else { return Ok(()) };
        self.pause_restored(None, Timestamp::from_second(second).unwrap_or_default()).await?;
        self.track(reminders).await?;
        self.write(Lapses::Nowhere, |tx| Box::pin(recovery::set_pending_since(tx.sql(), None))).await
    }
}

/// Returns false if the run is not final yet.
async fn mark_end(readers: &Readers, bucket: &Bucket, started: Marker) -> Result<bool, Error> {
    let state = {
        let mut db = readers.reader().await?;
        if !sql::runs::by_id(&mut db, started.run).await?.state.is_final() {
            return Ok(false);
        }
        sql::states::current(&mut db, started.workspace).await?
    };
    let ended = Marker { phase: Phase::Ended(state.map(|state| state.digest)), ..started };
    ended.upload(bucket).await?;
    if let Err(error) = ended.delete_older(bucket).await {
        tracing::warn!(%error, "cannot delete old apply markers; the workspace's next apply retries");
    }
    Ok(true)
}
