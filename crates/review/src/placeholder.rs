//! Replaces masks with the placeholders that a reader sees.
//!
//! Values are compared with their masks, which differ if the secrets do. A mask would reveal the length of its secret, so a
//! finished diff has `(sensitive value)` instead, and `(sensitive value 2)` for the plan's next secret.

use std::collections::{BTreeSet, HashMap};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value;

use crate::line::ARROW;
use crate::masked::{STARS, split_mask};
use crate::seen::SENSITIVE;
use crate::{Line, LineKind, Seen, ValueChange, document};

/// Numbers the secrets of one plan or state, in the order in which they are shown.
#[derive(Default)]
pub(crate) struct Placeholders {
    numbers: HashMap<String, usize>,
    is_unnumbered: bool,
}

fn masks(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let (_, mask, after) = split_mask(text)?;
        text = after;
        Some(mask)
    })
}

pub(crate) fn is_mask(text: &str) -> bool {
    matches!(split_mask(text), Some(("", _, "")))
}

fn changes_secret(lines: &[Line]) -> bool {
    let (mut old, mut new) = (BTreeSet::new(), BTreeSet::new());
    for Line { kind, text, .. } in lines {
        let (before, after) = match kind {
            LineKind::Added => ("", text.as_str()),
            LineKind::Removed => (text.as_str(), ""),
            LineKind::Changed => text.split_once(ARROW).unwrap_or((text, text)),
            LineKind::Unchanged | LineKind::Folded => ("", ""),
        };
        old.extend(masks(before));
        new.extend(masks(after));
    }
    old != new
}

impl Placeholders {
    /// For values that are not compared with others.
    pub(crate) fn unnumbered() -> Self {
        Self { is_unnumbered: true, ..Self::default() }
    }

    /// Replaces the masks in a text that is not part of a diff.
    pub(crate) fn replace(&mut self, text: &mut String) {
        if text.contains(STARS) {
            *text = self.text(text);
        }
    }

    /// Replaces the masks in the lines of an edit. Returns whether the edit adds or removes a secret.
    pub(crate) fn replace_in_lines(&mut self, lines: &mut [Line]) -> bool {
        if !lines.iter().any(|line| line.text.contains(STARS)) {
            return false;
        }
        let changes_secret = changes_secret(lines);
        for line in lines {
            self.line(line);
            self.replace(&mut line.note);
        }
        changes_secret
    }

    /// Replaces the masks in a changed value.
    pub(crate) fn replace_in_change(&mut self, change: &mut ValueChange) {
        self.replace(&mut change.path);
        for side in [&mut change.before, &mut change.after] {
            match side {
                Seen::Known(Value::String(text)) if is_mask(text) => *side = Seen::Sensitive,
                Seen::Known(value) => self.value(value),
                _ => {}
            }
        }
    }

    fn of(&mut self, mask: &str) -> String {
        let next = if self.is_unnumbered { 1 } else { self.numbers.len() + 1 };
        match self.numbers.entry(mask.to_owned()).or_insert(next) {
            1 => SENSITIVE.to_owned(),
            number => format!("(sensitive value {number})"),
        }
    }

    fn text(&mut self, mut text: &str) -> String {
        let mut shown = String::new();
        while let Some((before, mask, after)) = split_mask(text) {
            shown.extend([before, &self.of(mask)]);
            text = after;
        }
        shown + text
    }

    /// As in Terraform's output, a value that is wholly hidden has no quotes.
    fn line(&mut self, line: &mut Line) {
        let (mut shown, mut rest, mut emphasis) = (String::new(), line.text.as_str(), line.emphasis.clone());
        let mut old_value_at = line.old_value_at;
        while let Some((before, mask, after)) = split_mask(rest) {
            let unquoted = before.strip_suffix('"').filter(|before| !before.ends_with('\\'));
            let (before, after) = unquoted.zip(after.strip_prefix('"')).unwrap_or((before, after));
            let old = line.text.len() - rest.len() + before.len()..line.text.len() - after.len();
            shown += before;
            let start = shown.len();
            shown += &self.of(mask);
            // An end of the emphasis that is inside the mask moves to its edge.
            let moved = |at: usize, edge| {
                (at > old.start).then(|| at.checked_sub(old.end).map_or(edge, |past| shown.len() + past))
            };
            emphasis = moved(line.emphasis.start, start).unwrap_or(emphasis.start)
                ..moved(line.emphasis.end, shown.len()).unwrap_or(emphasis.end);
            old_value_at = line.old_value_at.and_then(|at| moved(at, start)).or(old_value_at);
            rest = after;
        }
        line.text = shown + rest;
        line.emphasis = emphasis;
        line.old_value_at = old_value_at;
    }

    /// Also replaces the masks inside a document in base64.
    pub(crate) fn value(&mut self, value: &mut Value) {
        match value {
            Value::String(text) => {
                match document::decoded(text).filter(|plain| split_mask(plain).is_some()) {
                    Some(plain) => *text = BASE64_STANDARD.encode(self.text(&plain)),
                    None if text.contains(STARS) => *text = self.text(text),
                    None => {}
                }
            }
            Value::Array(items) => items.iter_mut().for_each(|item| self.value(item)),
            Value::Object(members) => {
                members.values_mut().for_each(|member| self.value(member));
                if members.keys().any(|key| key.contains(STARS)) {
                    let shown = |(key, member): (String, Value)| (self.text(&key), member);
                    *members = std::mem::take(members).into_iter().map(shown).collect();
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sides_keep_a_name_with_a_mask_or_an_equals_sign() {
        let leaf = crate::tree::Leaf {
            before: Some(crate::Json::Text("******(1)".into())),
            after: Some(crate::Json::Text("c -> d".into())),
            forces_replacement: false,
            only_sensitivity: false,
        };
        let mut line = crate::layout::leaf_lines(r#"tags["a = ******(2)"]"#, &leaf).remove(0);

        Placeholders::default().line(&mut line);

        assert_eq!(
            line.sides().unwrap().map(|side| side.text),
            [
                r#"tags["a = (sensitive value)"] = (sensitive value 2)"#,
                r#"tags["a = (sensitive value)"] = "c -> d""#
            ]
        );
    }

    #[test]
    fn emphasis_follows_its_text() {
        for (text, emphasized, expected) in [
            (r#"a = "******(1)" -> "b""#, r#""b""#, [r"a = (sensitive value) -> ", r#""b""#, ""]),
            (r#"a = "b" -> "******(1)""#, r#""******(1)""#, [r#"a = "b" -> "#, "(sensitive value)", ""]),
            ("****(1):****(2)@x ****", "2", ["(sensitive value):", "(sensitive value 2)", "@x ****"]),
        ] {
            let start = text.find(emphasized).unwrap();
            let emphasis = start..start + emphasized.len();
            let mut line = Line { emphasis, ..Line::new(LineKind::Changed, 0, text.to_owned()) };
            Placeholders::default().line(&mut line);
            assert_eq!(line.parts(), expected);
        }
    }
}
