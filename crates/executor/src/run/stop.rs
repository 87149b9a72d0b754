//! Decides when to interrupt or kill a step, without I/O.

use std::time::{Duration, Instant};

/// The combined effect of all stop requests and timeouts so far.
#[derive(Debug, Default)]
pub(crate) struct StopRequest {
    /// Whether a stop was requested externally.
    asked: bool,
    /// The end of the grace period, when the step is killed.
    end_by: Option<Instant>,
    kill: bool,
    /// Whether the step's single SIGINT has been sent.
    interrupt_spent: bool,
}

impl StopRequest {
    /// Requests a graceful stop. Repeated calls can only move the kill earlier.
    pub(crate) fn interrupt(&mut self, now: Instant, grace: Duration) {
        self.asked = true;
        self.end_within(now, grace);
    }

    /// Requests an immediate kill.
    pub(crate) fn kill(&mut self) {
        self.asked = true;
        self.kill = true;
    }

    /// Records that the current step exceeded its time limit.
    pub(crate) fn time_out(&mut self, now: Instant, grace: Duration) {
        self.end_within(now, grace);
    }

    /// Clears a timeout before the next step. An external stop request persists.
    pub(crate) fn forget_time_limit(&mut self) {
        if !self.asked {
            *self = Self::default();
        }
    }

    fn end_within(&mut self, now: Instant, grace: Duration) {
        // Treat a grace period that overflows the clock as unlimited.
        if let Some(end) = now.checked_add(grace) {
            self.end_by = Some(self.end_by.map_or(end, |earlier| earlier.min(end)));
        } else if self.end_by.is_none() {
            self.end_by = now.checked_add(Duration::from_secs(u64::from(u32::MAX)));
        }
    }

    /// Returns `true` once, when the SIGINT should be sent. Returns `false` if a kill is already due.
    #[must_use]
    pub(crate) fn take_interrupt(&mut self, now: Instant) -> bool {
        let due = self.end_by.is_some() && !self.interrupt_spent && !self.kill_is_due(now);
        self.interrupt_spent |= due;
        due
    }

    /// Whether all processes should be killed now.
    #[must_use]
    pub(crate) fn kill_is_due(&self, now: Instant) -> bool {
        self.kill || self.end_by.is_some_and(|end| end <= now)
    }

    /// Returns the deadline at which [`StopRequest::kill_is_due`] becomes true.
    pub(crate) fn kill_at(&self) -> Option<Instant> {
        self.end_by
    }

    /// Whether the remaining steps must be skipped.
    pub(crate) fn stopping(&self) -> bool {
        self.asked || self.end_by.is_some()
    }

    /// Whether a stop was requested externally.
    pub(crate) fn asked(&self) -> bool {
        self.asked
    }

    pub(crate) fn interrupt_sent(&self) -> bool {
        self.interrupt_spent
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GRACE: Duration = Duration::from_secs(10);

    #[test]
    fn interrupts_at_most_once() {
        let now = Instant::now();
        let mut wishes = StopRequest::default();
        assert!(!wishes.take_interrupt(now));
        wishes.interrupt(now, GRACE);
        wishes.interrupt(now, GRACE);
        assert!(wishes.take_interrupt(now));
        wishes.interrupt(now + GRACE / 2, GRACE);
        wishes.time_out(now + GRACE / 2, GRACE);
        assert!(!wishes.take_interrupt(now + GRACE / 2));
    }

    #[test]
    fn repeated_interrupt_only_shortens_grace_period() {
        let now = Instant::now();
        let mut wishes = StopRequest::default();
        wishes.interrupt(now, GRACE);
        wishes.interrupt(now + GRACE / 2, GRACE);
        assert_eq!(wishes.kill_at(), Some(now + GRACE));
        wishes.interrupt(now + GRACE / 2, GRACE / 4);
        assert_eq!(wishes.kill_at(), Some(now + GRACE / 2 + GRACE / 4));
    }

    #[test]
    fn kills_after_grace_period_or_on_request() {
        let now = Instant::now();
        let mut wishes = StopRequest::default();
        wishes.interrupt(now, GRACE);
        assert!(!wishes.kill_is_due(now));
        assert!(wishes.kill_is_due(now + GRACE));
        let mut wishes = StopRequest::default();
        wishes.kill();
        assert!(wishes.kill_is_due(now));
        assert!(!wishes.take_interrupt(now));
    }

    #[test]
    fn max_grace_period_does_not_overflow() {
        let now = Instant::now();
        let mut wishes = StopRequest::default();
        wishes.interrupt(now, Duration::MAX);
        assert!(wishes.take_interrupt(now));
        assert!(!wishes.kill_is_due(now));
    }

    #[test]
    fn timeout_stops_without_external_request() {
        let now = Instant::now();
        let mut wishes = StopRequest::default();
        wishes.time_out(now, GRACE);
        assert!(wishes.stopping());
        assert!(!wishes.asked());
        assert!(wishes.take_interrupt(now));
    }
}
