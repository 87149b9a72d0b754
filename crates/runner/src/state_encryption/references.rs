//! Finds the variables that a part of a module depends on, without evaluating it. It may find too many.

use std::collections::{BTreeMap, BTreeSet};

use hcl_reader::Body;
use hcl_reader::json::Node;

/// A name in an expression.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reference {
    Variable(String),
    Local(String),
}

/// What each local value of a module refers to.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Locals(BTreeMap<String, Vec<Reference>>);

impl Locals {
    /// Adds the `locals` blocks of a file in the native syntax.
    pub(crate) fn add_native(&mut self, file: &str) {
        for fragment in hcl_reader::extract_blocks(file, "locals") {
            let Ok(document) = hcl_reader::parse(fragment.text, fragment.text.len()) else { continue };
            for local in document.body.blocks.iter().flat_map(|block| &block.body.attributes) {
                let value = fragment.text.get(local.value.span.clone()).unwrap_or_default();
                self.0.entry(local.name.as_str().to_owned()).or_default().extend(in_expression(value));
            }
        }
    }

    /// Adds a `locals` block in the JSON syntax.
    pub(crate) fn add_json(&mut self, block: &Node) {
        for (name, value) in block.properties() {
            self.0.entry(name.to_string()).or_default().extend(in_json(value));
        }
    }

    /// The names of the variables among `references`, and behind the local values among them.
    pub(crate) fn variables_behind<'a>(&'a self, references: &'a BTreeSet<Reference>) -> BTreeSet<&'a str> {
        let mut variables = BTreeSet::new();
        let mut visited = BTreeSet::new();
        let mut open = Vec::from_iter(references);
        while let Some(reference) = open.pop() {
            match reference {
                Reference::Variable(name) => variables.extend([name.as_str()]),
                Reference::Local(name) if visited.insert(name) => {
                    open.extend(self.0.get(name).into_iter().flatten())
                }
                Reference::Local(_) => {}
            }
        }
        variables
    }
}

/// The references in a body of `text`, and in its blocks.
pub(crate) fn in_body(body: &Body<'_>, text: &str) -> Vec<Reference> {
    let values = body.attributes.iter().filter_map(|attribute| text.get(attribute.value.span.clone()));
    let nested = body.blocks.iter().flat_map(|block| in_body(&block.body, text));
    values.flat_map(in_expression).chain(nested).collect()
}

pub(crate) fn in_json(node: &Node) -> Vec<Reference> {
    match node {
        Node::Null | Node::Scalar(_) => Vec::new(),
        Node::String(template) => in_expression(template),
        Node::Array(items) => items.iter().flat_map(in_json).collect(),
        Node::Object(members) => members.iter().flat_map(|(_, value)| in_json(value)).collect(),
    }
}

/// Finds `var.NAME`, `var["NAME"]`, and the same for `local`.
fn in_expression(source: &str) -> Vec<Reference> {
    let is_name = |c: char| c.is_alphanumeric() || c == '_' || c == '-';
    let names_after = |root: &'static str| {
        source.match_indices(root).filter_map(move |(at, _)| {
            let is_root = !source[..at].ends_with(|c: char| c.is_alphanumeric() || c == '_' || c == '.');
            let rest = source[at + root.len()..].trim_start().strip_prefix(['.', '['])?;
            let name = rest.trim_start().trim_start_matches('"').split(|c| !is_name(c)).next()?;
            is_root.then(|| name.to_owned())
        })
    };
    names_after("var").map(Reference::Variable).chain(names_after("local").map(Reference::Local)).collect()
}
