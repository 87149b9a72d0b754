//! One line of a diff. Pages and terminals show the same lines.

use std::ops::Range;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Stands between the old and the new value of a line.
pub(crate) const ARROW: &str = " -> ";

/// A line of a diff. It belongs to the nearest earlier line with a smaller depth.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "DiffLine")]
pub struct Line {
    /// What happens to the line.
    pub kind: LineKind,
    /// The nesting level, from 0.
    pub depth: usize,
    /// An attribute with its value, the heading of a block or a document, or a line of a text. May contain control
    /// characters.
    pub text: String,
    /// The byte range of `text` that differs from the other side.
    #[serde(default, skip_serializing_if = "Range::is_empty")]
    pub emphasis: Range<usize>,
    /// A remark, such as `forces replacement`. For folded lines, what they are.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub note: String,
    /// In `name = old -> new`, the byte at which the old value starts. The emphasis is the new one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_value_at: Option<usize>,
    /// Whether its change forces a replacement.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub forces_replacement: bool,
    /// Whether only the provider sets its value, which merely becomes unknown.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_computed: bool,
}

/// The kind of a diff line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "DiffLineKind")]
pub enum LineKind {
    /// Only in the old value.
    Removed,
    /// Only in the new value.
    Added,
    /// Changes, or contains lines that change.
    Changed,
    /// Unchanged, and shown as context.
    Unchanged,
    /// Unchanged lines that are shown on request, separated by line feeds.
    Folded,
}

impl LineKind {
    /// The symbol in front of the line.
    #[must_use]
    pub const fn mark(self) -> &'static str {
        match self {
            Self::Removed => "-",
            Self::Added => "+",
            Self::Changed => "~",
            Self::Unchanged | Self::Folded => " ",
        }
    }

    /// Whether the line is part of the change, rather than its context.
    #[must_use]
    pub const fn is_change(self) -> bool {
        !matches!(self, Self::Unchanged | Self::Folded)
    }

    pub(crate) const fn of_sides(has_before: bool, has_after: bool) -> Self {
        match (has_before, has_after) {
            (true, false) => Self::Removed,
            (false, true) => Self::Added,
            _ => Self::Changed,
        }
    }
}

impl Line {
    pub(crate) const fn new(kind: LineKind, depth: usize, text: String) -> Self {
        Self {
            kind,
            depth,
            text,
            emphasis: 0..0,
            note: String::new(),
            old_value_at: None,
            forces_replacement: false,
            is_computed: false,
        }
    }

    /// The printable text before, in and after the emphasis.
    #[must_use]
    pub fn parts(&self) -> [String; 3] {
        let Self { text, emphasis, .. } = self;
        match (text.get(..emphasis.start), text.get(emphasis.clone()), text.get(emphasis.end..)) {
            (Some(head), Some(changed), Some(tail)) => [head, changed, tail].map(printable),
            _ => [printable(text), String::new(), String::new()],
        }
    }

    /// Divides `name = old -> new` into a removed line and an added one.
    pub(crate) fn sides(&self) -> Option<[Self; 2]> {
        let name = self.text.get(..self.old_value_at?)?;
        let (old, new) = self.text.split_at_checked(self.emphasis.start)?;
        let removed = Self::new(LineKind::Removed, self.depth, old.strip_suffix(ARROW)?.to_owned());
        let added = Self::new(LineKind::Added, self.depth, format!("{name}{new}"));
        Some([removed, Self { note: self.note.clone(), ..added }])
    }

    /// The printable lines of a fold.
    pub fn folded(&self) -> impl Iterator<Item = String> {
        self.text.split('\n').map(printable)
    }
}

/// Escapes control and zero-width characters. Dropping them would make different values look the same.
#[must_use]
pub fn printable(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for char in text.chars() {
        let has_no_width = matches!(
            char,
            '\u{ad}' | '\u{200b}'..='\u{200d}' | '\u{2028}' | '\u{2029}' | '\u{2060}' | '\u{feff}'
        );
        if char != '\t' && (text::is_control_or_bidi(char) || has_no_width) {
            shown.extend(char.escape_default());
        } else {
            shown.push(char);
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invisible_characters_are_escaped() {
        assert_eq!(printable("a\r\u{1b}[31m\u{200b}\tü"), "a\\r\\u{1b}[31m\\u{200b}\tü");
    }
}
