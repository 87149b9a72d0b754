//! Line diffs of long values: structural for JSON, literal for other text. Only unchanged lines are folded.

use std::hash::Hash;
use std::ops::Range;
use std::time::{Duration, Instant};

use similar::Algorithm;

use crate::seen::{SENSITIVE, UNKNOWN};
use crate::{Json, Seen};

/// Unchanged lines that stay visible on each side of a change.
const CONTEXT: usize = 3;
/// The minimum number of unchanged lines worth folding.
const MIN_FOLD_LINES: usize = 3;
/// A longer string is diffed even if it has one line.
const MAX_INLINE_LEN: usize = 120;
/// After this long, the remaining differences are reported as one replaced block.
const DIFF_TIMEOUT: Duration = Duration::from_millis(500);

/// The difference between two values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Diff {
    /// Every line of both values, in order.
    pub sections: Vec<Section>,
    /// Whether the values are the same JSON document, formatted differently.
    pub only_formatting: bool,
}

/// Consecutive lines.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Section {
    /// Whether the lines are unchanged and not needed as context.
    pub is_folded: bool,
    /// The lines.
    pub lines: Vec<Line>,
}

/// A line of either value, or of both.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    /// Whether the line was added, removed or unchanged.
    pub kind: LineKind,
    /// The text, without its line feed. May contain control characters.
    pub text: String,
    /// The byte range that differs from the corresponding line on the other side.
    pub emphasis: Range<usize>,
}

/// The kind of a diff line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LineKind {
    /// The line is in both values.
    Unchanged,
    /// The line is only in the old value.
    Removed,
    /// The line is only in the new value.
    Added,
}

impl Diff {
    /// Diffs two values. Returns `None` if both are short enough to show inline.
    #[must_use]
    pub fn of(before: &Seen, after: &Seen) -> Option<Self> {
        let is_long = |seen: &Seen| match seen {
            Seen::Known(serde_json::Value::String(text)) => is_document(text),
            Seen::Known(value) => value.to_string().len() > MAX_INLINE_LEN,
            _ => false,
        };
        if !is_long(before) && !is_long(after) {
            return None;
        }
        let both = |style| [before, after].map(|seen| lines(seen, style));
        let is_plain = |seen: &Seen| text(seen).is_some_and(|text| document(text).is_none());
        let mut sides =
            both(if is_plain(before) || is_plain(after) { Style::Literal } else { Style::Structural });
        let only_formatting = sides[0] == sides[1] && text(before).is_some() && text(after).is_some();
        for fallback in [Style::Literal, Style::Quoted] {
            if sides[0] == sides[1] {
                sides = both(fallback);
            }
        }
        Some(Self { sections: fold(compare(&sides[0], &sides[1])), only_formatting })
    }
}

/// Whether a string is shown as a diff.
pub(crate) fn is_document(text: &str) -> bool {
    text.len() > MAX_INLINE_LEN || text.contains('\n') || document(text).is_some()
}

/// Splits two sequences into pairs of ranges that are either equal or replace each other.
pub(crate) fn align<T: Hash + Ord>(old: &[T], new: &[T]) -> Vec<(Range<usize>, Range<usize>)> {
    let deadline = Instant::now() + DIFF_TIMEOUT;
    let operations = similar::capture_diff_slices_deadline(Algorithm::Myers, old, new, Some(deadline));
    operations.iter().map(|operation| (operation.old_range(), operation.new_range())).collect()
}

fn text(seen: &Seen) -> Option<&str> {
    match seen {
        Seen::Known(value) => value.as_str(),
        _ => None,
    }
}

/// The non-empty JSON object or array that a string holds.
fn document(text: &str) -> Option<Json> {
    serde_json::from_str(text).ok().filter(|json: &Json| {
        !json.items().is_empty() || json.as_object().is_some_and(|members| !members.is_empty())
    })
}

/// How a string is split into lines.
#[derive(Clone, Copy)]
enum Style {
    Structural,
    Literal,
    Quoted,
}

fn lines(seen: &Seen, style: Style) -> Vec<String> {
    let value = match seen {
        Seen::Unset => return Vec::new(),
        Seen::Sensitive => return vec![SENSITIVE.to_owned()],
        Seen::Unknown => return vec![UNKNOWN.to_owned()],
        Seen::Known(value) => value,
    };
    // One value per line, without commas: appending an item must not change the line before it.
    let outline = |json: String| -> Vec<String> {
        json.lines().map(|line| line.strip_suffix(',').unwrap_or(line).to_owned()).collect()
    };
    match (value.as_str(), style) {
        (Some(text), Style::Structural) if let Some(json) = document(text) => {
            outline(format!("jsonencode({json:#})"))
        }
        (Some(text), Style::Structural | Style::Literal) => text.split('\n').map(str::to_owned).collect(),
        (_, Style::Quoted) => vec![value.to_string()],
        (None, _) => outline(format!("{value:#}")),
    }
}

fn compare(before: &[String], after: &[String]) -> Vec<Line> {
    let mut lines = Vec::new();
    for (old, new) in align(before, after) {
        let (old, new) = (&before[old], &after[new]);
        let mut add = |kind, own: &[String], others: &[String]| {
            lines.extend(own.iter().enumerate().map(|(index, text)| Line {
                kind,
                text: text.clone(),
                emphasis: if own.len() == others.len() { differing(text, &others[index]) } else { 0..0 },
            }));
        };
        if old == new {
            add(LineKind::Unchanged, old, &[]);
        } else {
            add(LineKind::Removed, old, new);
            add(LineKind::Added, new, old);
        }
    }
    lines
}

/// The part of `text` between the prefix and the suffix that it shares with `other`.
fn differing(text: &str, other: &str) -> Range<usize> {
    fn shared(pairs: impl Iterator<Item = (char, char)>) -> usize {
        pairs.take_while(|(own, other)| own == other).map(|(own, _)| own.len_utf8()).sum()
    }
    let start = shared(text.chars().zip(other.chars()));
    start..text.len() - shared(text[start..].chars().rev().zip(other[start..].chars().rev()))
}

/// Keeps visible the changed lines, their neighbours, and the less indented lines that enclose them.
fn fold(lines: Vec<Line>) -> Vec<Section> {
    let mut visible = vec![false; lines.len()];
    let mut enclosing: Vec<(usize, usize)> = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let indent = line.text.find(|char: char| !char.is_whitespace());
        if let Some(indent) = indent {
            enclosing.truncate(enclosing.partition_point(|(outer, _)| *outer < indent));
            enclosing.push((indent, index));
        }
        if line.kind != LineKind::Unchanged {
            visible[index.saturating_sub(CONTEXT)..lines.len().min(index + CONTEXT + 1)].fill(true);
            enclosing.iter().for_each(|(_, outer)| visible[*outer] = true);
        }
    }
    let mut lines = lines.into_iter();
    let section = |run: &[bool]| Section {
        is_folded: !run[0] && run.len() >= MIN_FOLD_LINES,
        lines: lines.by_ref().take(run.len()).collect(),
    };
    visible.chunk_by(bool::eq).map(section).collect()
}
