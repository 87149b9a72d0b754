//! Searches a text for any number of secrets at once.

use std::collections::BTreeSet;
use std::ops::Range;

use aho_corasick::AhoCorasick;

use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use text::word;

use crate::Json;

/// Up to this many texts are searched one by one, which is faster than building an automaton.
const FEW: usize = 16;
/// The automaton holds only so many bytes of each text, because a secret can have megabytes.
const PREFIX_BYTES: usize = 32;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Spelling {
    Plain,
    /// An ordinary word or its base64, which counts only as a value of its own.
    Word,
    /// Letters inside base64.
    Encoded,
}

#[derive(Debug, Default)]
pub(crate) struct Finder {
    texts: Vec<(String, Spelling)>,
    prefixes: Option<AhoCorasick>,
}

impl Finder {
    /// Finds each secret also as it is escaped inside JSON or a URL, and inside base64.
    pub(crate) fn new<'s>(secrets: impl IntoIterator<Item = &'s String>) -> Self {
        let spellings = |text: &String| {
            if word::is_ordinary(text.as_bytes()) {
                return vec![(text.clone(), Spelling::Word), (BASE64_STANDARD.encode(text), Spelling::Word)];
            }
            let quoted = Json::Text(text.clone()).to_string();
            let escaped = &quoted[1..quoted.len() - 1];
            let by_terraform =
                escaped.replace('&', r"\u0026").replace('<', r"\u003c").replace('>', r"\u003e");
            let plain = [text.clone(), escaped.to_owned(), by_terraform, url_encoded(text)]
                .map(|text| (text, Spelling::Plain));
            plain
                .into_iter()
                .chain(encodings(text).into_iter().map(|text| (text, Spelling::Encoded)))
                .collect()
        };
        let texts = Vec::from_iter(secrets.into_iter().flat_map(spellings).collect::<BTreeSet<_>>());
        let prefixes = texts.iter().map(|(text, _)| &text.as_bytes()[..text.len().min(PREFIX_BYTES)]);
        let prefixes = (texts.len() > FEW).then(|| AhoCorasick::new(prefixes).ok()).flatten();
        Self { texts, prefixes }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.texts.is_empty()
    }

    /// The matches, which may overlap. A match in base64 covers the whole encoded word.
    pub(crate) fn matches(&self, text: &str) -> Vec<Range<usize>> {
        let range = |start: usize, (secret, spelling): &(String, Spelling)| {
            let end = start + secret.len();
            if *spelling != Spelling::Encoded {
                return Some(start..end)
                    .filter(|range| *spelling == Spelling::Plain || word::is_value(text.as_bytes(), range));
            }
            let is_letter = |char: char| char.is_ascii_alphanumeric() || matches!(char, '+' | '/');
            let rest = text[end..].trim_start_matches(is_letter).trim_start_matches('=');
            Some(text[..start].trim_end_matches(is_letter).len()..text.len() - rest.len())
        };
        let Some(prefixes) = &self.prefixes else {
            let found = self
                .texts
                .iter()
                .flat_map(|one| text.match_indices(&one.0).filter_map(|(start, _)| range(start, one)));
            return found.collect();
        };
        let whole = |found: aho_corasick::Match| {
            let (start, one) = (found.start(), &self.texts[found.pattern().as_usize()]);
            text.as_bytes()[start..].starts_with(one.0.as_bytes()).then(|| range(start, one))?
        };
        prefixes.find_overlapping_iter(text).filter_map(whole).collect()
    }
}

/// As Terraform's `urlencode` writes it.
fn url_encoded(secret: &str) -> String {
    const ESCAPED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~').remove(b' ');
    utf8_percent_encode(secret, ESCAPED).to_string().replace(' ', "+")
}

/// The letters of base64 that depend only on the secret, at each of its three possible offsets.
fn encodings(secret: &str) -> Vec<String> {
    let at = |offset: usize| {
        let letters = BASE64_STANDARD_NO_PAD.encode(" ".repeat(offset) + secret);
        letters[(offset * 8).div_ceil(6)..(offset + secret.len()) * 8 / 6].to_owned()
    };
    (0..3).map(at).collect()
}
