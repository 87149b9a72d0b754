//! Tracks the config file and every file that it includes or reads with `file()`, to detect when they change.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use config::{Config, Diagnostics, Host, Loaded, SystemHost};
use jiff::Timestamp;
use store::{ConfigStamp, Digest};

/// Snapshots of the files that one load read or failed to read.
#[derive(Default)]
pub(super) struct ConfigFiles {
    files: BTreeMap<PathBuf, Snapshot>,
    /// The matches of each directory and pattern; `None` if the search failed.
    searches: BTreeMap<(PathBuf, String), Option<Vec<PathBuf>>>,
}

struct Snapshot {
    stamp: Option<Stamp>,
    /// `None` if the file could not be read.
    content: Option<Digest>,
    /// Whether the file has become empty since the load.
    is_emptied: bool,
}

/// Inode, size and change time. Symbolic links are followed.
type Stamp = (u64, u64, i64, i64);

fn stamp(path: &Path) -> Option<Stamp> {
    path.metadata().ok().map(|file| (file.ino(), file.size(), file.ctime(), file.ctime_nsec()))
}

fn read(path: &Path) -> (io::Result<Vec<u8>>, Snapshot) {
    // Stat first, so that a write during the read changes the stamp.
    let stamp = stamp(path);
    let content = SystemHost.read_file(path);
    let snapshot = Snapshot { stamp, content: content.as_deref().ok().map(Digest::of), is_emptied: false };
    (content, snapshot)
}

impl ConfigFiles {
    /// Loads the config file, and records every file read.
    pub(super) fn load(file: &Path) -> (Result<Loaded, Diagnostics>, Self) {
        let host = Recording::default();
        (Config::load(file, &host), host.0.into_inner())
    }

    /// Whether any file may have changed. Reads none of them.
    pub(super) fn are_touched(&self) -> bool {
        self.files.iter().any(|(path, before)| stamp(path) != before.stamp)
            || self.searches.iter().any(|((directory, pattern), before)| {
                SystemHost.find_files(directory, pattern).ok() != *before
            })
    }

    /// Identifies the files as they were last read, wherever they are installed.
    pub(super) fn stamp(&self) -> ConfigStamp {
        let contents = self.files.values().filter_map(|file| file.content);
        let mut digests = Vec::from_iter(contents.map(|digest| digest.to_string()));
        // Each node may keep the files at other paths.
        digests.sort();
        let digests = digests.concat();
        let times =
            self.files.values().filter_map(|file| file.stamp).filter_map(|(.., seconds, nanoseconds)| {
                Timestamp::new(seconds, i32::try_from(nanoseconds).ok()?).ok()
            });
        ConfigStamp { digest: Digest::of(digests.as_bytes()), changed_at: times.max().unwrap_or_default() }
    }

    /// The files that the patterns matched when they were last checked.
    pub(super) fn matched(&self) -> Vec<PathBuf> {
        self.searches.values().flatten().flatten().cloned().collect()
    }

    /// The files that [`have_changed`](Self::have_changed) found empty, and that were not empty at the load.
    pub(super) fn emptied(&self) -> impl Iterator<Item = &PathBuf> {
        self.files.iter().filter(|(_, snapshot)| snapshot.is_emptied).map(|(path, _)| path)
    }

    /// Reads the files again, and returns whether that calls for a reload.
    ///
    /// A file that became empty does not: `command > file` empties it until the command has the new secret.
    pub(super) fn have_changed(&mut self) -> bool {
        let mut changed = false;
        for ((directory, pattern), before) in &mut self.searches {
            let now = SystemHost.find_files(directory, pattern).ok();
            changed |= now != *before;
            *before = now;
        }
        for (path, before) in &mut self.files {
            let (content, mut now) = read(path);
            now.is_emptied = before.is_emptied;
            if now.content != before.content {
                now.is_emptied = content.is_ok_and(|content| content.is_empty());
                if now.is_emptied {
                    tracing::warn!(file = %path.display(), "the file is now empty and was not reloaded; SIGHUP reloads it");
                } else {
                    changed = true;
                }
            }
            *before = now;
        }
        changed
    }
}

#[derive(Default)]
struct Recording(RefCell<ConfigFiles>);

impl Host for Recording {
    fn env(&self, name: &str) -> Option<OsString> {
        SystemHost.env(name)
    }

    fn is_dir(&self, path: &Path) -> bool {
        SystemHost.is_dir(path)
    }

    fn read_file(&self, path: &Path) -> io::Result<Vec<u8>> {
        let (content, snapshot) = read(path);
        self.0.borrow_mut().files.entry(path.to_owned()).or_insert(snapshot);
        content
    }

    fn find_files(&self, directory: &Path, pattern: &str) -> io::Result<Vec<PathBuf>> {
        let found = SystemHost.find_files(directory, pattern);
        let search = (directory.to_owned(), pattern.to_owned());
        self.0.borrow_mut().searches.entry(search).or_insert_with(|| found.as_ref().ok().cloned());
        found
    }
}
