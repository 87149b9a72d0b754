//! Moves the unchanged entries of a tree between a working directory and a checkout, a whole subtree at a time.
//!
//! Both work through open directories. If a canceled run's directory is released meanwhile, the next run's is not affected.

use std::collections::BTreeSet;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, Mode};

use crate::entry::{DIRECTORY_MODE, Entries, Entry, Node, Stamp, is_below, split};
use crate::error::{At as _, Error};
use crate::scan::{Changes, is_open_directory, status};
use crate::state::Replaced;

/// Moves everything that a run has not touched into the empty directory `checkout`, and returns its index. Touched directories
/// are created anew, so that their modes and attributes stay behind.
///
/// Those in `whole` are instead moved in one piece, and the changes below them are moved back. That saves a rename for each of
/// their entries, but a crash in between loses the changes.
pub(crate) fn move_out(
    work: &OwnedFd,
    checkout: &OwnedFd,
    entries: Entries,
    Changes { replaced, touched, .. }: &Changes,
    whole: &BTreeSet<PathBuf>,
) -> Result<Entries, Error> {
    let mut moved: Vec<(PathBuf, Entry)> = Vec::with_capacity(entries.0.len());
    let mut subtree: Option<(PathBuf, bool)> = None;
    for (path, mut entry) in entries.0 {
        if let Some((_, is_moved)) = subtree.as_ref().filter(|(top, _)| is_below(&path, top)) {
            moved.extend(is_moved.then_some((path, entry)));
            continue;
        }
        let is_moved = !replaced.0.contains(&path);
        let is_touched = touched.contains(&path);
        let stays = !is_moved || is_touched && !whole.contains(&path);
        let is_in_checkout = whole.contains(split(&path).0);
        match (stays, is_in_checkout) {
            (true, true) => drop(rename(checkout, work, &path)?),
            (false, false) => entry.stamp = rename(work, checkout, &path)?,
            (true, false) | (false, true) => {}
        }
        if is_touched {
            create_directory(if stays { checkout } else { work }, &path)?;
        } else {
            subtree = Some((path.clone(), is_moved));
        }
        moved.extend(is_moved.then_some((path, entry)));
    }
    let mut moved = Entries(moved);
    for path in touched {
        if let Some(entry) = moved.get_mut(path) {
            entry.stamp = stamp(checkout, path)?;
        }
    }
    Ok(moved)
}

/// Completes `work` with the entries of `checkout` that it neither has nor has replaced. Only moved entries keep a stamp.
pub(crate) fn move_in(
    checkout: &OwnedFd,
    work: &OwnedFd,
    entries: &mut Entries,
    replaced: &Replaced,
) -> Result<(), Error> {
    let mut subtree: Option<(&Path, bool)> = None;
    for (path, entry) in &mut entries.0 {
        if let Some((_, is_moved)) = subtree.filter(|(top, _)| is_below(path, top)) {
            entry.stamp = entry.stamp.filter(|_| is_moved);
            continue;
        }
        entry.stamp = None;
        match status(work, path)? {
            _ if replaced.0.contains(path) => {}
            Some(found) if entry.node == Node::Directory && is_open_directory(&found) => continue,
            Some(_) => {}
            None if entry.node == Node::Directory && replaced.has_any_below(path) => {
                create_directory(work, path)?;
                continue;
            }
            None => entry.stamp = rename(checkout, work, path)?,
        }
        subtree = Some((path, entry.stamp.is_some()));
    }
    Ok(())
}

/// Returns the new stamp, since a rename changes it.
fn rename(from: &OwnedFd, to: &OwnedFd, path: &Path) -> Result<Option<Stamp>, Error> {
    rustix::fs::renameat(from, path, to, path).at(path)?;
    stamp(to, path)
}

fn stamp(root: &OwnedFd, path: &Path) -> Result<Option<Stamp>, Error> {
    Ok(status(root, path)?.as_ref().map(Stamp::of))
}

fn create_directory(root: &OwnedFd, path: &Path) -> Result<(), Error> {
    let mode = Mode::from_raw_mode(DIRECTORY_MODE);
    rustix::fs::mkdirat(root, path, mode).at(path)?;
    rustix::fs::chmodat(root, path, mode, AtFlags::empty()).at(path)
}
