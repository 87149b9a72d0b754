//! Collects the strings that Terraform marks as sensitive, and the parts of those that are documents.

use std::collections::BTreeSet;

use crate::{Json, document};

/// Words that suggest a secret in the name of an attribute or a key.
pub(crate) const SECRET_NAMES: [&str; 6] =
    ["password", "passphrase", "secret", "token", "private_key", "connection_string"];

/// A shorter number is a port or a size, which other values contain by chance.
const MIN_DIGITS: usize = 6;

#[derive(Debug, Default)]
pub(crate) struct Marked {
    /// The marked strings, and the parts whose keys or characters suggest a secret.
    pub(crate) whole: BTreeSet<String>,
    /// The other values in marked documents.
    pub(crate) parts: BTreeSet<String>,
}

impl Marked {
    pub(crate) fn add(&mut self, value: &Json, marks: &Json) {
        if !marks.any_true() {
            return;
        }
        let all = marks.covers(value).then_some(&Json::Bool(true));
        match value {
            Json::Text(text) => {
                self.whole.insert(text.clone());
                match document::json(text) {
                    Some(json) => self.add_json("", &json),
                    None if text.contains('\n') => text.lines().for_each(|line| self.add_line(line)),
                    None => {}
                }
            }
            Json::Number(digits) => self.whole.extend((digits.len() >= MIN_DIGITS).then(|| digits.clone())),
            Json::List(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.add(item, all.unwrap_or(marks.item(index)));
                }
            }
            Json::Object(members) => {
                for (key, member) in members {
                    self.add(member, all.unwrap_or(marks.member(key)));
                }
            }
            _ => {}
        }
    }

    /// Adds a variable or an output. One secret makes a whole object sensitive, so its members count as parts.
    pub(crate) fn add_named(&mut self, value: &Json, marks: &Json) {
        match value {
            Json::List(_) | Json::Object(_) if marks.any_true() => self.add_json("", value),
            _ => self.add(value, marks),
        }
    }

    fn add_json(&mut self, key: &str, value: &Json) {
        match value {
            Json::Text(text) => self.add_part(key, text.clone()),
            Json::List(items) => items.iter().for_each(|item| self.add_json(key, item)),
            Json::Object(members) => members.iter().for_each(|(key, member)| self.add_json(key, member)),
            _ => {}
        }
    }

    /// Reads a line of YAML, of an environment file, or of plain text.
    fn add_line(&mut self, line: &str) {
        let line = line.trim().trim_start_matches("- ");
        if !line.ends_with(':') {
            let (key, value) = line.split_once(": ").or_else(|| line.split_once('=')).unwrap_or(("", line));
            let value = value.trim();
            let plain = serde_json::from_str(value).unwrap_or_else(|_| value.trim_matches('\'').to_owned());
            self.add_part(key.trim().trim_matches(['"', '\'']), plain);
        }
    }

    fn add_part(&mut self, key: &str, value: String) {
        let key = key.to_lowercase();
        let is_secret = SECRET_NAMES.iter().chain(&["_key", "apikey"]).any(|name| key.ends_with(name));
        if is_secret || looks_generated(&value) { &mut self.whole } else { &mut self.parts }.insert(value);
    }
}

/// Whether the text has a long word that mixes both cases with digits, or a long hexadecimal one.
fn looks_generated(text: &str) -> bool {
    text.split(|char: char| !char.is_ascii_alphanumeric()).any(|word| {
        let kinds = [u8::is_ascii_lowercase, u8::is_ascii_uppercase, u8::is_ascii_digit];
        word.len() >= 8 && kinds.iter().all(|is| word.as_bytes().iter().any(is))
            || word.len() >= 32 && word.bytes().all(|byte| byte.is_ascii_hexdigit())
    })
}
