//! Turns a tree of differences into lines.
//!
//! Maps and objects become dotted paths, and the blocks in a list become nested lines. A changed block is shown with
//! its unchanged attributes, because they tell which block it is.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use serde::{Deserialize, Serialize};

use crate::document::{self, MAX_INLINE_LEN, is_document};
use crate::line::ARROW;
use crate::notation::{self, is_identifying, short};
use crate::pairing::Move;
use crate::placeholder::Placeholders;
use crate::seen::{UNKNOWN, has_placeholder};
use crate::tree::{Item, Leaf, Node};
use crate::{Json, Line, LineKind, compare, context, text_diff};

/// JSON that is inside more documents is compared as text, which bounds the recursion.
const MAX_NESTED_DOCUMENTS: usize = 3;
const MOVED: &str = "moved from position";
const RESORTED: &str = "re-sorted from position";
/// A larger old value is folded if the new one is not known yet.
const MAX_OUTDATED_LINES: usize = 3;
const MAX_OUTDATED_BYTES: usize = 2 * MAX_INLINE_LEN;

/// The change of one attribute, of one key of a map, or of one block.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Edit {
    /// Such as `tags_all.Team` or `ingress`.
    pub(crate) path: String,
    /// A hash of what the edit changes, and of what identifies the changed blocks, but not of other values.
    pub(crate) shape: u64,
    pub(crate) lines: Vec<Line>,
    /// Whether it adds or removes a value that Terraform shows, but that is masked. It may then differ from an edit with the same lines.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) changes_secret: bool,
}

/// The edits of a resource or an output.
pub(crate) fn edits(root: &Node, placeholders: &mut Placeholders) -> Vec<Edit> {
    let mut layout = Layout::default();
    match root {
        Node::Object(_, members) => layout.changed_members(&flattened(members), 0),
        other => layout.node(Name::of("(all attributes)"), other, 0),
    }
    layout.into_edits(placeholders)
}

/// The lines for one value.
pub(crate) fn leaf_lines(path: &str, leaf: &Leaf) -> Vec<Line> {
    let mut layout = Layout::default();
    layout.leaf(Name::of(path), leaf, 0);
    layout.lines.into_iter().map(|(line, _)| line).collect()
}

/// Replaces each changed object with its members.
fn flattened(members: &[(String, Node)]) -> Vec<(String, &Node)> {
    fn add<'n>(parent: &str, members: &'n [(String, Node)], all: &mut Vec<(String, &'n Node)>) {
        for (key, node) in members {
            match node {
                Node::Object(_, inner) => add(&notation::path(parent, key), inner, all),
                _ => all.push((notation::path(parent, key), node)),
            }
        }
    }
    let mut all = Vec::new();
    add("", members, &mut all);
    all
}

/// The name of a value. Positions differ between workspaces, so they are no part of an edit's shape.
#[derive(Clone, Copy)]
struct Name<'n> {
    path: &'n str,
    position: &'n str,
}

impl<'n> Name<'n> {
    const fn of(path: &'n str) -> Self {
        Self { path, position: "" }
    }

    fn text(self) -> String {
        [self.path, self.position].concat()
    }
}

/// What a changed line contributes to the shape of its edit.
#[derive(Default, Hash)]
struct Shape {
    path: String,
    identity: String,
    /// The line's note, without the position that a block moved from.
    note: String,
}

#[derive(Default)]
struct Layout {
    lines: Vec<(Line, Shape)>,
    /// The number of JSON documents that enclose the current value.
    documents: usize,
}

impl Layout {
    fn into_edits(self, placeholders: &mut Placeholders) -> Vec<Edit> {
        let mut edits: Vec<Edit> = Vec::new();
        for (line, shape) in self.lines {
            if line.depth == 0 {
                edits.push(Edit { path: shape.path.clone(), ..Edit::default() });
            }
            let Some(edit) = edits.last_mut() else { continue };
            if line.kind.is_change() {
                let mut hasher = DefaultHasher::new();
                (edit.shape, line.kind, line.depth, shape).hash(&mut hasher);
                edit.shape = hasher.finish();
            }
            edit.lines.push(line);
        }
        for edit in &mut edits {
            edit.changes_secret = placeholders.replace_in_lines(&mut edit.lines);
            placeholders.replace(&mut edit.path);
        }
        edits
    }

    fn push(&mut self, name: Name<'_>, identity: &str, line: Line) {
        let shape =
            Shape { path: name.path.to_owned(), identity: identity.to_owned(), note: line.note.clone() };
        self.lines.push((line, shape));
    }

    fn extend(&mut self, lines: Vec<Line>) {
        self.lines.extend(lines.into_iter().map(|line| {
            let shape = Shape { note: line.note.clone(), ..Shape::default() };
            (line, shape)
        }));
    }

    /// Adds a note to each line of this depth since `start`.
    fn annotate(&mut self, start: usize, depth: usize, note: &str) {
        for (line, shape) in self.lines[start..].iter_mut().filter(|(line, _)| line.depth == depth) {
            append(&mut line.note, note);
            append(&mut shape.note, note);
        }
    }

    fn force_replacement(&mut self, start: usize, depth: usize) {
        self.annotate(start, depth, "forces replacement");
        for (line, _) in &mut self.lines[start..] {
            line.forces_replacement |= line.depth == depth;
        }
    }

    /// Like [`Self::annotate`], for a position. That differs between workspaces, so it is no part of the shape.
    fn annotate_position(&mut self, start: usize, depth: usize, note: &str) {
        let lines = self.lines[start..].iter_mut().filter(|(line, _)| line.depth == depth);
        lines.for_each(|(line, _)| append(&mut line.note, note));
    }

    fn node(&mut self, name: Name<'_>, node: &Node, depth: usize) {
        match node {
            Node::Same(_) => {}
            Node::Leaf(leaf) => self.leaf(name, leaf, depth),
            Node::Object(kind, members) => self.block(name, *kind, &flattened(members), depth),
            Node::List(kind, items) => self.list(name, *kind, items, depth),
        }
    }

    /// Attributes that are only empty or unknown share a line.
    fn changed_members(&mut self, members: &[(String, &Node)], depth: usize) {
        let mut shared: Vec<(&Leaf, Vec<&str>)> = Vec::new();
        for (path, node) in members {
            match node {
                Node::Leaf(leaf) if is_blank(leaf) && !path.contains(['.', '[']) => {
                    match shared
                        .iter_mut()
                        .find(|(other, _)| (&other.before, &other.after) == (&leaf.before, &leaf.after))
                    {
                        Some((_, paths)) => paths.push(path),
                        None => shared.push((leaf, vec![path])),
                    }
                }
                _ => self.node(Name::of(path), node, depth),
            }
        }
        for (leaf, paths) in shared {
            self.leaf(Name::of(&paths.join(", ")), leaf, depth);
        }
    }

    fn block(&mut self, name: Name<'_>, kind: LineKind, members: &[(String, &Node)], depth: usize) {
        let unchanged = members.iter().filter_map(|(path, node)| match node {
            Node::Same(value) => Some((path.as_str(), value)),
            _ => None,
        });
        let (identity, others) = notation::identity(unchanged);
        let heading = format!("{}  {identity}", name.text());
        self.push(name, &identity, Line::new(kind, depth, heading.trim_end().to_owned()));
        self.extend(context::lines(others, depth + 1));
        self.changed_members(members, depth + 1);
    }

    fn list(&mut self, name: Name<'_>, kind: LineKind, items: &[Item], depth: usize) {
        let leaves: Option<Vec<_>> = items.iter().map(plain_item).collect();
        if let Some(leaves) = leaves {
            return self.plain_list(name, kind, items, &leaves, depth);
        }
        let changed = items.iter().filter(|item| !item.is_same());
        let may_fold = self.documents == 0 && !changed.clone().all(is_only_normalized);
        let (normalized, changed): (Vec<_>, Vec<_>) =
            changed.partition(|item| may_fold && is_only_normalized(item));
        for item in changed {
            let position = if items.len() > 1 { format!("[{}]", item.index) } else { String::new() };
            let is_block = matches!(item.node, Node::Object(..)) && name.position.is_empty();
            let position = if is_block { position } else { format!("{}[{}]", name.position, item.index) };
            let (name, start) = (Name { position: &position, ..name }, self.lines.len());
            match &item.node {
                Node::Same(value) => {
                    let members = value.as_object().into_iter().flatten();
                    let same: Vec<_> =
                        members.map(|(key, value)| (key.clone(), Node::Same(value.clone()))).collect();
                    self.block(name, LineKind::Changed, &flattened(&same), depth);
                    if item.forces_replacement {
                        self.force_replacement(start, depth);
                    }
                }
                node => self.node(name, node, depth),
            }
            if let Some((old, cause)) = item.moved_from {
                let words = if cause == Move::Resorted { RESORTED } else { MOVED };
                self.annotate_position(start, depth, &format!("{words} {old}"));
            }
        }
        self.normalized(name, &normalized, depth);
        // At the top level, each item is an edit of its own.
        let unchanged =
            items.iter().filter(|item| depth > 0 && item.is_same()).filter_map(|item| match &item.node {
                Node::Same(value) => Some(format!("{}[{}] = {}", name.text(), item.index, short(value))),
                _ => None,
            });
        let unchanged: Vec<_> = unchanged.collect();
        if !unchanged.is_empty() {
            let note = text::count(unchanged.len(), "unchanged item");
            self.extend(vec![Line { note, ..Line::new(LineKind::Folded, depth, unchanged.join("\n")) }]);
        }
    }

    /// One line for the blocks in which empty values become null. Providers do that to the rest of an edited set.
    fn normalized(&mut self, name: Name<'_>, items: &[&Item], depth: usize) {
        if items.is_empty() {
            return;
        }
        let mut details = Self::default();
        for item in items {
            details.node(
                Name { position: &format!("{}[{}]", name.position, item.index), ..name },
                &item.node,
                0,
            );
        }
        let text = as_text(&details.lines, 0);
        let note = "empty values become null".to_owned();
        self.push(name, "", Line { note, ..Line::new(LineKind::Changed, depth, name.text()) });
        let note = text::count(items.len(), "otherwise unchanged item");
        self.extend(vec![Line { note, ..Line::new(LineKind::Folded, depth + 1, text) }]);
    }

    /// A list of short values, each given with its old and new text.
    fn plain_list(
        &mut self,
        name: Name<'_>,
        kind: LineKind,
        items: &[Item],
        texts: &[[Option<String>; 2]],
        depth: usize,
    ) {
        let start = self.lines.len();
        let [before, after] = [0, 1].map(|side| {
            format!(
                "[{}]",
                texts.iter().filter_map(|sides| sides[side].as_deref()).collect::<Vec<_>>().join(", ")
            )
        });
        if !items.iter().any(Item::is_same) && before.len() + after.len() <= MAX_INLINE_LEN {
            let [before, after] = [(before, LineKind::Added), (after, LineKind::Removed)]
                .map(|(text, absent)| (kind != absent).then_some(text));
            self.inline(name, before, after, depth);
        } else {
            self.push(name, "", Line::new(kind, depth, name.text()));
            let items: Vec<_> = items.iter().zip(texts).collect();
            let mut balance = HashMap::<&str, i64>::new();
            for (side, sign) in [(0, -1), (1, 1)] {
                for text in texts.iter().filter_map(|sides| sides[side].as_deref()) {
                    *balance.entry(text).or_default() += sign;
                }
            }
            // Placeholders stand for values that may differ.
            let is_moved = |text: &str| {
                balance.get(text) == Some(&0) && !has_placeholder(text) && !text.contains(UNKNOWN)
            };
            let line = |kind, text: String| {
                let note = if is_moved(&text) { "moved" } else { "" }.to_owned();
                Line { note, ..Line::new(kind, depth + 1, text) }
            };
            for run in items.chunk_by(|(a, _), (b, _)| a.is_same() == b.is_same()) {
                let side = |side: usize| run.iter().filter_map(move |(_, sides)| sides[side].clone());
                let lines = |index, kind| side(index).map(move |text| line(kind, text));
                if !run[0].0.is_same() {
                    self.extend(lines(0, LineKind::Removed).chain(lines(1, LineKind::Added)).collect());
                    continue;
                }
                let same: Vec<_> = side(0).collect();
                self.extend(vec![match same.join(", ") {
                    text if text.len() <= MAX_INLINE_LEN => Line::new(LineKind::Unchanged, depth + 1, text),
                    _ => Line {
                        note: text::count(same.len(), "unchanged item"),
                        ..Line::new(LineKind::Folded, depth + 1, same.join("\n"))
                    },
                }]);
            }
        }
        if items.iter().any(|item| matches!(&item.node, Node::Leaf(leaf) if leaf.forces_replacement)) {
            self.force_replacement(start, depth);
        }
    }

    fn leaf(&mut self, name: Name<'_>, leaf: &Leaf, depth: usize) {
        let start = self.lines.len();
        self.values(name, leaf.before.as_ref(), leaf.after.as_ref(), depth);
        if leaf.forces_replacement {
            self.force_replacement(start, depth);
        }
        if leaf.only_sensitivity {
            self.annotate(start, depth, "only sensitivity changes");
        }
    }

    fn values(&mut self, name: Name<'_>, before: Option<&Json>, after: Option<&Json>, depth: usize) {
        // Providers write an empty string for a document that is not set.
        let has_empty_side = before.into_iter().chain(after).any(Json::is_empty);
        match (before, after) {
            _ if before.into_iter().chain(after).all(is_short) => {
                self.inline(name, before.map(short), after.map(short), depth);
            }
            (Some(Json::Text(_)) | None, Some(Json::Text(_)) | None) if !has_empty_side => {
                self.texts(name, before.and_then(Json::as_text), after.and_then(Json::as_text), depth);
            }
            (Some(_), Some(_)) => {
                let (arrow, long) = match after {
                    Some(after) if is_short(after) => (format!("{ARROW}{}", short(after)), None),
                    after => (String::new(), after),
                };
                self.push(name, "", Line::new(LineKind::Changed, depth, name.text() + &arrow));
                let start = self.lines.len();
                self.values(name, before, None, depth + 1);
                self.annotate(start, depth + 1, "old value");
                if after.is_some_and(is_unknown) {
                    self.fold_outdated(start, depth + 1);
                }
                if long.is_some() {
                    self.values(name, None, long, depth + 1);
                }
            }
            _ => match compare::redacted(before, after) {
                Node::Leaf(_) => self.inline(name, before.map(short), after.map(short), depth),
                node => self.node(name, &node, depth),
            },
        }
    }

    /// Folds the lines since `start`, which show a value that only becomes unknown, unless they are few.
    fn fold_outdated(&mut self, start: usize, depth: usize) {
        let (count, text) = (self.lines.len() - start, as_text(&self.lines[start..], depth));
        if count > MAX_OUTDATED_LINES || text.len() > MAX_OUTDATED_BYTES {
            self.lines.truncate(start);
            let note = format!("old value, {}", text::count(count, "line"));
            self.extend(vec![Line { note, ..Line::new(LineKind::Folded, depth, text) }]);
        }
    }

    fn inline(&mut self, name: Name<'_>, before: Option<String>, after: Option<String>, depth: usize) {
        let kind = LineKind::of_sides(before.is_some(), after.is_some());
        let (old, new) = match (before, after) {
            (Some(before), Some(after)) if before != after => (before + ARROW, after),
            (before, after) => (before.or(after).unwrap_or_default(), String::new()),
        };
        let text = format!("{} = {old}{new}", name.text());
        let emphasis =
            if new.is_empty() || new == UNKNOWN { 0..0 } else { text.len() - new.len()..text.len() };
        let old_value_at = (!emphasis.is_empty()).then(|| emphasis.start - old.len());
        let identity = if depth > 0 && is_identifying(name.path) { old + &new } else { String::new() };
        self.push(name, &identity, Line { emphasis, old_value_at, ..Line::new(kind, depth, text) });
    }

    fn texts(&mut self, name: Name<'_>, before: Option<&str>, after: Option<&str>, depth: usize) {
        let (start, kind) = (self.lines.len(), LineKind::of_sides(before.is_some(), after.is_some()));
        if let Some([old, new]) = both(before, after, document::decoded).filter(|[old, new]| old != new) {
            self.texts(name, old.as_deref(), new.as_deref(), depth);
            return self.annotate(start, depth, "decoded from base64");
        }
        let documents = both(before, after, document::json).filter(|_| self.documents < MAX_NESTED_DOCUMENTS);
        if let Some([old, new]) = documents.as_ref().filter(|[old, new]| old != new) {
            self.push(name, "", Line::new(kind, depth, name.text()));
            self.documents += 1;
            match compare::redacted(old.as_ref(), new.as_ref()) {
                Node::Object(_, members) => {
                    // A policy with one statement has no list, and so no block that would show its `Effect`.
                    let (blocks, others): (Vec<_>, Vec<_>) =
                        members.into_iter().partition(|(_, node)| matches!(node, Node::Object(..)));
                    self.changed_members(&flattened(&others), depth + 1);
                    for (key, block) in &blocks {
                        self.node(Name::of(&notation::path("", key)), block, depth + 1);
                    }
                }
                node => self.node(Name::of("items"), &node, depth + 1),
            }
            self.documents -= 1;
            return self.annotate(start, depth, "JSON");
        }
        self.push(name, "", Line::new(kind, depth, name.text()));
        self.extend(text_diff::lines(before, after, depth + 1));
        if documents.is_some() {
            self.annotate(start, depth, "only formatting changes");
        }
    }
}

fn append(notes: &mut String, note: &str) {
    if !notes.is_empty() {
        notes.push_str(", ");
    }
    notes.push_str(note);
}

/// The text of a fold at this depth.
fn as_text(lines: &[(Line, Shape)], depth: usize) -> String {
    let text = |(line, _): &(Line, Shape)| {
        format!("{}{} {}", "  ".repeat(line.depth - depth), line.kind.mark(), line.text)
    };
    lines.iter().map(text).collect::<Vec<_>>().join("\n")
}

pub(crate) fn is_unknown(value: &Json) -> bool {
    matches!(value, Json::Opaque(text) if text == UNKNOWN)
}

/// Converts the sides that are set. `None` if one of them cannot be converted.
fn both<T>(
    before: Option<&str>,
    after: Option<&str>,
    convert: fn(&str) -> Option<T>,
) -> Option<[Option<T>; 2]> {
    let side = |text: Option<&str>| text.map_or(Some(None), |text| convert(text).map(Some));
    Some([side(before)?, side(after)?])
}

fn is_short(value: &Json) -> bool {
    match value {
        Json::Text(text) => !is_document(text),
        other => short(other).len() <= MAX_INLINE_LEN,
    }
}

/// Whether the change has no value to show.
fn is_blank(leaf: &Leaf) -> bool {
    let has_no_value = |value: &Json| value.is_empty() || is_unknown(value);
    !leaf.forces_replacement && leaf.before.iter().chain(&leaf.after).all(has_no_value)
}

fn is_only_normalized(item: &Item) -> bool {
    let is_normalized = |node: &Node| match node {
        Node::Leaf(leaf) => is_blank(leaf) && leaf.after.is_none() && leaf.before.iter().all(Json::is_empty),
        node => node.is_same(),
    };
    item.moved_from.is_none()
        && matches!(&item.node, Node::Object(LineKind::Changed, members) if members.iter().all(|(_, node)| is_normalized(node)))
}

/// The old and the new text of an item that fits on a line.
fn plain_item(item: &Item) -> Option<[Option<String>; 2]> {
    let is_plain = |value: &Json| value.as_object().is_none() && value.items().is_empty();
    match &item.node {
        Node::Same(value) if is_plain(value) => Some([Some(short(value)), Some(short(value))]),
        Node::Leaf(Leaf { before, after, only_sensitivity: false, .. })
            if before.iter().chain(after).all(|value| is_plain(value) && is_short(value)) =>
        {
            Some([before, after].map(|side| side.as_ref().map(short)))
        }
        _ => None,
    }
}
