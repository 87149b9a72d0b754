//! Finds the backups and other data of Signalbox on this machine, which hold the states of every workspace.

use std::collections::{BTreeSet, HashMap};
use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, SystemTime};

/// Lists the directories to which backups were written, one in each line.
const RECORD: &str = "backup-directories";
/// A file that has just been created may not be recognizable yet.
const SETTLED: Duration = Duration::from_secs(10);

/// Has the runs of a data directory's machine kept from the backups in `directory`.
pub fn record_directory(data_dir: &Path, directory: &Path) -> io::Result<()> {
    let directory = directory.canonicalize()?;
    if !data_dir.exists() || recorded(data_dir).contains(&directory) {
        return Ok(());
    }
    let mut record = OpenOptions::new().append(true).create(true).open(data_dir.join(RECORD))?;
    record.write_all(&[directory.as_os_str().as_bytes(), b"\n"].concat())
}

fn recorded(data_dir: &Path) -> Vec<PathBuf> {
    fs::read_to_string(data_dir.join(RECORD)).unwrap_or_default().lines().map(PathBuf::from).collect()
}

/// What a directory holds.
#[derive(Clone, Default)]
struct Listing {
    data: Vec<PathBuf>,
    /// Its other subdirectories, except those that are named with a dot.
    directories: Vec<PathBuf>,
}

/// Reads a directory again only after its entries have changed.
#[derive(Default)]
pub(crate) struct Finder(Mutex<HashMap<PathBuf, (SystemTime, Listing)>>);

impl Finder {
    /// Searches the recorded directories, the `usual` ones, and the subdirectories of both. Blocks.
    pub(crate) fn find(&self, data_dir: &Path, usual: impl Iterator<Item = PathBuf>) -> Vec<PathBuf> {
        // The root's subdirectories are the system.
        let places =
            BTreeSet::from_iter(usual.chain(recorded(data_dir)).filter(|place| place.parent().is_some()));
        let mut found = Vec::new();
        for Listing { data, directories } in places.iter().map(|place| self.list(place)) {
            found.extend(data);
            found.extend(directories.iter().flat_map(|directory| self.list(directory).data));
        }
        found
    }

    fn list(&self, directory: &Path) -> Listing {
        let Ok(modified) = directory.metadata().and_then(|found| found.modified()) else {
            return Listing::default();
        };
        let known = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, listing)) = known().get(directory).filter(|(at, _)| *at == modified) {
            return listing.clone();
        }
        let mut listing = Listing::default();
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            let path = entry.path();
            if source_fetch::is_own_data(&path) {
                listing.data.push(path);
            } else if path.is_dir() && !entry.file_name().as_bytes().starts_with(b".") {
                listing.directories.push(path);
            }
        }
        if modified.elapsed().is_ok_and(|age| age > SETTLED) {
            known().insert(directory.to_owned(), (modified, listing.clone()));
        }
        listing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_data_in_usual_and_recorded_directories() {
        let root = tempfile::tempdir().unwrap();
        let at = |path: &str| root.path().canonicalize().unwrap().join(path);
        let database = "SQLite format 3\0 configuration_versions state_versions journal";
        for directory in ["data", "home/old", "home/copy/blobs", "nightly"] {
            fs::create_dir_all(at(directory)).unwrap();
        }
        for file in ["home/a", "home/old/b", "home/copy/signalbox.db", "nightly/c"] {
            fs::write(at(file), database).unwrap();
        }
        fs::write(at("home/tool"), "#!/bin/sh").unwrap();
        record_directory(&at("data"), &at("nightly")).unwrap();
        let found = BTreeSet::from_iter(Finder::default().find(&at("data"), [at("home")].into_iter()));
        assert_eq!(found, BTreeSet::from(["home/a", "home/copy", "home/old/b", "nightly/c"].map(at)));
    }
}
