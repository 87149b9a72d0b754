//! Compares the two sides of a change, value by value.

use std::collections::BTreeSet;

use crate::pairing::{Pair, pairs};
use crate::secrets::Secrets;
use crate::seen::{SENSITIVE, UNKNOWN};
use crate::side::Side;
use crate::tree::{Item, Leaf, Node};
use crate::{Json, LineKind};

/// Compares the sides of a `change` object with complete marks. The result is the member `root` of an object, if given.
pub(crate) fn change(change: &Json, root: Option<&str>, secrets: Secrets<'_>) -> Node {
    let side = |value, sensitive, unknown| Side {
        value: change.get(value).filter(|value| **value != Json::Null),
        sensitive: change.member(sensitive),
        unknown,
    };
    let before = side("before", "before_sensitive", &Json::Null);
    let after = side("after", "after_sensitive", change.member("after_unknown"));
    let replacing = change.member("replace_paths").items();
    let mut comparison = Comparison { secrets, replacing, path: Vec::new(), source: Source::Plan };
    match root {
        Some(name) => {
            let node = comparison.below(Json::Text(name.to_owned()), before, after);
            Node::Object(LineKind::Changed, vec![(name.to_owned(), node)])
        }
        None => comparison.compare(before, after),
    }
}

/// Compares values that are already redacted: parts of a [`Node`], or the documents in its strings.
pub(crate) fn redacted(before: Option<&Json>, after: Option<&Json>) -> Node {
    let side = |value| Side { value, ..Side::NONE };
    Comparison { secrets: Secrets::default(), replacing: &[], path: Vec::new(), source: Source::Redacted }
        .below(Json::Null, side(before), side(after))
}

#[derive(Clone, Copy, PartialEq)]
enum Source {
    Plan,
    Redacted,
}

struct Comparison<'p> {
    secrets: Secrets<'p>,
    /// The paths that force a replacement.
    replacing: &'p [Json],
    path: Vec<Json>,
    source: Source,
}

impl Comparison<'_> {
    fn below(&mut self, step: Json, before: Side<'_>, after: Side<'_>) -> Node {
        self.path.push(step);
        let node = self.compare(before, after);
        self.path.pop();
        node
    }

    fn compare(&mut self, before: Side<'_>, after: Side<'_>) -> Node {
        let differs = before.value != after.value || after.unknown.any_true();
        // The attributes of a resource are the same whether they are null or absent.
        let is_resource = self.path.is_empty() && !before.is_sensitive() && !after.is_sensitive();
        if !differs && !is_resource && before.sensitive == after.sensitive {
            return Node::Same(self.redact(after));
        }
        let are_both = |is: fn(&Json) -> bool| {
            let fits = |side: Side<'_>| side.value.is_none_or(is);
            (is(before.json()) || is(after.json()) || is(after.unknown)) && fits(before) && fits(after)
        };
        let kind =
            LineKind::of_sides(before.value.is_some(), after.value.is_some() || after.unknown.any_true());
        if !(before.is_sensitive() || after.is_sensitive() || after.is_unknown()) {
            if are_both(|value| matches!(value, Json::Object(_))) {
                let members = self.members(before, after);
                if is_resource || !members.iter().all(|(_, node)| node.is_same()) {
                    return Node::Object(kind, members);
                }
            } else if are_both(|value| matches!(value, Json::List(_))) {
                let items = self.items(before, after);
                if !items.iter().all(Item::is_same) {
                    return Node::List(kind, items);
                }
            }
        }
        if is_resource {
            Node::Same(Json::Null)
        } else if differs {
            self.leaf(before, after, false)
        } else if before.is_sensitive() != after.is_sensitive() && before.without_null().value.is_some() {
            self.leaf(before, after, true)
        } else {
            Node::Same(self.redact(after))
        }
    }

    fn members(&mut self, before: Side<'_>, after: Side<'_>) -> Vec<(String, Node)> {
        let is_whole = before.value.is_none() || after.value.is_none();
        let nulls_count = !self.path.is_empty() && (!is_whole || self.source == Source::Redacted);
        let mut visited = BTreeSet::new();
        let member = |key: &String| {
            let (mut before, mut after) = (before.member(key), after.member(key));
            let is_document = self.source == Source::Redacted;
            if !nulls_count || !is_document && (before.json() != after.json() || after.is_unknown()) {
                (before, after) = (before.without_null(), after.without_null());
            }
            let key = self.secrets.hide_key(key);
            (key.clone(), self.below(Json::Text(key), before, after))
        };
        before.keys().chain(after.keys()).filter(|key| visited.insert(*key)).map(member).collect()
    }

    fn items(&mut self, before: Side<'_>, after: Side<'_>) -> Vec<Item> {
        let (before, after) = (before.items(), after.items());
        let pairs = pairs(&before, &after, self.source == Source::Plan);
        let forces_replacement = self.forces_replacement();
        let item = |Pair { old, new, moved }| {
            let index = new.or(old).unwrap_or_default();
            let node = self.below(
                Json::Number(index.to_string()),
                old.map_or(Side::NONE, |index| before[index]),
                new.map_or(Side::NONE, |index| after[index]),
            );
            Item { index, moved_from: old.zip(moved), forces_replacement, node }
        };
        pairs.into_iter().map(item).collect()
    }

    fn leaf(&self, before: Side<'_>, after: Side<'_>, only_sensitivity: bool) -> Node {
        // Like Terraform, this hides both sides if either is marked.
        let is_sensitive = before.is_sensitive() || after.is_sensitive();
        let shown = |side| if is_sensitive { Json::Opaque(SENSITIVE.to_owned()) } else { self.redact(side) };
        let [before, after] = [before, after]
            .map(|side| (side.value.is_some() || side.unknown.any_true()).then(|| shown(side)));
        Node::Leaf(Leaf { before, after, forces_replacement: self.forces_replacement(), only_sensitivity })
    }

    fn forces_replacement(&self) -> bool {
        self.replacing
            .iter()
            .any(|path| self.path.starts_with(path.items()) || path.items().starts_with(&self.path))
    }

    /// The value with placeholders for its sensitive and unknown parts.
    fn redact(&self, side: Side<'_>) -> Json {
        match side.json() {
            value if self.source == Source::Redacted => value.clone(),
            _ if side.is_unknown() => Json::Opaque(UNKNOWN.to_owned()),
            Json::Null => Json::Null,
            _ if side.is_sensitive() => Json::Opaque(SENSITIVE.to_owned()),
            value @ Json::Number(digits) => {
                self.secrets.hidden(digits).map_or_else(|| value.clone(), Json::Text)
            }
            value @ Json::Bool(_) => value.clone(),
            Json::Text(text) | Json::Opaque(text) => Json::Text(self.secrets.hide(text)),
            Json::List(_) => Json::List(side.items().into_iter().map(|item| self.redact(item)).collect()),
            Json::Object(_) => Json::Object(
                side.keys().map(|key| (self.secrets.hide_key(key), self.redact(side.member(key)))).collect(),
            ),
        }
    }
}
