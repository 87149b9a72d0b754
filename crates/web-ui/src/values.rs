//! Prepares diffs and values for display. Nothing is truncated.

use review::edits::Row;
use review::{Json, LineKind, printable};
use serde_json::value::RawValue;

/// The HTML element of a diff line, and its class.
pub(crate) const fn element(row: &Row) -> (&'static str, &'static str) {
    match row.line.kind {
        LineKind::Removed => ("del", "line"),
        LineKind::Added => ("ins", "line"),
        LineKind::Changed => ("div", "line changed"),
        LineKind::Unchanged | LineKind::Folded => ("div", "line same"),
    }
}

/// The indentation and the symbol of a diff line.
pub(crate) fn gutter(row: &Row) -> String {
    format!("{}{} ", "  ".repeat(row.line.depth), row.line.kind.mark())
}

/// The text of a diff line before, in and after its emphasis.
pub(crate) fn parts(row: &Row) -> (String, String, String) {
    row.line.parts().into()
}

/// The value of a state output as indented JSON, without the HTML escapes that terraform writes.
pub(crate) fn output(value: &RawValue) -> String {
    format!("{:#}", Json::of(value)).lines().map(printable).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_is_unescaped_and_preserves_precision() {
        let raw = r#"{ "url":   "a?b\u0026c\u003cd", "n": 12345678901234567890123 }"#;
        let shown = output(serde_json::from_str(raw).unwrap());
        assert_eq!(shown, "{\n  \"n\": 12345678901234567890123,\n  \"url\": \"a?b&c<d\"\n}");
    }
}
