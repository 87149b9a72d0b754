//! Detects whether a step changed files that it had to leave alone, and restores those that hold a state.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use files::{Found, Replacement};

use crate::salvage;
use crate::spec::{Spec, Step};

/// A path's fingerprint. It omits times and link counts, because other runs hard-link the same providers.
#[derive(PartialEq)]
enum Entry {
    Directory,
    File { mode: u32, sha256: String },
    Link(PathBuf),
    Special,
    Unreadable(io::ErrorKind),
}

/// The files of [`Step::preserve`] before the step.
pub(crate) struct Preserved {
    roots: Vec<PathBuf>,
    entries: BTreeMap<PathBuf, Entry>,
    /// The contents of [`Spec::salvage`].
    salvage: Vec<(PathBuf, Vec<u8>)>,
}

impl Preserved {
    /// Snapshots the protected files. Also syncs the files to salvage, so that they survive a power failure during a
    /// long step.
    pub(crate) fn record(spec: &Spec, step: &Step) -> Result<Option<Self>, String> {
        if step.preserve.is_empty() {
            return Ok(None);
        }
        salvage::salvage_durably(&spec.working_dir, &spec.salvage);
        let mut salvage = Vec::new();
        for path in spec.salvage.iter().map(|path| spec.resolve(path)) {
            match read(&path) {
                Ok(content) => salvage.push((path, content)),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => {
                    return Err(diagnostics::mark::not_started(
                        &step.name,
                        &format!("cannot read {path:?}: {error}"),
                    ));
                }
            }
        }
        let roots: Vec<_> = step.preserve.iter().map(|path| spec.resolve(path)).collect();
        Ok(Some(Self { entries: entries(&roots), roots, salvage }))
    }

    /// Restores modified salvage files, and returns an error message if the step changed anything.
    pub(crate) fn verify(self, step: &Step) -> Option<String> {
        let now = entries(&self.roots);
        let changed =
            now.keys().chain(self.entries.keys()).find(|path| now.get(*path) != self.entries.get(*path));
        let mut problems = Vec::from_iter(
            changed.map(|path| format!("{} changed {path:?}, which it may only read", step.name)),
        );
        for (path, content) in &self.salvage {
            if read(path).ok().as_ref() != Some(content) {
                problems.push(match restore(path, content) {
                    Ok(()) => format!("{path:?} was restored"),
                    Err(error) => format!("{path:?} cannot be restored: {error}"),
                });
            }
        }
        (!problems.is_empty()).then(|| problems.join("; "))
    }
}

fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    files::open(path).and_then(Found::file)?.read_to_end(&mut content)?;
    Ok(content)
}

fn restore(path: &Path, content: &[u8]) -> io::Result<()> {
    path.parent().map(fs::create_dir_all).transpose()?;
    let mut file = Replacement::begin(path)?;
    file.file().write_all(content)?;
    file.commit_durably()
}

/// Fingerprints `roots` recursively, without following symlinks.
fn entries(roots: &[PathBuf]) -> BTreeMap<PathBuf, Entry> {
    let (mut found, mut next) = (BTreeMap::new(), roots.to_vec());
    while let Some(path) = next.pop() {
        let entry = entry(&path, &mut next).unwrap_or_else(|error| Entry::Unreadable(error.kind()));
        found.insert(path, entry);
    }
    found
}

fn entry(path: &Path, children: &mut Vec<PathBuf>) -> io::Result<Entry> {
    let metadata = fs::symlink_metadata(path)?;
    Ok(if metadata.is_dir() {
        for child in fs::read_dir(path)? {
            children.push(child?.path());
        }
        Entry::Directory
    } else if metadata.is_file() {
        let (_, sha256) = salvage::digest(&files::open(path).and_then(Found::file)?)?;
        Entry::File { mode: metadata.mode(), sha256 }
    } else if metadata.is_symlink() {
        Entry::Link(fs::read_link(path)?)
    } else {
        Entry::Special
    })
}
