//! The status timestamps of the parts of a run.

use store::Run;
use wire::Timestamps;

/// Selects and renames run timestamps. Each pair is `(new name, name in the run)`.
pub(super) fn renamed(run: &Run, names: &[(&str, &str)]) -> Timestamps {
    let renamed = |(name, of_run): &(&str, &str)| Some(((*name).to_owned(), *run.timestamps.get(*of_run)?));
    names.iter().filter_map(renamed).collect()
}
