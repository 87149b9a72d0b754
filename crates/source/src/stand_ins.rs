//! What stands in a working copy in place of something that was not checked out: a pointer of Git LFS, a file that git-crypt
//! has not decrypted, the empty folder of a submodule. Terraform takes it for the thing itself, and changes or destroys what was
//! made of that. So it refuses the configuration, wherever that comes from.

use std::fmt;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use crate::error::Error;
use crate::submodules::mappings_in;
use crate::tree::{Entry, Taken};

/// A file that is not what it stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StandIn {
    /// A pointer of Git LFS.
    LfsPointer,
    /// What git-crypt makes of a file.
    Encrypted,
}

impl fmt::Display for StandIn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::LfsPointer => {
                "is stored in Git LFS, and only its pointer was checked out; run `git lfs pull` in a working copy, \
                 or for a git source install git-lfs and run `git lfs install` as the daemon's user"
            }
            Self::Encrypted => {
                "is encrypted by git-crypt; run `git-crypt unlock` in a working copy, and use that directory as the source"
            }
        })
    }
}

impl StandIn {
    /// The longest beginning that is looked at: no pointer is longer, says their specification.
    const LONGEST: u64 = 1024;

    fn read(file: &Path) -> io::Result<Option<Self>> {
        let mut beginning = Vec::new();
        File::open(file)?.take(Self::LONGEST).read_to_end(&mut beginning)?;
        let is_pointer = beginning.starts_with(b"version https://git-lfs.github.com/spec/")
            && beginning.windows(12).any(|line| line == b"\noid sha256:");
        Ok(match () {
            () if is_pointer => Some(Self::LfsPointer),
            () if beginning.starts_with(b"\0GITCRYPT\0") => Some(Self::Encrypted),
            () => None,
        })
    }
}

/// Refuses the first that is found. `fetched`: we have fetched the submodules, so that an empty folder is what it should be.
pub(crate) fn refuse(taken: &Taken, fetched: bool) -> Result<(), Error> {
    for (path, entry) in &taken.entries {
        if matches!(entry, Entry::File { .. }) {
            let read = StandIn::read(&taken.work.join(path));
            let found = read.map_err(|cause| Error::Copy { path: path.clone(), cause })?;
            if let Some(of) = found {
                return Err(Error::NotCheckedOut { path: path.clone(), of });
            }
        }
    }
    let of_git = |path: &&PathBuf| path.file_name().is_some_and(|name| name == ".gitmodules");
    if fetched {
        return Ok(());
    }
    for gitmodules in taken.entries.keys().filter(of_git) {
        let above = gitmodules.parent().unwrap_or(Path::new(""));
        for mapping in mappings_in(&taken.work.join(gitmodules)) {
            let path = above.join(&mapping.path);
            if !mapping.unwanted && is_empty(taken, &path) {
                return Err(Error::Submodule { path, reason: EMPTY.to_owned() });
            }
        }
    }
    Ok(())
}

const EMPTY: &str = "its folder is empty: run `git submodule update --init --recursive` in the working copy that this comes from";

fn is_empty(taken: &Taken, directory: &Path) -> bool {
    let mut inside = taken.entries.range(directory.to_owned()..);
    inside.next().is_some_and(|(path, entry)| path == directory && *entry == Entry::Directory)
        && inside.next().is_none_or(|(path, _)| !path.starts_with(directory))
}
