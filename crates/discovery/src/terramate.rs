//! The order of Terramate stacks.

use std::collections::BTreeMap;
use std::ops::Bound::{Included, Unbounded};
use std::path::Path;

use serde_json::Value;

use crate::file_kind::FileKind;
use crate::notes::Notes;
use crate::paths::{normal, parent};
use crate::tree::Tree;

/// For each stack's directory, the stacks that run before it.
pub(crate) fn order<'t>(tree: &'t Tree, notes: &mut Notes) -> BTreeMap<&'t Path, Vec<&'t Path>> {
    let stack = |file| Some((parent(file), tree.values(file).get("stack")?.clone()));
    let mut stacks: BTreeMap<&Path, Value> = tree.all(FileKind::Terramate).filter_map(stack).collect();
    let mut order: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for &path in stacks.keys() {
        // Terramate runs a parent stack before its children.
        order.entry(path).or_default().extend(path.ancestors().skip(1).find(|up| stacks.contains_key(up)));
    }
    for file in tree.all(FileKind::Configuration) {
        stacks.entry(parent(file)).or_default();
    }
    let top = tree.repository_root();
    for (&path, stack) in &stacks {
        for key in ["wants", "wanted_by", "watch"].into_iter().filter(|key| stack.get(key).is_some()) {
            notes.untranslated(path, format!("Terramate's `{key}`: use `run_triggers`, or `paths` in `vcs`"));
        }
        for key in ["after", "before"] {
            let Some(entries) = stack.get(key) else { continue };
            for entry in entries.as_array().map_or(std::slice::from_ref(entries), Vec::as_slice) {
                let directory = entry.as_str().and_then(|entry| match entry.strip_prefix('/') {
                    Some(absolute) => tree.resolve(&top.join(absolute)),
                    None => normal(&path.join(entry)),
                });
                let others: Vec<&Path> =
                    match (entry.as_str().and_then(|e| e.strip_prefix("tag:")), &directory) {
                        (Some(filter), _) => stacks
                            .iter()
                            .filter(|(_, stack)| has_tags(stack, filter))
                            .map(|(other, _)| *other)
                            .collect(),
                        (None, Some(directory)) => {
                            let from = stacks.range::<Path, _>((Included(directory.as_path()), Unbounded));
                            from.map(|(other, _)| *other)
                                .take_while(|other| other.starts_with(directory))
                                .collect()
                        }
                        (None, None) => Vec::new(),
                    };
                if others.is_empty() {
                    let text = format!("an entry of Terramate's `{key}` matches no stack; set `depends_on`");
                    notes.untranslated(path, text);
                }
                for other in others.into_iter().filter(|other| *other != path) {
                    let (later, earlier) = if key == "after" { (path, other) } else { (other, path) };
                    order.entry(later).or_default().push(earlier);
                }
            }
        }
    }
    order
}

/// In a filter, `:` means "and", and `,` means "or".
fn has_tags(stack: &Value, filter: &str) -> bool {
    let has = |tag: &str| stack["tags"].as_array().is_some_and(|tags| tags.iter().any(|other| other == tag));
    filter.split(',').any(|all| all.split(':').all(has))
}
