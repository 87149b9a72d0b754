//! Builds a step's view of the file system in a private mount namespace.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags, StatVfsMountFlags};
use rustix::mount::{
    MountFlags, MountPropagationFlags, UnmountFlags, mount, mount_bind, mount_bind_recursive, mount_change,
    mount_remount, unmount,
};

use crate::confinement::{Confinement, Relocation};

const NO_PRIVILEGES: MountFlags = MountFlags::NOSUID.union(MountFlags::NODEV);

/// How a step sees a path and everything below it, unless a deeper path overrides that.
#[derive(Clone, Copy, PartialEq, Eq)]
enum View {
    Hidden,
    Replaced,
    ReadOnly,
    Writable,
}

/// Moves the calling thread to its own mount namespace. Fails, with its view unchanged, if mounting is not permitted.
pub(super) fn unshare() -> io::Result<()> {
    nix::sched::unshare(nix::sched::CloneFlags::CLONE_NEWNS)?;
    mount_change("/", MountPropagationFlags::PRIVATE | MountPropagationFlags::REC)?;
    // A security module can permit the calls above and still deny new mounts.
    with_scratch_directory(|_| Ok(()))
}

/// Lends `work` an empty tmpfs. Bind mounts of its files outlive the call.
fn with_scratch_directory(work: impl FnOnce(&Path) -> io::Result<()>) -> io::Result<()> {
    // `/dev` always exists and is not needed during this call.
    let directory = Path::new("/dev");
    mount("none", directory, "tmpfs", NO_PRIVILEGES, None)?;
    let result = work(directory);
    unmount(directory, UnmountFlags::DETACH)?;
    result
}

/// Covers each file with a read-only copy that the caller owns. Call [`unshare`] first.
pub(super) fn cover_with_copies(files: &BTreeMap<PathBuf, Vec<u8>>) -> io::Result<()> {
    if files.is_empty() {
        return Ok(());
    }
    with_scratch_directory(|directory| {
        files.iter().enumerate().try_for_each(|(index, (path, content))| {
            let copy = directory.join(index.to_string());
            fs::write(&copy, content)?;
            fs::set_permissions(&copy, fs::Permissions::from_mode(0o644))?;
            mount_bind(&copy, path)
                .map_err(Into::into)
                .and_then(|()| make_read_only(path))
                .map_err(cannot_mount(path))
        })
    })
}

/// The symbolic links on the way to the visible and writable paths, with their targets.
pub(super) fn links(confinement: &Confinement) -> BTreeMap<PathBuf, PathBuf> {
    let named = confinement.visible.iter().chain(&confinement.writable).flat_map(|path| path.ancestors());
    let link = |path: &Path| {
        Some((fs::canonicalize(path.parent()?).ok()?.join(path.file_name()?), fs::canonicalize(path).ok()?))
    };
    BTreeSet::from_iter(named).into_iter().filter(|path| path.is_symlink()).filter_map(link).collect()
}

/// Mounts everything that `confinement`, whose paths are resolved, requires, and restores the `links` that this covers. Call
/// [`unshare`] first.
pub(super) fn build(confinement: &Confinement, links: &BTreeMap<PathBuf, PathBuf>) -> io::Result<()> {
    let views = views(confinement);
    // Open all sources before a mount covers any of them.
    let mut sources = Vec::new();
    for (&path, &view) in &views {
        let replacement =
            confinement.replaced.iter().find(|one| view == View::Replaced && one.shared == path);
        let source = open(replacement.map_or(path, |one| &one.own)).map_err(cannot_mount(path))?;
        sources.extend(source.filter(|_| path.exists()).map(|source| (path, view, source)));
    }
    let has_mount_inside = |directory: &Path| {
        views.iter().any(|(path, view)| *view != View::Hidden && path.starts_with(directory))
    };
    let mut covers = Vec::new();
    for (path, view, source) in sources {
        let mounted = match (view, inherited(&views, path)) {
            (View::Hidden, Some(View::Hidden)) | (View::Writable, None | Some(View::Writable)) => Ok(()),
            (View::Hidden, Some(View::Replaced)) if !has_mount_inside(path) => Ok(()),
            (View::Hidden, _) if source.metadata()?.is_dir() => {
                covers.push(path);
                cover(path)
            }
            (View::Hidden, _) => cover_file(path),
            (View::ReadOnly, _) => bind(&source, path).and_then(|()| make_read_only(path)),
            (View::Writable | View::Replaced, _) => bind(&source, path),
        };
        mounted.map_err(cannot_mount(path))?;
    }
    if let Some(relocation) = &confinement.relocated {
        relocate(relocation, &views).map_err(cannot_mount(&relocation.to))?;
    }
    for (link, target) in links.iter().filter(|(link, _)| link.symlink_metadata().is_err()) {
        let parent = link.parent().unwrap_or(link);
        create_directory(parent).and_then(|()| symlink(target, link)).map_err(cannot_mount(link))?;
    }
    covers.into_iter().try_for_each(|path| make_read_only(path).map_err(cannot_mount(path)))?;
    // Hides the arguments of other processes, which can contain secrets. Only root may mount it.
    let _ = mount("proc", "/proc", "proc", NO_PRIVILEGES | MountFlags::NOEXEC, Some(c"hidepid=4"));
    Ok(())
}

/// The view of each named path, parents first. Of several views of one path, the last in the list below wins.
fn views(confinement: &Confinement) -> BTreeMap<&Path, View> {
    let Confinement { hidden, visible, unreachable, writable, replaced, .. } = confinement;
    let blocked = unreachable.iter().filter(|path| !writable.iter().any(|given| path.starts_with(given)));
    let (directories, files): (Vec<_>, Vec<_>) = hidden.iter().chain(blocked).partition(|path| path.is_dir());
    let lists = [
        (directories, View::Hidden),
        (visible.iter().collect(), View::ReadOnly),
        (replaced.iter().map(|one| &one.shared).collect(), View::Replaced),
        (writable.iter().collect(), View::Writable),
        (files, View::Hidden),
    ];
    let mut views = BTreeMap::new();
    for (paths, view) in lists {
        views.extend(paths.into_iter().map(|path| (path.as_path(), view)));
    }
    views
}

fn inherited(views: &BTreeMap<&Path, View>, path: &Path) -> Option<View> {
    path.ancestors().skip(1).find_map(|parent| views.get(parent).copied())
}

/// A handle to bind from, or `None` for a path that the step could not reach either.
fn open(path: &Path) -> io::Result<Option<File>> {
    match rustix::fs::open(path, OFlags::PATH | OFlags::CLOEXEC, Mode::empty()) {
        Ok(handle) => Ok(Some(handle.into())),
        Err(error) if is_out_of_reach(error.kind()) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

fn is_out_of_reach(kind: ErrorKind) -> bool {
    matches!(kind, ErrorKind::NotFound | ErrorKind::NotADirectory | ErrorKind::PermissionDenied)
}

/// Resolves symbolic links in the part of `path` that exists.
pub(super) fn resolve_ancestors(path: &Path) -> PathBuf {
    fs::canonicalize(path).unwrap_or_else(|_| match (path.parent(), path.file_name()) {
        (Some(parent), Some(name)) => resolve_ancestors(parent).join(name),
        _ => path.to_owned(),
    })
}

/// A resolved path has no links, unless an earlier step has put one into a directory that replaces another.
fn refuse_links(path: &Path) -> io::Result<()> {
    let link = path.ancestors().find(|part| part.is_symlink());
    link.map_or(Ok(()), |link| Err(io::Error::other(format!("{} has become a link", link.display()))))
}

fn create_directory(path: &Path) -> io::Result<()> {
    refuse_links(path)?;
    fs::create_dir_all(path)
}

fn cover(directory: &Path) -> io::Result<()> {
    create_directory(directory)?;
    Ok(mount("none", directory, "tmpfs", NO_PRIVILEGES, Some(c"mode=0755,size=64k"))?)
}

/// Not even root can open a device on a `nodev` mount. An empty file would be taken for the real one.
fn cover_file(file: &Path) -> io::Result<()> {
    mount_bind("/dev/null", file)?;
    remount(file, MountFlags::NODEV)
}

fn bind(source: &File, target: &Path) -> io::Result<()> {
    refuse_links(target)?;
    if source.metadata()?.is_dir() {
        fs::create_dir_all(target)?;
    } else if !target.exists() {
        target.parent().map_or(Ok(()), fs::create_dir_all)?;
        File::create_new(target)?;
    }
    Ok(mount_bind_recursive(format!("/proc/thread-self/fd/{}", source.as_raw_fd()), target)?)
}

/// The mount point is created in the tmpfs that covers the hidden directory, so the real `to` is never touched.
fn relocate(Relocation { from, to }: &Relocation, views: &BTreeMap<&Path, View>) -> io::Result<()> {
    if inherited(views, to) != Some(View::Hidden) {
        return Err(io::Error::other("a relocation target must be inside a hidden directory"));
    }
    bind(&File::open(from)?, to)
}

fn make_read_only(mount_point: &Path) -> io::Result<()> {
    remount(mount_point, MountFlags::empty())
}

/// Makes a mount read-only, and adds `flags`.
fn remount(mount_point: &Path, mut flags: MountFlags) -> io::Result<()> {
    // A remount clears omitted flags, which is not permitted in a user namespace.
    let current = rustix::fs::statvfs(mount_point)?.f_flag;
    flags |= MountFlags::BIND | MountFlags::RDONLY | MountFlags::NOSUID;
    if current.contains(StatVfsMountFlags::NODEV) {
        flags |= MountFlags::NODEV;
    }
    flags.set(MountFlags::NOEXEC, current.contains(StatVfsMountFlags::NOEXEC));
    Ok(mount_remount(mount_point, flags, "")?)
}

fn cannot_mount(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("cannot mount {}: {error}", path.display()))
}
