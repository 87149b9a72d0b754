//! Searches a text for any number of secrets at once.

use std::collections::BTreeSet;
use std::ops::Range;

use aho_corasick::AhoCorasick;

use crate::Json;

/// Up to this many texts are searched one by one, which is faster than building an automaton.
const FEW: usize = 16;
/// The automaton holds only so many bytes of each text, because a secret can have megabytes.
const PREFIX_BYTES: usize = 32;

#[derive(Debug, Default)]
pub(crate) struct Finder {
    texts: Vec<String>,
    prefixes: Option<AhoCorasick>,
}

impl Finder {
    /// Finds each secret also as it is escaped inside JSON.
    pub(crate) fn new<'s>(secrets: impl IntoIterator<Item = &'s String>) -> Self {
        let spellings = |text: &String| {
            let quoted = Json::Text(text.clone()).to_string();
            let escaped = &quoted[1..quoted.len() - 1];
            let by_terraform =
                escaped.replace('&', r"\u0026").replace('<', r"\u003c").replace('>', r"\u003e");
            [text.clone(), escaped.to_owned(), by_terraform]
        };
        let texts = Vec::from_iter(secrets.into_iter().flat_map(spellings).collect::<BTreeSet<_>>());
        let prefixes = texts.iter().map(|text| &text.as_bytes()[..text.len().min(PREFIX_BYTES)]);
        let prefixes = (texts.len() > FEW).then(|| AhoCorasick::new(prefixes).ok()).flatten();
        Self { texts, prefixes }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.texts.is_empty()
    }

    /// The matches, which may overlap.
    pub(crate) fn matches(&self, text: &str) -> Vec<Range<usize>> {
        let Some(prefixes) = &self.prefixes else {
            let found = self.texts.iter().flat_map(|secret| text.match_indices(secret));
            return found.map(|(start, secret)| start..start + secret.len()).collect();
        };
        let whole = |found: aho_corasick::Match| {
            let (start, secret) = (found.start(), self.texts[found.pattern().as_usize()].as_bytes());
            text.as_bytes()[start..].starts_with(secret).then_some(start..start + secret.len())
        };
        prefixes.find_overlapping_iter(text).filter_map(whole).collect()
    }
}
