//! Where the engine writes states in its working directory.

use std::path::{Path, PathBuf};

/// Where `init` records the backend.
pub const BACKEND_RECORD: &str = ".terraform/terraform.tfstate";
/// Terraform's fallback file for a state that it could not persist.
pub const ERRORED_STATE: &str = "errored.tfstate";
/// The local backend's default state file.
pub const REGULAR_STATE: &str = "terraform.tfstate";

/// The directory with the states of Terraform workspaces other than `default`.
pub(crate) const WORKSPACE_STATES: &str = "terraform.tfstate.d";

/// Every path at which the local backend writes a state by default. None of them is copied from a source.
pub fn local_states(root: &Path) -> Vec<PathBuf> {
    let workspaces = Some(root.join(WORKSPACE_STATES)).filter(|path| !path.is_symlink());
    let entries = workspaces.and_then(|path| std::fs::read_dir(path).ok()).into_iter().flatten().flatten();
    let directories =
        entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())).map(|entry| entry.path());
    directories.chain([root.to_owned()]).map(|directory| directory.join(REGULAR_STATE)).collect()
}
