//! Finds the edits that hand a plan's destroyed objects to other directories. The code tells that before those have a plan,
//! which they may get only after this plan's apply.

use std::collections::BTreeMap;

use hcl_reader::{Block, Kind};
use module_reader::Source;

use crate::objects::Destroyed;

/// A shorter attribute is part of too many IDs.
const MIN_ID_PART: usize = 4;

/// A configuration file before or after the edits.
#[derive(Debug, Clone, Copy)]
pub struct File<'a> {
    /// Its path in the repository.
    pub path: &'a str,
    /// Its content.
    pub text: &'a str,
}

/// A new block that takes over a destroyed object.
#[derive(Debug, PartialEq, Eq)]
pub struct Handover<'a> {
    /// The path of its file.
    pub path: &'a str,
    /// The directory of that file.
    pub directory: &'a str,
    /// Whether it is an `import` block. Otherwise the object's own block has moved.
    pub is_import: bool,
    /// The object's key.
    pub key: &'a str,
}

#[derive(Debug, PartialEq)]
enum Declaration {
    /// With its ID if that is a literal.
    Import { to: String, id: Option<String> },
    /// A resource or a module call, with its attributes that are literal text.
    Block { address: String, texts: Vec<String> },
}

impl Declaration {
    fn of(block: &Block<'_>, source: &str) -> Option<Self> {
        let text = |value: &hcl_reader::Expression<'_>| match &value.kind {
            Kind::String(text) => Some(text.to_string()),
            _ => None,
        };
        let address = match (block.kind.as_str(), block.labels.as_slice()) {
            ("import", []) => {
                let to =
                    source.get(block.body.attribute("to")?.value.span.clone())?.trim_matches('"').to_owned();
                return Some(Self::Import {
                    to,
                    id: block.body.attribute("id").and_then(|id| text(&id.value)),
                });
            }
            ("resource", [kind, name]) => format!("{}.{}", kind.as_str(), name.as_str()),
            ("module", [name]) => format!("module.{}", name.as_str()),
            _ => return None,
        };
        Some(Self::Block {
            address,
            texts: block.body.attributes.iter().filter_map(|one| text(&one.value)).collect(),
        })
    }

    fn is_same(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Block { address, .. }, Self::Block { address: other, .. }) => address == other,
            _ => self == other,
        }
    }

    /// Whether it is the block of the root module that declares this object.
    fn declares(&self, object: &Destroyed) -> bool {
        let Self::Block { address, .. } = self else { return false };
        object
            .address
            .strip_prefix(address)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
    }

    /// `has_left` says whether the object's own block was deleted.
    fn takes(&self, object: &Destroyed, has_left: bool) -> bool {
        match self {
            // Each type composes the ID of an import in its own way.
            Self::Import { to, id } => {
                let names = |id: &String| {
                    object.id.as_ref().is_some_and(|own| own.contains(id) || id.contains(own))
                        || object
                            .texts
                            .iter()
                            .any(|text| text == id || text.len() >= MIN_ID_PART && id.contains(text))
                };
                to.split('.').any(|part| part == object.kind) && id.as_ref().is_none_or(names)
            }
            Self::Block { address, texts } => {
                let is_renamed = address.split('.').next() == Some(&object.kind)
                    && object.id.as_ref().is_some_and(|id| texts.contains(id));
                has_left && (self.declares(object) || is_renamed)
            }
        }
    }
}

fn directory_of(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(directory, _)| directory)
}

/// A file that cannot be parsed has none. Its root cannot be planned either.
fn declarations(file: File<'_>) -> Vec<Declaration> {
    let Ok(source) = Source::new(file.path, file.text) else { return Vec::new() };
    let blocks = source.body().map(|body| body.blocks).unwrap_or_default();
    blocks.iter().filter_map(|block| Declaration::of(block, source.text())).collect()
}

/// The blocks that the `new` files of other directories than `own` have gained, and that take over a destroyed object.
pub fn handovers<'a>(
    own: &str,
    old: &[File<'a>],
    new: &[File<'a>],
    destroyed: &'a [Destroyed],
) -> Vec<Handover<'a>> {
    let read = |files: &[File<'_>], directory: &str| {
        let within = files.iter().filter(|file| directory_of(file.path) == directory);
        Vec::from_iter(within.flat_map(|file| declarations(*file)))
    };
    let kept = read(new, own);
    let mut deleted = read(old, own);
    deleted.retain(|block| !kept.iter().any(|other| other.is_same(block)));
    let has_left =
        |object: &Destroyed| !object.is_replaced && deleted.iter().any(|block| block.declares(object));
    let destroyed = Vec::from_iter(destroyed.iter().map(|object| (object, has_left(object))));
    let mut earlier = BTreeMap::new();
    let mut found = Vec::new();
    // Each plan of a wide change gets the files of all its roots, so most must not be parsed.
    let has_any_left = destroyed.iter().any(|(_, has_left)| *has_left);
    let may_take = |file: &&File<'_>| has_any_left || file.text.contains("import");
    for file in new.iter().filter(|file| directory_of(file.path) != own).filter(may_take) {
        let directory = directory_of(file.path);
        for block in declarations(*file) {
            for (object, _) in destroyed.iter().filter(|(object, has_left)| block.takes(object, *has_left)) {
                let earlier = earlier.entry(directory).or_insert_with(|| read(old, directory));
                if !earlier.iter().any(|other| other.is_same(&block)) {
                    let is_import = matches!(block, Declaration::Import { .. });
                    found.push(Handover { path: file.path, directory, is_import, key: &object.key });
                }
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const BUCKET: &str = "resource \"bucket\" \"logs\" {\n name = \"acme-logs\"\n}\n";

    fn import(to: &str, id: &str) -> String {
        format!("import {{\n to = {to}\n id = {id}\n}}\n")
    }

    /// For each handover of the object at this address in `app`: whether it is an import.
    fn found(address: &str, old: &[(&str, &str)], new: &[(&str, &str)]) -> Vec<bool> {
        let destroyed = [Destroyed {
            key: "key".into(),
            address: address.into(),
            kind: "bucket".into(),
            is_replaced: false,
            id: Some("acme-logs".into()),
            texts: vec!["acme-logs".into(), "zone-7".into(), "a".into(), String::new()],
        }];
        let [old, new] =
            [old, new].map(|files| Vec::from_iter(files.iter().map(|&(path, text)| File { path, text })));
        handovers("app", &old, &new, &destroyed).iter().map(|one| one.is_import).collect()
    }

    #[test]
    fn new_import_block_counts_unless_it_names_another_object() {
        for (to, id, expected) in [
            ("bucket.logs", "\"acme-logs\"", true),
            ("module.store[\"a\"].bucket.this[each.key]", "each.value", true),
            ("bucket.logs", "\"zone-7/1\"", true),
            ("bucket.logs", "\"acme-assets\"", false),
            ("bucket_policy.logs", "\"acme-logs\"", false),
        ] {
            let new = [("storage/main.tf", &*import(to, id))];
            assert_eq!(
                found("bucket.logs", &[], &new),
                Vec::from_iter(expected.then_some(true)),
                "{to} {id}"
            );
        }
        let json = r#"{"import": [{"to": "bucket.logs", "id": "acme-logs"}]}"#;
        assert_eq!(found("bucket.logs", &[], &[("storage/main.tf.json", json)]), [true]);
    }

    #[test]
    fn old_and_own_import_blocks_do_not_count() {
        let block = import("bucket.logs", "var.id");
        assert!(found("bucket.logs", &[("storage/a.tf", &block)], &[("storage/b.tf", &block)]).is_empty());
        assert!(found("bucket.logs", &[], &[("app/main.tf", &block)]).is_empty());
    }

    #[test]
    fn block_counts_if_it_has_left_this_root_for_another() {
        let own = ("app/main.tf", BUCKET);
        let other = ("storage/main.tf", BUCKET);
        assert_eq!(found("bucket.logs[0]", &[own], &[other]), [false]);
        assert_eq!(
            found("bucket.logs", &[own], &[("storage/main.tf", &BUCKET.replace("\"logs", "\"all"))]),
            [false]
        );
        let module = "module \"store\" {}\n";
        assert_eq!(
            found("module.store.bucket.this", &[("app/main.tf", module)], &[("storage/main.tf", module)]),
            [false]
        );
        assert!(found("bucket.logs", &[own], &[own, other]).is_empty(), "a copy");
        assert!(
            found("bucket.logs", &[own, other], &[other]).is_empty(),
            "another environment has the same block"
        );
        assert!(found("bucket.logs_old", &[own], &[other]).is_empty(), "another resource");
    }
}
