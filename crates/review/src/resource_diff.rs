//! The diff of one resource or output.

use crate::layout::{self, Edit};
use crate::notation::short;
use crate::placeholder::Placeholders;
use crate::secrets::Secrets;
use crate::tree::{Leaf, Node};
use crate::{Action, Change, Json, Seen, ValueChange, compare};

/// The attributes that Terraform prints even if they do not change.
const IDENTITY: [&str; 3] = ["id", "name", "tags"];

/// The estimated memory of a line or a value, apart from its text.
pub(crate) const OVERHEAD: usize = 80;

pub(crate) struct ResourceDiff {
    /// The unchanged `id`, `name` and `tags`, on one line.
    pub(crate) identity: String,
    pub(crate) edits: Vec<Edit>,
    pub(crate) values: Vec<ValueChange>,
}

impl ResourceDiff {
    /// The estimated memory.
    pub(crate) fn bytes(&self) -> usize {
        let lines = self.edits.iter().flat_map(|edit| &edit.lines).map(|line| OVERHEAD + line.text.len());
        let texts =
            self.values.iter().flat_map(|value| [&value.before, &value.after]).map(|side| match side {
                Seen::Known(value) => value.as_str().map_or(0, str::len),
                _ => 0,
            });
        self.identity.len() + lines.chain(texts).sum::<usize>()
    }

    pub(crate) fn of_output(
        name: &str,
        json: &Json,
        secrets: Secrets<'_>,
        placeholders: &mut Placeholders,
    ) -> Self {
        let tree = compare::change(json, Some(name), secrets);
        Self {
            identity: String::new(),
            edits: layout::edits(&tree, placeholders),
            values: tree.values(placeholders),
        }
    }

    /// `is_unset` tells whether the configuration leaves an attribute to the provider.
    pub(crate) fn of_resource(
        change: &Change,
        mut json: Json,
        is_unset: &dyn Fn(&str) -> bool,
        secrets: Secrets<'_>,
        placeholders: &mut Placeholders,
    ) -> Self {
        if let (Action::Forget, Json::Object(sides)) = (&change.action, &mut json) {
            // The resource itself stays as it is.
            for (before, after) in [("before", "after"), ("before_sensitive", "after_sensitive")] {
                let value = sides.get(before).cloned().unwrap_or_default();
                sides.insert(after.to_owned(), value);
            }
        }
        let mut tree = compare::change(&json, None, secrets);
        let values = tree.values(placeholders);
        let (mut identity, mut context) = (String::new(), Vec::new());
        if let Node::Object(_, members) = &mut tree {
            identity = identity_of(members);
            if change.import_id.is_some() || change.action == Action::Forget {
                let others = members.iter().filter(|(name, _)| !IDENTITY.contains(&name.as_str()));
                context = crate::context::lines(others.filter_map(unchanged), 0);
            }
            if let Some(relevant) = change.relevant_attributes.as_ref().filter(|names| !names.is_empty()) {
                let is_deleted = change.action == Action::Destroy;
                members.retain(|(name, _)| {
                    relevant.contains(name) || is_deleted && IDENTITY.contains(&name.as_str())
                });
            }
        }
        let mut edits = layout::edits(&tree, placeholders);
        crate::computed::mark(&mut edits, &tree, is_unset);
        placeholders.replace_in_lines(&mut context);
        placeholders.replace(&mut identity);
        edits.extend((!context.is_empty()).then(|| Edit { lines: context, ..Edit::default() }));
        Self { identity, edits, values }
    }
}

fn unchanged((name, node): &(String, Node)) -> Option<(&str, &Json)> {
    match node {
        Node::Same(value) => Some((name, value)),
        _ => None,
    }
}

fn identity_of(members: &[(String, Node)]) -> String {
    let mut parts: Vec<(String, String)> = Vec::new();
    for (name, node) in members.iter().filter(|(name, _)| IDENTITY.contains(&name.as_str())) {
        let value = match node {
            Node::Same(value) => value.clone(),
            // The line that has the old ID may be folded.
            Node::Leaf(Leaf { before: Some(old), after: Some(new), .. })
                if name == "id" && layout::is_unknown(new) =>
            {
                old.clone()
            }
            Node::Object(_, tags) => Json::Object(
                tags.iter().filter_map(unchanged).map(|(key, tag)| (key.to_owned(), tag.clone())).collect(),
            ),
            _ => continue,
        };
        match parts.last_mut() {
            _ if value.is_empty() => {}
            Some((names, text)) if *text == short(&value) => *names += &format!(", {name}"),
            _ => parts.push((name.clone(), short(&value))),
        }
    }
    parts.iter().map(|(names, value)| format!("{names} = {value}")).collect::<Vec<_>>().join(", ")
}
