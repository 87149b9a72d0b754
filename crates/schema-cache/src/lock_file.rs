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

use crate::workdir::{self, LOCK_FILE};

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
        workdir::link(root, &self.link, &self.package)?;
        let text = fs::read_to_string(root.join(LOCK_FILE))?;
        workdir::replace_lock_file(root, &without_hash(&text, &self.hash))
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

    /// Why the configuration may have read the lock file, if it may have.
    ///
    /// Without a start of the stub, its reads cannot be told from the engine's. That is harmless only if there is no plan,
    /// as after a syntax error.
    pub(crate) fn doubt(self, has_plan: bool) -> Option<&'static str> {
        let mut buffer = [MaybeUninit::uninit(); 4096];
        let mut events = inotify::Reader::new(&self.events, &mut buffer);
        let mut has_stub_started = false;
        loop {
            match events.next() {
                Ok(event) if event.wd() == self.schemas => has_stub_started = true,
                Ok(event) if has_stub_started || event.events() != ReadFlags::OPEN => {
                    return Some("the configuration reads its lock file");
                }
                Ok(_) => {}
                Err(Errno::AGAIN) if has_stub_started || !has_plan => return None,
                Err(_) => return Some("cannot tell whether the configuration reads its lock file"),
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
    fn only_reads_before_the_stub_are_the_engines() {
        let root = tempfile::tempdir().unwrap();
        let (lock_file, schemas) = (root.path().join(LOCK_FILE), root.path().join("schemas"));
        let is_doubted = |reads: &[&Path], has_plan| {
            fs::write(&lock_file, "").unwrap();
            fs::write(&schemas, "").unwrap();
            let watch = Watch::start(root.path(), &schemas).unwrap();
            for path in reads {
                fs::read(path).unwrap();
            }
            if reads.contains(&schemas.as_path()) {
                fs::remove_file(&schemas).unwrap();
            }
            watch.doubt(has_plan).is_some()
        };
        assert!(!is_doubted(&[&lock_file, &lock_file, &schemas], true));
        assert!(is_doubted(&[&lock_file, &schemas, &lock_file], true));
        assert!(is_doubted(&[&lock_file], true));
        assert!(!is_doubted(&[&lock_file], false));
    }
}
