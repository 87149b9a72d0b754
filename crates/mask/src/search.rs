//! Finds patterns in a text, in time that is linear in its length.
//!
//! One pass finds whole one-word patterns, and the first words of the others. From each first word, the search follows the trie
//! across gaps. That can visit the same bytes repeatedly, so it has a budget. A possible match that the budget does not cover is
//! treated as a match.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use crate::gap::{MAX_GAP_BYTES, formatting};
use crate::trie::{GAP, ROOT, State, Trie};

/// The budget for each byte of the text. Ordinary text needs less than one step.
const STEPS_PER_BYTE: usize = 128;
/// The budget that is available at any offset, in bytes of text.
const RESERVE_BYTES: usize = 8 << 10;

/// The result of a search.
pub(crate) struct Matches {
    /// The bytes to mask, in order and without overlaps.
    pub(crate) ranges: Vec<Range<usize>>,
    /// Where the first match starts that further input could complete, or the length of the text.
    pub(crate) unfinished_from: usize,
    /// The states at which matches ended, or `None` if the budget ran out.
    pub(crate) states: Option<BTreeSet<State>>,
}

/// What a match of several words covers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Gaps {
    /// Only the spaces between them, so that a log keeps its lines, prefixes and colours.
    Blank,
    /// Everything between them, so that a secret gets one mask.
    All,
}

struct Search<'a> {
    trie: &'a Trie,
    gaps: Gaps,
    bytes: &'a [u8],
    /// The end of the longest range at each start.
    ranges: BTreeMap<usize, usize>,
    states: BTreeSet<State>,
    steps: usize,
    budget: usize,
    /// Whether the current match has reached the end of the text.
    is_unfinished: bool,
}

/// `reach` is the maximum length of a match of several words.
pub(crate) fn search(trie: &Trie, bytes: &[u8], reach: usize, gaps: Gaps) -> Matches {
    let (ranges, states) = (BTreeMap::new(), BTreeSet::new());
    let mut search = Search { trie, gaps, bytes, ranges, states, steps: 0, budget: 0, is_unfinished: false };
    let (mut state, mut unfinished_from, mut is_exact) = (ROOT, bytes.len(), true);
    let mut end = 0;
    while end < bytes.len() {
        // Most of a text starts no match, and is skipped.
        if trie.depth(state) <= 1 {
            let from = end - trie.depth(state);
            let candidate = from + trie.first_candidate(&bytes[from..]);
            if candidate >= end {
                state = ROOT;
                end = candidate;
            }
        }
        let byte = bytes[end];
        end += 1;
        state = if byte == GAP { ROOT } else { trie.next(state, byte) };
        if state == ROOT {
            continue;
        }
        if trie.matched(state) > 0 {
            search.add(end - trie.matched(state)..end);
            search.states.insert(state);
        }
        let first_word = trie.before_gap(state);
        if first_word == ROOT {
            continue;
        }
        search.budget = STEPS_PER_BYTE.saturating_mul(end + reach + RESERVE_BYTES);
        search.follow_first_words(first_word, end);
        let start = end - trie.depth(first_word);
        if search.is_exhausted() {
            search.add(start..bytes.len().min(end + reach));
            search.is_unfinished |= end + reach > bytes.len();
            is_exact = false;
        }
        if std::mem::take(&mut search.is_unfinished) {
            unfinished_from = unfinished_from.min(start);
        }
    }
    while state != ROOT && trie.child_count(state) == 0 {
        state = trie.failure(state);
    }
    Matches {
        ranges: merged(search.ranges.into_iter().map(|(start, end)| start..end)),
        unfinished_from: unfinished_from.min(bytes.len() - trie.depth(state)),
        states: is_exact.then_some(search.states),
    }
}

impl Search<'_> {
    const fn is_exhausted(&self) -> bool {
        self.steps > self.budget
    }

    fn add(&mut self, range: Range<usize>) {
        // A repetitive text extends one range, instead of adding one for each byte.
        let touched =
            self.ranges.range_mut(..=range.start).next_back().filter(|(_, end)| **end >= range.start);
        match touched {
            Some((_, end)) => *end = range.end.max(*end),
            None => drop(self.ranges.insert(range.start, range.end)),
        }
    }

    /// Follows `word`, which ends at `end`, and each of its suffixes that is also a first word.
    fn follow_first_words(&mut self, mut word: State, end: usize) {
        let next = formatting(self.bytes, end, MAX_GAP_BYTES);
        self.is_unfinished |= next.is_unfinished;
        while next.length.is_some() && word != ROOT && !self.is_exhausted() {
            if self.follow(word, end) {
                self.add(end - self.trie.depth(word)..end);
            }
            word = self.trie.before_gap(self.trie.failure(word));
        }
    }

    /// Matches the rest of the patterns that continue `word`, which ends at `end`. Returns whether any matched.
    fn follow(&mut self, word: State, end: usize) -> bool {
        let Some(gap) = self.trie.child(word, GAP) else { return false };
        // Only the first occurrence of a word in a gap counts. There can be more, because `-` is also formatting.
        let mut seen = BTreeSet::new();
        let (mut at, mut is_blank, mut is_found) = (end, true, false);
        while !self.is_exhausted() {
            let next = formatting(self.bytes, at, MAX_GAP_BYTES - (at - end));
            self.is_unfinished |= next.is_unfinished;
            self.steps += next.length.unwrap_or(1);
            let Some(length) = next.length.filter(|length| at + length - end < MAX_GAP_BYTES) else { break };
            // A URL has `+` for a space.
            is_blank &= matches!(self.bytes[at], b' ' | b'\t' | 0x0c | b'+') && length == 1;
            at += length;
            let (words, are_all) = self.words_at(gap, at);
            for (word, word_end) in words.into_iter().filter(|(word, _)| seen.insert(*word)) {
                let is_whole = self.is_whole(word);
                self.states.extend(is_whole.then_some(word));
                if self.follow(word, word_end) || is_whole {
                    self.add(if is_blank || self.gaps == Gaps::All { end } else { at }..word_end);
                    is_found = true;
                }
            }
            if are_all {
                break;
            }
        }
        is_found
    }

    /// The words that follow `gap` and start at `at`, each with its end, and whether no other word follows `gap`.
    fn words_at(&mut self, gap: State, at: usize) -> (Vec<(State, usize)>, bool) {
        let (mut state, mut words, mut has_branches) = (gap, Vec::new(), false);
        for end in at.. {
            let has_gap = self.trie.before_gap(state) == state;
            if has_gap || self.is_whole(state) {
                words.push((state, end));
            }
            let letters = self.trie.child_count(state) - usize::from(has_gap);
            if letters == 0 {
                return (words, !has_branches);
            }
            has_branches |= letters > 1;
            self.steps += 1;
            self.is_unfinished |= end == self.bytes.len();
            let byte = self.bytes.get(end).filter(|byte| **byte != GAP);
            let Some(child) = byte.and_then(|byte| self.trie.child(state, *byte)) else { break };
            state = child;
        }
        (words, false)
    }

    fn is_whole(&self, state: State) -> bool {
        self.trie.matched(state) == self.trie.depth(state)
    }
}

/// Joins the ranges that overlap or touch. They must be in the order of their starts.
pub(crate) fn merged(ranges: impl IntoIterator<Item = Range<usize>>) -> Vec<Range<usize>> {
    let mut all: Vec<Range<usize>> = Vec::new();
    for Range { start, end } in ranges {
        match all.last_mut().filter(|last| last.end >= start) {
            Some(last) => last.end = last.end.max(end),
            None => all.push(start..end),
        }
    }
    all
}
