//! Keeps the launcher's hash in the lock file from affecting a plan.
//!
//! The engine reads the lock file before it starts a provider, and evaluates the configuration afterwards. A later read is
//! therefore the configuration's own, whether by a function, a provider or an external program.

use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::{fs, io};

use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};

const LOCK_FILE: &str = ".terraform.lock.hcl";

/// How to remove the launcher from a run.
#[derive(Serialize, Deserialize)]
pub struct Removal {
    /// The engine's link to the package, relative to the root module.
    pub link: PathBuf,
    /// A copy of the package without the launcher.
    pub package: PathBuf,
    /// The hash of the package with the launcher.
    pub hash: String,
}

impl Removal {
    /// Where this is stored as JSON, for a run with these schemas.
    pub fn file(schemas: &Path) -> PathBuf {
        schemas.with_file_name("launcher.json")
    }

    /// Leaves the root module as it would be without the schema cache.
    pub(crate) fn perform(&self, root: &Path) -> io::Result<()> {
        let link = root.join(&self.link);
        files::remove_tree(&link)?;
        std::os::unix::fs::symlink(&self.package, link)?;
        let lock_file = root.join(LOCK_FILE);
        fs::write(&lock_file, without_hash(&fs::read_to_string(&lock_file)?, &self.hash))
    }
}

fn without_hash(text: &str, hash: &str) -> String {
    let Some((before, after)) = text.split_once(&format!("\"{hash}\"")) else { return text.to_owned() };
    match after.trim_start_matches(',').trim_start() {
        next if next.starts_with('"') => [before, next].concat(),
        _ => [before.trim_end().trim_end_matches(','), after].concat(),
    }
}

/// Records in which order the lock file and the stub's schemas are opened.
pub(crate) struct Watch {
    events: OwnedFd,
    schemas: i32,
}

impl Watch {
    pub(crate) fn start(root: &Path, schemas: &Path) -> io::Result<Self> {
        let events = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?;
        inotify::add_watch(&events, root.join(LOCK_FILE), WatchFlags::OPEN)?;
        Ok(Self { schemas: inotify::add_watch(&events, schemas, WatchFlags::OPEN)?, events })
    }

    /// Whether the lock file may have been opened after the stub started.
    pub(crate) fn saw_late_read(self) -> bool {
        let mut buffer = [MaybeUninit::uninit(); 4096];
        let mut events = inotify::Reader::new(&self.events, &mut buffer);
        let mut has_stub_started = false;
        loop {
            match events.next() {
                Ok(event) if event.wd() == self.schemas => has_stub_started = true,
                Ok(event) if has_stub_started || event.events() != ReadFlags::OPEN => return true,
                Ok(_) => {}
                Err(error) => return error != Errno::AGAIN,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removes_the_hash_at_any_position() {
        let list = |hashes: &[&str]| format!("hashes = [\n    \"{}\",\n  ]\n", hashes.join("\",\n    \""));
        for hashes in [["x", "a", "b"], ["a", "x", "b"], ["a", "b", "x"]] {
            assert_eq!(without_hash(&list(&hashes), "x"), list(&["a", "b"]));
        }
        assert_eq!(without_hash("hashes = [\"a\",\n    \"x\"]", "x"), "hashes = [\"a\"]");
        assert_eq!(without_hash(&list(&["a"]), "x"), list(&["a"]));
    }

    #[test]
    fn only_a_read_after_the_stub_counts() {
        let root = tempfile::tempdir().unwrap();
        let (lock_file, schemas) = (root.path().join(LOCK_FILE), root.path().join("schemas"));
        let is_late = |reads: &[&Path]| {
            fs::write(&lock_file, "").unwrap();
            fs::write(&schemas, "").unwrap();
            let watch = Watch::start(root.path(), &schemas).unwrap();
            for path in reads {
                fs::read(path).unwrap();
            }
            fs::remove_file(&schemas).unwrap();
            watch.saw_late_read()
        };
        assert!(!is_late(&[&lock_file, &lock_file, &schemas]));
        assert!(is_late(&[&lock_file, &schemas, &lock_file]));
    }
}
