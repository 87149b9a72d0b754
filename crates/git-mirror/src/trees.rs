//! Reads the files of a commit.

use std::ops::Range;

use crate::git::{Error, Mirror};

pub(crate) const LINK: &str = git::TreeEntry::LINK;
pub(crate) const SUBMODULE: &str = git::TreeEntry::SUBMODULE;

/// A [`git::TreeEntry`] whose path is text.
#[derive(Clone, Copy)]
pub(crate) struct Entry<'a> {
    pub(crate) mode: &'a str,
    pub(crate) object: &'a str,
    /// `usize::MAX` if it is not listed.
    pub(crate) size: usize,
    pub(crate) path: &'a str,
}

pub(crate) fn entries(listed: &str) -> impl Iterator<Item = Entry<'_>> {
    git::tree_entries(listed.as_bytes()).filter_map(|git::TreeEntry { mode, object, size, path }| {
        let size = size.and_then(|size| size.try_into().ok()).unwrap_or(usize::MAX);
        Some(Entry { mode, object, size, path: path.to_str()? })
    })
}

/// The old and the new side of each entry of `diff-tree -z --no-abbrev`.
pub(crate) fn differences(listed: &str) -> impl Iterator<Item = [Option<Entry<'_>>; 2]> {
    let mut fields = listed.split_terminator('\0');
    // Each entry is `:MODE MODE OBJECT OBJECT STATUS`, its path, and for a rename its new path.
    std::iter::from_fn(move || {
        let about = Vec::from_iter(fields.next()?.strip_prefix(':')?.split(' '));
        let [old_mode, new_mode, old, new, status] = about[..] else { return None };
        let path = fields.next()?;
        let new_path = if status.starts_with('R') { fields.next()? } else { path };
        let side =
            |mode, object, path| (mode != "000000").then_some(Entry { mode, object, size: usize::MAX, path });
        Some([side(old_mode, old, path), side(new_mode, new, new_path)])
    })
}

/// The contents of several files, in the order in which they were requested.
#[derive(Default)]
pub(crate) struct Blobs {
    output: Vec<u8>,
    ranges: Vec<Range<usize>>,
}

impl Blobs {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &[u8]> {
        self.ranges.iter().map(|range| &self.output[range.clone()])
    }
}

impl Mirror {
    /// Reads blobs, each given by its name and size.
    pub(crate) async fn blobs(&self, objects: Vec<(&str, usize)>) -> Result<Blobs, Error> {
        const HEADER: &[u8] = b"blob\n";
        if objects.is_empty() {
            return Ok(Blobs::default());
        }
        let names: String = objects.iter().flat_map(|(object, _)| [*object, "\n"]).collect();
        let output = self.read(&["cat-file", "--batch=%(objecttype)"], names.as_bytes()).await?;
        let (mut ranges, mut at) = (Vec::new(), 0);
        for (object, size) in objects {
            let start = at + HEADER.len();
            if output.get(at..start) != Some(HEADER) || output.get(start + size) != Some(&b'\n') {
                return Err(self.bad_object(object));
            }
            ranges.push(start..start + size);
            at = start + size + 1;
        }
        Ok(Blobs { output, ranges })
    }

    pub(crate) fn bad_object(&self, object: &str) -> Error {
        self.note_damage(Error::Failed(format!("bad object {object}")))
    }

    pub(crate) async fn list(&self, tree: &str) -> Result<String, Error> {
        self.text(&["ls-tree", "-r", "-z", "--long", tree]).await
    }

    /// Looks up the sizes that a listing lacks.
    pub(crate) async fn add_sizes(&self, entries: &mut [Entry<'_>]) -> Result<(), Error> {
        let mut entries =
            Vec::from_iter(entries.iter_mut().filter(|it| it.size == usize::MAX && it.mode != SUBMODULE));
        if entries.is_empty() {
            return Ok(());
        }
        let names: String = entries.iter().flat_map(|entry| [entry.object, "\n"]).collect();
        let sizes = self.read(&["cat-file", "--batch-check=%(objectsize)"], names.as_bytes()).await?;
        for (entry, size) in entries.iter_mut().zip(String::from_utf8_lossy(&sizes).lines()) {
            entry.size = size.parse().map_err(|_| self.bad_object(entry.object))?;
        }
        Ok(())
    }

    /// A directory of a commit as a `.tar.gz`.
    ///
    /// # Errors
    /// If the directory does not exist or has a submodule.
    pub async fn export(&self, commit: &str, directory: &str) -> Result<Vec<u8>, Error> {
        let tree = format!("{commit}:{directory}");
        if let Some(entry) = entries(&self.list(&tree).await?).find(|entry| entry.mode == SUBMODULE) {
            return Err(Error::Submodule(text::escaped(entry.path)));
        }
        self.read(&["archive", "--format=tar.gz", "-1", &tree], &[]).await
    }
}
