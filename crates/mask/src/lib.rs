//! Finds secrets in logs, plans, states and messages. Every view uses this searcher (docs/security/secrets.md).
//!
//! A secret is split into the parts that Terraform may print on their own (`parts`), without the public fields of well-known
//! credentials (`credentials`). The text is decoded in every way that it may be encoded (`readings`), and each reading is searched,
//! also across indented, prefixed, coloured or wrapped lines (`gap`).
//!
//! A value that is hashed, split or otherwise transformed is missed. One that is short, or an ordinary word, counts only where it
//! is a value ([`text::word`]).
//!
//! Building and applying a mask take linear time. Secrets can have megabytes, so do both on a blocking thread.

mod credentials;
mod gap;
mod json;
mod parts;
mod pattern;
mod readings;
mod search;
#[cfg(test)]
mod tests;
mod trie;
mod unescape;
mod wrapped;

use std::collections::BTreeSet;
use std::ops::Range;

use text::word;

pub use credentials::{leaves, public_leaves};
pub use parts::MIN_SECRET_BYTES;
use parts::MIN_WORD_BYTES;
use pattern::{MAX_LETTER_BYTES, fragments, longest_match, longest_source, patterns};
use readings::{Least, Reading};
use search::{Gaps, merged, search};
use trie::{GAP, Trie};
use unescape::Unescaped;

/// The limit for the patterns of all secrets together, which bounds the memory of a mask.
const MAX_PATTERN_BYTES: usize = 32 << 20;

/// Finds and masks a set of secrets.
pub struct Mask {
    /// `None` if any text counts as a secret.
    tries: Option<Tries>,
    /// The maximum length of a match, with the context that decides it.
    longest: usize,
}

struct Tries {
    /// The patterns that count only as values.
    words: Option<Trie>,
    others: Trie,
    /// Those that count only as [`wrapped`] lines in a log.
    fragments: Option<Trie>,
    least: Least,
    /// The maximum length of a match of several words.
    reach: usize,
}

/// The secrets are too large to search for.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the sensitive values are too large to mask, so the output is withheld; shorten or remove the largest"
)]
pub struct TooLarge;

/// What a text is. It decides which secrets count in it, and what a match covers.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Log,
    Value,
    /// A key or an address, in which an ordinary word is a name.
    Key,
}

impl std::fmt::Debug for Mask {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Mask").finish_non_exhaustive()
    }
}

fn all_patterns(
    texts: &BTreeSet<&String>,
    patterns: fn(&str) -> BTreeSet<Vec<u8>>,
) -> Result<Vec<Vec<u8>>, TooLarge> {
    let mut all = BTreeSet::new();
    let mut size = 0;
    for text in texts {
        if size + text.len() > MAX_PATTERN_BYTES {
            return Err(TooLarge);
        }
        for pattern in patterns(text) {
            let length = pattern.len();
            size += if all.insert(pattern) { length } else { 0 };
        }
    }
    if size > MAX_PATTERN_BYTES { Err(TooLarge) } else { Ok(Vec::from_iter(all)) }
}

/// The maximum length of a match of several words.
fn reach(patterns: &[Vec<u8>]) -> usize {
    let of_several = patterns.iter().filter(|pattern| pattern.contains(&GAP));
    of_several.map(|pattern| longest_match(pattern)).max().unwrap_or(0)
}

impl Mask {
    /// Withholds every text. It stands in for secrets that are unknown, or too large.
    pub const OF_EVERYTHING: Self = Self { tries: None, longest: 1 };

    /// Builds a mask, or returns `None` if there is nothing to mask. If the values are too large, the mask withholds
    /// every text.
    pub fn of<'t>(texts: impl IntoIterator<Item = &'t String>) -> Option<Self> {
        let texts = BTreeSet::from_iter(texts);
        let [Ok(patterns), Ok(fragments)] = [patterns, fragments].map(|of| all_patterns(&texts, of)) else {
            return Some(Self::OF_EVERYTHING);
        };
        let least = Least::of(&patterns)?;
        let reach = reach(&patterns);
        let (words, others): (Vec<_>, Vec<_>) = patterns
            .into_iter()
            .partition(|pattern| pattern.len() < MIN_SECRET_BYTES || word::is_ordinary(pattern));
        let of_words = words.iter().map(|word| longest_source(word) + MAX_LETTER_BYTES * word::CONTEXT_BYTES);
        let longest = others.iter().map(|pattern| longest_source(pattern)).chain(of_words).max()?;
        let longest = longest + if fragments.is_empty() { 0 } else { gap::MAX_GAP_BYTES };
        let [words, fragments] = [words, fragments].map(|all| (!all.is_empty()).then(|| Trie::of(&all)));
        Some(Self {
            tries: Some(Tries { words, others: Trie::of(&others), fragments, least, reach }),
            longest,
        })
    }

    /// Returns those of `texts` that occur anywhere in `bytes`, in one search.
    pub fn occurring(mut texts: Vec<String>, bytes: &[u8]) -> Result<Vec<String>, TooLarge> {
        let all = all_patterns(&texts.iter().collect(), patterns)?;
        let Some(least) = Least::of(&all) else { return Ok(Vec::new()) };
        let trie = Trie::of(&all);
        let reach = reach(&all);
        let mut found = BTreeSet::new();
        let mut is_exact = true;
        readings::each(bytes, least, &mut |reading| {
            let ends = search(&trie, reading.bytes, reach, Gaps::All).states;
            is_exact &= ends.is_some();
            // A match also contains the patterns that are its suffixes.
            for mut state in ends.into_iter().flatten() {
                while found.insert(state) {
                    state = trie.failure(state);
                }
            }
        });
        let is_found = |pattern: &Vec<u8>| trie.state_of(pattern).is_some_and(|state| found.contains(&state));
        texts.retain(|text| !is_exact || patterns(text).iter().any(is_found));
        Ok(texts)
    }

    /// The bytes of context needed on each side of a chunk to mask it.
    pub const fn margin(&self) -> usize {
        self.longest - 1
    }

    /// The secrets in a string that a plan, a state or a policy holds, in order.
    pub fn find_in_value(&self, text: &str) -> Vec<Range<usize>> {
        self.find(text.as_bytes(), Kind::Value)
    }

    /// If the secrets are too large to search for, those are all the lines.
    fn find(&self, bytes: &[u8], kind: Kind) -> Vec<Range<usize>> {
        let Some(tries) = &self.tries else {
            let ends = memchr::memchr_iter(b'\n', bytes).chain([bytes.len()]);
            return ends.scan(0, |start, end| Some(std::mem::replace(start, end + 1)..end)).collect();
        };
        let mut ranges = Vec::new();
        readings::each(bytes, tries.least, &mut |reading| tries.find(reading, kind, &mut ranges));
        if ranges.len() < 2 {
            return ranges;
        }
        ranges.sort_by_key(|range| range.start);
        merged(ranges)
    }

    /// Masks a log in place, byte for byte, and returns whether anything matched. Secrets cut off at either end are missed.
    pub fn apply(&self, bytes: &mut [u8]) -> bool {
        let ranges = self.find(bytes, Kind::Log);
        for range in &ranges {
            bytes[range.clone()].fill(b'*');
        }
        !ranges.is_empty()
    }

    /// Returns `text` with its secrets masked.
    pub fn masked(&self, text: String) -> String {
        let mut bytes = text.into_bytes();
        self.apply(&mut bytes);
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Masks an address as [`Self::apply_to_plan`] does: only in the keys of its instances, and not for an ordinary word.
    pub fn masked_address(&self, address: String) -> String {
        let mut bytes = address.into_bytes();
        for range in json::in_instance_keys(&bytes, &|key| self.find(key, Kind::Key)) {
            bytes[range].fill(b'*');
        }
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Whether `text` contains a secret.
    pub fn is_in(&self, text: &str) -> bool {
        !self.find_in_value(text).is_empty()
    }

    /// Masks the values in a plan's JSON in place, preserving its validity and length. Matching numbers become `null`. Returns
    /// whether anything matched.
    pub fn apply_to_plan(&self, json: &mut [u8]) -> Result<bool, TooLarge> {
        self.tries.as_ref().ok_or(TooLarge)?;
        let in_value = &|value: &[u8]| self.find(value, Kind::Value);
        let in_key = &|key: &[u8]| self.find(key, Kind::Key);
        Ok(json::mask(json, &json::Finders { in_value, in_key }))
    }

    /// The length of the suffix of `text` that is the start of a secret.
    pub fn cut_off(&self, text: &[u8]) -> usize {
        let Some(tries) = &self.tries else { return 0 };
        let start = |bytes| {
            let all = tries.words.iter().chain(&tries.fragments).chain([&tries.others]);
            all.map(|trie| search(trie, bytes, tries.reach, Gaps::All).unfinished_from).min().unwrap_or(0)
        };
        let unescaped = Unescaped::of(text);
        let of_unescaped = unescaped.as_ref().map(|plain| plain.source_offset(start(&plain.bytes)));
        text.len() - of_unescaped.into_iter().fold(start(text), usize::min)
    }

    /// The length of the suffix of a growing log whose mask further text could change.
    pub fn unfinished(&self, tail: &[u8]) -> usize {
        // The last line can end inside an escape or base64, and its end decides whether a word is a value.
        let lines = &tail[..memchr::memrchr(b'\n', tail).map_or(0, |last| last + 1)];
        tail.len() - lines.len() + self.cut_off(lines)
    }
}

impl Tries {
    /// Adds the matches in one reading, as ranges of its source.
    fn find(&self, reading: &Reading<'_>, kind: Kind, found: &mut Vec<Range<usize>>) {
        let Reading { bytes, depth, source } = *reading;
        let gaps = if kind == Kind::Log { Gaps::Blank } else { Gaps::All };
        let matches = |trie: &Trie| {
            // Nothing starts in most of a plan's strings, and a search is costly to set up.
            let may_match = trie.first_candidate(bytes) + 1 < bytes.len() || self.least.has_single_bytes();
            if may_match { search(trie, bytes, self.reach, gaps).ranges } else { Vec::new() }
        };
        let mut ranges = matches(&self.others);
        if let Some(words) = self.words.as_ref().filter(|_| kind != Kind::Key) {
            ranges.extend(matches(words).into_iter().filter(|range| match range.len() {
                // Any word is base64 of something, which can hold so short a secret by chance.
                ..MIN_WORD_BYTES => depth == 0 && word::is_whole_value(bytes, range),
                _ => word::is_value(bytes, range),
            }));
        }
        if let Some(fragments) = self.fragments.as_ref().filter(|_| kind == Kind::Log) {
            ranges.extend(wrapped::lines(bytes, &matches(fragments)));
        }
        found.extend(ranges.into_iter().map(source).filter(|range| !range.is_empty()));
    }
}
