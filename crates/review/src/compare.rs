//! Compares the two sides of a change, value by value.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::diff::{align, is_document};
use crate::read::path_text;
use crate::seen::{SENSITIVE, UNKNOWN};
use crate::{Json, Seen, ValueChange};

/// Shorter secrets would match unrelated values by chance.
const MIN_SECRET_LEN: usize = 4;

/// The values that differ in a `change` object with complete marks. All paths start with `root`, if given.
pub(crate) fn values(change: &Json, root: Option<&str>) -> Vec<ValueChange> {
    let side = |value, sensitive, unknown| Side {
        value: change.get(value).filter(|value| **value != Json::Null),
        sensitive: change.member(sensitive),
        unknown,
    };
    let before = side("before", "before_sensitive", &Json::Null);
    let after = side("after", "after_sensitive", change.member("after_unknown"));
    let mut secrets = BTreeSet::new();
    for side in [before, after] {
        collect(side.json(), side.sensitive, &mut secrets);
    }
    let mut comparison = Comparison {
        secrets,
        replacing: change.member("replace_paths").items(),
        path: Vec::from_iter(root.map(|name| Json::Text(name.to_owned()))),
        changes: Vec::new(),
    };
    comparison.compare(before, after);
    comparison.changes
}

/// Collects the marked strings, also as they are escaped inside JSON: providers copy them into unmarked attributes.
fn collect(value: &Json, marks: &Json, secrets: &mut BTreeSet<String>) {
    let all = marks.covers(value).then_some(&Json::Bool(true));
    match value {
        Json::Text(text) if all.is_some() && text.len() >= MIN_SECRET_LEN => {
            let quoted = value.to_string();
            let escaped = &quoted[1..quoted.len() - 1];
            let by_terraform =
                escaped.replace('&', r"\u0026").replace('<', r"\u003c").replace('>', r"\u003e");
            secrets.extend([text.clone(), escaped.to_owned(), by_terraform]);
        }
        Json::List(items) => {
            for (index, item) in items.iter().enumerate() {
                collect(item, all.unwrap_or(marks.item(index)), secrets);
            }
        }
        Json::Object(members) => {
            for (key, member) in members {
                collect(member, all.unwrap_or(marks.member(key)), secrets);
            }
        }
        _ => {}
    }
}

/// A value with its sensitive and unknown marks.
#[derive(Clone, Copy)]
struct Side<'v> {
    /// `None` if it is not set. `null` counts as a value only where the other side lacks the key or the item.
    value: Option<&'v Json>,
    sensitive: &'v Json,
    unknown: &'v Json,
}

impl<'v> Side<'v> {
    const NONE: Self = Self { value: None, sensitive: &Json::Null, unknown: &Json::Null };

    fn json(self) -> &'v Json {
        self.value.unwrap_or(&Json::Null)
    }

    fn member(self, key: &str) -> Self {
        Self {
            value: self.json().get(key),
            sensitive: self.sensitive.member(key),
            unknown: self.unknown.member(key),
        }
    }

    fn item(self, index: usize) -> Self {
        let value = self.json().items().get(index);
        Self { value, sensitive: self.sensitive.item(index), unknown: self.unknown.item(index) }
    }

    fn without_null(self) -> Self {
        Self { value: self.value.filter(|value| **value != Json::Null), ..self }
    }

    fn is_unknown(self) -> bool {
        self.unknown.is_true()
    }

    fn is_sensitive(self) -> bool {
        self.sensitive.covers(self.json())
    }

    /// Includes the keys of members that are not known yet.
    fn keys(self) -> impl Iterator<Item = &'v String> {
        [self.json(), self.unknown].into_iter().filter_map(Json::as_object).flat_map(|members| members.keys())
    }

    fn len(self) -> usize {
        self.json().items().len().max(self.unknown.items().len())
    }
}

struct Comparison<'p> {
    secrets: BTreeSet<String>,
    /// The paths that force a replacement.
    replacing: &'p [Json],
    path: Vec<Json>,
    changes: Vec<ValueChange>,
}

impl Comparison<'_> {
    fn compare(&mut self, before: Side<'_>, after: Side<'_>) {
        let are_both = |is: fn(&Json) -> bool| {
            let fits = |side: Side<'_>| side.value.is_none_or(is);
            (is(before.json()) || is(after.json()) || is(after.unknown)) && fits(before) && fits(after)
        };
        let found = self.changes.len();
        if !(before.is_sensitive() || after.is_sensitive() || after.is_unknown()) {
            if are_both(|value| matches!(value, Json::Object(_))) {
                self.compare_objects(before, after);
            } else if are_both(|value| matches!(value, Json::List(_))) {
                self.compare_lists(before, after);
            }
        }
        // The attributes of a resource are the same whether they are null or absent.
        let is_resource = self.path.is_empty() && !before.is_sensitive() && !after.is_sensitive();
        if self.changes.len() > found || is_resource {
            return;
        }
        if before.value != after.value || after.unknown.any_true() {
            self.record(before, after, false);
        } else if before.is_sensitive() != after.is_sensitive() && before.without_null().value.is_some() {
            self.record(before, after, true);
        }
    }

    fn compare_objects(&mut self, before: Side<'_>, after: Side<'_>) {
        let nulls_count = !self.path.is_empty() && before.value.is_some() && after.value.is_some();
        let mut visited = BTreeSet::new();
        for key in before.keys().chain(after.keys()).filter(|key| visited.insert(*key)) {
            let (mut before, mut after) = (before.member(key), after.member(key));
            if !nulls_count || before.json() != after.json() || after.is_unknown() {
                (before, after) = (before.without_null(), after.without_null());
            }
            self.path.push(Json::Text(self.without_secrets(key)));
            self.compare(before, after);
            self.path.pop();
        }
    }

    fn compare_lists(&mut self, before: Side<'_>, after: Side<'_>) {
        let [old, new] = [before, after].map(|side| {
            let items = (0..side.len()).map(|index| side.item(index));
            items.map(|item| (item.value, item.unknown.any_true())).collect::<Vec<_>>()
        });
        for (old, new) in align(&old, &new) {
            for offset in 0..old.len().max(new.len()) {
                let (old, new) = (old.clone().nth(offset), new.clone().nth(offset));
                self.path.push(Json::Number(new.or(old).unwrap_or_default().to_string()));
                self.compare(
                    old.map_or(Side::NONE, |index| before.item(index)),
                    new.map_or(Side::NONE, |index| after.item(index)),
                );
                self.path.pop();
            }
        }
    }

    fn record(&mut self, before: Side<'_>, after: Side<'_>, only_sensitivity: bool) {
        // If one side is secret, so is the other, which may be nearly the same. A document that merely contains a secret
        // is shown without it, or the secret would hide every other change in the document.
        let is_secret = [before, after].iter().any(|side| {
            side.is_sensitive()
                || matches!(side.json(), Json::Text(text) if !is_document(text) && self.has_secret(text))
        });
        let seen = |side: Side<'_>, is_secret: bool| match side {
            _ if side.value.is_none() && !side.unknown.any_true() => Seen::Unset,
            _ if is_secret => Seen::Sensitive,
            _ if side.is_unknown() => Seen::Unknown,
            _ => Seen::Known(self.redacted(side)),
        };
        let only_secrets_differ = seen(before, false) == seen(after, false)
            && matches!((before.json(), after.json()), (Json::Text(_), Json::Text(_)));
        let is_secret = is_secret || only_secrets_differ;
        let overlaps =
            |path: &Json| self.path.starts_with(path.items()) || path.items().starts_with(&self.path);
        let change = ValueChange {
            path: path_text(&self.path),
            before: seen(before, is_secret),
            after: seen(after, is_secret),
            forces_replacement: self.replacing.iter().any(overlaps),
            only_sensitivity,
        };
        self.changes.push(change);
    }

    /// The value with placeholders for its sensitive and unknown parts.
    fn redacted(&self, side: Side<'_>) -> Value {
        match side.json() {
            _ if side.is_unknown() => UNKNOWN.into(),
            Json::Null => Value::Null,
            _ if side.is_sensitive() => SENSITIVE.into(),
            Json::Bool(value) => (*value).into(),
            // A number that would be rounded is passed as a string.
            Json::Number(digits) => serde_json::from_str::<Value>(digits)
                .ok()
                .filter(|number| serde_json::to_string(number).is_ok_and(|text| text == *digits))
                .unwrap_or_else(|| digits.as_str().into()),
            Json::Text(text) | Json::Opaque(text) => self.without_secrets(text).into(),
            Json::List(_) => (0..side.len()).map(|index| self.redacted(side.item(index))).collect(),
            Json::Object(_) => {
                side.keys().map(|key| (self.without_secrets(key), self.redacted(side.member(key)))).collect()
            }
        }
    }

    fn has_secret(&self, text: &str) -> bool {
        self.secrets.iter().any(|secret| text.contains(secret))
    }

    fn without_secrets(&self, text: &str) -> String {
        // Mark all matches first, so that overlapping secrets leave no fragment.
        let mut hidden = vec![false; text.len()];
        for (start, found) in self.secrets.iter().flat_map(|secret| text.match_indices(secret)) {
            hidden[start..start + found.len()].fill(true);
        }
        let mut shown = String::new();
        for (index, char) in text.char_indices() {
            if !hidden[index] {
                shown.push(char);
            } else if index == 0 || !hidden[index - 1] {
                shown.push_str(SENSITIVE);
            }
        }
        shown
    }
}
