//! Stops `terraform show` from hashing the providers that `plan` has just verified.
//!
//! `show` only reads their schemas. It gets a CLI configuration with a development override for each cached package, and
//! the engine does not hash those. The overrides name the run's read-only packages, whatever the plan did to `.terraform`.

use std::path::{Path, PathBuf};

use cli_config::Environment;

use crate::lock_file::Selection;

/// The CLI configuration. It exists only if there are providers to skip.
pub(crate) fn file(packages_dir: &Path) -> PathBuf {
    packages_dir.join("show.tfrc")
}

pub(crate) fn text(selections: &[Selection]) -> String {
    cli_config::with_dev_overrides(selections.iter().map(|one| (one.address.to_string(), &*one.package)))
}

/// The variables to add to the environment of `show` for a plan that was just made, and of no other subcommand.
pub fn show_environment(packages_dir: &Path) -> Environment {
    let file = Some(file(packages_dir)).filter(|file| file.exists());
    file.map(|file| ("TF_CLI_CONFIG_FILE".to_owned(), file.display().to_string())).into_iter().collect()
}
