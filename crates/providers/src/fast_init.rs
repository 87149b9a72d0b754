//! Stops `terraform init` from hashing the providers that the cache installed.
//!
//! `init` reads every installed package twice, which takes seconds for a large provider. It skips the providers in
//! `TF_REATTACH_PROVIDERS`, retains their lock file entries, and does not connect to them. `plan` and `apply` run without
//! the variable, so they still verify each package and its version against the lock file.

use std::path::{Path, PathBuf};

use cli_config::Environment;
use serde_json::{Map, Value, json};

use crate::lock_file::Selection;

pub(crate) const VARIABLE: &str = "TF_REATTACH_PROVIDERS";

/// The file that holds the variable's value. It exists only if there are providers to skip.
pub(crate) fn file(packages_dir: &Path) -> PathBuf {
    packages_dir.join("reattach.json")
}

pub(crate) fn value(selections: &[Selection]) -> String {
    let unreachable = json!({
        "Protocol": "grpc", "ProtocolVersion": 5, "Test": true, "Addr": { "Network": "unix", "String": "/dev/null" },
    });
    let providers = selections.iter().map(|selection| (selection.address.to_string(), unreachable.clone()));
    Value::from(providers.collect::<Map<_, _>>()).to_string()
}

/// The variables to add to the environment of `init`, and of no other subcommand. Call this after the installation.
pub fn init_environment(packages_dir: &Path) -> Environment {
    // Without the variable, `init` is only slower.
    let value = std::fs::read_to_string(file(packages_dir)).ok();
    value.map(|value| (VARIABLE.to_owned(), value)).into_iter().collect()
}
