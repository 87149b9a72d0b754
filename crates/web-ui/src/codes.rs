//! Random single-use codes, which are held in memory and expire after ten minutes.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

use jiff::{SignedDuration, Timestamp};

const TTL: SignedDuration = SignedDuration::from_mins(10);
/// Bounds memory use: beyond this limit, the oldest code is evicted.
const MAX_CODES: usize = 1024;

/// The outstanding codes with their issue times and values, oldest first.
pub(crate) struct Codes<T>(Mutex<VecDeque<(String, Timestamp, T)>>);

impl<T> Codes<T> {
    pub(crate) fn new() -> Self {
        Self(Mutex::default())
    }

    /// Issues a new code for a value.
    pub(crate) fn issue(&self, meant: T, now: Timestamp) -> Result<String, getrandom::Error> {
        let mut code = [0; 16];
        getrandom::fill(&mut code)?;
        let code = hex::encode(code);
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|(_, at, _)| is_fresh(*at, now));
        if all.len() == MAX_CODES {
            all.pop_front();
        }
        all.push_back((code.clone(), now, meant));
        drop(all);
        Ok(code)
    }

    /// Consumes a code, and returns its value unless it has expired.
    pub(crate) fn redeem(&self, code: &str, now: Timestamp) -> Option<T> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let place = all.iter().position(|(known, ..)| known == code)?;
        let (_, at, meant) = all.remove(place)?;
        drop(all);
        is_fresh(at, now).then_some(meant)
    }
}

fn is_fresh(at: Timestamp, now: Timestamp) -> bool {
    now.duration_since(at).abs() < TTL
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_is_single_use_and_expires() {
        let (codes, now) = (Codes::new(), Timestamp::UNIX_EPOCH);
        let (first, second) = (codes.issue(1, now).unwrap(), codes.issue(2, now).unwrap());
        assert_eq!([codes.redeem(&first, now), codes.redeem(&first, now)], [Some(1), None]);
        assert_eq!(codes.redeem(&second, now + TTL), None);
    }

    #[test]
    fn oldest_code_is_evicted() {
        let (codes, now) = (Codes::new(), Timestamp::UNIX_EPOCH);
        let given: Vec<_> = (0..=MAX_CODES).map(|number| codes.issue(number, now).unwrap()).collect();
        assert_eq!([codes.redeem(&given[0], now), codes.redeem(&given[1], now)], [None, Some(1)]);
    }
}
