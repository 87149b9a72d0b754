//! The forms in which Terraform may print a value.

use std::collections::BTreeSet;
use std::ops::Range;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};
use serde_json::Value;

use super::credentials::{leaves, public_lines};

/// The minimum length of a value or line that is masked wherever it occurs, excluding whitespace.
pub(super) const MIN_SECRET_BYTES: usize = 6;

/// The minimum length of a value that is masked as a word in other text.
pub(super) const MIN_WORD_BYTES: usize = 4;

/// Masking these would only give them away.
const KEYWORDS: [&str; 5] = ["true", "false", "null", "{}", "[]"];

/// The maximum number of lines that are joined into one part. The whole value covers longer runs of generic lines.
const MAX_JOINED_LINES: usize = 16;

/// The minimum number of alphanumeric characters for a line to be matched alone. Lines such as `}` and `---` are too
/// common.
const MIN_ALPHANUMERIC_CHARS: usize = 4;

/// The characters that `urlencode` escapes.
const URL_ESCAPE_SET: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// Returns the raw, JSON-quoted, HCL-quoted, base64 and URL-encoded forms of `text`. Also includes its lines and, for
/// JSON, its leaves, because Terraform prints those separately. Public ones are left out.
pub(super) fn spellings(text: &str) -> BTreeSet<String> {
    let mut texts = vec![text.to_owned()];
    if let Ok(value @ (Value::Array(_) | Value::Object(_))) = serde_json::from_str(text) {
        leaves(&value, &mut texts);
    }
    let mut all = BTreeSet::new();
    let is_short =
        |text: &&String| (1..MIN_SECRET_BYTES).contains(&length(text)) && !KEYWORDS.contains(&text.trim());
    // The encodings of a short value would match too much.
    all.extend(texts.iter().filter(is_short).flat_map(|text| quoted(text.trim())));
    for text in texts.iter().filter(|text| length(text) >= MIN_SECRET_BYTES) {
        let public = public_lines(text);
        let secret = parts(text).into_iter().filter(|part| !part.lines().all(|line| public.contains(line)));
        all.extend(BTreeSet::from_iter(secret).iter().flat_map(|part| quoted(part)));
        all.extend(quoted(text.trim()));
        all.extend(encoded(text));
    }
    all
}

/// Counts the non-whitespace bytes in `text`.
fn length(text: &str) -> usize {
    text.split_ascii_whitespace().map(str::len).sum()
}

/// Splits `text` into lines, joining those that are too generic with their neighbours.
fn parts(text: &str) -> Vec<String> {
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

/// Returns `text` and each of Terraform's quoted forms of it.
fn quoted(text: &str) -> [String; 5] {
    let json = Value::from(text).to_string();
    let json = json[1..json.len() - 1].to_owned();
    // Go's JSON encoder, which plans use, also escapes these characters.
    let go = json
        .replace('<', "\\u003c")
        .replace('>', "\\u003e")
        .replace('&', "\\u0026")
        .replace('\u{2028}', "\\u2028")
        .replace('\u{2029}', "\\u2029");
    let template = |text: &str| text.replace("${", "$${").replace("%{", "%%{");
    [text.to_owned(), template(&json), template(&go), json, go]
}

/// Returns the `urlencode` and `base64encode` forms of `text`, including as a substring of the encoded input.
fn encoded(text: &str) -> Vec<String> {
    let url = percent_encode(text.as_bytes(), URL_ESCAPE_SET).to_string();
    let mut all = vec![url.replace("%20", "+"), url];
    // Try all three base64 alignments, dropping the edge characters that depend on adjacent bytes.
    for before in 0..3 {
        let bytes = [&[0_u8; 2][..before], text.as_bytes()].concat();
        let letters = BASE64_STANDARD_NO_PAD.encode(&bytes);
        let own = (before * 8).div_ceil(6)..bytes.len() * 8 / 6;
        all.extend(letters.get(own).map(str::to_owned));
    }
    all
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
            let mut found = parts(text);
            found.dedup();
            assert_eq!(found, *expected, "{text}");
        }
    }

    #[test]
    fn matches_base64_at_any_alignment() {
        for before in ["", "a", "ab", "user: "] {
            for after in ["", "z", "zy", "\n"] {
                let letters = BASE64_STANDARD_NO_PAD.encode(format!("{before}hunter2{after}"));
                assert!(encoded("hunter2").iter().any(|own| letters.contains(own)), "{before} {after}");
            }
        }
        assert!(encoded("a b/c~d").contains(&"a+b%2Fc~d".to_owned()));
    }
}
