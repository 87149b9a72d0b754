//! Groups notes for a report.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::notes::Note;

/// Notes that a report prints as one entry.
#[derive(Debug, PartialEq, Eq)]
pub struct Group<'a> {
    /// The text with the most paths.
    pub text: &'a str,
    /// The paths that have this text.
    pub paths: Vec<&'a Path>,
    /// The number of other texts, which differ only in the names that they quote.
    pub similar: usize,
    /// The number of paths that have any of the texts.
    pub total: usize,
}

impl<'a> Group<'a> {
    /// Returns a group for each text, in alphabetical order.
    pub fn by_text(notes: impl IntoIterator<Item = &'a Note>) -> Vec<Self> {
        let mut paths: BTreeMap<&str, Vec<&Path>> = BTreeMap::new();
        notes.into_iter().for_each(|note| paths.entry(&note.text).or_default().push(&note.path));
        paths.into_iter().map(|(text, paths)| Self { text, total: paths.len(), paths, similar: 0 }).collect()
    }

    /// Returns a group for each kind of problem, the most widespread first.
    pub fn by_kind(notes: &'a BTreeSet<Note>) -> Vec<Self> {
        let mut kinds: BTreeMap<&str, Vec<&Note>> = BTreeMap::new();
        notes
            .iter()
            .for_each(|note| kinds.entry(note.template.unwrap_or(&note.text)).or_default().push(note));
        let merged = kinds.into_values().filter_map(|notes| {
            let total = notes.chunk_by(|a, b| a.path == b.path).count();
            let texts = Self::by_text(notes);
            let similar = texts.len() - 1;
            Some(Self { similar, total, ..texts.into_iter().min_by_key(|group| Reverse(group.total))? })
        });
        let mut groups: Vec<_> = merged.collect();
        groups.sort_by_key(|group| Reverse(group.total));
        groups
    }
}
