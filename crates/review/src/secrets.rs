//! Masks the copies of secrets that Terraform leaves unmarked.

use std::cell::RefCell;
use std::collections::HashMap;
use std::ops::Range;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use text::word;

use crate::masked::{BOUNDARY, MASKED_NUMBER, STARS};
use crate::{Json, document};

/// Returns the ranges of a text that hold secrets. They may overlap.
pub type Find<'f> = &'f dyn Fn(&str) -> Vec<Range<usize>>;

/// Replaces secrets with masks, as a [`MaskedPlan`](crate::MaskedPlan) has them. Equal secrets get equal masks.
#[derive(Clone, Copy, Default)]
pub(crate) struct Secrets<'s>(Option<(Find<'s>, &'s Numbers)>);

/// Numbers the distinct secrets of a plan or a state.
#[derive(Debug, Default)]
pub(crate) struct Numbers(RefCell<HashMap<String, usize>>);

impl<'s> Secrets<'s> {
    pub(crate) const fn new(find: Find<'s>, numbers: &'s Numbers) -> Self {
        Self(Some((find, numbers)))
    }

    /// Masks each secret in a string or a number, also inside base64. `None` if it has none.
    pub(crate) fn hidden(&self, text: &str) -> Option<String> {
        let (find, _) = self.0?;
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
        let finding = self.0.filter(|_| !word::is_attribute_name(key.as_bytes()));
        let mut ranges = finding.map(|(find, _)| find(key)).unwrap_or_default();
        ranges.retain(|range| !word::is_ordinary(&key.as_bytes()[range.clone()]));
        self.replaced(key, ranges).unwrap_or_else(|| key.to_owned())
    }

    /// Masks the strings, numbers and keys of a value.
    pub(crate) fn hide_in(&self, value: &mut Json) {
        match value {
            Json::Text(text) => *text = self.hide(text),
            // The leading zero is as in a mask.
            Json::Number(digits) if self.hidden(digits).is_some() => {
                *value = Json::Text(format!("{MASKED_NUMBER}0{})", self.number(digits)));
            }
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
        format!("{STARS}(0{})", self.number(secret))
    }

    fn number(&self, secret: &str) -> usize {
        self.0.map_or(0, |(_, numbers)| {
            let mut numbers = numbers.0.borrow_mut();
            let next = numbers.len() + 1;
            *numbers.entry(secret.to_owned()).or_insert(next)
        })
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
            shown.extend(shown.ends_with('*').then_some(BOUNDARY));
            shown += &self.mask(&text[range]);
        }
        Some(shown + &text[end?..])
    }
}
