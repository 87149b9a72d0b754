//! Remembers which variables of each waiting plan have changed.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError, Weak};

use config::Config;
use lifecycle::id::RunId;
use store::Revision;

/// The last result for each run, with the configuration and the records that it is valid for.
#[derive(Default)]
pub(crate) struct ChangedVariables(Mutex<HashMap<RunId, Compared>>);

pub(super) struct Compared {
    pub(super) config: Weak<Config>,
    pub(super) revision: Revision,
    pub(super) names: Vec<String>,
}

impl ChangedVariables {
    pub(crate) fn forget(&self, run: RunId) {
        self.lock().remove(&run);
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, HashMap<RunId, Compared>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
