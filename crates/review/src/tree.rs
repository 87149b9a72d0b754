//! The differences between two values, as a tree without secrets.

use crate::notation::path_text;
use crate::pairing::Move;
use crate::placeholder::Placeholders;
use crate::seen::{SENSITIVE, UNKNOWN};
use crate::{Json, LineKind, Seen, ValueChange};

/// In its values, `Json::Opaque` is the placeholder for a sensitive or unknown part. Strings can have masks.
pub(crate) enum Node {
    Same(Json),
    Leaf(Leaf),
    Object(LineKind, Vec<(String, Node)>),
    List(LineKind, Vec<Item>),
}

/// A value that changes as a whole.
pub(crate) struct Leaf {
    pub(crate) before: Option<Json>,
    pub(crate) after: Option<Json>,
    pub(crate) forces_replacement: bool,
    pub(crate) only_sensitivity: bool,
}

pub(crate) struct Item {
    /// The new position, or the old one of a removed item.
    pub(crate) index: usize,
    pub(crate) moved_from: Option<(usize, Move)>,
    pub(crate) forces_replacement: bool,
    pub(crate) node: Node,
}

impl Item {
    pub(crate) const fn is_same(&self) -> bool {
        self.node.is_same() && self.moved_from.is_none()
    }
}

impl Node {
    pub(crate) const fn is_same(&self) -> bool {
        matches!(self, Self::Same(_))
    }

    /// The changed values, each with its whole path.
    pub(crate) fn values(&self, placeholders: &mut Placeholders) -> Vec<ValueChange> {
        let mut changes = Vec::new();
        self.collect(&mut Vec::new(), &mut changes);
        changes.iter_mut().for_each(|change| placeholders.replace_in_change(change));
        changes
    }

    fn collect(&self, path: &mut Vec<Json>, changes: &mut Vec<ValueChange>) {
        let mut below = |step: Json, node: &Self| {
            path.push(step);
            node.collect(path, changes);
            path.pop();
        };
        let position = |index: usize| Json::Number(index.to_string());
        match self {
            Self::Same(_) => {}
            Self::Leaf(leaf) => changes.push(ValueChange {
                path: path_text(path),
                before: seen(leaf.before.as_ref()),
                after: seen(leaf.after.as_ref()),
                forces_replacement: leaf.forces_replacement,
                only_sensitivity: leaf.only_sensitivity,
            }),
            Self::Object(_, members) => {
                members.iter().for_each(|(key, node)| below(Json::Text(key.clone()), node))
            }
            Self::List(_, items) => {
                for Item { index, moved_from, forces_replacement, node } in items {
                    let (Some((old, _)), Self::Same(value)) = (moved_from, node) else {
                        below(position(*index), node);
                        if let Some((old, _)) = moved_from {
                            let (before, after) = (Some(position(*old)), Some(position(*index)));
                            let forces_replacement = *forces_replacement;
                            let moved = Leaf { before, after, forces_replacement, only_sensitivity: false };
                            let members = vec![("(position)".to_owned(), Self::Leaf(moved))];
                            below(position(*index), &Self::Object(LineKind::Changed, members));
                        }
                        continue;
                    };
                    let leaf = |before, after| {
                        let forces_replacement = *forces_replacement;
                        Self::Leaf(Leaf { before, after, forces_replacement, only_sensitivity: false })
                    };
                    below(position(*old), &leaf(Some(value.clone()), None));
                    below(position(*index), &leaf(None, Some(value.clone())));
                }
            }
        }
    }
}

impl Leaf {
    pub(crate) fn of(change: &ValueChange) -> Self {
        let side = |seen: &Seen| match seen {
            Seen::Unset => None,
            Seen::Known(value) => serde_json::from_str(&value.to_string()).ok(),
            Seen::Sensitive => Some(Json::Opaque(SENSITIVE.to_owned())),
            Seen::Unknown => Some(Json::Opaque(UNKNOWN.to_owned())),
        };
        Self {
            before: side(&change.before),
            after: side(&change.after),
            forces_replacement: change.forces_replacement,
            only_sensitivity: change.only_sensitivity,
        }
    }
}

fn seen(value: Option<&Json>) -> Seen {
    match value {
        None => Seen::Unset,
        Some(Json::Opaque(placeholder)) if placeholder == UNKNOWN => Seen::Unknown,
        Some(Json::Opaque(_)) => Seen::Sensitive,
        Some(value) => Seen::Known(value.to_plain()),
    }
}
