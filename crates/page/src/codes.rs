//! Random single-use codes, which are held in memory and expire after ten minutes.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

use jiff::{SignedDuration, Timestamp};

const LASTS: SignedDuration = SignedDuration::from_mins(10);
/// Bounds memory use: beyond this limit, the oldest code is evicted.
const MOST: usize = 1024;

/// The outstanding codes with their issue times and values, oldest first.
pub(crate) struct Codes<T>(Mutex<VecDeque<(String, Timestamp, T)>>);

impl<T> Codes<T> {
    pub(crate) fn new() -> Self {
        Self(Mutex::default())
    }

    /// Issues a new code for a value.
    pub(crate) fn give(&self, meant: T, now: Timestamp) -> Result<String, getrandom::Error> {
        let mut code = [0; 16];
        getrandom::fill(&mut code)?;
        let code = text::hex(&code);
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|(_, at, _)| is_fresh(*at, now));
        if all.len() == MOST {
            all.pop_front();
        }
        all.push_back((code.clone(), now, meant));
        drop(all);
        Ok(code)
    }

    /// Consumes a code, and returns its value unless it has expired.
    pub(crate) fn take(&self, code: &str, now: Timestamp) -> Option<T> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let place = all.iter().position(|(known, ..)| known == code)?;
        let (_, at, meant) = all.remove(place)?;
        drop(all);
        is_fresh(at, now).then_some(meant)
    }
}

fn is_fresh(at: Timestamp, now: Timestamp) -> bool {
    now.duration_since(at).abs() < LASTS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_is_single_use_and_expires() {
        let (codes, now) = (Codes::new(), Timestamp::UNIX_EPOCH);
        let (first, second) = (codes.give(1, now).unwrap(), codes.give(2, now).unwrap());
        assert_eq!([codes.take(&first, now), codes.take(&first, now)], [Some(1), None]);
        assert_eq!(codes.take(&second, now + LASTS), None);
    }

    #[test]
    fn oldest_code_is_evicted() {
        let (codes, now) = (Codes::new(), Timestamp::UNIX_EPOCH);
        let given: Vec<_> = (0..=MOST).map(|number| codes.give(number, now).unwrap()).collect();
        assert_eq!([codes.take(&given[0], now), codes.take(&given[1], now)], [None, Some(1)]);
    }
}
