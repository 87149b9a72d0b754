//! Alternative textual representations of a secret.

use std::ops::Range;

/// Shorter representations of a number are not masked, because they would match inside other numbers.
const MIN_NUMBER_LENGTH: usize = 6;

/// Formats a float as policies might: in decimal, in scientific notation, and with the six decimals of Sentinel's
/// `string`.
pub(super) fn other_spellings(float: f64) -> Vec<String> {
    if !float.is_finite() {
        return Vec::new();
    }
    let mut all = vec![format!("{float}"), format!("{float:e}"), format!("{float:.6}")];
    // Rego stores these integers exactly. Mask the prefix common to all integers that round to this float.
    if (I64_END..=U64_END).contains(&float.abs()) {
        let near = float.abs() as u64;
        let (low, high) = (near.saturating_sub(1024).to_string(), near.saturating_add(1024).to_string());
        all.push(low.chars().zip(high.chars()).take_while(|(a, b)| a == b).map(|(a, _)| a).collect());
    }
    all.retain(|text| match text.split_once('.') {
        Some((_, decimals)) if !text.contains('e') => {
            let zeros = decimals.len() - decimals.trim_end_matches('0').len();
            text.len() - zeros > MIN_NUMBER_LENGTH
        }
        _ => text.len() >= MIN_NUMBER_LENGTH,
    });
    all
}

/// The smallest positive integer that overflows `i64`.
const I64_END: f64 = (1u64 << 63) as f64;
const U64_END: f64 = u64::MAX as f64;

/// Escapes text as in a Sentinel string literal, without the quotes.
pub(super) fn quoted(text: &str) -> String {
    let mut quoted = String::new();
    crate::data::show::quote(&mut quoted, text);
    quoted[1..quoted.len() - 1].to_owned()
}

/// Escapes text as in a JSON string, which encodes control characters differently.
pub(super) fn quoted_as_json(text: &str) -> String {
    let quoted = serde_json::Value::from(text).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

/// Text with its backslashes removed, and a mapping to the original offsets.
pub(super) struct Bare {
    pub(super) text: String,
    /// Each offset where backslashes were removed, with the cumulative number removed.
    gaps: Vec<(usize, usize)>,
}

pub(super) fn without_backslashes(text: &str) -> Bare {
    let mut bare = Bare { text: String::with_capacity(text.len()), gaps: Vec::new() };
    let mut rest = text;
    while let Some(at) = rest.find('\\') {
        bare.text.push_str(&rest[..at]);
        rest = rest[at..].trim_start_matches('\\');
        bare.gaps.push((bare.text.len(), text.len() - rest.len() - bare.text.len()));
    }
    bare.text.push_str(rest);
    bare
}

impl Bare {
    /// Maps a range back to the original text, excluding surrounding backslashes.
    pub(super) fn origin(&self, range: Range<usize>) -> Range<usize> {
        let skipped = |gaps: &[(usize, usize)]| gaps.last().map_or(0, |(_, count)| *count);
        let to_start = self.gaps.partition_point(|(at, _)| *at <= range.start);
        let to_end = self.gaps.partition_point(|(at, _)| *at < range.end);
        range.start + skipped(&self.gaps[..to_start])..range.end + skipped(&self.gaps[..to_end])
    }
}
