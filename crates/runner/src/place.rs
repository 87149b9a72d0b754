//! Where terraform runs: `<data_dir>/work/<workspace>/<place>`, which is the configuration and nothing else.
//!
//! A configuration can see the path that it lies in (`path.cwd`, `abspath`), so that is the same for every run of a
//! workspace: what depends on it does not change from run to run. The runs that hold their workspace follow each other, and
//! share the place `main`. Plan-only runs and saved plans may run beside them and beside each other: each takes the first
//! place of its kind that is free.
//!
//! Whose a place is says its claim, `<data_dir>/places/<workspace>/<place>`. A run that is over is moved out of its place before the next one gets it, by
//! whoever comes first: the cleaning up, or the next run.

use std::fs::{self, DirBuilder};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Component, Path, PathBuf};

use files::Replacement;
use lifecycle::StageError;
use lifecycle::id::{RunId, WorkspaceId};

/// The place of the runs that hold their workspace.
pub(crate) const MAIN: &str = "main";
/// What the names of the other places begin with.
pub(crate) const BESIDE: &str = "plan-only-";
/// How often a place is claimed anew while others clean up around it.
const ATTEMPTS: u32 = 100;

/// A working directory, and the claim that names its run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    directory: PathBuf,
    claim: PathBuf,
}

impl Place {
    pub(crate) fn new(data_dir: &Path, workspace: impl AsRef<Path>, name: impl AsRef<Path>) -> Self {
        let inside = workspace.as_ref().join(name);
        Self { directory: data_dir.join("work").join(&inside), claim: data_dir.join("places").join(inside) }
    }

    /// The place whose directory this is.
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

    /// The place that contains this path.
    pub(crate) fn containing(data_dir: &Path, path: &Path) -> Option<Self> {
        path.ancestors().find_map(|directory| Self::at(data_dir, directory))
    }

    /// The one that the run has.
    pub(crate) fn of(data_dir: &Path, link: &Path, run: RunId) -> Result<Self, StageError> {
        let target = fs::read_link(link).map_err(|error| StageError::file("read", link, &error))?;
        let place = Self::at(data_dir, &target)
            .ok_or_else(|| StageError::Impossible(format!("{} leads elsewhere", link.display())))?;
        match place.owner().map_err(|error| StageError::file("read", &place.claim, &error))? {
            Some(owner) if owner == run => Ok(place),
            // a power cut took its claim, and another run the place
            _ => Err(StageError::Impossible(format!("{} no longer belongs to this run", target.display()))),
        }
    }

    /// What a disk has to keep for the place to stay the run's.
    pub fn claim_of(data_dir: &Path, link: &Path) -> Option<PathBuf> {
        Some(Self::at(data_dir, &fs::read_link(link).ok()?)?.claim)
    }

    /// What the paths of all working directories of a workspace contain, in any data directory.
    pub fn prefix(workspace: WorkspaceId) -> String {
        format!("work/{workspace}/")
    }

    /// What the paths of a workspace's other places than the usual one contain, in any data directory.
    pub fn temporary_prefix(workspace: WorkspaceId) -> String {
        Self::prefix(workspace) + BESIDE
    }

    /// Absolute.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// The directory of the runs that hold this workspace.
    pub(crate) fn usual_directory(&self) -> PathBuf {
        self.directory.with_file_name(MAIN)
    }

    /// The run that has it.
    pub(crate) fn owner(&self) -> io::Result<Option<RunId>> {
        match fs::read_to_string(&self.claim) {
            // one that was cut off in a power cut is nobody's
            Ok(run) => Ok(run.trim().parse().ok()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Makes it this run's, and empty. `link` becomes its name in the run's directory.
    pub(crate) fn claim_for(&self, link: &Path, id: RunId) -> io::Result<()> {
        let mut done = self.try_claim_for(link, id);
        for _ in 0..ATTEMPTS {
            match done {
                // who cleans up after another run has just removed the directory above, which was empty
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
        // without trouble, it was left: something may have been put there since
        files::remove_tree(&self.directory)?;
        DirBuilder::new().mode(0o700).create(&self.directory)?;
        files::remove_tree(link)?;
        std::os::unix::fs::symlink(&self.directory, link)
    }
}

/// Moves what lies in the place that `link` names to `to`, and gives the place back. `run` says whose it has to be: what
/// ran there may have changed the link. Doing it again changes nothing.
pub(crate) fn move_out(data_dir: &Path, link: &Path, run: RunId, to: &Path) -> io::Result<()> {
    // it was moved already, or never had a place
    let Ok(target) = fs::read_link(link) else { return Ok(()) };
    if let Some(place) = Place::at(data_dir, &target)
        && place.owner()? == Some(run)
    {
        match files::rename_directory(&place.directory, to) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        files::remove(&place.claim)?;
        // as long as another run of the workspace has its place there, they are not empty
        for parent in [place.directory.parent(), place.claim.parent()].into_iter().flatten() {
            let _ = fs::remove_dir(parent);
        }
    }
    files::remove(link)
}

/// Has the disk keep whose the place is that `link` names: nobody else gets it after a power cut.
pub(crate) fn make_claim_durable(data_dir: &Path, link: &Path) -> io::Result<()> {
    let place = fs::read_link(link).ok().and_then(|target| Place::at(data_dir, &target));
    let Some(claim) = place.map(|place| place.claim).filter(|claim| claim.exists()) else { return Ok(()) };
    for path in claim.ancestors().take_while(|path| path.starts_with(data_dir)) {
        fs::File::open(path)?.sync_all()?;
    }
    Ok(())
}
