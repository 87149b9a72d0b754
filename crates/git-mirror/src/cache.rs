//! What a mirror remembers of the commits that it has parsed.

use std::collections::HashMap;
use std::sync::Arc;

use change_impact::{ModuleCalls, Tree};

/// Selects the files whose text a [`Tree`] should have.
pub type Wanted = fn(&str) -> bool;

/// The first 160 bits of an object's name, and whether the file is JSON.
pub(crate) type CacheKey = ([u8; 40], bool);

#[derive(Debug, Default)]
pub(crate) struct Cache {
    /// The files of the last commit that was listed in full.
    pub(crate) files: ParsedFiles,
    /// The last tree for each selection of texts.
    pub(crate) trees: HashMap<Option<Wanted>, LastTree>,
}

/// The results of reading files, by object.
#[derive(Debug, Default)]
pub(crate) struct ParsedFiles {
    pub(crate) calls: HashMap<CacheKey, ModuleCalls>,
    pub(crate) texts: HashMap<String, Option<Arc<str>>>,
}

impl ParsedFiles {
    pub(crate) fn text_bytes(&self) -> usize {
        self.texts.values().flatten().map(|text| text.len()).sum()
    }
}

#[derive(Debug)]
pub(crate) struct LastTree {
    pub(crate) commit: String,
    pub(crate) tree: Arc<Tree>,
    /// Git accepts a tree that lists a path twice, and its differences are ambiguous.
    pub(crate) has_unique_paths: bool,
    /// At least the size of the commit's listing and texts.
    pub(crate) bytes: usize,
}
