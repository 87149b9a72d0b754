//! The parts of a secret that Terraform may print on their own.

use std::collections::BTreeSet;
use std::ops::Range;

use serde_json::Value;

use crate::credentials::{leaves, public_lines};

/// The minimum length of a value or line that is masked wherever it occurs, excluding whitespace.
pub const MIN_SECRET_BYTES: usize = 6;

/// The minimum length of a value that is masked as a word in other text.
pub(crate) const MIN_WORD_BYTES: usize = 4;

/// Masking these would only give them away.
const KEYWORDS: [&str; 5] = ["true", "false", "null", "{}", "[]"];

/// The maximum number of lines that are joined into one part. The whole value covers longer runs of generic lines.
const MAX_JOINED_LINES: usize = 16;

/// The minimum number of alphanumeric characters for a line to be matched alone. Lines such as `}` and `---` are too
/// common.
const MIN_ALPHANUMERIC_CHARS: usize = 4;

/// Returns `text`, its lines and, for JSON, its leaves. Public ones are left out.
pub(crate) fn of(text: &str) -> BTreeSet<String> {
    let texts = [vec![text.to_owned()], values_in(text).unwrap_or_default()].concat();
    let mut all = BTreeSet::new();
    for text in texts.iter().filter(|text| length(text) > 0 && !KEYWORDS.contains(&text.trim())) {
        if text.trim().contains('\n') {
            let public = public_lines(text);
            all.extend(
                lines(text).into_iter().filter(|part| !part.lines().all(|line| public.contains(line))),
            );
        }
        all.insert(text.trim().to_owned());
    }
    all
}

/// The values in `text` that are one line of several words. An encoder may wrap those.
pub(crate) fn phrases(text: &str) -> Vec<String> {
    let mut texts = values_in(text).unwrap_or_else(|| vec![text.to_owned()]);
    texts.retain(|text| text.trim().contains(' ') && !text.trim().contains('\n'));
    texts
}

/// `None` unless the text is a JSON object or array.
fn values_in(text: &str) -> Option<Vec<String>> {
    let document =
        serde_json::from_str(text).ok().filter(|value: &Value| value.is_array() || value.is_object())?;
    let mut texts = Vec::new();
    leaves(&document, &mut texts);
    Some(texts)
}

/// Counts the non-whitespace bytes in `text`.
fn length(text: &str) -> usize {
    text.split_ascii_whitespace().map(str::len).sum()
}

/// Splits `text` into lines, joining those that are too generic with their neighbours.
fn lines(text: &str) -> Vec<String> {
    let lines: Vec<&str> = text.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    // The bytes and the alphanumeric characters before each line.
    let mut totals = vec![(0, 0)];
    for (at, line) in lines.iter().enumerate() {
        let alphanumeric = line.chars().filter(|char| char.is_alphanumeric()).count();
        totals.push((totals[at].0 + length(line), totals[at].1 + alphanumeric));
    }
    let is_distinctive = |part: &Range<usize>| {
        let (before, after) = (totals[part.start], totals[part.end]);
        after.0 - before.0 >= MIN_SECRET_BYTES && after.1 - before.1 >= MIN_ALPHANUMERIC_CHARS
    };
    let joined = |at: usize| {
        let forward = (at + 1..=lines.len()).take(MAX_JOINED_LINES).map(|end| at..end);
        let backward = (0..=at).rev().take(MAX_JOINED_LINES).map(|start| start..at + 1);
        forward.chain(backward).find(is_distinctive).map(|part| lines[part].join("\n"))
    };
    (0..lines.len()).filter_map(joined).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generic_lines_are_joined_with_neighbours() {
        let table: &[(&str, &[&str])] = &[
            ("hunter2", &["hunter2"]),
            ("ada:pa55word1\n  bob:hunter22\n", &["ada:pa55word1", "bob:hunter22"]),
            ("ab1\ncd2\nef3", &["ab1\ncd2", "cd2\nef3"]),
            (
                "{\n  \"key\": \"value\"\n}",
                &["{\n\"key\": \"value\"", "\"key\": \"value\"", "\"key\": \"value\"\n}"],
            ),
            ("ab", &[]),
            ("{\n}\n", &[]),
        ];
        for (text, expected) in table {
            let mut found = lines(text);
            found.dedup();
            assert_eq!(found, *expected, "{text}");
        }
    }
}
