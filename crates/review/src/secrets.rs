//! Masks the copies of secrets that Terraform leaves unmarked.

use std::cell::RefCell;
use std::collections::HashMap;
use std::ops::Range;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use mask::Mask;
use text::word;

use crate::masked::{BOUNDARY, MASKED_NUMBER, STARS};
use crate::{Json, document};

/// Replaces secrets with masks, as a [`MaskedPlan`](crate::MaskedPlan) has them. Equal secrets get equal masks.
#[derive(Clone, Copy, Default)]
pub(crate) struct Secrets<'s>(Option<(&'s Mask, &'s Numbers)>);

/// Numbers the distinct secrets of a plan or a state.
#[derive(Debug, Default)]
pub(crate) struct Numbers(RefCell<HashMap<String, usize>>);

impl<'s> Secrets<'s> {
    pub(crate) fn new(mask: Option<&'s Mask>, numbers: &'s Numbers) -> Self {
        Self(mask.map(|mask| (mask, numbers)))
    }

    /// Masks each secret in a string or a number, also inside base64. `None` if it has none.
    pub(crate) fn hidden(&self, text: &str) -> Option<String> {
        let (mask, _) = self.0?;
        let found = mask.find_in_value(text);
        // The earlier masks of a plan interrupt its base64.
        if found.is_empty() && !text.contains(STARS) {
            return None;
        }
        // A secret keeps its mask wherever it moves in the decoded text.
        let decoded = document::decoded_bytes(text).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        match decoded.and_then(|plain| self.replaced(&plain, mask.find_in_value(&plain))) {
            Some(plain) if document::decoded(text).is_some() => Some(BASE64_STANDARD.encode(plain)),
            Some(_) => Some(self.mask(text)),
            None => self.replaced(text, found),
        }
    }

    pub(crate) fn hide(&self, text: &str) -> String {
        self.hidden(text).unwrap_or_else(|| text.to_owned())
    }

    /// A name is never masked, but the key of a map can be a generated secret.
    pub(crate) fn hide_key(&self, key: &str) -> String {
        let finding = self.0.filter(|_| !word::is_attribute_name(key.as_bytes()));
        let mut ranges = finding.map(|(mask, _)| mask.find_in_value(key)).unwrap_or_default();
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

    /// `matches` are in order, and do not touch.
    fn replaced(&self, text: &str, matches: Vec<Range<usize>>) -> Option<String> {
        let mut shown = String::new();
        let mut end = None;
        for range in matches {
            let done = end.unwrap_or(0);
            let start = text.floor_char_boundary(range.start).max(done);
            shown += &text[done..start];
            shown.extend(shown.ends_with('*').then_some(BOUNDARY));
            shown += &self.mask(&text[start..*end.insert(text.ceil_char_boundary(range.end))]);
        }
        Some(shown + &text[end?..])
    }
}
