//! Collects the credentials among the values that Terraform marks as sensitive, also from inside documents and URLs.

use std::collections::BTreeSet;

use crate::credential::{Name, is_credential};
use crate::{Json, document};

/// Keys that say nothing about their values. The name of the enclosing resource, variable or key counts instead.
const GENERIC_KEYS: [&str; 10] = [
    "content",
    "data",
    "input",
    "key",
    "output",
    "plaintext",
    "result",
    "triggers_replace",
    "value",
    "values",
];

const ALL: &Json = &Json::Bool(true);

#[derive(Debug, Default)]
pub(crate) struct Marked {
    pub(crate) credentials: BTreeSet<String>,
    /// The marked strings that a plan replaces, each with its successor.
    rotations: Vec<(String, String)>,
}

/// What a resource's type, name and instance key say about its attributes with generic names.
pub(crate) fn name_of_resource(kind: &str, name: &str, key: &Json) -> Name {
    Name::of(kind).max(Name::of(name)).max(key.as_text().map_or(Name::Other, Name::of))
}

impl Marked {
    pub(crate) fn add(&mut self, name: Name, value: &Json, marks: &Json) {
        if !marks.any_true() {
            return;
        }
        let all = marks.covers(value).then_some(ALL);
        match value {
            Json::Text(text) | Json::Number(text) => self.add_text(name, text.trim()),
            Json::List(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.add(name, item, all.unwrap_or(marks.item(index)));
                }
            }
            Json::Object(members) => {
                // As in `{ name = "DB_PASSWORD", value = "…" }`.
                let generic = value.member("name").as_text().map_or(name, |own| name.max(Name::of(own)));
                for (key, member) in members {
                    if all.is_some() {
                        self.add_candidate(Name::Other, key);
                    }
                    let name =
                        if GENERIC_KEYS.contains(&key.as_str()) { generic } else { name.of_member(key) };
                    self.add(name, member, all.unwrap_or(marks.member(key)));
                }
            }
            _ => {}
        }
    }

    /// Notes which of the marked strings in `before` are replaced.
    pub(crate) fn add_rotations(&mut self, before: &Json, after: &Json, marks: &Json) {
        if !marks.any_true() || before == after {
            return;
        }
        let all = marks.covers(before).then_some(ALL);
        match (before, after) {
            (Json::Text(old), Json::Text(new)) => self.rotations.push((old.clone(), new.clone())),
            (Json::Object(members), _) => {
                for (key, member) in members {
                    self.add_rotations(member, after.member(key), all.unwrap_or(marks.member(key)));
                }
            }
            _ => {}
        }
    }

    /// The credentials, and the values that they replace. A plan has the name of a variable only with its new value.
    pub(crate) fn with_predecessors(mut self) -> BTreeSet<String> {
        for (old, new) in std::mem::take(&mut self.rotations) {
            if self.credentials.contains(&new) {
                self.add_candidate(Name::Secret, &old);
            }
        }
        self.credentials
    }

    fn add_text(&mut self, name: Name, text: &str) {
        if let Some(json) = document::json(text) {
            self.add(name, &json, ALL);
        } else if let Some(plain) = document::decoded(text) {
            self.add_text(name, plain.trim());
        } else if text.contains('\n') {
            self.add_lines(name, text);
        } else {
            self.add_value(name, text);
        }
    }

    /// Reads YAML, an environment file, a script or a private key.
    fn add_lines(&mut self, name: Name, text: &str) {
        let begins_key = |line: &str| line.contains("-----BEGIN ") && line.contains("PRIVATE KEY");
        if text.starts_with("-----") && text.lines().next().is_some_and(begins_key) {
            self.credentials.insert(text.to_owned());
        }
        let (mut is_in_key, mut named) = (false, Name::Other);
        for line in text.lines().map(|line| line.trim().trim_start_matches("- ")) {
            if line.contains("-----") && !line.contains(r"\n") {
                is_in_key = begins_key(line);
            } else if is_in_key {
                self.add_candidate(Name::Secret, line);
            } else if !line.ends_with(':') {
                let (key, value) =
                    line.split_once(": ").or_else(|| line.split_once('=')).unwrap_or(("", line));
                let (key, value) = (key.trim_matches([' ', '"', '\'']), value.trim());
                let plain =
                    serde_json::from_str(value).unwrap_or_else(|_| value.trim_matches('\'').to_owned());
                let own = match key {
                    "" => name,
                    _ if GENERIC_KEYS.contains(&key) => named,
                    _ => name.of_member(key),
                };
                self.add_text(own, plain.trim());
                // What looks like a key can be a command, or base64 before its padding.
                self.add_parts(Name::Other, key);
                named = if key == "name" { Name::of(&plain) } else { Name::Other };
            }
        }
    }

    fn add_value(&mut self, name: Name, value: &str) {
        self.add_candidate(name, value);
        if !value.starts_with("arn:") {
            self.add_parts(name, value);
        }
    }

    /// Finds credentials in a URL, a connection string or a command.
    fn add_parts(&mut self, name: Name, text: &str) {
        // The name of a secret or a URL describes all of it, and not each word.
        let name = if name >= Name::Secret || text.contains("://") { Name::Other } else { name };
        for part in text.split([' ', ';', '&', '?', ',', '"', '\'']) {
            let user = part.split_once("://").and_then(|(_, rest)| Some(rest.rsplit_once('@')?.0));
            if let Some((_, password)) = user.and_then(|user| user.split_once(':')) {
                self.add_candidate(Name::Secret, password);
            }
            if let Some((key, value)) = part.split_once('=') {
                self.add_candidate(Name::of(key), value);
            }
            part.split(['/', ':', '@', '=']).for_each(|word| self.add_candidate(name, word));
        }
    }

    fn add_candidate(&mut self, name: Name, value: &str) {
        if is_credential(name, value) {
            self.credentials.insert(value.to_owned());
        }
    }
}
