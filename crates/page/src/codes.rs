//! Random codes that stand for something, once and for ten minutes. They are gone with the daemon.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

use jiff::{SignedDuration, Timestamp};

const LASTS: SignedDuration = SignedDuration::from_mins(10);
/// With one more the oldest goes: who asks without end takes no memory for it.
const MOST: usize = 1024;

/// Codes, the oldest first, each with the moment at which it was given and what it stands for.
pub(crate) struct Codes<T>(Mutex<VecDeque<(String, Timestamp, T)>>);

impl<T> Codes<T> {
    pub(crate) fn new() -> Self {
        Self(Mutex::default())
    }

    /// A new code for it.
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

    /// What is behind a code, which is good for nobody else from now on.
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
    fn a_code_is_good_once_and_for_a_while() {
        let (codes, now) = (Codes::new(), Timestamp::UNIX_EPOCH);
        let (first, second) = (codes.give(1, now).unwrap(), codes.give(2, now).unwrap());
        assert_eq!([codes.take(&first, now), codes.take(&first, now)], [Some(1), None]);
        assert_eq!(codes.take(&second, now + LASTS), None);
    }

    #[test]
    fn the_oldest_code_makes_room() {
        let (codes, now) = (Codes::new(), Timestamp::UNIX_EPOCH);
        let given: Vec<_> = (0..=MOST).map(|number| codes.give(number, now).unwrap()).collect();
        assert_eq!([codes.take(&given[0], now), codes.take(&given[1], now)], [None, Some(1)]);
    }
}
