//! Turns the files in a directory into those of another revision.

use std::collections::HashMap;
use std::ffi::OsString;
use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use files::Hashed;

use crate::entry::{Checksum, DIRECTORY_MODE, Entries, Entry, Node, Stamp, split};
use crate::error::{At as _, Error};

/// Builds a tree in a directory that may hold an earlier one. Earlier entries that are not kept are removed.
///
/// Paths must be relative and normalized, and each is added once, after its directory. Symlinks are created last.
#[derive(Debug)]
pub struct Editor {
    /// `None` for a dry run.
    root: Option<PathBuf>,
    earlier: HashMap<OsString, Entry>,
    entries: HashMap<OsString, Entry>,
}

impl Editor {
    /// Edits `root`, which must hold exactly the entries `earlier`.
    pub fn new(root: PathBuf, earlier: Entries) -> Self {
        let entries = HashMap::with_capacity(earlier.0.len());
        let earlier = earlier.0.into_iter().map(|(path, entry)| (path.into_os_string(), entry)).collect();
        Self { root: Some(root), earlier, entries }
    }

    /// Records entries without writing them.
    pub fn dry_run() -> Self {
        Self { root: None, earlier: HashMap::new(), entries: HashMap::new() }
    }

    /// The directory, unless this is a dry run.
    pub fn root(&self) -> Option<&Path> {
        self.root.as_deref()
    }

    /// The number of entries so far.
    pub fn count(&self) -> usize {
        self.entries.len()
    }

    /// An entry of the new tree.
    pub fn get(&self, path: &Path) -> Option<&Entry> {
        self.entries.get(path.as_os_str())
    }

    /// The entries of the new tree, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = (&Path, &Entry)> {
        self.entries.iter().map(|(path, entry)| (Path::new(path), entry))
    }

    /// An entry of the earlier tree that is still on disk.
    pub fn earlier(&self, path: &Path) -> Option<&Entry> {
        self.earlier.get(path.as_os_str())
    }

    /// Takes an entry over from the earlier tree, without its contents if it is a directory.
    pub fn keep(&mut self, path: &Path) -> Result<(), Error> {
        self.check_place(path)?;
        let (name, entry) =
            self.earlier.remove_entry(path.as_os_str()).ok_or(io::ErrorKind::NotFound).at(path)?;
        self.entries.insert(name, entry);
        Ok(())
    }

    /// Adds a directory.
    pub fn directory(&mut self, path: &Path) -> Result<(), Error> {
        if self.earlier(path).is_some_and(|entry| entry.node == Node::Directory) {
            return self.keep(path);
        }
        if let Some(place) = self.make_room(path)? {
            fs::create_dir(&place).at(&place)?;
            fs::set_permissions(&place, Permissions::from_mode(DIRECTORY_MODE)).at(&place)?;
        }
        self.insert(path, Entry::new(Node::Directory, None));
        Ok(())
    }

    /// Adds a file, and returns its size. Without an `origin`, it inherits that of an identical earlier file.
    pub fn file(
        &mut self,
        path: &Path,
        mode: u32,
        origin: Option<Checksum>,
        content: &mut dyn Read,
    ) -> Result<u64, Error> {
        let earlier = self.earlier(path).cloned();
        let cannot_copy = |cause| Error::Copy { path: path.to_owned(), cause };
        let Some(place) = self.make_room(path)? else {
            let size = io::copy(content, &mut io::sink()).map_err(cannot_copy)?;
            self.insert(path, Entry::new(Node::File { mode, size, content: [0; 32] }, None));
            return Ok(size);
        };
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&place).at(&place)?;
        let mut hashed = Hashed::new(file);
        io::copy(content, &mut hashed).map_err(cannot_copy)?;
        let (file, content, size): (File, _, _) = hashed.into_parts();
        // Set the mode explicitly, to bypass the umask.
        file.set_permissions(Permissions::from_mode(mode)).at(&place)?;
        let node = Node::File { mode, size, content };
        let origin = origin.or_else(|| earlier.filter(|earlier| earlier.node == node)?.origin);
        let stamp = Some(Stamp::of(&rustix::fs::fstat(&file).at(&place)?));
        self.insert(path, Entry { stamp, ..Entry::new(node, origin) });
        Ok(size)
    }

    /// Adds a symlink.
    pub fn link(&mut self, path: &Path, target: PathBuf, origin: Option<Checksum>) -> Result<(), Error> {
        self.make_room(path)?;
        self.insert(path, Entry::new(Node::Link { target }, origin));
        Ok(())
    }

    /// Removes an entry of the new tree with its contents, and returns the size of the removed files. The path must not
    /// become a directory again.
    pub fn remove(&mut self, path: &Path) -> Result<u64, Error> {
        let size = |entry: &Entry| if let Node::File { size, .. } = entry.node { size } else { 0 };
        let Some(entry) = self.entries.remove(path.as_os_str()) else { return Ok(0) };
        if let Some(place) = self.root.as_ref().map(|root| root.join(path)) {
            files::remove_tree(&place).at(&place)?;
        }
        if entry.node != Node::Directory {
            return Ok(size(&entry));
        }
        let inside = self.entries.extract_if(|other, _| Path::new(other).starts_with(path));
        Ok(inside.map(|(_, entry)| size(&entry)).sum())
    }

    /// Removes the rest of the earlier tree, creates the symlinks, and returns the index.
    pub fn finish(mut self) -> Result<Entries, Error> {
        if let Some(root) = &self.root {
            // An entry without its directory has been removed with it.
            for path in self.earlier.keys().map(Path::new).filter(|path| self.has_directory_of(path)) {
                files::remove_tree(&root.join(path)).at(path)?;
            }
            for (path, entry) in self.iter() {
                if let (Node::Link { target }, None) = (&entry.node, entry.stamp) {
                    symlink(target, root.join(path)).at(path)?;
                }
            }
            // Last, because creating a link changes its directory.
            for (path, entry) in &mut self.entries {
                if entry.node == Node::Directory || entry.stamp.is_none() {
                    entry.stamp = Some(Stamp::of(&rustix::fs::lstat(root.join(path)).at(Path::new(path))?));
                }
            }
        }
        Ok(Entries::sorted(self.entries.into_iter().map(|(path, entry)| (path.into(), entry)).collect()))
    }

    fn insert(&mut self, path: &Path, entry: Entry) {
        self.entries.insert(path.as_os_str().to_owned(), entry);
    }

    fn has_directory_of(&self, path: &Path) -> bool {
        let (directory, _) = split(path);
        directory.as_os_str().is_empty() || self.get(directory).is_some_and(|it| it.node == Node::Directory)
    }

    /// Every directory on the way to a new entry is then a real one.
    fn check_place(&self, path: &Path) -> Result<(), Error> {
        let is_name = !matches!(split(path).1.as_os_str().as_encoded_bytes(), b"" | b"." | b"..");
        if !is_name || path.has_root() || !self.has_directory_of(path) {
            return Err(io::ErrorKind::NotADirectory).at(path);
        }
        if self.get(path).is_some() { Err(io::ErrorKind::AlreadyExists).at(path) } else { Ok(()) }
    }

    /// Removes an earlier entry at `path`, and returns the place on disk.
    fn make_room(&mut self, path: &Path) -> Result<Option<PathBuf>, Error> {
        self.check_place(path)?;
        let Some(place) = self.root.as_ref().map(|root| root.join(path)) else { return Ok(None) };
        if self.earlier.remove(path.as_os_str()).is_some() {
            files::remove_tree(&place).at(&place)?;
        }
        Ok(Some(place))
    }
}
