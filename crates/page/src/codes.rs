//! Random codes that stand for something, once and for ten minutes. They are gone with the daemon.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use jiff::{SignedDuration, Timestamp};

const LASTS: SignedDuration = SignedDuration::from_mins(10);

/// What codes stand for, each with the moment at which it was given.
pub(crate) struct Codes<T>(Mutex<HashMap<String, (Timestamp, T)>>);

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
        all.retain(|_, (at, _)| is_fresh(*at, now));
        all.insert(code.clone(), (now, meant));
        drop(all);
        Ok(code)
    }

    /// What is behind a code, which is good for nobody else from now on.
    pub(crate) fn take(&self, code: &str, now: Timestamp) -> Option<T> {
        let (at, meant) = self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(code)?;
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
}
