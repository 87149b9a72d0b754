//! Caches resource counts by state digest. Every workspace read needs one, and states are immutable.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use store::{Digest, ReadStateError, Records};

use crate::jsonapi::Result;

/// The cache is cleared when it reaches this many entries.
const MAX_ENTRIES: usize = 20_000;

#[derive(Debug, Default)]
pub(crate) struct ResourceCounts(Mutex<HashMap<Digest, Option<u64>>>);

impl ResourceCounts {
    /// `None` for an invalid state.
    pub(crate) async fn of(&self, store: &Records, state: Digest) -> Result<Option<u64>> {
        if let Some(count) = self.0.lock().unwrap_or_else(PoisonError::into_inner).get(&state) {
            return Ok(*count);
        }
        let count = if_valid(store.blobs().state_resource_count(state).await)?.map(|count| count as u64);
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if known.len() >= MAX_ENTRIES {
            known.clear();
        }
        known.insert(state, count);
        Ok(count)
    }
}

/// `None` for a stored state that is invalid or lost. Documents that only summarise a state must stay readable, so that it can be replaced.
pub(crate) fn if_valid<T>(read: std::result::Result<T, ReadStateError>) -> Result<Option<T>> {
    match read {
        Ok(found) => Ok(Some(found)),
        Err(ReadStateError::Invalid(_) | ReadStateError::Store(store::Error::NotFound(_))) => Ok(None),
        Err(ReadStateError::Store(error)) => Err(error.into()),
    }
}
