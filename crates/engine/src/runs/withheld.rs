//! The runs that must not start, because they are about to be ended.

use std::collections::HashSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lifecycle::id::RunId;

type Selections = Vec<Arc<HashSet<RunId>>>;

/// The selections that are being ended.
#[derive(Default, Clone)]
pub(crate) struct Withholding(Arc<Mutex<Selections>>);

/// Keeps runs from starting a stage on the daemon or a pool's agents until it is dropped.
#[must_use]
pub struct Withheld(Withholding, Arc<HashSet<RunId>>);

impl Withholding {
    pub(crate) fn contains(&self, run: RunId) -> bool {
        self.selections().iter().any(|runs| runs.contains(&run))
    }

    pub(super) fn withhold(&self, runs: impl Iterator<Item = RunId>) -> Withheld {
        let runs = Arc::new(HashSet::from_iter(runs));
        self.selections().push(runs.clone());
        Withheld(self.clone(), runs)
    }

    fn selections(&self) -> MutexGuard<'_, Selections> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Withheld {
    fn drop(&mut self) {
        self.0.selections().retain(|runs| !Arc::ptr_eq(runs, &self.1));
    }
}
