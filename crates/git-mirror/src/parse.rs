//! Parses a commit into a [`Tree`], from its differences to the last one if possible.

use std::sync::Arc;

use change_impact::{ModuleCalls, Tree, is_configuration_file, is_unit_file, text_of};

use crate::cache::{CacheKey, LastTree, ParsedFiles, Wanted};
use crate::git::{Error, LOCAL_TIME_LIMIT, MAX_OUTPUT, Mirror, run};
use crate::trees::{Entry, LINK, SUBMODULE, differences, entries};

/// A larger configuration file is not parsed.
const MAX_FILE_BYTES: usize = 4 << 20;
/// The maximum total size of the files in memory at once.
const BATCH_BYTES: usize = 16 << 20;

/// The maximum total size of the distinct files that discovery reads as text.
const MAX_TEXT_BYTES: usize = 256 << 20;

impl Entry<'_> {
    fn cache_key(&self) -> CacheKey {
        (self.object.as_bytes().first_chunk().copied().unwrap_or([0; 40]), self.path.ends_with(".json"))
    }
}

fn has_unique_paths(entries: &[Entry<'_>]) -> bool {
    entries.is_sorted_by(|one, next| one.path < next.path)
}

impl Mirror {
    /// The configuration files and symbolic links of a commit, given by its full hash. With `wanted`, the tree also lists every
    /// file, and has the text of those.
    pub async fn tree(&self, commit: &str, wanted: Option<Wanted>) -> Result<Arc<Tree>, Error> {
        let cache = &mut *self.cache.lock().await;
        let updated = match cache.trees.get(&wanted) {
            Some(last) if last.commit == commit => return Ok(last.tree.clone()),
            Some(last) if last.has_unique_paths => {
                self.parse_differences(last, commit, wanted, &cache.files).await
            }
            _ => None,
        };
        let parsed = match updated {
            Some(updated) => updated,
            None => self.parse_listing(commit, wanted, &mut cache.files).await?,
        };
        Ok(cache.trees.entry(wanted).insert_entry(parsed).get().tree.clone())
    }

    /// `None` if the commit must be listed, which also reports any error and checks the limits.
    async fn parse_differences(
        &self,
        last: &LastTree,
        commit: &str,
        wanted: Option<Wanted>,
        known: &ParsedFiles,
    ) -> Option<LastTree> {
        let mut command = self.command(&["diff-tree", "-r", "-z", "--no-abbrev", "--no-renames"]);
        command.args(["--ignore-submodules=none", &last.commit, commit, "--"]);
        // Not `read`: a mirror that has lost the last commit is not damaged.
        let listed = String::from_utf8(run(command, &[], LOCAL_TIME_LIMIT).await.ok()?).ok()?;
        let removed = differences(&listed).filter_map(|[old, _]| Some(old?.path)).collect();
        let added = Vec::from_iter(differences(&listed).filter_map(|[_, new]| new));
        // A tree omits most plain files, so it cannot tell whether a link or a submodule repeats the path of one.
        if !has_unique_paths(&added) || added.iter().any(|entry| [LINK, SUBMODULE].contains(&entry.mode)) {
            return None;
        }
        let paths = Vec::from_iter(added.iter().map(|entry| entry.path));
        let mut tree = last.tree.before_adding(&removed, &paths)?;
        let files = self.add_entries(&mut tree, &added, wanted, known).await.ok()?;
        let bytes = last.bytes + listed.len() + files.text_bytes();
        (bytes as u64 <= MAX_OUTPUT).then(|| LastTree {
            commit: commit.to_owned(),
            tree: tree.into(),
            has_unique_paths: true,
            bytes,
        })
    }

    async fn parse_listing(
        &self,
        commit: &str,
        wanted: Option<Wanted>,
        known: &mut ParsedFiles,
    ) -> Result<LastTree, Error> {
        // Sizes take git three times as long to list, and only Terragrunt needs all of them.
        let mut listed = self.text(&["ls-tree", "-r", "-z", commit]).await?;
        if entries(&listed).any(|entry| is_unit_file(entry.path)) {
            listed = self.list(commit).await?;
        }
        let (mut tree, all) = (Tree::default(), Vec::from_iter(entries(&listed)));
        let files = self.add_entries(&mut tree, &all, wanted, known).await?;
        let bytes = listed.len() + files.text_bytes();
        known.calls = files.calls;
        // A call that needs fewer texts must not evict those of discovery.
        if wanted.is_some() || files.texts.len() >= known.texts.len() / 2 {
            known.texts = files.texts;
        }
        Ok(LastTree {
            commit: commit.to_owned(),
            tree: tree.into(),
            has_unique_paths: has_unique_paths(&all),
            bytes,
        })
    }

    /// Reads the entries that are not `known`, and returns the results for all.
    async fn add_entries(
        &self,
        tree: &mut Tree,
        entries: &[Entry<'_>],
        wanted: Option<Wanted>,
        known: &ParsedFiles,
    ) -> Result<ParsedFiles, Error> {
        let (mut used, mut unread) = (ParsedFiles::default(), Vec::new());
        let has_units = entries.iter().any(|entry| is_unit_file(entry.path));
        let sizes = entries.iter().filter(|entry| has_units || entry.mode == SUBMODULE);
        let sizes = sizes.map(|entry| (entry.path, (entry.mode != SUBMODULE).then_some(entry.size)));
        let of_units = tree.add_listing(&sizes.collect::<Vec<_>>());
        let is_text = |path: &str| of_units.contains(path) || wanted.is_some_and(|wanted| wanted(path));
        for entry in entries.iter().filter(|entry| entry.mode != SUBMODULE) {
            let calls = is_configuration_file(entry.path).then(|| known.calls.get(&entry.cache_key()));
            let text = is_text(entry.path).then(|| known.texts.get(entry.object));
            if wanted.is_some() || text.is_some() {
                tree.add_listed(entry.path, text.flatten().cloned().flatten());
            }
            if entry.mode == LINK || calls == Some(None) || text == Some(None) {
                unread.push(*entry);
                continue;
            }
            used.texts.extend(text.flatten().map(|text| (entry.object.to_owned(), text.clone())));
            if let Some(calls) = calls.flatten() {
                tree.add_file(entry.path.to_owned(), calls.clone());
                used.calls.insert(entry.cache_key(), calls.clone());
            }
        }
        self.add_sizes(&mut unread).await?;
        for entry in unread.extract_if(.., |entry| entry.size > MAX_FILE_BYTES) {
            if is_configuration_file(entry.path) {
                tree.add_file(entry.path.to_owned(), ModuleCalls::Unknown);
            }
        }
        let mut text_bytes = used.text_bytes();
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
                    let calls = used.calls.entry(entry.cache_key()).or_insert_with_key(|key| {
                        known
                            .calls
                            .get(key)
                            .cloned()
                            .unwrap_or_else(|| ModuleCalls::read(entry.path, content))
                    });
                    tree.add_file(entry.path.to_owned(), calls.clone());
                }
                if is_text(entry.path) {
                    let text = used.texts.entry(entry.object.to_owned()).or_insert_with(|| {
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
        Ok(used)
    }
}

/// Unlike [`Iterator::take_while`], this leaves the first item that fails the test.
fn take_while<T>(
    items: &mut std::iter::Peekable<impl Iterator<Item = T>>,
    mut test: impl FnMut(&T) -> bool,
) -> Vec<T> {
    std::iter::from_fn(|| items.next_if(&mut test)).collect()
}
