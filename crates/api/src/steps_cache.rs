//! Caches the steps of recently grouped plans as JSON, which is smaller than the parsed form.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use lifecycle::id::RunId;
use review::PlanSteps;

/// The cache is emptied when it reaches this size.
const MAX_BYTES: usize = 16 << 20;

/// A run's plan never changes, so no entry expires.
#[derive(Default)]
pub(crate) struct StepsCache(Mutex<Entries>);

#[derive(Default)]
struct Entries {
    plans: HashMap<RunId, Arc<[u8]>>,
    bytes: usize,
}

impl StepsCache {
    pub(crate) fn get(&self, run: RunId) -> Option<PlanSteps> {
        let json = self.0.lock().unwrap_or_else(PoisonError::into_inner).plans.get(&run).cloned()?;
        serde_json::from_slice(&json).ok()
    }

    pub(crate) fn insert(&self, run: RunId, steps: &PlanSteps) {
        let Ok(json) = serde_json::to_vec(steps) else { return };
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if entries.bytes > MAX_BYTES {
            *entries = Entries::default();
        }
        entries.bytes += json.len() + size_of::<(RunId, Arc<[u8]>)>();
        entries.plans.insert(run, json.into());
    }
}
