//! The engine's metrics (docs/operations/deployment.md, "Metrics"). Label cardinality does not grow with runs or users.

use std::time::Duration;

use lifecycle::{Stage, State};

const RUNS_ENDED: &str = "signalbox_runs_ended_total";
const STAGE_SECONDS: &str = "signalbox_stage_seconds";
const LOG_BYTES: &str = "signalbox_log_bytes_total";
const ACTOR_RESTARTS: &str = "signalbox_actor_restarts_total";

/// Counts a run that has reached a final state.
pub(crate) fn recorded(state: State) {
    if state.is_final() {
        metrics::counter!(RUNS_ENDED, "state" => state.name()).increment(1);
    }
}

/// Records the duration of a stage or fetch.
pub(crate) fn stage(name: &'static str, took: Duration) {
    metrics::histogram!(STAGE_SECONDS, "stage" => name).record(took.as_secs_f64());
}

/// Records the log size of a finished stage.
pub(crate) fn log(stage: Stage, bytes: u64) {
    metrics::counter!(LOG_BYTES, "stage" => stage.as_str()).increment(bytes);
}

/// Counts an actor restart.
pub(crate) fn restarted(actor: &'static str) {
    metrics::counter!(ACTOR_RESTARTS, "actor" => actor).increment(1);
}
