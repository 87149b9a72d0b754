//! Formats and truncates data for traces and error messages.

use std::fmt::Write;

use super::{Data, Key, Str};
use crate::stack;

/// The maximum output size for one value. A small list that references another list many times can expand to more text
/// than fits in memory.
pub(crate) const MAX_LENGTH: usize = 4 << 20;

/// The maximum length of a value quoted in an error message.
pub(crate) const MAX_EXCERPT: usize = 200;

/// The maximum depth to format. Deeper values, including cycles, appear as `...`.
pub(crate) const MAX_DEPTH: usize = 64;

/// The separator between list elements.
#[derive(Clone, Copy)]
pub(crate) struct Separator(pub(crate) &'static str);

/// The separator in list literals.
pub(crate) const NOTATION: Separator = Separator(", ");

/// Truncates text for an error message.
pub(crate) fn excerpt_of(text: &str) -> String {
    truncate(text, MAX_EXCERPT)
}

/// The truncation marker. Masking uses it to find truncated secrets.
pub(crate) const TRUNCATION_MARKER: &str = " ...";

/// Truncates text after about `max` bytes, appending [`TRUNCATION_MARKER`] if anything was removed.
pub(crate) fn truncate(text: &str, max: usize) -> String {
    match text.char_indices().map(|(at, _)| at).find(|at| *at >= max) {
        Some(at) => format!("{}{TRUNCATION_MARKER}", &text[..at]),
        None => text.to_owned(),
    }
}

/// Formats data as a Sentinel literal.
pub(crate) fn show_data(data: &Data) -> String {
    let mut out = String::new();
    write_data(&mut out, data, 0, NOTATION);
    out
}

/// Whether the output limit is reached. Appends the truncation marker once.
pub(crate) fn full(out: &mut String) -> bool {
    if out.len() < MAX_LENGTH {
        return false;
    }
    if !out.ends_with(TRUNCATION_MARKER) {
        out.push_str(TRUNCATION_MARKER);
    }
    true
}

pub(crate) fn write_data(out: &mut String, data: &Data, depth: usize, between: Separator) {
    if full(out) {
        return;
    }
    match data {
        Data::List(_) | Data::Map(_) if depth >= MAX_DEPTH => out.push_str("..."),
        Data::List(items) => {
            out.push('[');
            for (at, item) in items.iter().enumerate() {
                if out.len() >= MAX_LENGTH {
                    full(out);
                    break;
                }
                if at > 0 {
                    out.push_str(between.0);
                }
                write_data(out, item, depth + 1, between);
            }
            out.push(']');
        }
        Data::Map(map) => {
            out.push('{');
            for (at, (key, item)) in map.entries().iter().enumerate() {
                if out.len() >= MAX_LENGTH {
                    full(out);
                    break;
                }
                if at > 0 {
                    out.push_str(", ");
                }
                write_key(out, key);
                out.push_str(": ");
                write_data(out, item, depth + 1, between);
            }
            out.push('}');
        }
        Data::Undefined => out.push_str("undefined"),
        Data::Null => out.push_str("null"),
        Data::Bool(b) => write_fmt(out, b),
        Data::Int(i) => write_fmt(out, i),
        Data::Float(f) => out.push_str(&show_float(*f)),
        Data::Str(s) => write_str(out, s),
    }
}

/// Writes a string only if it fits entirely, because masking would miss a partial secret.
pub(crate) fn write_str(out: &mut String, text: &Str) {
    if text.len() > MAX_LENGTH.saturating_sub(out.len()) {
        out.push_str("...");
    } else {
        quote(out, &text.to_text());
    }
}

pub(crate) fn write_key(out: &mut String, key: &Key) {
    match key {
        Key::Str(s) => write_str(out, s),
        other => out.push_str(&show_key(other)),
    }
}

/// The placeholder for data that is too large to display.
pub(crate) const TOO_LARGE: &str = "(too large to be shown)";

/// The maximum [`size`] of a displayed value.
pub(crate) const MAX_DISPLAY_SIZE: usize = 250_000;

/// Estimates the display size: one unit per element and per sixteen bytes of text. Returns `None` above `max`.
pub(crate) fn size(data: &Data, max: usize) -> Option<usize> {
    fn take(data: &Data, left: &mut usize) -> bool {
        let text = |bytes: usize| 1 + bytes / 16;
        let size = match data {
            Data::Str(value) => text(value.len()),
            Data::Map(map) => map.entries().iter().fold(1, |sum, (key, _)| match key {
                Key::Str(name) => sum + name.len() / 16,
                _ => sum,
            }),
            _ => 1,
        };
        match left.checked_sub(size) {
            None => false,
            Some(rest) => {
                *left = rest;
                data.items().iter().all(|item| take(item, left))
                    && data.entries().iter().all(|(_, item)| take(item, left))
            }
        }
    }
    let mut left = max;
    stack::maybe_grow(|| take(data, &mut left)).then(|| max - left)
}

/// The text of a key without quotes.
pub(crate) fn show_key(key: &Key) -> String {
    match key {
        Key::Bool(b) => b.to_string(),
        Key::Int(i) => i.to_string(),
        Key::Float(f) => show_float(*f),
        Key::Str(s) => s.to_text().into_owned(),
    }
}

/// The shortest text that reads back as this float.
pub(crate) fn show_float(f: f64) -> String {
    if f.is_nan() {
        "NaN".into()
    } else if f.is_infinite() {
        if f > 0.0 { "+Inf".into() } else { "-Inf".into() }
    } else if f != 0.0 && (f.abs() >= 1e21 || f.abs() < 1e-5) {
        format!("{f:e}")
    } else {
        format!("{f}")
    }
}

pub(crate) fn write_fmt(out: &mut String, value: &impl std::fmt::Display) {
    // Writing to a `String` cannot fail.
    let _ = write!(out, "{value}");
}

/// Writes a string literal of the language.
pub(crate) fn quote(out: &mut String, text: &str) {
    out.push('"');
    for c in text.chars() {
        match c {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            c if c < ' ' || c == '\u{7f}' => {
                let _ = write!(out, "\\x{:02x}", c as u32);
            }
            c => out.push(c),
        }
    }
    out.push('"');
}
