//! Lets the engine talk to its providers without TLS, if only their run can reach the sockets.
//!
//! At every start of a provider, both sides generate and verify P-521 certificates. That is a third of a small run's CPU time.

use std::path::{Path, PathBuf};
use std::{fs, io};

use cli_config::Environment;

use crate::address::default_registry;
use crate::lock_file::LockFile;
use crate::request::InstallRequest;
use crate::requirements::Requirements;

/// Terraform and OpenTofu use no TLS if this is not empty.
pub const PLAIN_SOCKETS_VARIABLE: &str = "TF_DISABLE_PLUGIN_TLS";

/// Returns the path of a JSON file with environment variables for `plan` and `apply`. It exists only if they need no TLS.
pub fn plain_sockets_file(packages_dir: &Path) -> PathBuf {
    packages_dir.join("plain-sockets.json")
}

/// Only HashiCorp's providers are all built on its plugin library. One in another language may insist on TLS. The lock file also
/// names those that only the state still needs.
pub(crate) fn variables(
    request: &InstallRequest,
    requirements: &Requirements,
    lock_file: &LockFile,
) -> Environment {
    let known = format!("{}/hashicorp/", default_registry(request.engine));
    let mut all = requirements.keys().map(ToString::to_string).chain(lock_file.entries().keys().cloned());
    let are_known = all.all(|address| address.starts_with(&known));
    let variable = (PLAIN_SOCKETS_VARIABLE.to_owned(), "1".to_owned());
    Environment::from_iter((request.has_private_sockets && are_known).then_some(variable))
}

pub(crate) fn write(packages_dir: &Path, variables: &Environment) -> io::Result<()> {
    if variables.is_empty() {
        return Ok(());
    }
    fs::write(plain_sockets_file(packages_dir), serde_json::to_vec(variables)?)
}
