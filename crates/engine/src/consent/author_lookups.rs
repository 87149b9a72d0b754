//! Spaces out the lookups of a waiting plan's unknown authors and reviews, because each costs requests to a forge.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use config::Config;
use jiff::{SignedDuration, Timestamp};
use lifecycle::id::RunId;

/// How soon a lookup is repeated after a failure, and while an author is unknown.
const AFTER_FAILURE: SignedDuration = SignedDuration::from_secs(10);
const WHILE_UNKNOWN: SignedDuration = SignedDuration::from_mins(1);

#[derive(Default)]
pub(crate) struct AuthorLookups(Mutex<Pauses>);

#[derive(Default)]
struct Pauses {
    /// The configuration of the last lookup.
    config: Weak<Config>,
    until: HashMap<RunId, Timestamp>,
}

impl AuthorLookups {
    /// Starts a pause for the run, unless it is in one. Returns whether its authors may be looked up now.
    pub(super) fn begin(&self, run: RunId, has_failed: bool, config: &Arc<Config>, now: Timestamp) -> bool {
        let mut pauses = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let config = Arc::downgrade(config);
        // A new configuration may link the account of an unknown author.
        if !pauses.config.ptr_eq(&config) {
            *pauses = Pauses { config, until: HashMap::new() };
        }
        // The upper bound covers a clock that was set back.
        pauses.until.retain(|_, due| now < *due && due.duration_since(now) <= WHILE_UNKNOWN);
        let is_due = !pauses.until.contains_key(&run);
        let pause = if has_failed { AFTER_FAILURE } else { WHILE_UNKNOWN };
        pauses.until.entry(run).or_insert(now.checked_add(pause).unwrap_or(now));
        is_due
    }
}
