//! Where something came from, in the words that clients know: some refuse a whole list for one word that they don't.

/// The source of runs that the command line of this program started.
pub(crate) const COMMAND_LINE: &str = "signalbox-cli";
const API: &str = "tfe-api";
/// Sources that clients have no word for.
const OWN: [&str; 3] = [COMMAND_LINE, "schedule", store::DRIFT_CHECK];

/// `source` of a run.
pub(crate) fn of_run(recorded: &str) -> &str {
    if OWN.contains(&recorded) { API } else { recorded }
}

/// What is recorded of runs that a filter means by this word.
pub(crate) fn meant_by(word: &str) -> impl Iterator<Item = &str> {
    std::iter::once(word).chain(OWN.into_iter().filter(move |_| word == API))
}

/// `source` of a configuration version, which has fewer words than the run that left it.
pub(crate) fn of_configuration(recorded: &str) -> &str {
    if matches!(recorded, "terraform" | "terraform+cloud") { recorded } else { API }
}
