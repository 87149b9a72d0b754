//! Reduces Terraform's plan text and our lines to facts that can be compared: an attribute, a value and a side.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use review::{Line, LineKind};

/// The innermost attribute's name, and one plain value in it.
pub(crate) type Fact = (String, String);

#[derive(Debug, Default)]
pub(crate) struct Facts {
    pub(crate) old: Vec<Fact>,
    pub(crate) new: Vec<Fact>,
    pub(crate) unchanged: Vec<Fact>,
    /// The names on changed lines.
    pub(crate) names: BTreeSet<String>,
    pub(crate) forces_replacement: bool,
}

/// The name that the lines of a text have.
const TEXT: &str = "(text)";

#[derive(Debug, PartialEq)]
enum Token {
    /// A string, with its quotes, or a placeholder.
    Quoted(String),
    Word(String),
    Equals,
    Arrow,
}

fn tokens(mut text: &str) -> Vec<Token> {
    let mut tokens = Vec::new();
    while let Some(first) = text.chars().next() {
        let is_word = |char: char| char.is_alphanumeric() || matches!(char, '_' | '-' | '.');
        let length = match first {
            '#' => break,
            '"' => {
                let mut strings = serde_json::Deserializer::from_str(text).into_iter::<String>();
                tokens.push(Token::Quoted(strings.next().unwrap().unwrap()));
                strings.byte_offset()
            }
            '(' if ["(known after", "(sensitive"].iter().any(|start| text.starts_with(start)) => {
                let end = text.find(')').unwrap() + 1;
                tokens.push(Token::Quoted(text[..end].to_owned()));
                end
            }
            '-' if text.starts_with("->") => {
                tokens.push(Token::Arrow);
                2
            }
            '=' => {
                tokens.push(Token::Equals);
                1
            }
            _ if is_word(first) => {
                let end = text.find(|char| !is_word(char)).unwrap_or(text.len());
                tokens.push(Token::Word(text[..end].to_owned()));
                end
            }
            other => other.len_utf8(),
        };
        text = &text[length..];
    }
    tokens
}

fn is_literal(word: &str) -> bool {
    matches!(word, "true" | "false") || word.parse::<f64>().is_ok()
}

impl Facts {
    fn side(&mut self, kind: LineKind) -> &mut Vec<Fact> {
        match kind {
            LineKind::Removed | LineKind::Changed => &mut self.old,
            LineKind::Added => &mut self.new,
            LineKind::Unchanged | LineKind::Folded => &mut self.unchanged,
        }
    }

    fn add_text(&mut self, kind: LineKind, line: &str) {
        self.side(kind).extend((!line.trim().is_empty()).then(|| (TEXT.to_owned(), line.trim().to_owned())));
    }

    /// Reads `a, b.c = 1 -> 2` or `x = [1], y = 2`, and returns the first name. `outer` names the items of a list.
    fn add_line(&mut self, kind: LineKind, text: &str, outer: &str) -> Option<String> {
        let (tokens, mut side) = (tokens(text), kind);
        let (mut names, mut first, mut is_naming) = (vec![outer.to_owned()], None, false);
        for (index, token) in tokens.iter().enumerate() {
            let is_key = tokens.get(index + 1) == Some(&Token::Equals);
            let (name, value) = match token {
                Token::Arrow => {
                    side = LineKind::Added;
                    continue;
                }
                Token::Equals => {
                    is_naming = false;
                    continue;
                }
                Token::Word(word) if matches!(word.as_str(), "null" | "jsonencode" | "-EOT") => continue,
                Token::Word(word) if is_key || !is_literal(word) => (word.rsplit('.').next(), None),
                Token::Quoted(key) if is_key => (Some(key.as_str()), None),
                Token::Word(value) | Token::Quoted(value) => (None, Some(value)),
            };
            if let Some(name) = name {
                // In `tags["a/b"]`, the key replaces the attribute's name.
                if !std::mem::replace(&mut is_naming, true) || matches!(token, Token::Quoted(_)) {
                    names.clear();
                }
                names.push(name.to_owned());
                first.get_or_insert_with(|| name.to_owned());
            }
            if let (Token::Word(path), true) = (token, kind.is_change()) {
                self.names.extend(path.split('.').map(str::to_owned));
            }
            self.names.extend(name.filter(|_| kind.is_change()).map(str::to_owned));
            let Some(value) = value.filter(|value| !value.is_empty()) else {
                continue;
            };
            let decoded = base64::prelude::BASE64_STANDARD
                .decode(value)
                .ok()
                .and_then(|bytes| String::from_utf8(bytes).ok());
            match decoded.filter(|text| text.contains('\n')) {
                Some(text) => text.lines().for_each(|line| self.add_text(side, line)),
                None => {
                    let facts: Vec<_> = names.iter().map(|name| (name.clone(), value.clone())).collect();
                    // A sensitive value that changes has one placeholder for both sides.
                    if kind == LineKind::Changed && !tokens.contains(&Token::Arrow) {
                        self.new.extend(facts.clone());
                    }
                    self.side(side).extend(facts);
                }
            }
        }
        first
    }

    /// Reads our lines.
    pub(crate) fn of_lines(identity: &str, lines: &mut dyn Iterator<Item = &Line>) -> Self {
        let (mut facts, mut outer) = (Self::default(), Vec::<(String, bool)>::new());
        facts.add_line(LineKind::Unchanged, identity, "");
        for line in lines {
            outer.truncate(line.depth);
            let (name, is_text) = outer.last().cloned().unwrap_or_default();
            facts.forces_replacement |= line.forces_replacement;
            if line.kind == LineKind::Folded && line.note.starts_with("old value") {
                let removed = |text: &str| {
                    let (indent, text) = text.split_once("- ").unwrap();
                    Line {
                        kind: LineKind::Removed,
                        depth: indent.len() / 2,
                        text: text.to_owned(),
                        emphasis: 0..0,
                        note: String::new(),
                        ..line.clone()
                    }
                };
                facts.old.extend(
                    Self::of_lines("", &mut Vec::from_iter(line.text.lines().map(removed)).iter()).old,
                );
                continue;
            }
            if is_text {
                line.text.lines().for_each(|text| facts.add_text(line.kind, text));
                continue;
            }
            // A block's heading has its position, and then unchanged attributes.
            let (text, identity) = match line.text.split_once("  ") {
                Some((heading, identity)) if line.kind.is_change() && !heading.contains('"') => {
                    (heading, identity)
                }
                _ => (line.text.as_str(), ""),
            };
            let text = if text.contains(['=', '"']) { text } else { text.split('[').next().unwrap() };
            facts.add_line(LineKind::Unchanged, identity, "");
            let own: Vec<_> = text.lines().map(|text| facts.add_line(line.kind, text, &name)).collect();
            if line.kind.is_change() {
                let is_text = line.note.contains("base64") && !line.note.contains("JSON");
                outer.push((own.into_iter().flatten().next().unwrap_or(name), is_text));
            }
        }
        facts
    }

    /// Reads the lines of one resource or output in Terraform's text.
    fn of_text(lines: &[&str]) -> Self {
        let (mut facts, mut outer) = (Self::default(), Vec::<(usize, String, LineKind)>::new());
        // A plan's JSON has no value for a write-only attribute, and Terraform prints none.
        for line in lines.iter().filter(|line| !line.contains("(write-only attribute)")) {
            let (mark, text) = match line.trim_start().split_once(' ') {
                Some(("-", text)) => (Some(LineKind::Removed), text),
                Some(("+", text)) => (Some(LineKind::Added), text),
                Some(("~", text)) => (Some(LineKind::Changed), text),
                _ => (None, line.trim_start()),
            };
            facts.forces_replacement |= text.contains("# forces replacement");
            let indent = line.len() - text.len();
            // The end of a value is followed by what replaces it.
            let closed =
                outer.iter().find(|(at, ..)| *at == indent && text.starts_with(['}', ']', ')'])).cloned();
            outer.retain(|(at, ..)| *at < indent);
            let (_, name, inherited) =
                closed.or(outer.last().cloned()).unwrap_or((0, String::new(), LineKind::Unchanged));
            let kind =
                mark.unwrap_or(if inherited == LineKind::Changed { LineKind::Unchanged } else { inherited });
            let own = facts.add_line(kind, &text.replace("# forces replacement", ""), &name);
            outer.push((indent, own.unwrap_or(name), kind));
        }
        facts
    }

    /// The facts of one side that the other lacks. Terraform prints all of a set's item as removed and added.
    pub(crate) fn only(own: &[Fact], other: &[Fact]) -> Vec<Fact> {
        let mut rest = own.to_vec();
        for fact in other.iter().filter(|(_, value)| value != "(sensitive value)") {
            rest.iter().position(|one| one == fact).map(|at| rest.remove(at));
        }
        rest
    }
}

/// A resource or an output in Terraform's text.
pub(crate) struct Printed {
    /// The comment before it, such as `must be replaced`.
    pub(crate) heading: String,
    pub(crate) facts: Facts,
}

/// Splits a plan's text by address, and by whether it is drift.
pub(crate) fn of_plan_text(text: &str) -> BTreeMap<(bool, String), Printed> {
    let mut entries: Vec<((bool, String), String, Vec<&str>)> = Vec::new();
    let (mut is_drift, mut is_output, mut is_inside) = (false, false, false);
    for line in text.lines() {
        let heading = line.strip_prefix("  # ").or(line.strip_prefix(" # "));
        let is_start = !is_output && line.contains("\" {") && line.len() - line.trim_start().len() <= 4;
        if line.starts_with(char::is_alphabetic) {
            is_drift =
                is_drift && !line.contains("will perform") || line.starts_with("Note: Objects have changed");
            (is_output, is_inside) = (line == "Changes to Outputs:", false);
        } else if let Some((address, heading)) =
            heading.filter(|rest| !rest.starts_with('(')).and_then(|rest| rest.split_once(' '))
        {
            let address = heading.strip_prefix("has moved to ").unwrap_or(address);
            entries.push(((is_drift, address.to_owned()), line.to_owned(), Vec::new()));
            is_inside = true;
        } else if is_output && ["  + ", "  - ", "  ~ "].iter().any(|mark| line.starts_with(mark)) {
            let name = line[4..].split(' ').next().unwrap();
            entries.push(((false, format!("output.{name}")), String::new(), vec![line]));
            is_inside = true;
        } else if let Some((_, comments, lines)) = entries.last_mut().filter(|_| is_inside && !is_start) {
            if heading.is_some() { *comments += line } else { lines.push(line) }
        }
    }
    entries
        .into_iter()
        .map(|(key, heading, lines)| (key, Printed { heading, facts: Facts::of_text(&lines) }))
        .collect()
}
