//! The paths outside the data directory that hold other workspaces' files: directory sources and backups.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// Each hidden path costs every step a mount, so a directory with more of them is hidden as a whole.
const MAX_IN_DIRECTORY: usize = 32;
/// Runs need these, whatever else they hold.
const SYSTEM: [&str; 5] = ["/etc", "/opt", "/usr/local", "/usr/share", "/var/lib"];

/// A private path of the daemon. An agent hides it only if it has the same file there.
#[derive(Clone, Serialize, Deserialize)]
pub struct DaemonPath {
    path: PathBuf,
    device: u64,
    inode: u64,
}

impl DaemonPath {
    pub(crate) fn of(path: PathBuf) -> Option<Self> {
        let found = path.metadata().ok()?;
        Some(Self { path, device: found.dev(), inode: found.ino() })
    }

    pub(crate) fn on_this_machine(&self) -> Option<PathBuf> {
        let here = Self::of(self.path.clone())?;
        ((here.device, here.inode) == (self.device, self.inode)).then_some(here.path)
    }
}

/// Replaces the paths in each crowded directory with that directory, unless it holds the system or `home`.
pub(crate) fn condensed(mut paths: BTreeSet<PathBuf>, home: &Path) -> BTreeSet<PathBuf> {
    let is_needed =
        |directory: &Path| SYSTEM.map(Path::new).iter().chain([&home]).any(|one| one.starts_with(directory));
    let deepest = paths.iter().map(|path| path.components().count()).max().unwrap_or_default();
    for depth in (1..deepest).rev() {
        let mut groups = BTreeMap::<PathBuf, Vec<PathBuf>>::new();
        for path in paths {
            groups.entry(path.components().take(depth).collect()).or_default().push(path);
        }
        let condense = |(directory, members): (PathBuf, Vec<PathBuf>)| {
            if members.len() > MAX_IN_DIRECTORY && !is_needed(&directory) { vec![directory] } else { members }
        };
        paths = groups.into_iter().flat_map(condense).collect();
    }
    paths
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crowded_directory_stands_for_its_paths() {
        let teams = (0..50).flat_map(|team| (0..30).map(move |root| format!("/srv/teams/{team}/{root}")));
        let paths = BTreeSet::from_iter(teams.chain(["/srv/other".to_owned()]).map(PathBuf::from));
        assert_eq!(
            condensed(paths, Path::new("/root")),
            ["/srv/other", "/srv/teams"].map(PathBuf::from).into()
        );
    }

    #[test]
    fn the_home_and_the_system_stay() {
        for directory in ["/home/a", "/opt"] {
            let paths =
                BTreeSet::from_iter((0..40).map(|number| Path::new(directory).join(number.to_string())));
            assert_eq!(condensed(paths.clone(), Path::new("/home/a")), paths);
        }
    }
}
