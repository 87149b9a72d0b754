//! Masks the copies of secrets that Terraform leaves unmarked.

use std::cell::RefCell;
use std::collections::HashMap;
use std::ops::Range;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use text::word;

use crate::masked::STARS;
use crate::{Json, document};

/// Returns the ranges of a text that hold secrets. They may overlap.
pub type Find<'f> = &'f dyn Fn(&str) -> Vec<Range<usize>>;

/// Replaces secrets with masks, as a [`MaskedPlan`](crate::MaskedPlan) has them. Equal secrets get equal masks.
#[derive(Default)]
pub(crate) struct Secrets<'s> {
    /// `None` if there are no secrets.
    find: Option<Find<'s>>,
    numbers: RefCell<HashMap<String, usize>>,
}

impl<'s> Secrets<'s> {
    pub(crate) fn new(find: Option<Find<'s>>) -> Self {
        Self { find, numbers: RefCell::default() }
    }

    /// Masks each secret in a string or a number, also inside base64. `None` if it has none.
    pub(crate) fn hidden(&self, text: &str) -> Option<String> {
        let find = self.find?;
        let decoded = document::decoded_bytes(text).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        match decoded.and_then(|plain| self.replaced(&plain, find(&plain))) {
            Some(plain) if document::decoded(text).is_some() => Some(BASE64_STANDARD.encode(plain)),
            Some(_) => Some(self.mask(text)),
            None => self.replaced(text, find(text)),
        }
    }

    pub(crate) fn hide(&self, text: &str) -> String {
        self.hidden(text).unwrap_or_else(|| text.to_owned())
    }

    /// A name is never masked, but the key of a map can be a generated secret.
    pub(crate) fn hide_key(&self, key: &str) -> String {
        let find = self.find.filter(|_| !word::is_attribute_name(key.as_bytes()));
        let mut ranges = find.map(|find| find(key)).unwrap_or_default();
        ranges.retain(|range| !word::is_ordinary(&key.as_bytes()[range.clone()]));
        self.replaced(key, ranges).unwrap_or_else(|| key.to_owned())
    }

    /// Masks the strings and keys of a value.
    pub(crate) fn hide_in(&self, value: &mut Json) {
        match value {
            Json::Text(text) => *text = self.hide(text),
            Json::List(items) => items.iter_mut().for_each(|item| self.hide_in(item)),
            Json::Object(members) => {
                members.values_mut().for_each(|member| self.hide_in(member));
                let hide = |(key, member): (String, Json)| (self.hide_key(&key), member);
                *members = std::mem::take(members).into_iter().map(hide).collect();
            }
            _ => {}
        }
    }

    /// The leading zero tells the number from those of a masked plan.
    fn mask(&self, secret: &str) -> String {
        let mut numbers = self.numbers.borrow_mut();
        let next = numbers.len() + 1;
        format!("{STARS}(0{})", numbers.entry(secret.to_owned()).or_insert(next))
    }

    fn replaced(&self, text: &str, mut matches: Vec<Range<usize>>) -> Option<String> {
        matches.sort_unstable_by_key(|range| range.start);
        // Overlapping and adjacent secrets get one mask, and leave no fragment.
        let mut merged: Vec<Range<usize>> = Vec::new();
        for Range { start, end } in matches {
            let (start, end) = (text.floor_char_boundary(start), text.ceil_char_boundary(end));
            match merged.last_mut().filter(|last| last.end >= start) {
                Some(last) => last.end = last.end.max(end),
                None => merged.push(start..end),
            }
        }
        let (mut shown, mut end) = (String::new(), None);
        for range in merged {
            shown += &text[end.replace(range.end).unwrap_or(0)..range.start];
            shown += &self.mask(&text[range]);
        }
        Some(shown + &text[end?..])
    }
}
