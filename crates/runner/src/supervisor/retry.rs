//! How long the daemon and agents retry a failing stage.

use std::time::Duration;

use async_util::Backoff;
use lifecycle::Execution;
use tokio::time::Instant;

/// The retry window, long enough for an operator to repair a disk.
const TIMEOUT: Duration = Duration::from_secs(60 * 60);
const TIMEOUT_AFTER_FORCE_CANCEL: Duration = Duration::from_secs(30);
/// Errors this far apart are unrelated. A success in between proves nothing, because it may be that of another call.
const RESET_AFTER: Duration = Duration::from_secs(2 * 60);
const BACKOFF: Backoff = Backoff { first: Duration::from_millis(250), max: Duration::from_secs(30) };

/// Backoff state for consecutive errors.
#[derive(Debug, Default)]
pub struct RetryState {
    retries: u32,
    /// The times of the first and the latest error.
    span: Option<(Instant, Instant)>,
}

/// The retry decision after an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Retry {
    /// How long to wait before the next attempt.
    pub pause: Duration,
    /// The time since the first error of the series.
    pub failing_for: Duration,
    /// The error is permanent, or has lasted too long.
    pub give_up: bool,
}

impl RetryState {
    /// Records an error.
    pub fn failed(&mut self, now: Instant, is_transient: bool, action: Execution) -> Retry {
        let (first, retries) = match self.span {
            Some((first, last)) if now - last <= RESET_AFTER => (first, self.retries.saturating_add(1)),
            _ => (now, 0),
        };
        *self = Self { retries, span: Some((first, now)) };
        let timeout = if action == Execution::ForceCanceling { TIMEOUT_AFTER_FORCE_CANCEL } else { TIMEOUT };
        Retry {
            pause: BACKOFF.pause(retries),
            failing_for: now - first,
            give_up: !is_transient || now - first >= timeout,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn series(seconds: impl IntoIterator<Item = u64>, is_transient: bool, action: Execution) -> Vec<Retry> {
        let (start, mut state) = (Instant::now(), RetryState::default());
        seconds
            .into_iter()
            .map(|at| state.failed(start + Duration::from_secs(at), is_transient, action))
            .collect()
    }

    #[test]
    fn only_transient_errors_are_retried() {
        for (is_transient, action, seconds) in [
            (true, Execution::Running, 3600),
            (true, Execution::Canceling, 3600),
            (true, Execution::ForceCanceling, 30),
            (false, Execution::Running, 0),
            (false, Execution::ForceCanceling, 0),
        ] {
            assert_eq!(
                series(0..4000, is_transient, action).iter().position(|retry| retry.give_up),
                Some(seconds)
            );
        }
    }

    #[test]
    fn backoff_resets_after_two_minutes() {
        let retries = series([0, 10, 130, 251, 252], true, Execution::Running);
        assert_eq!(
            Vec::from_iter(retries.iter().map(|retry| retry.failing_for.as_secs())),
            [0, 10, 130, 0, 1]
        );
    }

    #[test]
    fn backoff_doubles_up_to_limit() {
        let pauses = series(0..10, true, Execution::Running).into_iter().map(|retry| retry.pause.as_millis());
        assert_eq!(Vec::from_iter(pauses), [250, 500, 1000, 2000, 4000, 8000, 16000, 30000, 30000, 30000]);
    }
}
