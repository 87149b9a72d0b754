//! Reads the files of a commit.

use std::collections::HashMap;
use std::ops::Range;

use change_impact::{ModuleCalls, Tree, is_configuration_file, is_unit_file, text_of};

use crate::git::{Error, Mirror};

/// A larger configuration file is not parsed.
const MAX_FILE_BYTES: usize = 4 << 20;
/// The maximum total size of the files in memory at once.
const BATCH_BYTES: usize = 16 << 20;

/// The maximum total size of the distinct files that discovery reads as text.
const MAX_TEXT_BYTES: usize = 256 << 20;

/// Selects the files whose text a [`Tree`] should have.
pub type Wanted = fn(&str) -> bool;

pub(crate) const LINK: &str = git::TreeEntry::LINK;
pub(crate) const SUBMODULE: &str = git::TreeEntry::SUBMODULE;

/// The first 160 bits of an object's name, and whether the file is JSON.
type CacheKey = ([u8; 40], bool);

/// A [`git::TreeEntry`] whose path is text.
#[derive(Clone, Copy)]
pub(crate) struct Entry<'a> {
    pub(crate) mode: &'a str,
    pub(crate) object: &'a str,
    /// `usize::MAX` if it is not listed.
    pub(crate) size: usize,
    pub(crate) path: &'a str,
}

impl Entry<'_> {
    fn cache_key(&self) -> CacheKey {
        (self.object.as_bytes().first_chunk().copied().unwrap_or([0; 40]), self.path.ends_with(".json"))
    }
}

pub(crate) fn entries(listed: &str) -> impl Iterator<Item = Entry<'_>> {
    git::tree_entries(listed.as_bytes()).filter_map(|git::TreeEntry { mode, object, size, path }| {
        let size = size.and_then(|size| size.try_into().ok()).unwrap_or(usize::MAX);
        Some(Entry { mode, object, size, path: path.to_str()? })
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
    async fn add_sizes(&self, entries: &mut [Entry<'_>]) -> Result<(), Error> {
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

    /// The configuration files and symbolic links of a commit. With `wanted`, the tree also lists every file, and has the text of
    /// those. Only files that the previous call did not read are read.
    pub async fn tree(&self, commit: &str, wanted: Option<Wanted>) -> Result<Tree, Error> {
        // Sizes take git three times as long to list, and only Terragrunt needs all of them.
        let mut listed = self.text(&["ls-tree", "-r", "-z", commit]).await?;
        let has_units = entries(&listed).any(|entry| is_unit_file(entry.path));
        if has_units {
            listed = self.list(commit).await?;
        }
        let (mut cache, mut old_texts) = (self.calls.lock().await, self.texts.lock().await);
        let (mut tree, mut unread) = (Tree::default(), Vec::new());
        let (mut used, mut texts) = (HashMap::with_capacity(cache.len()), HashMap::new());
        let sizes = entries(&listed).filter(|entry| has_units || entry.mode == SUBMODULE);
        let sizes = sizes.map(|entry| (entry.path, (entry.mode != SUBMODULE).then_some(entry.size)));
        let of_units = tree.add_listing(&sizes.collect::<Vec<_>>());
        let is_text = |path: &str| of_units.contains(path) || wanted.is_some_and(|wanted| wanted(path));
        for entry in entries(&listed).filter(|entry| entry.mode != SUBMODULE) {
            let calls = is_configuration_file(entry.path).then(|| cache.get(&entry.cache_key()));
            let text = is_text(entry.path).then(|| old_texts.get(entry.object));
            if wanted.is_some() || text.is_some() {
                tree.add_listed(entry.path, text.flatten().cloned().flatten());
            }
            if entry.mode == LINK || calls == Some(None) || text == Some(None) {
                unread.push(entry);
                continue;
            }
            texts.extend(text.flatten().map(|text| (entry.object.to_owned(), text.clone())));
            if let Some(calls) = calls.flatten() {
                tree.add_file(entry.path.to_owned(), calls.clone());
                used.insert(entry.cache_key(), calls.clone());
            }
        }
        self.add_sizes(&mut unread).await?;
        for entry in unread.extract_if(.., |entry| entry.size > MAX_FILE_BYTES) {
            if is_configuration_file(entry.path) {
                tree.add_file(entry.path.to_owned(), ModuleCalls::Unknown);
            }
        }
        let mut text_bytes: usize = texts.values().flatten().map(|text| text.len()).sum();
        let mut unread = unread.into_iter().peekable();
        while unread.peek().is_some() {
            let mut bytes = 0;
            let fits = |entry: &Entry<'_>| {
                bytes += entry.size + 1;
                bytes <= BATCH_BYTES
            };
            let batch = take_while(&mut unread, fits);
            let blobs = self.blobs(batch.iter().map(|entry| (entry.object, entry.size)).collect()).await?;
            for (entry, content) in batch.iter().zip(blobs.iter()) {
                if entry.mode == LINK {
                    tree.add_link(entry.path.to_owned(), String::from_utf8_lossy(content).into_owned());
                } else if is_configuration_file(entry.path) {
                    let calls = used.entry(entry.cache_key()).or_insert_with_key(|key| {
                        cache.get(key).cloned().unwrap_or_else(|| ModuleCalls::read(entry.path, content))
                    });
                    tree.add_file(entry.path.to_owned(), calls.clone());
                }
                if is_text(entry.path) {
                    let text = texts.entry(entry.object.to_owned()).or_insert_with(|| {
                        text_bytes += content.len();
                        text_of(content)
                    });
                    tree.add_listed(entry.path, text.clone());
                }
                tokio::task::coop::consume_budget().await;
            }
            if text_bytes > MAX_TEXT_BYTES {
                return Err(Error::TooLarge);
            }
        }
        *cache = used;
        // A call that needs fewer texts must not evict those of discovery.
        if wanted.is_some() || texts.len() >= old_texts.len() / 2 {
            *old_texts = texts;
        }
        Ok(tree)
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

/// Unlike [`Iterator::take_while`], this leaves the first item that fails the test.
fn take_while<T>(
    items: &mut std::iter::Peekable<impl Iterator<Item = T>>,
    mut test: impl FnMut(&T) -> bool,
) -> Vec<T> {
    std::iter::from_fn(|| items.next_if(&mut test)).collect()
}
