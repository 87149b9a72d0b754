//! What is masked in the log of an unfinished run, and too expensive to find again for each reader.

use std::sync::Arc;
use std::time::SystemTime;

use review::Maskable;
use runner::printed_state::PrintedStates;
use store::Digest;
use tokio::sync::{Mutex, OnceCell};

/// Clones share their content.
#[derive(Clone, Default)]
pub(crate) struct LiveLog {
    /// The state dumps in an apply log.
    pub(crate) states: PrintedStates,
    /// Where the part begins that is held until the stage ends.
    pub(crate) results: runner::ResultsStart,
    /// Where the IDs begin that may hold a secret which is not known yet.
    pub(crate) new_ids: Arc<OnceCell<Option<runner::ResultsStart>>>,
    /// The credentials that were known when the stage began.
    pub(crate) at_start: Arc<OnceCell<Arc<Maskable>>>,
    /// Those that were read last.
    pub(crate) latest: Arc<Mutex<Option<Marked>>>,
}

/// The credentials that a plan and a state mark as sensitive.
pub(crate) struct Marked {
    pub(crate) plan: Option<PlanSource>,
    pub(crate) state: Option<Digest>,
    pub(crate) values: Arc<Maskable>,
}

/// Identifies the JSON of a plan.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PlanSource {
    Stored(Digest),
    /// The size and the modification time of the file in the run's directory.
    File(u64, Option<SystemTime>),
}
