//! Connects working directories to the machine's pool of checkouts (docs/internals/checkouts.md).

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use checkout::{Lease, Replaced};
pub use checkout::{Part, PoolName, Revision};
use lifecycle::StageError;
use serde::{Deserialize, Serialize};

use crate::host::{is_credential_variable, is_network_variable};
use crate::owner::Owner;
use crate::run_dir::{RunDir, pool};
use crate::run_files::{blocking, read_json, write_private};
use crate::workdir::Workdir;

/// The shared files of a working directory.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Base {
    /// The checkouts that may supply them.
    pub pool: PoolName,
    /// The parts that supply the rest.
    pub revision: Revision,
}

impl Base {
    pub(crate) fn digests(&self) -> impl Iterator<Item = &str> {
        self.revision.all().map(|part| part.digest.as_str())
    }
}

/// Which idle checkouts to delete.
#[derive(Debug, Clone, Copy)]
pub enum Trim {
    /// Those that have expired.
    Expired,
    /// All temporary ones.
    Temporary,
    /// All.
    All,
}

/// Names the checkouts of runs that have `scope` in common, and the variables that decide what git fetches from where.
pub fn pool_name(scope: &[&str], environment: &BTreeMap<String, String>) -> PoolName {
    let configures_git = |name: &str| name.starts_with("GIT_") || ["HOME", "XDG_CONFIG_HOME"].contains(&name);
    // Git's configuration can name a credential helper, which reads other variables.
    let has_helper = environment.keys().any(|name| configures_git(name));
    let variables = environment.iter().filter(|(name, _)| {
        configures_git(name) || is_network_variable(name) || has_helper && is_credential_variable(name)
    });
    let variables = variables.flat_map(|(name, value)| [name.as_str(), value]);
    PoolName::new(&Vec::from_iter(scope.iter().copied().chain(variables).map(str::as_bytes)))
}

/// Deletes idle checkouts in the background.
pub fn trim(data_dir: &Path, which: Trim) {
    let pool = pool(data_dir);
    if pool.exists() {
        async_util::spawn_blocking(move || match which {
            Trim::Expired => pool.trim(SystemTime::now()),
            Trim::Temporary => pool.clear_temporary(),
            Trim::All => pool.clear(),
        });
    }
}

/// Reduces a waiting run's working directory to its changes. After a failure it only takes more space.
pub async fn park(run_dir: &RunDir) {
    if !run_dir.revision().exists() {
        return;
    }
    let own = run_dir.clone();
    if let Err(error) = blocking(move || own.park(own.workdir()?.directory()).map_err(failure)).await {
        tracing::warn!(%error, run = %run_dir.run(), "cannot share the files of a waiting run");
    }
}

/// Puts an idle checkout, if there is one, into an empty working directory for a fetch.
pub(crate) fn borrow(run_dir: &RunDir, place: &Workdir, name: &PoolName) -> Result<(), StageError> {
    let (lease, pool) = (lease(run_dir, place.directory())?, pool(run_dir.data_dir()));
    // Not on another thread: it must not rename onto a path that a canceled run has released.
    lease.borrow(&pool, name).map_err(failure)
}

/// Completes a working directory that holds only a run's changes, from another machine or none at all.
pub(crate) async fn restore(
    run_dir: &RunDir,
    place: &Workdir,
    base: &Base,
    replaced: Replaced,
    owner: &impl Owner,
) -> Result<(), StageError> {
    let (lease, name) = (lease(run_dir, place.directory())?, base.pool.clone());
    blocking(move || lease.adopt(&name, &replaced).map_err(failure)).await?;
    write_private(&run_dir.revision(), &base.revision)?;
    fill(run_dir, place, owner).await
}

/// Completes the working directory if it is parked.
pub(crate) async fn fill(run_dir: &RunDir, place: &Workdir, owner: &impl Owner) -> Result<(), StageError> {
    let (lease, pool) = (lease(run_dir, place.directory())?, pool(run_dir.data_dir()));
    let revision = read_json(&run_dir.revision())?;
    let Some(filling) = blocking(move || lease.begin_fill(&pool, revision).map_err(failure)).await? else {
        return Ok(());
    };
    let digests = Vec::from_iter(filling.missing().map(|part| part.digest.as_str()));
    let (archives, copies) = (inputs(run_dir, &digests, owner).await?, copies(run_dir));
    blocking(move || {
        filling.finish(&archives).map_err(failure)?;
        files::remove_tree(&copies).map_err(|error| StageError::file("remove", &copies, &error))
    })
    .await
}

/// Readable files with these digests: the run's own, or else the owner's, which may be copied into [`copies`].
async fn inputs(run_dir: &RunDir, digests: &[&str], owner: &impl Owner) -> Result<Vec<PathBuf>, StageError> {
    let mut paths = Vec::new();
    for digest in digests {
        if !digest.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(StageError::Permanent(format!("{digest:?} is not a digest")));
        }
        let own = run_dir.transfers().join(digest);
        paths.push(if own.exists() {
            own
        } else {
            owner.input(digest, copies(run_dir).join(digest)).await?
        });
    }
    Ok(paths)
}

fn copies(run_dir: &RunDir) -> PathBuf {
    run_dir.plaintext_copies().join("parts")
}

fn lease(run_dir: &RunDir, work: &Path) -> Result<Lease, StageError> {
    Lease::open(run_dir.lease(), work).map_err(failure)
}

pub(crate) fn failure(error: checkout::Error) -> StageError {
    let words = format!("cannot prepare the working directory: {error}");
    if error.is_transient() {
        StageError::Transient(words)
    } else {
        StageError::Permanent(words + "; start a new run")
    }
}
