//! Divides a configuration into parts, so that a small commit changes few of them.

use std::collections::HashMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::archive::pack;
use crate::entry::{Entries, Entry, Node, bytes};
use crate::error::{At as _, Error};
use crate::part::{Part, key};

/// The average number of entries in a part.
const PART_ENTRIES: u64 = 256;
/// A file of this size is a part of its own.
const LARGE_FILE_BYTES: u64 = 1 << 20;

/// A configuration, as parts. It is stored, so later releases must be able to read it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revision {
    /// The parts of the stored configuration, in the order of their paths.
    pub parts: Vec<Part>,
    /// The parts with private files, which exist only as long as their run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub private: Vec<Part>,
}

impl Revision {
    /// Describes the `entries` of `root`, and writes the parts that are not `stored` into `directory`, named by digest.
    pub fn create(root: &Path, entries: &Entries, stored: &[Part], directory: &Path) -> Result<Self, Error> {
        fs::create_dir_all(directory).at(directory)?;
        let stored: HashMap<&str, &Part> = stored.iter().map(|part| (part.key.as_str(), part)).collect();
        let (mut revision, partial) = (Self::default(), directory.join("partial"));
        for Group { key, is_private, entries } in groups(entries) {
            let part = match stored.get(key.as_str()) {
                Some(part) => Part::clone(part),
                None => {
                    let mut file = files::create_private(&partial).at(&partial)?;
                    let (digest, _) = pack(root, &mut entries.into_iter(), &mut file)?;
                    // The store syncs the other parts.
                    if is_private {
                        file.sync_all().at(&partial)?;
                    }
                    fs::rename(&partial, directory.join(&digest)).at(&partial)?;
                    Part { key, digest }
                }
            };
            if is_private { &mut revision.private } else { &mut revision.parts }.push(part);
        }
        if !revision.private.is_empty() {
            File::open(directory).and_then(|opened| opened.sync_all()).at(directory)?;
        }
        Ok(revision)
    }

    /// All parts, the private ones last.
    pub fn all(&self) -> impl Iterator<Item = &Part> {
        self.parts.iter().chain(&self.private)
    }
}

/// Whether a configuration is worth a revision and a checkout. A smaller one is cheaper to copy.
pub fn is_large(entries: &Entries) -> bool {
    entries.0.len() as u64 > PART_ENTRIES || entries.values().map(size).sum::<u64>() >= LARGE_FILE_BYTES
}

fn size(entry: &Entry) -> u64 {
    if let Node::File { size, .. } = entry.node { size } else { 0 }
}

/// The entries of one part.
pub(crate) struct Group<'a> {
    pub(crate) key: String,
    pub(crate) is_private: bool,
    pub(crate) entries: Vec<(&'a PathBuf, &'a Entry)>,
}

/// Whether a part ends after an entry depends only on that entry and the next, so an edit moves no other boundary.
pub(crate) fn groups(entries: &Entries) -> Vec<Group<'_>> {
    let mut groups = Vec::new();
    for is_private in [false, true] {
        let entries = Vec::from_iter(entries.iter().filter(|(_, entry)| entry.is_private == is_private));
        let parts = entries.chunk_by(|(path, entry), (_, next)| {
            !ends_part(path) && size(entry).max(size(next)) < LARGE_FILE_BYTES
        });
        groups.extend(parts.map(|entries| {
            let key = key(is_private, entries.iter().map(|(path, entry)| (path.as_path(), &entry.node)));
            Group { key, is_private, entries: entries.to_vec() }
        }));
    }
    groups
}

/// FNV-1a, with a final mix because its low bits are weak. Unlike the standard hashers, it never changes.
fn ends_part(path: &Path) -> bool {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
    let hash = bytes(path).iter().fold(0xcbf2_9ce4_8422_2325, step);
    (hash.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40).is_multiple_of(PART_ENTRIES)
}
