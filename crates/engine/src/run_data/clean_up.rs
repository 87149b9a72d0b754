//! Cleans up after finished runs, and tracks failures for retry.

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lifecycle::Stage;
use lifecycle::id::RunId;
use runner::RunDir;

/// Runs whose cleanup failed, each with the stages whose logs are stored. Held in memory, because startup finds them
/// again.
#[derive(Debug, Clone, Default)]
pub(crate) struct PendingCleanup(Arc<Mutex<BTreeMap<RunId, BTreeSet<Stage>>>>);

impl PendingCleanup {
    /// Ignores poisoning, because a panic cannot leave the map inconsistent.
    pub(crate) fn runs(&self) -> MutexGuard<'_, BTreeMap<RunId, BTreeSet<Stage>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether no cleanup is pending.
    pub(crate) fn is_empty(&self) -> bool {
        self.runs().is_empty()
    }
}

/// Removes a finished run's temporary files. A failure is logged once and retried periodically, without blocking the
/// run.
pub(crate) async fn clean_up(unclean: &PendingCleanup, run_dir: RunDir, run: RunId, logs: BTreeSet<Stage>) {
    match run_dir.clean_up_in_background(logs.clone()).await {
        Ok(()) => {
            unclean.runs().remove(&run);
        }
        Err(error) => {
            if unclean.runs().insert(run, logs).is_none() {
                tracing::warn!(%run, %error, "can't remove all files of the run; retrying periodically");
            }
        }
    }
}
