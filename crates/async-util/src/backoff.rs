//! Exponential backoff.

use std::time::Duration;

/// A pause that doubles with each retry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Backoff {
    /// The pause before the first retry.
    pub first: Duration,
    /// The upper bound of every pause.
    pub max: Duration,
}

impl Backoff {
    /// The pause after this many earlier retries.
    pub fn pause(self, retries: u32) -> Duration {
        self.first.saturating_mul(2_u32.saturating_pow(retries)).min(self.max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pause_doubles_up_to_the_limit() {
        let backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(5) };
        assert_eq!([0, 1, 2, 3, u32::MAX].map(|retries| backoff.pause(retries).as_secs()), [1, 2, 4, 5, 5]);
    }
}
