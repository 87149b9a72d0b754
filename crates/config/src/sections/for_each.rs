//! Expands `workspace` blocks into named instances.

use std::rc::Rc;

use hcl_functions::{Node, Origin, Value};
use hcl_reader::{Block, Expression, Kind};

use super::discover::{self, Role};
use super::labels::{only_label, register, register_name};
use crate::context::{Context, Issue, Names, Scope, Span};
use crate::decode::Decode as _;
use crate::diagnostic::Code;
use crate::expression::{Mode, evaluate, redact_literals};
use crate::fields::Fields;
use crate::schema::WORKSPACE;

/// The maximum number of workspaces that all `for_each` attributes together may generate.
const MAX_GENERATED: usize = 100_000;

const EXAMPLE: &str = "workspace \"name\" { … }";

/// A workspace instance that a block expands to.
pub(super) struct Instance<'a> {
    pub(super) name: String,
    pub(super) block: &'a Block<'a>,
    /// The evaluation scope. Empty unless `for_each` generated the workspace.
    pub(super) scope: Scope,
    pub(super) role: Role,
}

/// The keys and values of a `for_each`.
type Elements = Vec<(String, Node)>;

/// Lists the workspaces in the order of the files, and registers their names.
pub(super) fn expand<'a>(blocks: &[&'a Block<'a>], context: &mut Context<'_>) -> Vec<Instance<'a>> {
    let errors = context.errors();
    let Some(counted) = count(blocks, context) else {
        context.names.lacks_workspaces = true;
        return Vec::new();
    };
    context.names.lacks_workspaces = context.errors() > errors;
    let (mut instances, mut names) = (Vec::new(), Names::new());
    for (&block, elements) in blocks.iter().zip(counted) {
        if block.body.attribute("discover").is_some() {
            let found = discover::instances(block, &mut names, context);
            instances.extend(found.into_iter().map(|(name, scope, role)| Instance {
                name,
                block,
                scope,
                role,
            }));
            continue;
        }
        if let Some(elements) = elements {
            let errors = context.errors();
            generate(block, elements, &mut names, &mut instances, context);
            context.names.lacks_workspaces |= context.errors() > errors;
            continue;
        }
        if let Some(name) = block.body.attribute("name") {
            let issue = Issue::error(Code::InvalidValue, &name.name.span, "`name` needs `for_each`");
            context.report(issue.help("remove it: the block's label is the name of a single workspace"));
        }
        let name = register(block, EXAMPLE, &mut names, context).unwrap_or_default().to_owned();
        instances.push(Instance { name, block, scope: Scope::default(), role: Role::Explicit });
    }
    context.names.workspaces = names;
    instances
}

/// Evaluates the `for_each` of each block that has one, so that too many workspaces are refused before any is read.
fn count(blocks: &[&Block<'_>], context: &mut Context<'_>) -> Option<Vec<Option<Elements>>> {
    for attribute in blocks.iter().flat_map(|block| &block.body.attributes) {
        // The elements of a set are keys, which are public.
        let is_set = matches!(&attribute.value.kind, Kind::Call(call) if call.name.as_str() == "toset");
        if attribute.name.as_str() == "for_each" && !is_set {
            redact_literals(&attribute.value, context);
        }
    }
    let (mut counted, mut generated) = (Vec::new(), 0);
    for block in blocks {
        let Some(for_each) = block.body.attribute("for_each") else {
            counted.push(None);
            continue;
        };
        let elements = elements(&for_each.value, context).unwrap_or_default();
        generated += elements.len();
        if generated > MAX_GENERATED {
            let message = format!(
                "`for_each` generates at least {generated} workspaces, and the limit is {MAX_GENERATED}"
            );
            let issue = Issue::error(Code::InvalidValue, &for_each.value.span, message);
            context.report(issue.help("generate fewer workspaces"));
            return None;
        }
        counted.push(Some(elements));
    }
    context.allow_for((generated + blocks.len() + context.wanted.len()).min(MAX_GENERATED));
    Some(counted)
}

fn elements(expression: &Expression<'_>, context: &mut Context<'_>) -> Option<Elements> {
    let node = evaluate(expression, Mode::Shared, context);
    let (span, kind) = (&expression.span, node.kind());
    let (found, help) = match node.value {
        Value::Invalid => return None,
        Value::Map(map) => {
            let entries = map.into_entries().into_iter();
            return entries
                .map(|entry| Some((public(entry.key, &entry.key_origin, span, context)?, entry.value)))
                .collect();
        }
        Value::Set(items) if items.iter().all(|item| matches!(item.value, Value::String(_))) => {
            return items
                .into_iter()
                .map(|item| Some((public(item.to_text()?, &item.origin, span, context)?, item)))
                .collect();
        }
        Value::Set(items) if items.iter().all(|item| item.items().is_some()) => {
            ("a set of lists", "give each element a key: `{ for pair in … : join(\"-\", pair) => pair }`")
        }
        Value::Set(_) => {
            ("a set with other values", "convert numbers with `tostring`, and remove nulls with `compact`")
        }
        Value::List(_) => {
            (kind, "write `toset(…)` for strings, or give each element a key: `{ for x in … : x.name => x }`")
        }
        _ => (kind, "write `toset([\"a\", \"b\"])` or `{ a = …, b = … }`"),
    };
    let message = format!("`for_each`: expected a map or a set of strings, found {found}");
    context.report(Issue::error(Code::WrongType, span, message).help(help));
    None
}

/// Refuses a key or a name that may contain a secret.
fn public(text: String, origin: &Origin, span: &Span, context: &mut Context<'_>) -> Option<String> {
    if origin.is_secret() {
        let message = "workspace names and `for_each` keys cannot come from `env` or `file`";
        let help = "names are public: if the value is not secret, wrap it in `nonsensitive(…)`";
        context.report(Issue::error(Code::ExposedSecret, span, message).help(help));
        return None;
    }
    Some(text)
}

fn generate<'a>(
    block: &'a Block<'a>,
    elements: Elements,
    names: &mut Names,
    instances: &mut Vec<Instance<'a>>,
    context: &mut Context<'_>,
) {
    if elements.is_empty() {
        Fields::read_some(&block.body, String::new(), &block.header(), &WORKSPACE, |_| false, context);
    }
    let Some((label, span)) = only_label(block, EXAMPLE, context) else { return };
    let template = block.body.attribute("name").map(|name| &name.value);
    for (key, value) in elements {
        if context.charge(label.len() + key.len(), &span).is_none() {
            break;
        }
        let default = format!("{label}-{key}");
        let instance = Some(format!("{label}[{key:?}]"));
        let each =
            Node::object([("key", Node::computed(Value::String(key), &span)), ("value", value)], &span);
        context.scope = Scope { each: Some(Rc::new(each)), instance, ..Scope::default() };
        let name = match template.map(|name| evaluate(name, Mode::Setting, context)) {
            Some(node) if !node.is_null() => String::decode(&node, "name", context)
                .and_then(|name| public(name, &node.origin, &node.span, context))
                .map(|name| (name, node.span)),
            _ => Some((default, span.clone())),
        };
        if let Some((name, span)) = name {
            register_name("workspace", &name, span, names, context);
            instances.push(Instance {
                name,
                block,
                scope: std::mem::take(&mut context.scope),
                role: Role::Explicit,
            });
        }
    }
    context.scope = Scope::default();
}
