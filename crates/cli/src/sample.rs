//! Test fixtures.

use client::Run;
use lifecycle::State;
use wire::{RunAttributes, samples};

/// Builds a run of `network-prod` in `state`, and applies `change` to its attributes.
pub(crate) fn run(state: State, change: impl FnOnce(&mut RunAttributes)) -> Run {
    let mut run = samples::run(state);
    change(&mut run.attributes);
    let may = run.permissions;
    run.attributes.signalbox.standing =
        samples::standing(state, may.can_apply || may.can_override_policy_check);
    let document = serde_json::to_string(&samples::document(run)).unwrap();
    Run::from_document(&document).unwrap()
}
