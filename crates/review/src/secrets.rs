//! Hides the copies of sensitive values that providers leave in unmarked attributes.

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use crate::finder::Finder;
use crate::marked::Marked;
use crate::seen::SENSITIVE;
use crate::sensitive::SIDES;
use crate::{Json, document};

/// Shorter secrets would match unrelated values of their own resource by chance.
pub(crate) const MIN_OWN_LEN: usize = 4;
/// The same for other resources, and for the parts of a document.
pub(crate) const MIN_SHARED_LEN: usize = 6;

/// The secrets to hide in one resource.
#[derive(Default)]
pub(crate) struct Secrets<'s> {
    /// Those of the whole plan or state.
    shared: Option<&'s Finder>,
    own: Finder,
    /// The values in its sensitive documents. Most are harmless, so they are hidden only in its other documents.
    parts: Finder,
}

impl<'s> Secrets<'s> {
    /// The secrets of a `change` object with complete marks.
    pub(crate) fn of(change: &Json, shared: &'s Finder) -> Self {
        let mut marked = Marked::default();
        for (value, marks) in SIDES {
            marked.add(change.member(value), change.member(marks));
        }
        let finder =
            |texts: &BTreeSet<String>, min| Finder::new(texts.iter().filter(|text| text.len() >= min));
        Self {
            shared: Some(shared),
            own: finder(&marked.whole, MIN_OWN_LEN),
            parts: finder(&marked.parts, MIN_SHARED_LEN),
        }
    }

    pub(crate) fn are_in(&self, text: &str) -> bool {
        self.hidden(text).is_some()
    }

    /// Replaces each secret with a placeholder, also inside base64.
    pub(crate) fn hide(&self, text: &str) -> String {
        self.hidden(text).unwrap_or_else(|| text.to_owned())
    }

    /// `None` if the text has no secret.
    fn hidden(&self, text: &str) -> Option<String> {
        if self.own.is_empty() && self.shared.is_none_or(Finder::is_empty) {
            return None;
        }
        let Some(plain) =
            document::decoded_bytes(text).map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
        else {
            return self.replaced(text);
        };
        match self.replaced(&plain) {
            Some(plain) if document::decoded(text).is_some() => Some(BASE64_STANDARD.encode(plain)),
            Some(_) => Some(SENSITIVE.to_owned()),
            None => self.replaced(text),
        }
    }

    fn replaced(&self, text: &str) -> Option<String> {
        let parts = Some(&self.parts).filter(|parts| !parts.is_empty() && document::is_document(text));
        let finders = [self.shared, Some(&self.own), parts].into_iter().flatten();
        let mut matches: Vec<_> = finders.flat_map(|finder| finder.matches(text)).collect();
        matches.sort_unstable_by_key(|range| range.start);
        // Overlapping and adjacent secrets get one placeholder, and leave no fragment.
        let (mut shown, mut end) = (String::new(), None);
        for range in matches {
            if end.is_none_or(|end| end < range.start) {
                shown.extend([&text[end.unwrap_or(0)..range.start], SENSITIVE]);
            }
            end = end.max(Some(range.end));
        }
        Some(shown + &text[end?..])
    }
}
