//! Terraform's working directories, `<data_dir>/work/<workspace>/<name>`, which contain only the configuration.
//!
//! A configuration can observe its own path (`path.cwd`, `abspath`), so the path must be stable across runs. Runs that
//! hold the workspace are serialized and share `main`. Plan-only runs and saved plans can run concurrently, and each
//! uses the first free `plan-only-N`.
//!
//! The claim file `<data_dir>/places/<workspace>/<name>` records the owning run. A finished run's files are moved out
//! by cleanup or by the next run, whichever comes first.

use std::fs::{self, DirBuilder};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Component, Path, PathBuf};

use files::Replacement;
use lifecycle::StageError;
use lifecycle::id::{RunId, WorkspaceId};

/// The directory name for runs that hold their workspace.
pub(crate) const MAIN: &str = "main";
/// The directory name prefix for runs that bypass the queue.
pub(crate) const PLAN_ONLY_PREFIX: &str = "plan-only-";
/// How many times to retry a claim that races with cleanup.
const ATTEMPTS: u32 = 100;

/// A working directory, and the claim that names its run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Workdir {
    directory: PathBuf,
    claim: PathBuf,
}

impl Workdir {
    pub(crate) fn new(data_dir: &Path, workspace: impl AsRef<Path>, name: impl AsRef<Path>) -> Self {
        let inside = workspace.as_ref().join(name);
        Self { directory: data_dir.join("work").join(&inside), claim: data_dir.join("places").join(inside) }
    }

    /// Parses the path of a working directory.
    fn at(data_dir: &Path, directory: &Path) -> Option<Self> {
        let inside = directory.strip_prefix(data_dir.join("work")).ok()?;
        let mut parts = inside.components();
        match (parts.next(), parts.next(), parts.next()) {
            (Some(Component::Normal(workspace)), Some(Component::Normal(name)), None) => {
                Some(Self::new(data_dir, workspace, name))
            }
            _ => None,
        }
    }

    /// Returns the working directory that contains `path`.
    pub(crate) fn containing(data_dir: &Path, path: &Path) -> Option<Self> {
        path.ancestors().find_map(|directory| Self::at(data_dir, directory))
    }

    /// Resolves `link` to a working directory, and checks that `run` still owns it.
    pub(crate) fn of(data_dir: &Path, link: &Path, run: RunId) -> Result<Self, StageError> {
        let target = fs::read_link(link).map_err(|error| StageError::file("read", link, &error))?;
        let place = Self::at(data_dir, &target)
            .ok_or_else(|| StageError::Permanent(format!("{} leads elsewhere", link.display())))?;
        match place.owner().map_err(|error| StageError::file("read", &place.claim, &error))? {
            Some(owner) if owner == run => Ok(place),
            // The claim was lost in a power failure, and another run may own the directory.
            _ => Err(StageError::Permanent(format!("{} no longer belongs to this run", target.display()))),
        }
    }

    /// Returns the claim file of the working directory that `link` points to.
    pub fn claim_of(data_dir: &Path, link: &Path) -> Option<PathBuf> {
        Some(Self::at(data_dir, &fs::read_link(link).ok()?)?.claim)
    }

    /// Returns the path prefix of a workspace's working directories, relative to the data directory.
    pub fn prefix(workspace: WorkspaceId) -> String {
        format!("work/{workspace}/")
    }

    /// Returns the path prefix of a workspace's plan-only directories, relative to the data directory.
    pub fn temporary_prefix(workspace: WorkspaceId) -> String {
        Self::prefix(workspace) + PLAN_ONLY_PREFIX
    }

    /// Returns the absolute path.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// The directory of the runs that hold this workspace.
    pub(crate) fn main_directory(&self) -> PathBuf {
        self.directory.with_file_name(MAIN)
    }

    /// Returns the owning run, if any.
    pub(crate) fn owner(&self) -> io::Result<Option<RunId>> {
        match fs::read_to_string(&self.claim) {
            // A claim truncated by a power failure has no owner.
            Ok(run) => Ok(run.trim().parse().ok()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Claims and empties the directory for run `id`, and points `link` at it.
    pub(crate) fn claim_for(&self, link: &Path, id: RunId) -> io::Result<()> {
        let mut done = self.try_claim_for(link, id);
        for _ in 0..ATTEMPTS {
            match done {
                // Another run's cleanup has just removed the empty parent directory.
                Err(error) if error.kind() == io::ErrorKind::NotFound => done = self.try_claim_for(link, id),
                done => return done,
            }
        }
        done
    }

    fn try_claim_for(&self, link: &Path, id: RunId) -> io::Result<()> {
        for parent in [self.directory.parent(), self.claim.parent()].into_iter().flatten() {
            DirBuilder::new().recursive(true).mode(0o700).create(parent)?;
        }
        let mut new = Replacement::begin(&self.claim)?;
        new.file().write_all(id.to_string().as_bytes())?;
        new.commit()?;
        // Files may have appeared since the directory was released.
        files::remove_tree(&self.directory)?;
        DirBuilder::new().mode(0o700).create(&self.directory)?;
        files::remove_tree(link)?;
        std::os::unix::fs::symlink(&self.directory, link)
    }
}

/// Moves the working directory behind `link` to `to`, and releases its claim. Checks that `run` owns it, because the
/// run's code may have changed the link. Idempotent.
pub(crate) fn move_out(data_dir: &Path, link: &Path, run: RunId, to: &Path) -> io::Result<()> {
    // The directory was already moved or was never claimed.
    let Ok(target) = fs::read_link(link) else { return Ok(()) };
    if let Some(place) = Workdir::at(data_dir, &target)
        && place.owner()? == Some(run)
    {
        match files::rename_directory(&place.directory, to) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        files::remove(&place.claim)?;
        // This fails harmlessly while another run of the workspace has a directory there.
        for parent in [place.directory.parent(), place.claim.parent()].into_iter().flatten() {
            let _ = fs::remove_dir(parent);
        }
    }
    files::remove(link)
}

/// Syncs the claim of the directory behind `link`, so that no other run gets it after a power failure.
pub(crate) fn make_claim_durable(data_dir: &Path, link: &Path) -> io::Result<()> {
    let place = fs::read_link(link).ok().and_then(|target| Workdir::at(data_dir, &target));
    let Some(claim) = place.map(|place| place.claim).filter(|claim| claim.exists()) else { return Ok(()) };
    for path in claim.ancestors().take_while(|path| path.starts_with(data_dir)) {
        fs::File::open(path)?.sync_all()?;
    }
    Ok(())
}
