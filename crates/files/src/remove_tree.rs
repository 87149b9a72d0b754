//! Removes directory trees that `std::fs::remove_dir_all` cannot.

use std::collections::BTreeSet;
use std::ffi::{CString, OsStr};
use std::fs;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use rustix::fs::{AtFlags, CWD, Dir, FileType, Mode, OFlags};
use rustix::io::Errno;

/// Recursively removes a path if it exists, without following symlinks.
///
/// It continues past failures. It handles read-only directories, trees deeper than `PATH_MAX` (by moving subdirectories
/// up) and, as root, `chattr` flags. The tree must not be modified concurrently.
///
/// # Errors
/// Names the first entry that could not be removed, and counts the others. The call can be retried.
pub fn remove_tree(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => {}
        Ok(_) => return retry_without_flags(path, || fs::remove_file(path)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
    }
    empty_directory(path)?;
    match retry_without_flags(path, || fs::remove_dir(path)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

/// Removes a directory's contents as [`remove_tree`] does, and gives its owner full permissions.
///
/// # Errors
/// See [`remove_tree`].
pub fn empty_directory(path: &Path) -> io::Result<()> {
    let directory = open_directory(CWD, path.as_os_str())?;
    let mut left = Leftovers::default();
    loop {
        let before = left.skip.len();
        let mut nested = false;
        for (name, is_directory) in entries(&directory)? {
            if left.skip.contains(&name) {
                continue;
            }
            let removed = if is_directory {
                nested = true;
                flatten(&directory, &name, &mut left)
            } else {
                unlink(&directory, &name, AtFlags::empty())
            };
            if let Err(error) = removed {
                left.note(&name, error);
                left.skip.insert(name);
            }
        }
        // Subdirectories that were moved up need another pass.
        if !nested && left.skip.len() == before {
            return left.into_result();
        }
    }
}

/// Tracks the entries that could not be removed.
#[derive(Default)]
struct Leftovers {
    /// Top-level entries to skip in later passes.
    skip: BTreeSet<CString>,
    first: Option<(CString, io::Error)>,
    count: usize,
    /// A counter that gives moved directories unique names.
    moved: u64,
}

impl Leftovers {
    fn note(&mut self, name: &CString, error: io::Error) {
        self.count += 1;
        self.first.get_or_insert_with(|| (name.clone(), error));
    }

    fn into_result(self) -> io::Result<()> {
        let Some((name, error)) = self.first else { return Ok(()) };
        let name = OsStr::from_bytes(name.to_bytes()).display().to_string();
        let more = match self.count {
            0 | 1 => String::new(),
            count => format!(" (and {} more can't)", count - 1),
        };
        Err(io::Error::new(error.kind(), format!("{name} can't be removed: {error}{more}")))
    }
}

/// Removes a child directory of `above`, first deleting its files and moving its non-empty subdirectories to `above`.
fn flatten(above: &OwnedFd, name: &CString, left: &mut Leftovers) -> io::Result<()> {
    if unlink(above, name, AtFlags::REMOVEDIR).is_ok() {
        return Ok(());
    }
    let directory = open_directory(above, OsStr::from_bytes(name.to_bytes()))?;
    for (inner, is_directory) in entries(&directory)? {
        let removed = if is_directory {
            unlink(&directory, &inner, AtFlags::REMOVEDIR)
                .or_else(|_| move_up(above, &directory, &inner, left))
        } else {
            unlink(&directory, &inner, AtFlags::empty())
        };
        if let Err(error) = removed {
            left.note(&inner, error);
        }
    }
    unlink(above, name, AtFlags::REMOVEDIR)
}

fn move_up(above: &OwnedFd, directory: &OwnedFd, name: &CString, left: &mut Leftovers) -> io::Result<()> {
    // Moving a directory updates its `..` entry, which requires write permission.
    drop(open_directory(directory, OsStr::from_bytes(name.to_bytes()))?);
    left.moved += 1;
    let to = format!(".signalbox-removes-{}-{}", std::process::id(), left.moved);
    Ok(rustix::fs::renameat(directory, name, above, to)?)
}

/// Opens a directory, adding any missing owner permissions.
fn open_directory(at: impl AsFd, name: &OsStr) -> io::Result<OwnedFd> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let open = || rustix::fs::openat(&at, name, flags, Mode::empty());
    let directory = match open() {
        Err(Errno::ACCESS) => {
            rustix::fs::chmodat(&at, name, Mode::RWXU, AtFlags::empty())?;
            open()?
        }
        opened => opened?,
    };
    let mode = Mode::from_raw_mode(rustix::fs::fstat(&directory)?.st_mode);
    if !mode.contains(Mode::RWXU) {
        // Root needs no permissions. For other users, the next operation reports the failure.
        let _ = rustix::fs::fchmod(&directory, Mode::RWXU);
    }
    Ok(directory)
}

/// The names in a directory, and whether each is a directory.
fn entries(directory: &OwnedFd) -> io::Result<Vec<(CString, bool)>> {
    let mut found = Vec::new();
    for entry in Dir::read_from(directory)? {
        let entry = entry?;
        let name = entry.file_name();
        if name == c"." || name == c".." {
            continue;
        }
        let kind = match entry.file_type() {
            FileType::Unknown => {
                let metadata = rustix::fs::statat(directory, name, AtFlags::SYMLINK_NOFOLLOW)?;
                FileType::from_raw_mode(metadata.st_mode)
            }
            kind => kind,
        };
        found.push((name.to_owned(), kind == FileType::Directory));
    }
    Ok(found)
}

fn unlink(directory: &OwnedFd, name: &CString, flags: AtFlags) -> io::Result<()> {
    let remove = || match rustix::fs::unlinkat(directory, name, flags) {
        Err(Errno::NOENT) => Ok(()),
        removed => removed,
    };
    match remove() {
        Err(Errno::PERM) => {
            let unlocked = [make_changeable(directory), open_any(directory, name).and_then(make_changeable)];
            let changed = unlocked.iter().any(Result::is_ok);
            Ok(if changed { remove() } else { Err(Errno::PERM) }?)
        }
        removed => Ok(removed?),
    }
}

fn open_any(at: impl AsFd, name: impl rustix::path::Arg) -> rustix::io::Result<OwnedFd> {
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    rustix::fs::openat(at, name, flags, Mode::empty())
}

/// Clears the immutable and append-only flags (`chattr +i` and `+a`). Only root can set or clear them.
#[cfg(target_os = "linux")]
fn make_changeable(file: impl AsFd) -> rustix::io::Result<()> {
    use rustix::fs::IFlags;
    let flags = rustix::fs::ioctl_getflags(&file)?;
    rustix::fs::ioctl_setflags(&file, flags - (IFlags::IMMUTABLE | IFlags::APPEND))
}

#[cfg(not(target_os = "linux"))]
fn make_changeable(_: impl AsFd) -> rustix::io::Result<()> {
    Err(Errno::NOTSUP)
}

/// Runs `change`. If permission is denied, clears the path's `chattr` flags and retries.
fn retry_without_flags(path: &Path, change: impl Fn() -> io::Result<()>) -> io::Result<()> {
    match change() {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            open_any(CWD, path).and_then(make_changeable).map_err(|_| error)?;
            change()
        }
        changed => changed,
    }
}

/// Renames a directory, even a read-only or immutable one.
pub fn rename_directory(from: &Path, to: &Path) -> io::Result<()> {
    match fs::rename(from, to) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            let _ = open_any(CWD, from).and_then(make_changeable);
            fs::set_permissions(from, fs::Permissions::from_mode(0o700))?;
            fs::rename(from, to)
        }
        renamed => renamed,
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use rustix::fs::IFlags;

    use super::*;

    fn lock(path: &Path) {
        fs::set_permissions(path, fs::Permissions::from_mode(0o000)).unwrap();
    }

    /// Root bypasses permission checks, so only an ordinary user fully exercises this test.
    #[test]
    fn removes_inaccessible_directories_without_following_symlinks() {
        let dir = tempfile::tempdir().unwrap();
        let (tree, outside) = (dir.path().join("tree"), dir.path().join("outside"));
        fs::create_dir_all(tree.join("a/b/c")).unwrap();
        fs::write(&outside, "kept").unwrap();
        fs::write(tree.join("a/b/c/file"), "x").unwrap();
        fs::write(tree.join("a/file"), "x").unwrap();
        symlink(&outside, tree.join("a/link")).unwrap();
        symlink(dir.path(), tree.join("a/b/up")).unwrap();
        lock(&tree.join("a/b/c"));
        lock(&tree.join("a/b"));
        lock(&tree.join("a"));
        lock(&tree);
        remove_tree(&tree).unwrap();
        assert!(!tree.exists());
        assert_eq!(fs::read_to_string(&outside).unwrap(), "kept");
        remove_tree(&tree).unwrap();
        remove_tree(&outside).unwrap();
        assert!(!outside.exists());
    }

    /// Skipped unless run as root on a file system with `chattr` flags.
    #[test]
    fn removes_and_renames_immutable_files() {
        let dir = tempfile::tempdir().unwrap();
        let (tree, moved) = (dir.path().join("tree"), dir.path().join("moved"));
        fs::create_dir_all(tree.join("a/b")).unwrap();
        for file in ["a/b/file", "a/log"] {
            fs::write(tree.join(file), "x").unwrap();
        }
        for (path, flag) in [
            ("a/b/file", IFlags::IMMUTABLE),
            ("a/log", IFlags::APPEND),
            ("a/b", IFlags::IMMUTABLE),
            ("", IFlags::IMMUTABLE),
        ] {
            let file = fs::File::open(tree.join(path)).unwrap();
            let kept = rustix::fs::ioctl_getflags(&file)
                .and_then(|flags| rustix::fs::ioctl_setflags(&file, flags | flag));
            if kept.is_err() {
                return;
            }
        }
        assert!(fs::remove_dir_all(&tree).is_err());
        rename_directory(&tree, &moved).unwrap();
        remove_tree(&moved).unwrap();
        assert!(!moved.exists());
    }

    #[test]
    fn removes_tree_deeper_than_path_max() {
        let dir = tempfile::tempdir().unwrap();
        let tree = dir.path().join("tree");
        fs::create_dir(&tree).unwrap();
        let mut at: OwnedFd = fs::File::open(&tree).unwrap().into();
        for _ in 0..3000 {
            rustix::fs::mkdirat(&at, "deep", Mode::RWXU).unwrap();
            rustix::fs::openat(&at, "file", OFlags::CREATE | OFlags::WRONLY, Mode::RUSR).unwrap();
            at = rustix::fs::openat(&at, "deep", OFlags::RDONLY | OFlags::DIRECTORY, Mode::empty()).unwrap();
        }
        drop(at);
        remove_tree(&tree).unwrap();
        assert!(!tree.exists());
    }

    #[test]
    fn emptied_directory_remains_writable() {
        let dir = tempfile::tempdir().unwrap();
        let tree = dir.path().join("tree");
        fs::create_dir_all(tree.join("x/y")).unwrap();
        lock(&tree);
        empty_directory(&tree).unwrap();
        assert_eq!(fs::read_dir(&tree).unwrap().count(), 0);
        fs::write(tree.join("new"), "x").unwrap();
    }
}
