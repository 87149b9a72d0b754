//! Writes a configuration into the work directory, and enforces its limits.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use crate::entry::{Entries, Entry};
use crate::error::{Error, Kind};
use crate::link::stays_inside;
use crate::request::Limits;

/// How deep directories may be nested: each open level costs the copying process a file descriptor.
pub(crate) const MAX_DEPTH: usize = 100;

/// Builds a configuration's file tree.
///
/// Symlinks are created last, after all are known to stay inside, so nothing is ever written through one.
#[derive(Debug)]
pub(crate) struct Tree {
    /// The destination, or `None` for a dry run.
    work: Option<PathBuf>,
    entries: Entries,
    limits: Limits,
    bytes: u64,
}

/// A configuration that has been completely written to the work directory.
#[derive(Debug)]
pub(crate) struct FetchedTree {
    pub(crate) work: PathBuf,
    pub(crate) entries: Entries,
    pub(crate) bytes: u64,
}

impl Tree {
    /// Creates a tree in `work`, which must exist and be empty.
    pub(crate) fn new(work: PathBuf, limits: Limits) -> Self {
        Self { work: Some(work), entries: Entries::new(), limits, bytes: 0 }
    }

    /// Creates a tree that performs the same checks as [`Tree::new`], but writes nothing.
    pub(crate) fn dry_run(limits: Limits) -> Self {
        Self { work: None, entries: Entries::new(), limits, bytes: 0 }
    }

    /// Creates a directory and its parents, unless it already exists.
    pub(crate) fn directory(&mut self, path: &Path) -> Result<(), Error> {
        if path.as_os_str().is_empty() || self.entries.get(path) == Some(&Entry::Directory) {
            return Ok(());
        }
        self.admit(path, Entry::Directory)?;
        let Some(place) = self.destination(path) else { return Ok(()) };
        DirBuilder::new().mode(0o755).create(&place).map_err(|cause| Error::Unwritable { path: place, cause })
    }

    /// Writes a file whose expected length is `size`, and returns the actual length. Only the permission bits of `mode`
    /// are used, and the owner can always read the file.
    pub(crate) fn file(
        &mut self,
        path: &Path,
        mode: u32,
        size: u64,
        content: &mut impl Read,
    ) -> Result<u64, Error> {
        let room = self.limits.max_bytes - self.bytes;
        self.check_size(path, size)?;
        let mode = mode & 0o777 | 0o400;
        self.admit(path, Entry::File { mode, size })?;
        // Read one byte past the limit, to detect a file that grows during the copy.
        let mut content = content.take(room.saturating_add(1));
        let cannot_copy = |cause| Error::Copy { path: path.to_owned(), cause };
        let copied = match self.destination(path) {
            None => io::copy(&mut content, &mut io::sink()).map_err(cannot_copy)?,
            Some(place) => {
                let unwritable = |cause| Error::Unwritable { path: place.clone(), cause };
                let mut file = OpenOptions::new()
                    .write(true)
                    .create_new(true)
                    .mode(0o600)
                    .open(&place)
                    .map_err(unwritable)?;
                let copied = io::copy(&mut content, &mut file).map_err(cannot_copy)?;
                // Set the mode explicitly, to bypass the umask.
                file.set_permissions(Permissions::from_mode(mode)).map_err(unwritable)?;
                copied
            }
        };
        self.check_size(path, copied)?;
        self.bytes += copied;
        self.entries.insert(path.to_owned(), Entry::File { mode, size: copied });
        Ok(copied)
    }

    /// Fails if adding `bytes` would exceed the size limit.
    pub(crate) fn check_size(&self, path: &Path, bytes: u64) -> Result<(), Error> {
        let limit = self.limits.max_bytes;
        if bytes > limit - self.bytes {
            Err(Error::TooLarge { limit, path: path.to_owned() })
        } else {
            Ok(())
        }
    }

    /// The files of at most `max_bytes` below a directory, with their modes.
    pub(crate) fn small_files(&self, below: &Path, max_bytes: u64) -> Vec<(PathBuf, u32)> {
        let inside = self.entries.range(below.to_owned()..).take_while(|(path, _)| path.starts_with(below));
        let files = inside.filter_map(|(path, entry)| match entry {
            Entry::File { mode, size } if *size <= max_bytes => Some((path.clone(), *mode)),
            _ => None,
        });
        files.collect()
    }

    pub(crate) fn read(&self, path: &Path) -> Result<Vec<u8>, Error> {
        let content = self.destination(path).map_or(Ok(Vec::new()), fs::read);
        content.map_err(|cause| Error::Copy { path: path.to_owned(), cause })
    }

    pub(crate) fn remove_file(&mut self, path: &Path) -> Result<(), Error> {
        if let Some(Entry::File { size, .. }) = self.entries.remove(path) {
            self.bytes -= size;
        }
        let Some(place) = self.destination(path) else { return Ok(()) };
        fs::remove_file(&place).map_err(|cause| Error::Unwritable { path: place, cause })
    }

    /// A copy of an earlier entry, for a hard link in an archive. It counts towards the limits.
    pub(crate) fn copy(&mut self, original: &Path, path: &Path) -> Result<(), Error> {
        match self.entries.get(original).cloned() {
            // tar writes this for a file that is listed twice
            Some(_) if original == path => Ok(()),
            Some(Entry::File { mode, size }) => match self.destination(original) {
                Some(place) => {
                    let mut content =
                        File::open(place).map_err(|cause| Error::Copy { path: path.to_owned(), cause })?;
                    self.file(path, mode, size, &mut content).map(drop)
                }
                None => self.file(path, mode, size, &mut io::repeat(0).take(size)).map(drop),
            },
            Some(Entry::Link { target }) => self.link(path, target),
            Some(Entry::Directory) | None => Err(Error::Kind { path: path.to_owned(), kind: Kind::HardLink }),
        }
    }

    /// Records a symlink, which [`Tree::finish`] creates.
    pub(crate) fn link(&mut self, path: &Path, target: PathBuf) -> Result<(), Error> {
        self.admit(path, Entry::Link { target })
    }

    /// Validates and creates the symlinks.
    pub(crate) fn finish(mut self) -> Result<FetchedTree, Error> {
        self.check_links()?;
        let work = self.work.take().unwrap_or_default();
        for (path, target) in self.links() {
            let place = work.join(path);
            symlink(target, &place).map_err(|cause| Error::Unwritable { path: place, cause })?;
        }
        Ok(FetchedTree { work, entries: self.entries, bytes: self.bytes })
    }

    /// Fails on the first symlink that points outside the configuration.
    pub(crate) fn check_links(&self) -> Result<(), Error> {
        match self.links().find(|(path, target)| !stays_inside(&self.entries, path, target)) {
            Some((path, target)) => {
                Err(Error::LinkEscapes { path: path.to_owned(), target: target.to_owned() })
            }
            None => Ok(()),
        }
    }

    fn links(&self) -> impl Iterator<Item = (&Path, &Path)> {
        self.entries.iter().filter_map(|(path, entry)| match entry {
            Entry::Link { target } => Some((path.as_path(), target.as_path())),
            Entry::Directory | Entry::File { .. } => None,
        })
    }

    /// The destination of `path`, or `None` in a dry run.
    fn destination(&self, path: &Path) -> Option<PathBuf> {
        self.work.as_ref().map(|work| work.join(path))
    }

    /// Records an entry, after checking for duplicates and the depth and count limits.
    fn admit(&mut self, path: &Path, entry: Entry) -> Result<(), Error> {
        if path.components().count() > MAX_DEPTH {
            return Err(Error::TooDeep { limit: MAX_DEPTH, path: path.to_owned() });
        }
        if let Some(parent) = path.parent() {
            self.directory(parent)?;
        }
        if self.entries.contains_key(path) {
            return Err(Error::DuplicateEntry { path: path.to_owned() });
        }
        if self.entries.len() as u64 >= self.limits.max_files {
            return Err(Error::TooMany { limit: self.limits.max_files, path: path.to_owned() });
        }
        self.entries.insert(path.to_owned(), entry);
        Ok(())
    }
}

impl FetchedTree {
    /// The number of regular files.
    pub(crate) fn files(&self) -> usize {
        self.entries.values().filter(|entry| matches!(entry, Entry::File { .. })).count()
    }

    /// The display paths of the directories that contain Terraform files.
    pub(crate) fn directories_with_terraform_files(&self) -> Vec<String> {
        let mut directories: Vec<String> = self
            .entries
            .iter()
            .filter(|(_, entry)| !matches!(entry, Entry::Directory))
            .filter(|(path, _)| path.file_name().is_some_and(crate::module_files::is_terraform_file))
            .filter_map(|(path, _)| path.parent().map(crate::display::display_path))
            .collect();
        directories.sort();
        directories.dedup();
        directories
    }
}
