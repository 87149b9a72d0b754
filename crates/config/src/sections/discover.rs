//! The `discover` attribute of a `workspace` block.

use std::rc::Rc;

use hcl_functions::{Node, Value};
use hcl_reader::Block;
use vcs_types::PathPatterns;

use super::labels::{only_label, register_name};
use crate::context::{Context, Issue, Names, Scope, Span};
use crate::decode::{Decode as _, OneOrMore};
use crate::diagnostic::Code;
use crate::discover::{RootId, Selector};
use crate::expression::{Mode, evaluate};
use crate::model::{Source, WorkspaceConfig};
use crate::text::Line;

/// Leaves room for a key in a name.
const MAX_LABEL: usize = 50;

/// What an evaluation of a `workspace` block is for.
pub(super) enum Role {
    Explicit,
    /// Checks a block with `discover` on an example.
    Template(Selector),
    Discovered,
}

/// The evaluations of a block with `discover`: its template, and the workspaces that are wanted.
pub(super) fn instances(
    block: &Block<'_>,
    names: &mut Names,
    context: &mut Context<'_>,
) -> Vec<(String, Scope, Role)> {
    for name in ["for_each", "name", "renamed_from", "adopt"] {
        if let Some(attribute) = block.body.attribute(name) {
            let issue = Issue::error(
                Code::InvalidValue,
                &attribute.name.span,
                format!("`{name}` cannot be used with `discover`"),
            );
            context.report(issue.help("remove it, or give that directory a block of its own"));
        }
    }
    let Some((label, span)) = only_label(block, "workspace \"name\" { … }", context) else {
        return Vec::new();
    };
    let mut labels: Names = context
        .names
        .prefixes
        .iter()
        .map(|(prefix, span)| (prefix[..prefix.len() - 1].to_owned(), span.clone()))
        .collect();
    register_name("workspace", label, span.clone(), &mut labels, context);
    context.names.prefixes.insert(format!("{label}-"), span.clone());
    if label.len() > MAX_LABEL {
        let message = format!("the label of a block with `discover` has more than {MAX_LABEL} characters");
        context.report(
            Issue::error(Code::InvalidValue, &span, message).help("shorten it, because it starts every name"),
        );
    }
    let Some(patterns) = patterns(block, context) else { return Vec::new() };
    let selector = Selector { label: label.to_owned(), patterns };
    let example = RootId { directory: selector.example(), environment: String::new() };
    let mut found = vec![(
        format!("{label}-example"),
        Scope { is_example: true, ..scope(label, "example", &example, &span) },
        Role::Template(selector.clone()),
    )];
    for wanted in context.wanted.iter().filter(|wanted| wanted.label == label) {
        names.entry(wanted.name.clone()).or_insert_with(|| span.clone());
        let key = selector.key_of(&wanted.name).unwrap_or_default();
        found.push((wanted.name.clone(), scope(label, key, &wanted.root, &span), Role::Discovered));
    }
    found
}

fn patterns(block: &Block<'_>, context: &mut Context<'_>) -> Option<PathPatterns> {
    let node = evaluate(&block.body.attribute("discover")?.value, Mode::Setting, context);
    let OneOrMore(lines) = OneOrMore::<Line>::decode(&node, "discover", context)?;
    let texts: Vec<_> = lines.into_iter().map(|(Line(text), _)| text).collect();
    let problem = match PathPatterns::new(texts.clone()) {
        Ok(patterns) if texts.iter().any(|text| !text.starts_with('!')) => return Some(patterns),
        Ok(_) => "no pattern includes a directory".to_owned(),
        Err(_) if context.is_external(&node.span) => "not valid globs".to_owned(),
        Err(error) => error.to_string(),
    };
    let issue = Issue::error(Code::InvalidValue, &node.span, format!("invalid `discover`: {problem}"));
    context.report(issue.help("write globs from the repository's root, such as [\"live/prod/**\"]"));
    None
}

fn scope(label: &str, key: &str, root: &RootId, span: &Span) -> Scope {
    let text = |text: &str| Node::computed(Value::String(text.to_owned()), span);
    let value =
        Node::object([("directory", text(&root.directory)), ("environment", text(&root.environment))], span);
    let each = Node::object([("key", text(key)), ("value", value)], span);
    Scope { each: Some(Rc::new(each)), instance: Some(format!("{label}[{key:?}]")), ..Scope::default() }
}

/// Checks the settings that `discover` needs.
pub(super) fn check_template(template: &WorkspaceConfig, span: &Span, context: &mut Context<'_>) {
    let (message, help) = match &template.source {
        Some(Source::Git(_)) if !template.working_directory.is_empty() => {
            ("a block with `discover` cannot have a working directory", "put the directory into the patterns")
        }
        Some(Source::Git(git)) if is_commit(&git.reference) => {
            ("`discover` cannot follow a commit", "set `ref` to a branch")
        }
        Some(Source::Git(_)) => return,
        _ => ("`discover` needs a git source", "add `source \"git\" { … }` to the block"),
    };
    context.report(Issue::error(Code::InvalidValue, span, message).help(help));
}

/// Whether a ref is the name of a commit.
pub(super) fn is_commit(reference: &str) -> bool {
    matches!(reference.len(), 40 | 64) && reference.bytes().all(|byte| byte.is_ascii_hexdigit())
}

impl crate::GitSource {
    /// Whether its `ref` is a commit, which no push can replace.
    pub fn is_commit(&self) -> bool {
        is_commit(&self.reference)
    }
}

/// Whether a pattern can match a name that starts with `prefix`.
pub(super) fn may_match(pattern: &str, prefix: &str) -> bool {
    (1..=pattern.len())
        .filter_map(|end| pattern.get(..end))
        .any(|start| text::matches_wildcard(start, prefix))
}
