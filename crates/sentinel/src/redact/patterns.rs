//! Searches for complete and truncated secrets.

use std::ops::Range;
use std::sync::Arc;

use aho_corasick::{AhoCorasick, AhoCorasickKind, MatchKind};

use super::{MASK, MIN_LINE_LENGTH, MIN_PREFIX_LENGTH, MIN_SECRET_LENGTH};
use crate::data::show::TRUNCATION_MARKER;

/// Returns the search patterns for a secret: its full text and its lines.
pub(super) fn parts(text: &str) -> impl Iterator<Item = &str> {
    let lines =
        text.lines().map(str::trim).filter(move |line| line.len() >= MIN_LINE_LENGTH && *line != text);
    std::iter::once(text).filter(|text| text.len() >= MIN_SECRET_LENGTH).chain(lines)
}

/// A set of strings, searched with leftmost-longest matching.
#[derive(Debug, Clone, Default)]
pub(super) struct Patterns {
    pub(super) texts: Arc<[String]>,
    /// `None` if the patterns are too large for an automaton. A slower search is used instead.
    pub(super) automaton: Option<AhoCorasick>,
}

impl Patterns {
    /// Builds the set, reusing `other` if it has the same strings, which is the common case.
    pub(super) fn new(mut texts: Vec<String>, other: Option<&Patterns>) -> Patterns {
        texts.sort();
        texts.dedup();
        if let Some(same) = other.filter(|other| *other.texts == texts) {
            return same.clone();
        }
        // Other automaton kinds take quadratic time on repetitive patterns.
        let mut builder = AhoCorasick::builder();
        builder.match_kind(MatchKind::LeftmostLongest).kind(Some(AhoCorasickKind::ContiguousNFA));
        let automaton = builder.build(&texts).ok();
        Patterns { texts: texts.into(), automaton }
    }

    /// Returns the matches, ordered by position.
    pub(super) fn find(&self, text: &str) -> Vec<Range<usize>> {
        if let Some(automaton) = &self.automaton {
            return automaton.find_iter(text).map(|found| found.range()).collect();
        }
        let all = self.texts.iter().flat_map(|secret| text.match_indices(secret.as_str()));
        let mut all: Vec<Range<usize>> = all.map(|(at, found)| at..at + found.len()).collect();
        all.sort_by_key(|range| range.start);
        all
    }

    /// Returns the pattern prefixes that end at a truncation marker, ordered by position.
    pub(super) fn find_truncated(&self, text: &str) -> Vec<Range<usize>> {
        let longest = self.texts.iter().map(String::len).max().unwrap_or(0);
        let mut found: Vec<Range<usize>> = Vec::new();
        for (cut, _) in text.match_indices(TRUNCATION_MARKER) {
            let Some(last) = cut.checked_sub(MIN_PREFIX_LENGTH) else { continue };
            let mut starts = cut.saturating_sub(longest)..=last;
            // The earliest start gives the longest prefix.
            let start = starts.find(|at| text.is_char_boundary(*at) && self.has_prefix(&text[*at..cut]));
            found.extend(start.map(|start| start..cut));
        }
        found
    }

    /// Whether any pattern starts with `beginning`.
    fn has_prefix(&self, beginning: &str) -> bool {
        // The patterns are sorted, so a match must be at the insertion point.
        let at = self.texts.partition_point(|known| known.as_str() < beginning);
        self.texts.get(at).is_some_and(|known| known.starts_with(beginning))
    }
}

/// Masks `ranges`, which must be sorted by start. Overlapping ranges share one mask.
pub(super) fn replace(text: &str, ranges: &[Range<usize>]) -> String {
    let mut masked = String::with_capacity(text.len());
    let mut done = 0;
    for range in ranges {
        if range.start >= done {
            masked.push_str(&text[done..range.start]);
            masked.push_str(MASK);
        }
        done = done.max(range.end);
    }
    masked.push_str(&text[done..]);
    masked
}
