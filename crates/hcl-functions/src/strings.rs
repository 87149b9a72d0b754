//! String functions. As in Terraform, lengths and offsets count grapheme clusters.

use std::collections::HashSet;

use unicode_segmentation::UnicodeSegmentation as _;

use super::call::{Call, Failure, Outcome, exactly, text, texts};
use super::decimal::{integer, natural};
use crate::node::{Node, Value};

/// Uppercases one character. As in Terraform, the mapping is one-to-one, so `ß` does not become `SS`.
fn capital(letter: char) -> char {
    let mut upper = letter.to_uppercase();
    upper.next().filter(|_| upper.len() == 0).unwrap_or(letter)
}

pub(super) fn upper(text: &str) -> String {
    text.chars().map(capital).collect()
}

pub(super) fn lower(text: &str) -> String {
    text.chars().filter_map(|letter| letter.to_lowercase().next()).collect()
}

pub(super) fn title(text: &str) -> String {
    let separates = |c: char| c.is_whitespace() || c.is_ascii() && !c.is_alphanumeric() && c != '_';
    let pairs = " ".chars().chain(text.chars()).zip(text.chars());
    pairs.map(|(previous, letter)| if separates(previous) { capital(letter) } else { letter }).collect()
}

pub(super) fn strrev(text: &str) -> String {
    text.graphemes(true).rev().collect()
}

pub(super) fn chomp(text: &str) -> String {
    text.trim_end_matches(['\r', '\n']).to_owned()
}

pub(super) fn trim(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [text, characters] = texts(arguments)?;
    let characters: HashSet<char> = characters.chars().collect();
    call.string(text.trim_matches(|character| characters.contains(&character)))
}

pub(super) fn trimprefix(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [text, prefix] = texts(arguments)?;
    call.string(text.strip_prefix(&prefix).unwrap_or(&text))
}

pub(super) fn trimsuffix(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [text, suffix] = texts(arguments)?;
    call.string(text.strip_suffix(&suffix).unwrap_or(&text))
}

pub(super) fn substr(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [string, offset, length] = exactly(arguments)?;
    let (string, offset, length) = (text(&string)?, integer(&offset)?, integer(&length)?);
    let distance = usize::try_from(offset.unsigned_abs()).unwrap_or(usize::MAX);
    let start = if offset < 0 { string.graphemes(true).count().saturating_sub(distance) } else { distance };
    // After a negative offset, Terraform takes the rest for a length of zero too.
    let length = usize::try_from(length).ok().filter(|length| *length > 0 || offset >= 0);
    call.string(string.graphemes(true).skip(start).take(length.unwrap_or(usize::MAX)).collect::<String>())
}

pub(super) fn indent(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [width, string] = exactly(arguments)?;
    let (width, string) = (natural(&width)?, text(&string)?);
    call.spend(width.saturating_mul(string.split('\n').count()))?;
    Ok(call.derived(Value::String(string.replace('\n', &format!("\n{}", " ".repeat(width))))))
}

pub(super) fn split(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [separator, text] = texts(arguments)?;
    let parts = text.split(&separator).filter(|part| !separator.is_empty() || !part.is_empty());
    let parts = parts.map(|part| call.string(part)).collect::<Outcome<_>>()?;
    call.list(parts)
}

pub(super) fn join(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [separator, _, ..] = arguments.as_slice() else { return Err(Failure::Misuse) };
    let lists: Vec<_> =
        arguments[1..].iter().map(Node::items).collect::<Option<_>>().ok_or(Failure::Misuse)?;
    let parts: Vec<_> = lists.into_iter().flatten().map(text).collect::<Outcome<_>>()?;
    let separator = text(separator)?;
    call.spend(separator.len().saturating_mul(parts.len()))?;
    Ok(call.derived(Value::String(parts.join(&separator))))
}

pub(super) fn basename(path: &str) -> String {
    let last = path.rsplit('/').find(|part| !part.is_empty());
    last.unwrap_or(if path.is_empty() { "." } else { "/" }).to_owned()
}

pub(super) fn dirname(path: &str) -> String {
    let (absolute, mut parts) = (path.starts_with('/'), Vec::new());
    for part in path.rsplit_once('/').map_or("", |(directory, _)| directory).split('/') {
        match part {
            "" | "." => {}
            ".." if absolute || parts.last().is_some_and(|last| *last != "..") => _ = parts.pop(),
            _ => parts.push(part),
        }
    }
    match (absolute, parts.is_empty()) {
        (true, _) => format!("/{}", parts.join("/")),
        (false, true) => ".".to_owned(),
        (false, false) => parts.join("/"),
    }
}
