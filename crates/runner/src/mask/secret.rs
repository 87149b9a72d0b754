//! Matches a secret word by word, skipping the formatting that Terraform inserts between words.

use std::ops::Range;

use super::words;

/// The maximum gap between two words. The longest is the resource address that prefixes provisioner output.
const MAX_GAP_BYTES: usize = 512;

/// The maximum number of words per pattern. Longer secrets are split.
const MAX_WORDS: usize = 16;

/// The end of the prefix on each line of provisioner output.
const PROVISIONER_MARKER: &[u8] = b"-exec):";

/// A sequence of words to match.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Secret(Vec<Vec<u8>>);

/// The result of matching a secret after its first word.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum MatchResult {
    /// The whole secret matched at these ranges.
    Found(Vec<Range<usize>>),
    /// The secret did not match.
    No,
    /// More input is needed to decide.
    Unfinished,
}

impl Secret {
    /// Splits `text` into patterns of at least `min` bytes each.
    pub(super) fn of(text: &str, min: usize) -> Vec<Self> {
        let mut all: Vec<Vec<Vec<u8>>> = Vec::new();
        for word in words(text) {
            match all.last_mut().filter(|last| last.len() < MAX_WORDS || length(last) < min) {
                Some(last) => last.push(word.into()),
                None => all.push(vec![word.into()]),
            }
        }
        if all.len() > 1
            && let Some(rest) = all.pop_if(|last| length(last) < min)
            && let Some(last) = all.last_mut()
        {
            last.extend(rest);
        }
        all.into_iter().filter(|words| length(words) >= min).map(Self).collect()
    }

    pub(super) fn first(&self) -> &[u8] {
        self.0.first().map_or(&[], Vec::as_slice)
    }

    /// Returns the maximum length of a match, including gaps.
    pub(super) fn longest(&self) -> usize {
        length(&self.0) + self.0.len().saturating_sub(1) * MAX_GAP_BYTES
    }

    /// Matches the remaining words, given the range of the `first`. `more` indicates that further input may follow.
    pub(super) fn follow(&self, bytes: &[u8], first: Range<usize>, more: bool) -> MatchResult {
        let mut places = vec![first];
        for word in self.0.iter().skip(1) {
            let Some(last) = places.last_mut() else { return MatchResult::No };
            match next(bytes, last.end, word, more) {
                Some(Ok(start)) if bytes[last.end..start].iter().all(|byte| *byte == b' ') => {
                    last.end = start + word.len();
                }
                Some(Ok(start)) => places.push(start..start + word.len()),
                Some(Err(EndOfInput)) => return MatchResult::Unfinished,
                None => return MatchResult::No,
            }
        }
        MatchResult::Found(places)
    }
}

fn length(words: &[Vec<u8>]) -> usize {
    words.iter().map(Vec::len).sum()
}

/// The input ended before the match could be decided.
struct EndOfInput;

/// Returns the offset of `word` if only separators lie between `end` and it.
fn next(bytes: &[u8], end: usize, word: &[u8], more: bool) -> Option<Result<usize, EndOfInput>> {
    let mut at = end;
    while at - end < MAX_GAP_BYTES {
        let rest = &bytes[at..];
        if at > end && rest.starts_with(word) {
            return Some(Ok(at));
        }
        if word.starts_with(rest) {
            return Some(Err(EndOfInput));
        }
        let line = (bytes[at - 1] == b'\n').then(|| line_prefix(rest, MAX_GAP_BYTES - (at - end)));
        match line {
            Some(LinePrefix::Provisioner(length)) => {
                at += length;
                continue;
            }
            Some(LinePrefix::Unfinished) if more => return Some(Err(EndOfInput)),
            _ => {}
        }
        match separator(rest) {
            Some(Ok(length)) => at += length,
            Some(Err(ended)) => return Some(Err(ended)),
            None => return None,
        }
    }
    None
}

/// The prefix of an output line.
enum LinePrefix {
    /// A provisioner's resource prefix, with its length.
    Provisioner(usize),
    Nothing,
    /// More input is needed to decide.
    Unfinished,
}

fn line_prefix(rest: &[u8], max: usize) -> LinePrefix {
    let line = &rest[..rest.len().min(max)];
    let line = &line[..line.iter().position(|byte| *byte == b'\n').unwrap_or(line.len())];
    match line.windows(PROVISIONER_MARKER.len()).position(|bytes| bytes == PROVISIONER_MARKER) {
        Some(start) => LinePrefix::Provisioner(start + PROVISIONER_MARKER.len()),
        None if line.len() == rest.len() && rest.len() < max => LinePrefix::Unfinished,
        None => LinePrefix::Nothing,
    }
}

/// Returns the length of the leading separator: whitespace, an ANSI colour code, a diagnostic bar or a diff marker.
fn separator(rest: &[u8]) -> Option<Result<usize, EndOfInput>> {
    match rest {
        [b' ' | b'\t' | b'\r' | b'\n' | b'+' | b'-' | b'~', ..] => Some(Ok(1)),
        [0xe2, 0x94, 0x82, ..] => Some(Ok(3)),
        [0x1b, b'[', parameters @ ..] => {
            match parameters.iter().position(|byte| !matches!(byte, b'0'..=b'9' | b';')) {
                Some(end) => Some(Ok(end + 3)),
                None => Some(Err(EndOfInput)),
            }
        }
        [] | [0x1b] | [0xe2] | [0xe2, 0x94] => Some(Err(EndOfInput)),
        _ => None,
    }
}
