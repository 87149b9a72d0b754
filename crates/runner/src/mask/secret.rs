//! Matches a secret word by word, skipping the formatting that Terraform inserts between words.

use std::ops::Range;

use super::words;

/// The maximum gap between two words. The longest is the resource address that prefixes provisioner output.
const MOST_BETWEEN: usize = 512;

/// The maximum number of words per pattern. Longer secrets are split.
const MOST_WORDS: usize = 16;

/// The end of the prefix on each line of provisioner output.
const OF_A_PROVISIONER: &[u8] = b"-exec):";

/// A sequence of words to match.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Secret(Vec<Vec<u8>>);

/// The result of matching a secret after its first word.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Followed {
    /// The whole secret matched at these ranges.
    Found(Vec<Range<usize>>),
    /// The secret did not match.
    No,
    /// More input is needed to decide.
    Unfinished,
}

impl Secret {
    /// Splits `text` into patterns of at least `least` bytes each.
    pub(super) fn of(text: &str, least: usize) -> Vec<Self> {
        let mut all: Vec<Vec<Vec<u8>>> = Vec::new();
        for word in words(text) {
            match all.last_mut().filter(|last| last.len() < MOST_WORDS || length(last) < least) {
                Some(last) => last.push(word.into()),
                None => all.push(vec![word.into()]),
            }
        }
        if all.len() > 1
            && let Some(rest) = all.pop_if(|last| length(last) < least)
            && let Some(last) = all.last_mut()
        {
            last.extend(rest);
        }
        all.into_iter().filter(|words| length(words) >= least).map(Self).collect()
    }

    pub(super) fn first(&self) -> &[u8] {
        self.0.first().map_or(&[], Vec::as_slice)
    }

    /// Returns the maximum length of a match, including gaps.
    pub(super) fn longest(&self) -> usize {
        length(&self.0) + self.0.len().saturating_sub(1) * MOST_BETWEEN
    }

    /// Matches the remaining words, given the range of the `first`. `more` indicates that further input may follow.
    pub(super) fn follow(&self, bytes: &[u8], first: Range<usize>, more: bool) -> Followed {
        let mut places = vec![first];
        for word in self.0.iter().skip(1) {
            let Some(last) = places.last_mut() else { return Followed::No };
            match next(bytes, last.end, word, more) {
                Some(Ok(start)) if bytes[last.end..start].iter().all(|byte| *byte == b' ') => {
                    last.end = start + word.len();
                }
                Some(Ok(start)) => places.push(start..start + word.len()),
                Some(Err(Ended)) => return Followed::Unfinished,
                None => return Followed::No,
            }
        }
        Followed::Found(places)
    }
}

fn length(words: &[Vec<u8>]) -> usize {
    words.iter().map(Vec::len).sum()
}

/// The input ended before the match could be decided.
struct Ended;

/// Returns the offset of `word` if only separators lie between `end` and it.
fn next(bytes: &[u8], end: usize, word: &[u8], more: bool) -> Option<Result<usize, Ended>> {
    let mut at = end;
    while at - end < MOST_BETWEEN {
        let rest = &bytes[at..];
        if at > end && rest.starts_with(word) {
            return Some(Ok(at));
        }
        if word.starts_with(rest) {
            return Some(Err(Ended));
        }
        let line = (bytes[at - 1] == b'\n').then(|| before_line(rest, MOST_BETWEEN - (at - end)));
        match line {
            Some(Before::Provisioner(length)) => {
                at += length;
                continue;
            }
            Some(Before::Unfinished) if more => return Some(Err(Ended)),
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
enum Before {
    /// A provisioner's resource prefix, with its length.
    Provisioner(usize),
    Nothing,
    /// More input is needed to decide.
    Unfinished,
}

fn before_line(rest: &[u8], most: usize) -> Before {
    let line = &rest[..rest.len().min(most)];
    let line = &line[..line.iter().position(|byte| *byte == b'\n').unwrap_or(line.len())];
    match line.windows(OF_A_PROVISIONER.len()).position(|bytes| bytes == OF_A_PROVISIONER) {
        Some(start) => Before::Provisioner(start + OF_A_PROVISIONER.len()),
        None if line.len() == rest.len() && rest.len() < most => Before::Unfinished,
        None => Before::Nothing,
    }
}

/// Returns the length of the leading separator: whitespace, an ANSI colour code, a diagnostic bar or a diff marker.
fn separator(rest: &[u8]) -> Option<Result<usize, Ended>> {
    match rest {
        [b' ' | b'\t' | b'\r' | b'\n' | b'+' | b'-' | b'~', ..] => Some(Ok(1)),
        [0xe2, 0x94, 0x82, ..] => Some(Ok(3)),
        [0x1b, b'[', parameters @ ..] => {
            match parameters.iter().position(|byte| !matches!(byte, b'0'..=b'9' | b';')) {
                Some(end) => Some(Ok(end + 3)),
                None => Some(Err(Ended)),
            }
        }
        [] | [0x1b] | [0xe2] | [0xe2, 0x94] => Some(Err(Ended)),
        _ => None,
    }
}
