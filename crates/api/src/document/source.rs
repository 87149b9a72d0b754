//! Maps `source` values to those that clients recognize. Some clients reject a whole list over one unknown value.

/// The source of runs started by the Signalbox CLI.
pub(crate) const COMMAND_LINE: &str = "signalbox-cli";
const API: &str = "tfe-api";
/// Signalbox-specific sources, which clients do not recognize.
const SIGNALBOX_SOURCES: [&str; 4] = [COMMAND_LINE, store::SCHEDULE, store::DRIFT_CHECK, store::STATE_REPAIR];

/// `source` of a run.
pub(crate) fn of_run(recorded: &str) -> &str {
    if SIGNALBOX_SOURCES.contains(&recorded) { API } else { recorded }
}

/// Returns the stored sources that match a filter value.
pub(crate) fn matching_filter(word: &str) -> impl Iterator<Item = &str> {
    std::iter::once(word).chain(SIGNALBOX_SOURCES.into_iter().filter(move |_| word == API))
}

/// Returns a configuration version's `source`, which has fewer valid values than a run's.
pub(crate) fn of_configuration(recorded: &str) -> &str {
    if matches!(recorded, "terraform" | "terraform+cloud") { recorded } else { API }
}
