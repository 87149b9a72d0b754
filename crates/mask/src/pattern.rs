//! Turns a secret into patterns: sequences of words, joined by [`GAP`].

use std::collections::BTreeSet;

use crate::gap::MAX_GAP_BYTES;
use crate::parts::{self, MIN_SECRET_BYTES, MIN_WORD_BYTES};
use crate::trie::GAP;
use crate::unescape::Unescaped;

/// The maximum number of words per pattern. Longer secrets are split.
const MAX_WORDS: usize = 16;

/// How long a letter or a digit can get, in three layers of base64.
pub(crate) const MAX_LETTER_BYTES: usize = 3;
/// How long any other byte can get, such as a quote in five layers of JSON.
const MAX_SIGN_BYTES: usize = 32;

/// The patterns of every part of `text`, with and without what looks like an escape.
pub(crate) fn patterns(text: &str) -> BTreeSet<Vec<u8>> {
    let mut all = BTreeSet::new();
    for part in parts::of(text) {
        all.extend(split(part.as_bytes()));
        let forms = unescaped_forms(&part);
        all.extend(forms.iter().flat_map(|form| split(form)));
        // So little is left of a secret of escapes that it would count only as a value.
        if part.len() >= MIN_WORD_BYTES && forms.iter().any(|form| form.len() < MIN_SECRET_BYTES) {
            let once = quoted(&part);
            all.extend([quoted(&once), once].iter().flat_map(|form| split(form.as_bytes())));
        }
    }
    all
}

/// What a line can hold of a wrapped phrase in `text`: one or two of its words.
pub(crate) fn fragments(text: &str) -> BTreeSet<Vec<u8>> {
    let mut all = BTreeSet::new();
    for phrase in parts::phrases(text) {
        for form in unescaped_forms(&phrase).into_iter().chain([phrase.into_bytes()]) {
            let words = words(&form);
            let has_letters = |word: &&[u8]| word.iter().any(|byte| !byte.is_ascii_punctuation());
            all.extend(
                words.windows(2).filter(|pair| pair.iter().all(has_letters)).map(|pair| pair.join(&GAP)),
            );
            let is_long = |word: &&[u8]| word.len() >= MIN_WORD_BYTES;
            all.extend(words.into_iter().filter(is_long).filter(has_letters).map(<[u8]>::to_vec));
        }
    }
    all
}

/// The text as it stands in a JSON string.
pub(crate) fn quoted(text: &str) -> String {
    let json = serde_json::Value::from(text).to_string();
    json[1..json.len() - 1].to_owned()
}

fn words(text: &[u8]) -> Vec<&[u8]> {
    text.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty()).collect()
}

/// What unescaping leaves of `part`, also if its first or last characters form an escape with their neighbours.
fn unescaped_forms(part: &str) -> Vec<Vec<u8>> {
    // Any other text is found before it is unescaped.
    if part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte)) {
        return Vec::new();
    }
    let mut forms = Vec::new();
    let continues_escape = part.starts_with(|first: char| first.is_ascii_alphanumeric());
    let starts_escape = part.bytes().rev().take(3).any(|byte| matches!(byte, b'\\' | b'%'));
    for before in if continues_escape { &["", "\\", "%"][..] } else { &[""] } {
        for after in if starts_escape { &["", "00", "n"][..] } else { &[""] } {
            let Some(text) = Unescaped::of([before, part, after].concat().as_bytes()) else { continue };
            let starts_inside = |at: &usize| text.source_offset(*at) >= before.len();
            let ends_inside = |at: &usize| text.source_offset(*at) <= before.len() + part.len();
            let own =
                (0..text.bytes.len()).find(starts_inside).zip((0..=text.bytes.len()).rfind(ends_inside));
            let own = own.and_then(|(start, end)| text.bytes.get(start..end));
            let is_whole = before.is_empty() && after.is_empty();
            forms.extend(own.filter(|own| is_whole || own.len() >= MIN_SECRET_BYTES).map(<[u8]>::to_vec));
        }
    }
    forms
}

/// Splits `text` into patterns, each of which starts with the last word of the one before it. A short rest joins that one.
fn split(text: &[u8]) -> Vec<Vec<u8>> {
    let words = words(text);
    let is_short = |words: &[&[u8]]| words.iter().map(|word| word.len()).sum::<usize>() < MIN_SECRET_BYTES;
    let mut all = Vec::new();
    let mut rest = &words[..];
    while rest.len() > MAX_WORDS && !is_short(&rest[MAX_WORDS..]) {
        all.push(rest[..MAX_WORDS].join(&GAP));
        rest = &rest[MAX_WORDS - 1..];
    }
    all.extend((!rest.is_empty()).then(|| rest.join(&GAP)));
    all
}

/// The maximum length of a match in an unescaped text, including its gaps.
pub(crate) fn longest_match(pattern: &[u8]) -> usize {
    pattern.len() + memchr::memchr_iter(GAP, pattern).count() * (MAX_GAP_BYTES - 1)
}

/// The maximum length of a match before its text is decoded.
pub(crate) fn longest_source(pattern: &[u8]) -> usize {
    let length = |byte: &u8| match *byte {
        GAP => MAX_GAP_BYTES,
        _ if byte.is_ascii_alphanumeric() => MAX_LETTER_BYTES,
        _ => MAX_SIGN_BYTES,
    };
    pattern.iter().map(length).sum()
}
