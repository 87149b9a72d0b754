//! Serializes the creation of runs that have the same ID.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use lifecycle::id::RunId;
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};

/// One lock for each run that is being created. Some run IDs derive from their cause, so two requests can use the same one.
#[derive(Default)]
pub(crate) struct CreationLocks(Mutex<HashMap<RunId, Weak<AsyncMutex<()>>>>);

impl CreationLocks {
    pub(crate) async fn lock(&self, run: RunId) -> OwnedMutexGuard<()> {
        let lock = {
            let mut locks = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            locks.retain(|_, lock| lock.strong_count() > 0);
            let lock = locks.get(&run).and_then(Weak::upgrade).unwrap_or_default();
            locks.insert(run, Arc::downgrade(&lock));
            lock
        };
        lock.lock_owned().await
    }
}
