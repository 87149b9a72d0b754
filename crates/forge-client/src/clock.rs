//! Follows a forge's clock, so that its times are never compared with ours.

use std::sync::Mutex;
use std::time::Duration;

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;
use tokio::time::Instant;

use crate::quota::lock;

/// The `Date` of the last response, and when its request was sent.
#[derive(Debug, Default)]
pub(crate) struct Clock(Mutex<Option<(Timestamp, Instant)>>);

impl Clock {
    pub(crate) fn observe(&self, date: &str, sent_at: Instant) {
        if let Ok(date) = DateTimeParser::new().parse_timestamp(date) {
            *lock(&self.0) = Some((date, sent_at));
        }
    }

    /// The latest time that the forge's clock can show now. The header is rounded down to seconds.
    pub(crate) fn latest(&self) -> Option<Timestamp> {
        let (date, sent_at) = (*lock(&self.0))?;
        date.checked_add(Duration::from_secs(1) + sent_at.elapsed()).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn time_is_the_forges_own_and_rounded_up() {
        let clock = Clock::default();
        clock.observe("soon", Instant::now());
        assert_eq!(clock.latest(), None);

        clock.observe("Sun, 06 Nov 1994 08:49:37 GMT", Instant::now());
        tokio::time::advance(Duration::from_secs(10)).await;

        assert_eq!(clock.latest(), "1994-11-06T08:49:48Z".parse().ok());
    }
}
