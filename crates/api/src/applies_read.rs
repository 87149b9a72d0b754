//! Works around the Terraform CLI missing the log of an apply that fails quickly.
//!
//! The CLI polls a run one second after queuing it. If the run has errored by then, the CLI assumes that the plan
//! failed and shows no apply log. The run is therefore reported as `applying` until that log has been read.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use axum::http::HeaderMap;
use jiff::{SignedDuration, Timestamp};
use lifecycle::id::RunId;
use lifecycle::{Stage, State};
use store::Run;

/// The maximum time for which a failed apply is reported as `applying`.
const LOG_READ_TIMEOUT: SignedDuration = SignedDuration::from_secs(20);

/// The runs whose apply log was recently read to the end.
#[derive(Debug, Default)]
pub(crate) struct AppliesRead(Mutex<HashMap<RunId, Timestamp>>);

impl AppliesRead {
    /// Records that a client read a log to the end.
    pub(crate) fn mark_read(&self, run: &Run, stage: Stage, now: Timestamp) {
        if stage == Stage::Apply && failed_recently(run, now) {
            let mut read = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            read.retain(|_, at| now.duration_since(*at) < LOG_READ_TIMEOUT);
            read.insert(run.id, now);
        }
    }

    /// Returns whether this client should still see the run as `applying`.
    pub(crate) fn is_awaited(&self, run: &Run, headers: &HeaderMap, now: Timestamp) -> bool {
        has_cloud_block(headers)
            && failed_recently(run, now)
            && !self.0.lock().unwrap_or_else(PoisonError::into_inner).contains_key(&run.id)
    }
}

/// Returns whether the client is Terraform, using a `cloud` block or `backend "remote"`.
pub(crate) fn is_terraform(headers: &HeaderMap) -> bool {
    has_cloud_block(headers) || headers.contains_key("terraform-version")
}

/// Returns whether the client is Terraform using a `cloud` block.
pub(crate) fn has_cloud_block(headers: &HeaderMap) -> bool {
    headers.get("x-terraform-integration").is_some_and(|value| value == "cloud")
}

fn failed_recently(run: &Run, now: Timestamp) -> bool {
    matches!(run.state, State::ApplyErrored) && now.duration_since(run.state_changed_at) < LOG_READ_TIMEOUT
}
