//! Stops `terraform init` from hashing the providers that the cache installed.
//!
//! `init` reads every installed package twice, which takes seconds for a large provider. It skips the providers in
//! `TF_REATTACH_PROVIDERS`, retains their lock file entries, and does not connect to them. `plan` and `apply` run without
//! the variable, so they still verify each package and its version against the lock file. `state pull` gets it too: it would
//! hash every package, although it starts none.

use std::path::{Path, PathBuf};
use std::{fs, io};

use serde_json::{Map, Value, json};

use crate::lock_file::Selection;

pub(crate) const VARIABLE: &str = "TF_REATTACH_PROVIDERS";

/// Returns the path of a JSON file with environment variables for `init` and `state pull`, which start no
/// provider. The file exists only if there are providers to skip.
pub fn init_environment_file(packages_dir: &Path) -> PathBuf {
    packages_dir.join("init-environment.json")
}

pub(crate) fn write(packages_dir: &Path, selections: &[Selection]) -> io::Result<()> {
    let unreachable = json!({
        "Protocol": "grpc", "ProtocolVersion": 5, "Test": true, "Addr": { "Network": "unix", "String": "/dev/null" },
    });
    let providers = selections.iter().map(|selection| (selection.address.to_string(), unreachable.clone()));
    let value = Value::from(providers.collect::<Map<_, _>>()).to_string();
    fs::write(init_environment_file(packages_dir), json!({ VARIABLE: value }).to_string())
}
