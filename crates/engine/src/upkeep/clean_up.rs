//! Cleaning up after runs that are over, now and again for what could not be removed at once.

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lifecycle::Stage;
use lifecycle::id::RunId;
use runner::RunDir;

/// The runs after which something is left that could not be removed, with the stages whose logs are blobs. Memory only:
/// the next start finds them again.
#[derive(Debug, Clone, Default)]
pub(crate) struct Unclean(Arc<Mutex<BTreeMap<RunId, BTreeSet<Stage>>>>);

impl Unclean {
    /// A panic leaves nothing half done in it.
    pub(super) fn runs(&self) -> MutexGuard<'_, BTreeMap<RunId, BTreeSet<Stage>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether there is something to try again.
    pub(crate) fn is_empty(&self) -> bool {
        self.runs().is_empty()
    }
}

/// Removes what must not outlive the run. What can't be removed keeps nothing else from it, is told once, and is tried
/// again now and then: a run that is over waits for nothing.
pub(crate) async fn clean_up(unclean: &Unclean, run_dir: RunDir, run: RunId, logs: BTreeSet<Stage>) {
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
