//! Tells which fragments of a phrase are its wrapped lines. A diff, or another resource's output, can part those in a log.

use std::ops::Range;

use text::word;

use crate::gap::{MAX_GAP_BYTES, formatting};
use crate::parts::MIN_SECRET_BYTES;

/// Keeps the fragments that start or end a line, and those that only signs part from them. They must be in order.
pub(crate) fn lines(bytes: &[u8], fragments: &[Range<usize>]) -> Vec<Range<usize>> {
    let are_neighbours = |one: &Range<usize>, next: &Range<usize>| {
        let mut on_line = past_signs(bytes, one.end).take_while(|at| bytes.get(*at) != Some(&b'\n'));
        on_line.any(|at| at >= next.start)
    };
    let is_line = |run: &&[Range<usize>]| is_line(bytes, &(run[0].start..run[run.len() - 1].end));
    fragments.chunk_by(are_neighbours).filter(is_line).flatten().cloned().collect()
}

fn is_line(bytes: &[u8], range: &Range<usize>) -> bool {
    let earliest = range.start.saturating_sub(MAX_GAP_BYTES);
    let line = memchr::memrchr(b'\n', &bytes[earliest..range.start]).map(|at| earliest + at + 1);
    let is_start = |at: usize| at >= range.start;
    let is_break = |at: usize| bytes.get(at) == Some(&b'\n');
    if range.len() >= MIN_SECRET_BYTES && !word::is_ordinary(&bytes[range.clone()]) {
        return line.is_some_and(|line| past_signs(bytes, line).any(is_start))
            || past_signs(bytes, range.end).any(is_break);
    }
    // Such a word also occurs in other text, so it must be all that its line has of a string.
    let is_last = line.is_some_and(|line| past_formatting(bytes, line).any(is_start))
        && past_signs(bytes, range.end).any(is_break);
    let is_first = bytes[..range.start].ends_with(b"\"") && past_formatting(bytes, range.end).any(is_break);
    (is_first || is_last) && word::is_value(bytes, range)
}

/// The offsets that only formatting parts from `from`.
fn past_formatting(bytes: &[u8], from: usize) -> impl Iterator<Item = usize> {
    past(bytes, from, |_| false)
}

/// The offsets that only formatting and punctuation part from `from`.
fn past_signs(bytes: &[u8], from: usize) -> impl Iterator<Item = usize> {
    past(bytes, from, u8::is_ascii_punctuation)
}

fn past(bytes: &[u8], from: usize, skips: fn(&u8) -> bool) -> impl Iterator<Item = usize> {
    let next = move |at: &usize| {
        let length = formatting(bytes, *at, MAX_GAP_BYTES).length;
        Some(at + length.or_else(|| bytes.get(*at).is_some_and(skips).then_some(1))?)
    };
    std::iter::successors(Some(from), next).take_while(move |at| *at < from + MAX_GAP_BYTES)
}
