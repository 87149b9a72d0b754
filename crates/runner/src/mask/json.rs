//! Masks parts of a JSON document, preserving its validity and length.

use std::ops::Range;

/// Masks the characters of strings, and replaces the numbers, that overlap `ranges`. Those must be in order.
pub(super) fn mask(json: &mut [u8], mut ranges: &[Range<usize>]) {
    let (mut at, mut is_in_string) = (0, false);
    while let (Some(&byte), Some(range)) = (json.get(at), ranges.first()) {
        if range.end <= at {
            ranges = &ranges[1..];
            continue;
        }
        let rest = &mut json[at..];
        let length = if is_in_string { character_length(rest) } else { number_length(rest) };
        let token = rest.get_mut(..length).filter(|_| range.start < at + length);
        if byte == b'"' {
            is_in_string = !is_in_string;
        } else if let Some(token) = token {
            if is_in_string {
                token.fill(b'*');
            } else if let Some((null, padding)) = token.split_at_mut_checked(4) {
                null.copy_from_slice(b"null");
                padding.fill(b' ');
            }
        }
        at += length;
    }
}

/// The length of the first character of `rest`, which may be an escape sequence.
const fn character_length(rest: &[u8]) -> usize {
    match rest {
        [b'\\', b'u', ..] => 6,
        [b'\\' | 0xc0..=0xdf, ..] => 2,
        [0xe0..=0xef, ..] => 3,
        [0xf0..=0xf7, ..] => 4,
        _ => 1,
    }
}

/// The length of the number at the start of `rest`, or 1 for any other byte.
fn number_length(rest: &[u8]) -> usize {
    rest.iter()
        .take_while(|byte| matches!(byte, b'0'..=b'9' | b'+' | b'-' | b'.' | b'e' | b'E'))
        .count()
        .max(1)
}
