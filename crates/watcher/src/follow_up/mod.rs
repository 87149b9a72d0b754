//! Run triggers and notifications, driven by the run journal.
//!
//! ```text
//!  journal ── entries after the cursor ──> run triggers: runs with derived IDs
//!                                     └──> deliveries, committed with the cursor
//!  deliveries ── by URL: paused, combined, paced ── POST ──> responses and retry times
//! ```
//!
//! A crash loses nothing, and never queues a triggered run twice. Notifications are delivered at least once: if the
//! daemon dies before recording the response, it sends the same events again.

mod assessments;
mod attempt;
mod lost_pushes;
mod outbox;
mod outdated;
mod queues;
mod request;
mod triggers;
mod undos;

use std::time::Duration;

use jiff::SignedDuration;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use store::{Change, ConsentRevision, Delivery, JournalEntry};
use tokio::sync::broadcast;
use tokio::sync::broadcast::error::RecvError;
use tokio::task::AbortHandle;
use tokio::time::Instant;

use self::outbox::Outbox;
use self::queues::SecretUrl;
use self::request::Outcome;
use crate::drift;
use engine::WatcherPort;

/// The number of journal entries per read.
const JOURNAL_BATCH_SIZE: u32 = 100;

/// The outbox is read whole, so the next read waits this many times as long as the last one took.
const OUTBOX_REST: u32 = 4;

/// How long transient errors are retried for one journal entry.
const RETRY_TIMEOUT: SignedDuration = SignedDuration::from_hours(1);

/// The polling interval, which drives retries while no run changes.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The actor that turns journal entries into triggered runs and notifications.
pub(crate) struct FollowUp;

pub(crate) struct FollowUpState {
    context: WatcherPort,
    outbox: Outbox,
    outbox_rests_until: Instant,
    /// Pauses have spread as far as they should, until this is outdated.
    pauses_spread_at: Option<ConsentRevision>,
    /// Polls before the interval does.
    alarm: Option<AbortHandle>,
    listener: AbortHandle,
}

pub(crate) enum FollowUpMessage {
    /// Check for new journal entries and due deliveries.
    Poll,
    /// The requests to this URL have ended.
    Sent(SecretUrl, Box<Outcome>),
}

impl Actor for FollowUp {
    type Msg = FollowUpMessage;
    type State = FollowUpState;
    type Arguments = WatcherPort;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        context: Self::Arguments,
    ) -> Result<FollowUpState, ActorProcessingErr> {
        let listener = async_util::spawn(listen(context.store().changes(), myself.clone())).abort_handle();
        myself.send_message(FollowUpMessage::Poll)?;
        myself.send_interval(POLL_INTERVAL, || FollowUpMessage::Poll);
        Ok(FollowUpState {
            context,
            outbox: Outbox::default(),
            outbox_rests_until: Instant::now(),
            pauses_spread_at: None,
            alarm: None,
            listener,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: FollowUpMessage,
        state: &mut FollowUpState,
    ) -> Result<(), ActorProcessingErr> {
        if let FollowUpMessage::Sent(url, outcome) = message {
            state.outbox.sent(url, *outcome, state.context.now());
        }
        // Failures are retried at the next poll.
        if let Err(error) = state.spread_pauses().await {
            tracing::error!(%error, "can't pause downstream workspaces; trying again");
        }
        if let Err(error) = state.read_journal().await {
            tracing::error!(%error, "can't process run triggers and notifications; trying again");
        }
        if let Err(error) = state.send_due(&myself).await {
            tracing::error!(%error, "can't read pending notifications; trying again");
        }
        Ok(())
    }
}

impl Drop for FollowUpState {
    fn drop(&mut self) {
        self.listener.abort();
    }
}

/// Wakes the actor when runs change.
async fn listen(mut changes: broadcast::Receiver<Change>, actor: ActorRef<FollowUpMessage>) {
    loop {
        let mut is_run = match changes.recv().await {
            Ok(Change::Run { .. }) | Err(RecvError::Lagged(_)) => true,
            Ok(Change::Workspace { .. }) => false,
            Err(RecvError::Closed) => return,
        };
        // Coalesce pending changes.
        while let Ok(change) = changes.try_recv() {
            is_run |= matches!(change, Change::Run { .. });
        }
        if is_run && actor.send_message(FollowUpMessage::Poll).is_err() {
            return;
        }
    }
}

impl FollowUpState {
    /// A new pause, a push and a new dependency all change what consent depends on.
    async fn spread_pauses(&mut self) -> Result<(), store::Error> {
        let revision = Some(self.context.store().consent_inputs().revision());
        if self.pauses_spread_at != revision {
            self.context.spread_pauses().await?;
            self.pauses_spread_at = revision;
        }
        Ok(())
    }

    async fn read_journal(&self) -> Result<(), store::Error> {
        let store = self.context.store();
        let mut read = store.follow_up_cursor().await?;
        loop {
            let entries = store.journal_after(read, JOURNAL_BATCH_SIZE).await?;
            let Some(last) = entries.last() else { return Ok(()) };
            let mut messages = Vec::new();
            for entry in &entries {
                match self.follow(entry).await {
                    Ok(follows) => messages.extend(follows),
                    Err(error) if error.is_transient() && !self.has_timed_out(entry) => return Err(error),
                    // One unreadable run must not block the rest of the journal.
                    Err(error) => {
                        tracing::error!(run = %entry.run, %error, "skipping the triggers and notifications of this run");
                    }
                }
            }
            read = last.seq;
            store.follow_up(read, messages).await?;
        }
    }

    /// Whether the entry's retry period has elapsed. Daemon downtime does not count.
    fn has_timed_out(&self, entry: &JournalEntry) -> bool {
        let since = entry.at.max(self.context.listening_since());
        self.context.now().duration_since(since) >= RETRY_TIMEOUT
    }

    /// Fires an entry's run triggers, records drift results, and returns the notifications to deliver.
    async fn follow(&self, entry: &JournalEntry) -> Result<Vec<Delivery>, store::Error> {
        let run = match self.context.store().run(entry.run).await {
            // Retention removed the run, for example after long downtime.
            Err(store::Error::NotFound(_)) => return Ok(Vec::new()),
            found => found?,
        };
        let workspace = self.context.store().workspace(run.workspace).await?;
        triggers::fire(&self.context, entry, &run, &workspace).await?;
        undos::report(&self.context, entry, &run).await?;
        if entry.to.is_final() && !run.facts.plan_only {
            lost_pushes::queue_again(&self.context, &workspace).await?;
        }
        match drift::follow(&self.context, entry, &run, &workspace).await? {
            Some(assessment) => assessments::messages(&self.context, &assessment, &workspace).await,
            None => self.context.deliveries_for(entry, &run, &workspace).await,
        }
    }

    async fn send_due(&mut self, myself: &ActorRef<FollowUpMessage>) -> Result<(), store::Error> {
        let started = Instant::now();
        if started < self.outbox_rests_until {
            self.poll_after(self.outbox_rests_until - started, myself);
            return Ok(());
        }
        let due = self.outbox.take_due(&self.context).await?;
        self.outbox_rests_until = Instant::now() + (started.elapsed() * OUTBOX_REST).min(POLL_INTERVAL);
        if let Some(at) = due.more_at {
            self.poll_after(text::time::between(self.context.now(), at), myself);
        }
        for (url, requests) in due.turns {
            let (context, myself) = (self.context.clone(), myself.clone());
            async_util::spawn(async move {
                let outcome = request::send_all(&context, requests).await;
                let _ = myself.send_message(FollowUpMessage::Sent(url, Box::new(outcome)));
            });
        }
        Ok(())
    }

    fn poll_after(&mut self, pause: Duration, myself: &ActorRef<FollowUpMessage>) {
        if pause < POLL_INTERVAL {
            let alarm = myself.send_after(pause, || FollowUpMessage::Poll).abort_handle();
            if let Some(earlier) = self.alarm.replace(alarm) {
                earlier.abort();
            }
        }
    }
}
