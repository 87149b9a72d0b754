//! Copies a configuration from a local directory.
//!
//! The directory is untrusted, and may change during the copy. It is therefore walked by file descriptor without
//! following symlinks. Only regular files and directories are opened, because opening a FIFO can block forever.

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, Seek as _};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use checkout::Checksum;
use files::Found;
use rustix::fs::{AtFlags, CWD, Dir, FileType, Mode, OFlags, Stat};

use crate::error::{Error, Kind};
use crate::evidence::{Content, FoundState};
use crate::ignore::{self, IgnoreRules, Verdict};
use crate::own_data::{is_own_directory, is_own_file};
use crate::selection::Selection;
use crate::tree::Tree;
use crate::withheld::Withheld;

/// A file that changed more recently could change again without a new time. Some file systems count in two seconds.
const SETTLED_SECONDS: u64 = 3;
const SOURCE_ADVICE: &str = "set `source` to a directory that the daemon's user can read";
const ENTRY_ADVICE: &str = "give the daemon's user read access, or exclude it with .terraformignore";

/// Opens the source directory. `path` itself may be a symlink.
pub(crate) fn open(path: &Path) -> Result<OwnedFd, Error> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NONBLOCK | OFlags::CLOEXEC;
    rustix::fs::open(path, flags, Mode::empty()).map_err(|cause| Error::Unreadable {
        path: path.to_owned(),
        cause: cause.into(),
        advice: SOURCE_ADVICE,
    })
}

/// Reads the `.terraformignore` of the directory at `path`, if any.
///
/// # Errors
/// If the directory or that file cannot be read, or a pattern is invalid.
pub fn ignore_rules_in(path: &Path) -> Result<IgnoreRules, Error> {
    ignore_rules(&open(path)?)
}

/// Reads the directory's `.terraformignore`, if any.
pub(crate) fn ignore_rules(directory: &OwnedFd) -> Result<IgnoreRules, Error> {
    let name = Path::new(ignore::FILE_NAME);
    let Ok(status) = rustix::fs::statat(directory, name, AtFlags::SYMLINK_NOFOLLOW) else {
        return Ok(IgnoreRules::default());
    };
    match FileType::from_raw_mode(status.st_mode) {
        FileType::RegularFile => {}
        FileType::Symlink => return Err(ignore::must_be_a_file(&read_link(directory, name, name)?)),
        _ => return Ok(IgnoreRules::default()),
    }
    let (file, _) = open_file(directory, name, name)?;
    ignore::read(file)
}

/// Copies the selected entries into `tree`, and records excluded state files in `left`.
pub(crate) fn copy(
    source: &OwnedFd,
    selection: &Selection,
    tree: &mut Tree,
    left: &mut Vec<FoundState>,
) -> Result<(), Error> {
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    Walk { selection, tree, left, settled_before: now.saturating_sub(SETTLED_SECONDS) }
        .directory(source, Path::new(""))
}

struct Walk<'a> {
    selection: &'a Selection,
    tree: &'a mut Tree,
    left: &'a mut Vec<FoundState>,
    settled_before: u64,
}

impl Walk<'_> {
    fn directory(&mut self, directory: &OwnedFd, path: &Path) -> Result<(), Error> {
        for name in names(directory).map_err(|cause| unreadable(path, cause))? {
            let path = path.join(&name);
            match self.entry(directory, &name, &path) {
                Err(cause) if is_fault_of_entry(&cause) => {
                    self.tree.withhold(&path, Withheld::Unreadable, Some(cause))?
                }
                copied => copied?,
            }
        }
        Ok(())
    }

    /// Identifies a version of a file by its metadata, as git does. The prefix changes with the checks of a file's content,
    /// so that no checkout keeps a file that has not passed them.
    fn origin(&self, status: &Stat) -> Option<Checksum> {
        let Stat {
            st_dev, st_ino, st_size, st_mode, st_mtime, st_mtime_nsec, st_ctime, st_ctime_nsec, ..
        } = *status;
        let version = format!(
            "2 {st_dev} {st_ino} {st_size} {st_mode} {st_mtime}.{st_mtime_nsec} {st_ctime}.{st_ctime_nsec}"
        );
        let is_settled = u64::try_from(st_ctime).is_ok_and(|changed| changed < self.settled_before);
        is_settled.then(|| checkout::checksum(&[version.as_bytes()]))
    }

    fn entry(&mut self, directory: &OwnedFd, name: &OsStr, path: &Path) -> Result<(), Error> {
        let status = rustix::fs::statat(directory, name, AtFlags::SYMLINK_NOFOLLOW)
            .map_err(|cause| unreadable(path, cause))?;
        let kind = FileType::from_raw_mode(status.st_mode);
        let verdict = self.selection.verdict(path, kind == FileType::Directory);
        if verdict == Verdict::Exclude {
            if self.selection.is_state(path) {
                // The content is inspected later, in the source directory.
                self.left.push(FoundState { path: path.to_owned(), content: Content::Empty });
            }
            return Ok(());
        }
        match kind {
            FileType::Directory => {
                if path.components().count() > crate::tree::MAX_DEPTH {
                    return Err(Error::TooDeep { limit: crate::tree::MAX_DEPTH, path: path.to_owned() });
                }
                let flags = OFlags::RDONLY
                    | OFlags::DIRECTORY
                    | OFlags::NOFOLLOW
                    | OFlags::NONBLOCK
                    | OFlags::CLOEXEC;
                let inner = rustix::fs::openat(directory, name, flags, Mode::empty())
                    .map_err(|cause| unreadable(path, cause))?;
                if !self.selection.root.starts_with(path) && is_own_directory(&inner) {
                    return self.tree.withhold(path, Withheld::OwnData, None);
                }
                if verdict == Verdict::Include {
                    self.tree.directory(path)?;
                }
                self.directory(&inner, path)
            }
            FileType::RegularFile => {
                let origin = self.origin(&status);
                if self.tree.reuse(path, |earlier| origin.is_some() && earlier.origin == origin)? {
                    return Ok(());
                }
                let (mut file, size) = open_file(directory, Path::new(name), path)?;
                let failed = |cause| Error::Copy { path: path.to_owned(), cause };
                if is_own_file(path, &mut file).map_err(failed)? {
                    return self.tree.withhold(path, Withheld::OwnData, None);
                }
                file.rewind().map_err(failed)?;
                self.tree.file(path, status.st_mode, size, origin, &mut file).map(drop)
            }
            FileType::Symlink => {
                let target = read_link(directory, Path::new(name), path)?;
                self.tree.link(path, target, None)
            }
            FileType::Fifo => Err(Error::Kind { path: path.to_owned(), kind: Kind::Fifo }),
            FileType::Socket => Err(Error::Kind { path: path.to_owned(), kind: Kind::Socket }),
            FileType::CharacterDevice | FileType::BlockDevice => {
                Err(Error::Kind { path: path.to_owned(), kind: Kind::Device })
            }
            FileType::Unknown => Err(Error::Kind { path: path.to_owned(), kind: Kind::Special }),
        }
    }
}

/// Whether only this entry is unusable, and will stay so.
fn is_fault_of_entry(error: &Error) -> bool {
    match error {
        Error::Unreadable { cause, .. } => cause.kind() == io::ErrorKind::PermissionDenied,
        other => matches!(other, Error::Kind { .. }),
    }
}

/// Lists a directory in sorted order, so that errors are deterministic.
fn names(directory: &OwnedFd) -> rustix::io::Result<Vec<OsString>> {
    let mut names = Vec::new();
    for entry in Dir::read_from(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_bytes();
        if name != b"." && name != b".." {
            names.push(OsStr::from_bytes(name).to_owned());
        }
    }
    names.sort();
    Ok(names)
}

/// Opens a regular file, and returns it with its size. Fails without blocking if its type changed after the `stat`.
fn open_file(directory: impl AsFd, name: &Path, path: &Path) -> Result<(File, u64), Error> {
    let unreadable = |cause| Error::Unreadable { path: path.to_owned(), cause, advice: ENTRY_ADVICE };
    match files::open_at(directory, name).map_err(unreadable)? {
        Found::File(file) => {
            let size = file.metadata().map_err(unreadable)?.len();
            Ok((file, size))
        }
        Found::Nothing => Err(unreadable(io::ErrorKind::NotFound.into())),
        Found::Other(_) => Err(Error::Kind { path: path.to_owned(), kind: Kind::Special }),
    }
}

/// Opens a local file named in the request.
pub(crate) fn open_named(path: &Path, advice: &'static str) -> Result<File, Error> {
    match open_file(CWD, path, path) {
        Ok((file, _)) => Ok(file),
        Err(Error::Unreadable { path, cause, .. }) => Err(Error::Unreadable { path, cause, advice }),
        Err(_) => {
            let cause = io::Error::new(io::ErrorKind::InvalidInput, "it is not a file");
            Err(Error::Unreadable { path: path.to_owned(), cause, advice })
        }
    }
}

fn read_link(directory: &OwnedFd, name: &Path, path: &Path) -> Result<PathBuf, Error> {
    let target =
        rustix::fs::readlinkat(directory, name, Vec::new()).map_err(|cause| unreadable(path, cause))?;
    Ok(OsString::from_vec(target.into_bytes()).into())
}

fn unreadable(path: &Path, cause: rustix::io::Errno) -> Error {
    Error::Unreadable { path: path.to_owned(), cause: cause.into(), advice: ENTRY_ADVICE }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file can become a FIFO after the `stat`. A regression makes this test hang.
    #[test]
    fn opening_fifo_does_not_block() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("x.tf");
        rustix::fs::mknodat(CWD, &path, FileType::Fifo, Mode::RWXU, 0).unwrap();
        let directory = open(place.path()).unwrap();
        let opened = open_file(&directory, Path::new("x.tf"), Path::new("x.tf"));
        assert!(matches!(opened, Err(Error::Kind { kind: Kind::Special, .. })), "{opened:?}");
    }

    #[test]
    fn symlink_is_not_opened() {
        let place = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink("/etc/passwd", place.path().join("x.tf")).unwrap();
        let directory = open(place.path()).unwrap();
        let opened = open_file(&directory, Path::new("x.tf"), Path::new("x.tf"));
        assert!(matches!(opened, Err(Error::Kind { kind: Kind::Special, .. })), "{opened:?}");
    }
}
