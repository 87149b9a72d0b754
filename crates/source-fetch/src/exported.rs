//! Remembers which commit a checkout holds, so that the runs of a wide change need not list and export it again.

use std::fs;

use checkout::{Entries, Lease, Node};
use serde::{Deserialize, Serialize};

use crate::git::FetchedCommit;
use crate::report::Commit;
use crate::request::Limits;
use crate::selection::is_run_artifact;

/// In the checkout's cache. It is not synced, because a damaged or outdated one does not match the checkout.
const FILE: &str = "exported.json";

/// The inputs and the result of an export.
#[derive(Serialize, Deserialize)]
struct Exported {
    format: u32,
    commit: Commit,
    limits: Limits,
    /// See [`crate::repository::Repository::conversion_settings`].
    settings: Vec<Vec<u8>>,
    fingerprint: String,
}

/// Increase this when an export of the same inputs selects or writes other files.
const FORMAT: u32 = 1;

/// Records an export whose result is the same for every workspace.
pub(crate) fn remember(lease: &Lease, fetched: &FetchedCommit, limits: Limits, entries: &Entries) {
    let Some(settings) = fetched.conversion_settings.clone() else { return };
    // Submodules and Git LFS files, which have no origin, need each run's credentials. States are excluded only from a run's own
    // working directory.
    let is_shared = checkout::is_large(entries)
        && entries.values().all(|entry| entry.origin.is_some() || entry.node == Node::Directory)
        && !fetched
            .listing
            .iter()
            .any(|it| it.is_submodule() || it.path.file_name().is_some_and(is_run_artifact));
    if is_shared {
        let (commit, fingerprint) = (fetched.commit.clone(), checkout::fingerprint(entries));
        let exported = Exported { format: FORMAT, commit, limits, settings, fingerprint };
        // After a failure, the next run exports the commit again.
        let _ = fs::create_dir_all(lease.objects())
            .and_then(|()| fs::write(lease.objects().join(FILE), serde_json::to_vec(&exported)?));
    }
}

/// The commit with this hash and its entries, if the borrowed checkout is exactly what an export would write.
pub(crate) fn recall(
    lease: &Lease,
    sha: &str,
    limits: Limits,
    settings: impl FnOnce() -> Option<Vec<Vec<u8>>>,
) -> Option<(Commit, Entries)> {
    let last: Exported = serde_json::from_slice(&fs::read(lease.objects().join(FILE)).ok()?).ok()?;
    if (last.format, &*last.commit.sha, last.limits) != (FORMAT, sha, limits) || settings()? != last.settings
    {
        return None;
    }
    Some((last.commit, lease.holds(&last.fingerprint)?))
}
