//! Decides when a followed change is read again. Events are only hints: a lost one delays the next read.

use std::collections::HashSet;
use std::time::Duration;

use client::sse::Parser;
use client::{Client, Tone};
use futures::stream::{self, BoxStream, StreamExt as _};
use tokio::time::{Instant, sleep_until, timeout, timeout_at};
use wire::{ChangeEvent, ChangeRun};

/// The shortest pause between two reads, and its growth with the size of the change.
const MIN_PAUSE: Duration = Duration::from_millis(200);
const PAUSE_PER_RUN: Duration = Duration::from_millis(3);
/// The pause is at least this multiple of the last read's duration, so that a loaded daemon is read less often.
const PAUSE_PER_READ: u32 = 4;
/// The pause after an event outside the change, which may have added a run to it or ended a wait.
const UNRELATED_PAUSE: Duration = Duration::from_secs(2);
/// The longest pause, which covers whatever has no event.
const MAX_PAUSE: Duration = Duration::from_secs(5);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The time from one read to the next, by what happens in between.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Pauses {
    after_own_event: Duration,
    after_other_event: Duration,
    without_event: Duration,
}

impl Pauses {
    /// A working run ends with an event. Without one, the change can settle silently, as when the daemon finds that an
    /// apply triggers nothing. It is then polled, less often the longer it has been `quiet`.
    fn new(runs: usize, is_working: bool, read_took: Duration, quiet: Duration) -> Self {
        let by_size = PAUSE_PER_RUN.saturating_mul(u32::try_from(runs).unwrap_or(u32::MAX));
        let least = by_size.max(read_took.saturating_mul(PAUSE_PER_READ)).clamp(MIN_PAUSE, MAX_PAUSE);
        let without_event = if is_working { MAX_PAUSE } else { quiet.clamp(least, MAX_PAUSE) };
        Self {
            after_own_event: least,
            after_other_event: UNRELATED_PAUSE.clamp(least, without_event),
            without_event,
        }
    }
}

/// A subscription to the daemon's events.
pub(super) struct Events {
    /// The run of each event, if it has one. `None` while disconnected.
    stream: Option<BoxStream<'static, Option<String>>>,
    /// When a run of the change last had an event.
    active_at: Instant,
}

impl Events {
    pub(super) fn new() -> Self {
        Self { stream: None, active_at: Instant::now() }
    }

    /// Subscribes, unless already subscribed. Call it before each read, so that every later change has an event. A
    /// failure is left for that read to report.
    pub(super) async fn subscribe(&mut self, client: &Client) {
        if self.stream.is_some() {
            return;
        }
        let Ok(Ok(body)) = timeout(CONNECT_TIMEOUT, client.changes(None)).await else { return };
        let batches = body.scan(Parser::new(), |parser, chunk| {
            std::future::ready(chunk.ok().and_then(|chunk| parser.feed(&chunk).ok()))
        });
        let runs = batches
            .flat_map(stream::iter)
            .map(|event| serde_json::from_str::<ChangeEvent>(&event.data).ok()?.run);
        (self.stream, self.active_at) = (Some(runs.boxed()), Instant::now());
    }

    /// Waits until the change with these runs is worth reading again.
    pub(super) async fn wait(&mut self, runs: &[ChangeRun], read_took: Duration) {
        let is_working =
            runs.iter().any(|run| run.state.known().is_none_or(|state| Tone::of_state(state) == Tone::Works));
        // Without a subscription, the read may have waited for a restart.
        let read_took = if self.stream.is_some() { read_took } else { Duration::ZERO };
        let pauses = Pauses::new(runs.len(), is_working, read_took, self.active_at.elapsed());
        self.pause(&runs.iter().map(|run| run.id.as_str()).collect(), pauses).await;
    }

    /// Consumes all events until the pause ends, so that one read covers a burst.
    async fn pause(&mut self, own: &HashSet<&str>, pauses: Pauses) {
        let start = Instant::now();
        let mut until = start + pauses.without_event;
        while Instant::now() < until {
            let Some(stream) = &mut self.stream else {
                return sleep_until(start + pauses.after_own_event).await;
            };
            match timeout_at(until, stream.next()).await {
                Ok(Some(Some(run))) if own.contains(run.as_str()) => {
                    (until, self.active_at) = (start + pauses.after_own_event, Instant::now());
                }
                Ok(Some(_)) => until = until.min(start + pauses.after_other_event),
                Ok(None) => self.stream = None,
                Err(_) => return,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::channel::mpsc;

    use super::*;

    #[test]
    fn pauses_grow_with_size_load_and_silence() {
        let ms = Duration::from_millis;
        for (runs, is_working, took, quiet, expected) in [
            (3, true, 5, 0, [200, 2_000, 5_000]),
            (1_000, true, 5, 0, [3_000, 3_000, 5_000]),
            (3, true, 250, 0, [1_000, 2_000, 5_000]),
            (usize::MAX, true, 60_000, 0, [5_000; 3]),
            (3, false, 5, 0, [200; 3]),
            (3, false, 5, 800, [200, 800, 800]),
            (3, false, 5, 60_000, [200, 2_000, 5_000]),
        ] {
            let [after_own_event, after_other_event, without_event] = expected.map(ms);
            let expected = Pauses { after_own_event, after_other_event, without_event };
            assert_eq!(Pauses::new(runs, is_working, ms(took), ms(quiet)), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn bursts_cause_one_read_and_a_lost_stream_is_polled() {
        let (sender, receiver) = mpsc::unbounded();
        let mut events = Events { stream: Some(receiver.boxed()), ..Events::new() };
        let mut paused = async || {
            let start = Instant::now();
            events.pause(&["own"].into(), Pauses::new(1, true, Duration::ZERO, Duration::ZERO)).await;
            start.elapsed()
        };
        for run in ["own", "other"].repeat(1_000) {
            sender.unbounded_send(Some(run.to_owned())).unwrap();
        }
        assert_eq!(paused().await, MIN_PAUSE);
        assert_eq!(paused().await, MAX_PAUSE);
        sender.unbounded_send(None).unwrap();
        assert_eq!(paused().await, UNRELATED_PAUSE);
        drop(sender);
        assert_eq!([paused().await, paused().await], [MIN_PAUSE; 2]);
        assert!(events.stream.is_none());
    }
}
