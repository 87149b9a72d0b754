//! Formats runtime values for `print` and error messages.

use super::{Peeked, Value};
use crate::data::show::{
    MAX_DEPTH, MAX_EXCERPT, MAX_LENGTH, NOTATION, Separator, excerpt_of, full, show_float, write_data,
    write_fmt, write_key, write_str,
};
use crate::stack;

/// The maximum number of elements formatted per collection. Each takes at least a character and a separator.
const MAX_ITEMS: usize = MAX_LENGTH / 2;

/// The separator that `print` uses (`[1 2]`), per Sentinel's loop documentation and published logs. Neither shows a map
/// with several entries, so maps use commas for readability.
const PRINTED: Separator = Separator(" ");

/// Formats a value for `print`. Strings are quoted only inside collections.
pub(crate) fn show(value: &Value) -> String {
    show_with(value, PRINTED)
}

fn show_with(value: &Value, between: Separator) -> String {
    match value {
        Value::Str(s) => s.to_text().into_owned(),
        other => {
            let mut out = String::new();
            stack::maybe_grow(|| write_value(&mut out, other, 0, between));
            out
        }
    }
}

/// Formats and truncates a value for an error message.
pub(crate) fn excerpt(value: &Value) -> String {
    match value {
        // Decode extra bytes, so that the last character is complete and truncation is detected.
        Value::Str(text) => excerpt_of(&text.to_text_within(MAX_EXCERPT + 4)),
        other => excerpt_of(&show_with(other, NOTATION)),
    }
}

fn write_value(out: &mut String, value: &Value, depth: usize, between: Separator) {
    if full(out) {
        return;
    }
    match value {
        Value::Undefined(_) => out.push_str("undefined"),
        Value::Null => out.push_str("null"),
        Value::Bool(b) => write_fmt(out, b),
        Value::Int(i) => write_fmt(out, i),
        Value::Float(f) => out.push_str(&show_float(*f)),
        Value::Str(s) => write_str(out, s),
        Value::List(_) | Value::Map(_) if depth >= MAX_DEPTH => out.push_str("..."),
        Value::List(list) => {
            out.push('[');
            for (at, item) in list.peek(MAX_ITEMS).iter().enumerate() {
                if out.len() >= MAX_LENGTH {
                    full(out);
                    break;
                }
                if at > 0 {
                    out.push_str(between.0);
                }
                write_peeked(out, item, depth + 1, between);
            }
            out.push(']');
        }
        Value::Map(map) => {
            out.push('{');
            for (at, (key, item)) in map.peek(MAX_ITEMS).iter().enumerate() {
                if out.len() >= MAX_LENGTH {
                    full(out);
                    break;
                }
                if at > 0 {
                    out.push_str(", ");
                }
                write_key(out, key);
                out.push_str(": ");
                write_peeked(out, item, depth + 1, between);
            }
            out.push('}');
        }
        Value::Func(_) | Value::Builtin(_) | Value::Native(_) => out.push_str("<func>"),
        Value::Rule(_) => out.push_str("<rule>"),
    }
}

fn write_peeked(out: &mut String, seen: &Peeked, depth: usize, between: Separator) {
    match seen {
        Peeked::Value(value) => write_value(out, value, depth, between),
        Peeked::Data(data) => write_data(out, data, depth, between),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::show::TRUNCATION_MARKER;

    #[test]
    fn truncated_excerpt_ends_with_marker() {
        for character in ["a", "é", "€", "🙂"] {
            for before in 0..8 {
                let text = "x".repeat(before) + &character.repeat(MAX_EXCERPT);
                let excerpt = excerpt(&Value::Str(text.as_str().into()));
                let cut = excerpt.strip_suffix(TRUNCATION_MARKER);
                assert!(cut.map_or(text == excerpt, |cut| text.starts_with(cut)), "{excerpt}");
            }
        }
    }

    #[test]
    fn oversized_string_is_omitted_entirely() {
        let text: Value = Value::Str("a".repeat(MAX_LENGTH).as_str().into());
        assert_eq!(show(&Value::list(vec![Value::Str("b".into()), text, Value::Int(1)])), "[\"b\" ... 1]");
    }
}
