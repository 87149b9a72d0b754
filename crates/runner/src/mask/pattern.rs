//! Turns a secret into patterns: sequences of words, joined by [`GAP`].

use std::collections::BTreeSet;

use super::gap::MAX_GAP_BYTES;
use super::spelling::{MIN_SECRET_BYTES, spellings};
use super::trie::GAP;

/// The maximum number of words per pattern. Longer secrets are split.
const MAX_WORDS: usize = 16;

/// The patterns of every spelling of `text`.
pub(super) fn patterns(text: &str) -> BTreeSet<Vec<u8>> {
    spellings(text).iter().flat_map(|spelling| split(spelling)).collect()
}

/// Splits `text` into patterns. A short rest joins the pattern before it.
fn split(text: &str) -> Vec<Vec<u8>> {
    let is_short = |words: &[&[u8]]| words.iter().map(|word| word.len()).sum::<usize>() < MIN_SECRET_BYTES;
    let mut all: Vec<Vec<&[u8]>> = Vec::new();
    for word in text.split_ascii_whitespace().map(str::as_bytes) {
        match all.last_mut().filter(|last| last.len() < MAX_WORDS) {
            Some(last) => last.push(word),
            None => all.push(vec![word]),
        }
    }
    if all.len() > 1
        && let Some(rest) = all.pop_if(|last| is_short(last))
        && let Some(last) = all.last_mut()
    {
        last.extend(rest);
    }
    all.iter().map(|words| words.join(&GAP)).collect()
}

/// The maximum length of a match, including its gaps.
pub(super) fn longest_match(pattern: &[u8]) -> usize {
    pattern.len() + memchr::memchr_iter(GAP, pattern).count() * (MAX_GAP_BYTES - 1)
}
