//! Stops `terraform show` from hashing the providers that `plan` has just verified.
//!
//! `show` only reads their schemas. It gets a CLI configuration with a development override for each cached package, and
//! the engine does not hash those. The overrides name the run's read-only packages, whatever the plan did to `.terraform`.

use std::path::{Path, PathBuf};
use std::{fs, io};

use cli_config::Environment;

use crate::lock_file::Selection;

/// Returns the path of a JSON file with environment variables for `show` of a newly created plan. No other subcommand
/// may use it. The file exists only if there are providers to skip.
pub fn show_environment_file(packages_dir: &Path) -> PathBuf {
    packages_dir.join("show-environment.json")
}

pub(crate) fn write(
    packages_dir: &Path,
    selections: &[Selection],
    mut variables: Environment,
) -> io::Result<()> {
    let config = packages_dir.join("show.tfrc");
    let overrides =
        selections.iter().filter_map(|one| Some((one.address.to_string(), one.package.as_deref()?)));
    fs::write(&config, cli_config::with_dev_overrides(overrides))?;
    variables.insert("TF_CLI_CONFIG_FILE".to_owned(), config.display().to_string());
    fs::write(show_environment_file(packages_dir), serde_json::to_vec(&variables)?)
}
