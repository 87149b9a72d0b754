//! The end of an apply, for terraform as a client.
//!
//! It looks at a run a second after it has queued it. When it finds the run errored by then, it takes the plan for what failed, and
//! shows nothing of the apply that did. So it is told that a run is still being applied until it has read the log of the apply.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use axum::http::HeaderMap;
use jiff::{SignedDuration, Timestamp};
use lifecycle::id::RunId;
use lifecycle::{Stage, State};
use store::Run;

/// How long it is told so at most: who has not read the log by then does not want to.
const PATIENCE: SignedDuration = SignedDuration::from_secs(20);

/// The runs whose log of an apply was read to its end a short while ago.
#[derive(Debug, Default)]
pub(crate) struct AppliesRead(Mutex<HashMap<RunId, Timestamp>>);

impl AppliesRead {
    /// Somebody got the last byte of a log.
    pub(crate) fn note(&self, run: &Run, stage: Stage, now: Timestamp) {
        if stage == Stage::Apply && ended_lately(run, now) {
            let mut read = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            read.retain(|_, at| now.duration_since(*at) < PATIENCE);
            read.insert(run.id, now);
        }
    }

    /// Whether who asks so still has to be led to the log.
    pub(crate) fn is_awaited(&self, run: &Run, headers: &HeaderMap, now: Timestamp) -> bool {
        has_cloud_block(headers)
            && ended_lately(run, now)
            && !self.0.lock().unwrap_or_else(PoisonError::into_inner).contains_key(&run.id)
    }
}

/// Whether terraform asks, with a `cloud` block or with `backend "remote"`.
pub(crate) fn is_terraform(headers: &HeaderMap) -> bool {
    has_cloud_block(headers) || headers.contains_key("terraform-version")
}

/// Whether terraform asks, for a configuration with a `cloud` block.
pub(crate) fn has_cloud_block(headers: &HeaderMap) -> bool {
    headers.get("x-terraform-integration").is_some_and(|value| value == "cloud")
}

fn ended_lately(run: &Run, now: Timestamp) -> bool {
    matches!(run.state, State::ApplyErrored) && now.duration_since(run.state_changed_at) < PATIENCE
}
