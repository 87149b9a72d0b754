//! Prepares the values of a plan or a state for display. Nothing is truncated.

use review::group::{Group, Variant};
use review::{Diff, Json, Line, LineKind, Section, Seen, ValueChange, Values};
use serde_json::value::RawValue;
use wire::ChangeReview;

/// The changed values of a resource or an output.
pub(crate) struct ValueRows {
    pub(crate) rows: Vec<ValueRow>,
    /// Whether any row has an old value.
    pub(crate) has_before: bool,
}

/// One changed value.
pub(crate) struct ValueRow {
    pub(crate) path: String,
    pub(crate) body: Body,
    pub(crate) forces_replacement: bool,
    pub(crate) note: Option<&'static str>,
    /// In a group of plans: the workspaces that have this value.
    pub(crate) scope: Option<String>,
}

/// Short values are shown side by side, and long ones as a diff.
pub(crate) enum Body {
    Cells { before: Cell, after: Cell },
    Diff(Vec<Section>),
}

/// A short value.
pub(crate) struct Cell {
    pub(crate) text: String,
    /// The text describes the value instead of showing it.
    pub(crate) is_remark: bool,
}

impl ValueRows {
    pub(crate) fn of(Values { changes, .. }: Values) -> Self {
        let has_before = changes.iter().any(|change| change.before != Seen::Unset);
        Self { rows: changes.iter().map(ValueRow::of).collect(), has_before }
    }

    pub(crate) fn of_group(change: &ChangeReview, group: &Group, values: &[Variant]) -> Self {
        let row =
            |value: &Variant| ValueRow { scope: change.scope(group, value), ..ValueRow::of(&value.change) };
        Self {
            rows: values.iter().map(row).collect(),
            has_before: values.iter().any(|value| value.change.before != Seen::Unset),
        }
    }

    /// Whether the table has a column for each side.
    pub(crate) fn has_columns(&self) -> bool {
        self.has_before && self.rows.iter().any(|row| matches!(row.body, Body::Cells { .. }))
    }
}

impl ValueRow {
    fn of(change: &ValueChange) -> Self {
        let (body, note) = match Diff::of(&change.before, &change.after) {
            Some(diff) => {
                (Body::Diff(diff.sections), diff.only_formatting.then_some("only formatting changes"))
            }
            None => (
                Body::Cells { before: Cell::of(&change.before), after: Cell::of(&change.after) },
                change.only_sensitivity.then_some("only sensitivity changes"),
            ),
        };
        Self {
            path: visible(&change.path),
            body,
            forces_replacement: change.forces_replacement,
            note,
            scope: None,
        }
    }
}

impl Cell {
    fn of(seen: &Seen) -> Self {
        let remark = |text: &str| Self { text: text.to_owned(), is_remark: true };
        match seen {
            Seen::Unset => remark("not set"),
            Seen::Sensitive => remark("sensitive"),
            Seen::Unknown => remark("known after apply"),
            Seen::Known(value) => Self { text: visible(&value.to_string()), is_remark: false },
        }
    }
}

/// The HTML element of a diff line, and its class.
pub(crate) const fn element(line: &Line) -> (&'static str, &'static str) {
    match line.kind {
        LineKind::Unchanged => ("span", "same"),
        LineKind::Removed => ("del", ""),
        LineKind::Added => ("ins", ""),
    }
}

/// The text of a diff line before, in and after its emphasis.
pub(crate) fn parts(Line { text, emphasis, .. }: &Line) -> (String, String, String) {
    (visible(&text[..emphasis.start]), visible(&text[emphasis.clone()]), visible(&text[emphasis.end..]))
}

/// The value of a state output as indented JSON, without the HTML escapes that terraform writes.
pub(crate) fn output(value: &RawValue) -> String {
    format!("{:#}", Json::of(value)).lines().map(visible).collect::<Vec<_>>().join("\n")
}

/// Escapes control and zero-width characters. Dropping them would make different values look the same.
fn visible(text: &str) -> String {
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
        assert_eq!(visible("a\r\u{1b}[31m\u{200b}\tü"), "a\\r\\u{1b}[31m\\u{200b}\tü");
    }

    #[test]
    fn output_is_unescaped_and_preserves_precision() {
        let raw = r#"{ "url":   "a?b\u0026c\u003cd", "n": 12345678901234567890123 }"#;
        let shown = output(serde_json::from_str(raw).unwrap());
        assert_eq!(shown, "{\n  \"n\": 12345678901234567890123,\n  \"url\": \"a?b&c<d\"\n}");
    }
}
