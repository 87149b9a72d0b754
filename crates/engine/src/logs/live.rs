//! What is masked in the log of an unfinished run, and too expensive to find again for each reader.

use std::sync::Arc;

use runner::printed_state::PrintedStates;
use tokio::sync::OnceCell;

/// Clones share their content.
#[derive(Clone, Default)]
pub(crate) struct LiveLog {
    /// The state dumps in an apply log.
    pub(crate) states: PrintedStates,
    /// The values that the state and the plan mark as sensitive.
    pub(crate) marked: Arc<OnceCell<Vec<String>>>,
}
