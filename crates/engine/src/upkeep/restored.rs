//! Handles runs whose outcome is unknown after a restore or database adoption.

use jiff::Timestamp;
use lifecycle::consent::Decision;
use lifecycle::id::RunId;
use lifecycle::job::JobEvent;
use lifecycle::{Event, Stage};
use store::{
    ACCOUNTS, AccessChange, Actor, AuditEvent, Error, HeldToken, Intent, JobUpdate, Lock, LostApply,
    PageRequest, RecordError, RunEvent, RunFilter, RunUpdate, Store, Token, TokenSelection, Tracked as _,
};
use watcher_rules::restored::Restored;

/// The reason why the database may lack recent changes.
#[derive(Debug, Clone, Copy)]
pub enum Recovery {
    /// The database was restored from a backup taken at this time.
    Restore(Timestamp),
    /// The database was adopted from another data directory, or rolled back.
    Adoption,
}

impl Recovery {
    /// Marks the place in the audit log where entries may be missing.
    fn audit_event(self) -> AuditEvent {
        let mut event = AuditEvent {
            actor: "system:daemon".to_owned(),
            target: "database".to_owned(),
            ..AuditEvent::default()
        };
        event.action = match self {
            Self::Restore(taken_at) => {
                event.facts.insert("taken-at".to_owned(), format!("{taken_at:.0}").into());
                "storage.restore".to_owned()
            }
            Self::Adoption => "storage.adopt".to_owned(),
        };
        event
    }
}

/// Cancels and returns all unfinished runs, so that none executes twice. Locks workspaces that were applying. In all
/// others, the next plan needs confirmation. Stored tokens wait for an owner.
///
/// Safe to call again after an error.
pub async fn cancel_unfinished_runs(
    store: &Store,
    recovery: Recovery,
    now: Timestamp,
) -> Result<Vec<RunId>, Error> {
    let cause = match recovery {
        Recovery::Restore(taken_at) => {
            format!("restored from a backup of {}", taken_at.strftime("%Y-%m-%d %H:%M:%S UTC"))
        }
        Recovery::Adoption => "recovered with `signalbox storage adopt`".to_owned(),
    };
    store.record_audit(recovery.audit_event()).await?;
    store.pause_restored(None, now).await?;
    hold_tokens(store, now).await?;
    note_lost_comments(store, recovery, now).await?;
    let lost = store.lost_applies().await?;
    for apply in &lost {
        lock_after_lost_apply(store, apply, &cause, now).await?;
    }
    let mut ended = Vec::new();
    for record in store.open_jobs().await? {
        for event in [JobEvent::Revoke, JobEvent::Abandon] {
            store.change_job(record.run, record.job.stage, event, now, JobUpdate::default()).await?;
        }
    }
    for run in store.non_final_runs().await? {
        if run.state.stage() == Stage::Apply {
            let reason = format!(
                "{cause}, when {} was applying or about to: check that the state has the resources that it created, upload the \
                 correct one with signalbox state push, then unlock the workspace",
                run.id
            );
            let lock = Lock { by: Lock::DAEMON.to_owned(), reason, at: now };
            store.lock_out(run.workspace, lock).await?;
        }
        let words = format!("{cause}: the outcome of this run is unknown");
        let event = RunEvent {
            controls: Default::default(),
            run: run.id,
            event: Event::Cancel,
            auto_apply: Decision::OFF,
            by: Actor::User(Lock::DAEMON.to_owned()),
            why: Some(words.clone()),
            at: now,
            update: RunUpdate {
                failure: Some(words.into()),
                force_cancel_from: Some(now),
                intent: Intent::Displacement,
                ..RunUpdate::default()
            },
        };
        match store.record(event).await {
            // A run that is already canceling needs no further event.
            Ok(_) | Err(RecordError::Illegal(_)) => ended.push(run.id),
            Err(RecordError::Store(error)) => return Err(error),
            Err(error) => return Err(Error::Refused(error.to_string())),
        }
    }
    store.record_recovery(lost, now).await?;
    Ok(ended)
}

/// Has the watcher search for the comments that were written in the lost period.
async fn note_lost_comments(store: &Store, recovery: Recovery, now: Timestamp) -> Result<(), Error> {
    let current_at = match recovery {
        Recovery::Restore(taken_at) => taken_at,
        Recovery::Adoption => {
            let newest = store.newest_runs(&RunFilter::default(), PageRequest::first(1)).await?;
            newest.items.first().map_or(Timestamp::UNIX_EPOCH, |run| run.created_at)
        }
    };
    let earlier = store.tracked(Restored::OWNER).await?.pop();
    store.track(vec![Restored::new(current_at, earlier, now).saved(Restored::OWNER)]).await
}

/// Any stored token may have been revoked since. Ends the sessions, and holds the others for an owner.
async fn hold_tokens(store: &Store, now: Timestamp) -> Result<(), Error> {
    let mut change = AccessChange::default();
    for token in store.readable_objects::<Token>().await? {
        match token.data.is_session() {
            true => change.revoked.push(TokenSelection::One(token.id)),
            false => change.records.push(HeldToken(token.id).saved(ACCOUNTS)),
        }
    }
    store.change_access(change, now).await.map(drop)
}

/// Locks the workspace, and saves the apply's state before the sweep deletes it from the bucket.
async fn lock_after_lost_apply(
    store: &Store,
    apply: &LostApply,
    cause: &str,
    now: Timestamp,
) -> Result<(), Error> {
    let mut reason = format!(
        "{cause}, after the database lost the apply of {}: check that the state has the resources that it created, upload \
         the correct one with signalbox state push, then unlock the workspace",
        apply.run
    );
    if let Some(digest) = apply.state {
        let file = format!("recovered/{}.tfstate", apply.run);
        match store.blobs().plaintext_file(digest, store.data_dir().join(&file)).await {
            Ok(path) => {
                let synced = async { tokio::fs::File::open(&path).await?.sync_all().await };
                synced.await.map_err(|error| Error::file(&path, &error))?;
                reason = format!("{reason}. The last stored state is in the data directory, as {file}");
            }
            Err(error @ (Error::NotFound(_) | Error::BlobDamaged { .. })) => {
                tracing::warn!(%error, run = %apply.run, "cannot recover the state of a lost apply");
            }
            Err(error) => return Err(error),
        }
    }
    match store.lock_out(apply.workspace, Lock { by: Lock::DAEMON.to_owned(), reason, at: now }).await {
        // `Store::finish_recovery` covers a workspace that the database has lost too.
        Err(Error::NotFound(_)) => Ok(()),
        locked => locked,
    }
}
