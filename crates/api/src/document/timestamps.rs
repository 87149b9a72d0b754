//! The status timestamps of the parts of a run.

use store::Run;
use wire::Timestamps;

/// The run's timestamps under the names that they have in a part of it.
pub(super) fn renamed(run: &Run, names: &[(&str, &str)]) -> Timestamps {
    let renamed = |(name, of_run): &(&str, &str)| Some(((*name).to_owned(), *run.timestamps.get(*of_run)?));
    names.iter().filter_map(renamed).collect()
}
