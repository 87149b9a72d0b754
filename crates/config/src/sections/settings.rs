//! Plain and sensitive maps: Terraform variables, environment variables, backend arguments and policy parameters.

use std::collections::{BTreeSet, HashMap};

use hcl_functions::{Entry, Node, Value};
use hcl_reader::{Attribute, Block, Expression, Kind};
use indexmap::IndexMap;

use crate::context::{Context, Issue, Span};
use crate::decode::{Decode, mismatch};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::sensitive::Sensitive;
use crate::suggest::quoted;

/// Environment variables that the daemon reserves, each with the reason.
const FORBIDDEN: [(&str, &str); 4] = [
    ("TF_WORKSPACE", "use the workspace setting `terraform_workspace` instead"),
    ("TF_DATA_DIR", "it moves terraform's working files out of the run's own directory"),
    ("TF_IN_AUTOMATION", "the daemon sets it"),
    ("TF_INPUT", "the daemon sets it, because a run cannot answer terraform's prompts"),
];

/// Returns the reason why runs cannot set this environment variable, or `None` if they can.
pub fn forbidden_environment(name: &str) -> Option<&'static str> {
    FORBIDDEN.iter().find(|(forbidden, _)| *forbidden == name).map(|(_, reason)| *reason)
}

/// Checks that a process can be started with this environment variable.
///
/// # Errors
/// Returns a message that names the variable if it is too large.
pub fn check_environment_size(name: &str, value: &str) -> Result<(), String> {
    /// Linux allows 128 KiB for `NAME=VALUE` and a terminating NUL.
    const MAX_BYTES: usize = 128 * 1024 - 2;
    match name.len() + value.len() {
        ..=MAX_BYTES => Ok(()),
        size => Err(format!(
            "the environment variable {name:.80} is too large: its name and value have {size} bytes, and the limit is {MAX_BYTES}"
        )),
    }
}

/// Plain and sensitive values by name. The maps have disjoint keys.
pub(crate) type Values =
    (IndexMap<String, serde_json::Value>, IndexMap<String, Sensitive<serde_json::Value>>);

/// Redacts literals in sensitive attributes. Keys and `env` or `file` calls stay visible to help locate errors.
pub(super) fn hide_sensitive_literals(block: &Block<'_>, context: &mut Context<'_>) {
    block.body.blocks.iter().for_each(|inner| hide_sensitive_literals(inner, context));
    let sensitive = |attribute: &&Attribute<'_>| is_sensitive(block.kind.as_str(), attribute.name.as_str());
    for attribute in block.body.attributes.iter().filter(sensitive) {
        context.secret(&attribute.value.span);
    }
    for attribute in block.body.attributes.iter().filter(sensitive) {
        match &attribute.value.kind {
            Kind::Map(entries) => {
                entries.iter().for_each(|entry| hide_unless_host_call(&entry.value, context))
            }
            _ => hide_unless_host_call(&attribute.value, context),
        }
    }
}

/// Whether an attribute may hold a secret. In blocks with a URL and a key, an unknown name may be a typo for either.
fn is_sensitive(block: &str, attribute: &str) -> bool {
    match block {
        "notification" => !["type", "triggers", "enabled"].contains(&attribute),
        "run_task" => {
            !["description", "enabled", "global", "stages", "enforcement_level"].contains(&attribute)
        }
        _ => attribute.starts_with("sensitive_"),
    }
}

/// Redacts a secret value. Calls of `env` and `file` stay visible, because they only name the secret's location.
pub(super) fn hide_unless_host_call(value: &Expression<'_>, context: &mut Context<'_>) {
    if !matches!(&value.kind, Kind::Call(call) if matches!(call.name.as_str(), "env" | "file")) {
        context.hide(&value.span);
    }
}

/// Reads `variables` and `sensitive_variables`, reporting and skipping invalid entries.
pub(crate) fn variables(fields: &Fields<'_>, context: &mut Context<'_>) -> Values {
    values(fields, ["variables", "sensitive_variables"], "terraform variable", "variable", "_-", context)
}

/// The plain variables whose values come from `file` or `env`, each with whether it is an environment variable.
pub(super) fn unlisted(fields: &Fields<'_>) -> BTreeSet<(bool, String)> {
    let of = |(is_environment, name)| {
        let entries = match fields.node(name) {
            Some(Node { value: Value::Map(entries), .. }) => &entries[..],
            _ => &[],
        };
        let external = entries.iter().filter(|entry| is_external(&entry.value));
        external.map(move |entry| (is_environment, entry.key.clone()))
    };
    [(false, "variables"), (true, "environment")].into_iter().flat_map(of).collect()
}

fn is_external(node: &Node) -> bool {
    node.origin.is_secret()
        || match &node.value {
            Value::Map(entries) => entries.iter().any(|entry| is_external(&entry.value)),
            _ => node.items().unwrap_or_default().iter().any(is_external),
        }
}

/// Reads `parameters` and `sensitive_parameters`, reporting and skipping invalid entries.
pub(crate) fn parameters(fields: &Fields<'_>, context: &mut Context<'_>) -> Values {
    values(fields, ["parameters", "sensitive_parameters"], "parameter", "parameter", "_", context)
}

/// Reads `backend_config` and `sensitive_backend_config`.
pub(super) fn backend_config(fields: &Fields<'_>, context: &mut Context<'_>) -> Values {
    let kind = "backend argument";
    values(fields, ["backend_config", "sensitive_backend_config"], kind, kind, "_", context)
}

fn values(
    fields: &Fields<'_>,
    [plain, sensitive]: [&'static str; 2],
    of: &str,
    kind: &str,
    marks: &str,
    context: &mut Context<'_>,
) -> Values {
    let mut read = |name| -> Vec<(String, Span, serde_json::Value)> {
        let entries = entries(fields, name, context);
        let usable = entries.iter().filter(|entry| is_name(entry, name, of, marks, context));
        usable
            .filter_map(|entry| Some((entry.key.clone(), entry.key_span.clone(), entry.value.to_json()?)))
            .collect()
    };
    let (seen, unseen) = (read(plain), read(sensitive));
    report_duplicate_keys(kind, plain, &seen, &unseen, context);
    let unseen = collect(unseen).into_iter().map(|(name, value)| (name, Sensitive::new(value)));
    (collect(seen), unseen.collect())
}

/// Reads `environment` and `sensitive_environment`, reporting and skipping invalid entries.
pub(crate) fn environment(
    fields: &Fields<'_>,
    context: &mut Context<'_>,
) -> (IndexMap<String, String>, IndexMap<String, Sensitive<String>>) {
    let mut read = |name: &'static str| -> Vec<(String, Span, String)> {
        let mut usable = Vec::new();
        for entry in entries(fields, name, context) {
            let allowed = is_environment_name(entry, context);
            if let (Some(value), true) = (environment_value(entry, name, context), allowed) {
                usable.push((entry.key.clone(), entry.key_span.clone(), value));
            }
        }
        usable
    };
    let (plain, sensitive) = (read("environment"), read("sensitive_environment"));
    report_duplicate_keys("environment variable", "environment", &plain, &sensitive, context);
    (
        collect(plain),
        collect(sensitive).into_iter().map(|(name, value)| (name, Sensitive::new(value))).collect(),
    )
}

pub(super) fn entries<'f>(fields: &'f Fields<'_>, name: &str, context: &mut Context<'_>) -> &'f [Entry] {
    match fields.node(name) {
        None => &[],
        Some(Node { value: Value::Map(entries), .. }) => entries,
        Some(node) => mismatch(node, name, "a map", context).unwrap_or_default(),
    }
}

fn collect<T>(entries: Vec<(String, Span, T)>) -> IndexMap<String, T> {
    entries.into_iter().map(|(name, _, value)| (name, value)).collect()
}

fn report_duplicate_keys<T>(
    kind: &str,
    attribute: &str,
    plain: &[(String, Span, T)],
    sensitive: &[(String, Span, T)],
    context: &mut Context<'_>,
) {
    let plain: HashMap<&str, &Span> = plain.iter().map(|(name, span, _)| (name.as_str(), span)).collect();
    for (name, second, _) in sensitive {
        let Some(first) = plain.get(name.as_str()) else { continue };
        let message = format!("the {kind} {} is set twice", quoted(name));
        let issue = Issue::error(Code::Duplicate, second, message)
            .label("again here")
            .related(first, "first here")
            .help(format!(
                "keep it in `sensitive_{attribute}` if it is secret, and otherwise in `{attribute}`"
            ));
        context.report(issue);
    }
}

/// Checks that the key is a Terraform or Sentinel identifier: a letter or `_`, then letters, digits or any of `marks`.
fn is_name(entry: &Entry, attribute: &str, of: &str, marks: &str, context: &mut Context<'_>) -> bool {
    let mut chars = entry.key.chars();
    let legal = chars.next().is_some_and(|first| first == '_' || first.is_alphabetic())
        && chars.all(|char| char.is_alphanumeric() || marks.contains(char));
    if !legal {
        let message = format!("{} can't be the name of a {of}", quoted(&entry.key));
        let issue = Issue::error(Code::InvalidValue, &entry.key_span, message);
        let marks = if marks.contains('-') { ", digits, `_` and `-`" } else { ", digits and `_`" };
        context.report(
            issue.help(format!(
                "a key in `{attribute}` begins with a letter or `_`, followed by letters{marks}"
            )),
        );
    }
    legal
}

fn is_environment_name(entry: &Entry, context: &mut Context<'_>) -> bool {
    let name = entry.key.as_str();
    if name.is_empty() || name.contains(['=', '\0']) {
        let message = format!("{} can't be the name of an environment variable", quoted(name));
        let issue = Issue::error(Code::InvalidValue, &entry.key_span, message);
        context.report(issue.help("a name must not be empty, or contain `=` or a NUL"));
        return false;
    }
    let Some(reason) = forbidden_environment(name) else { return true };
    let message = format!("{} can't be set for a run: {reason}", quoted(name));
    let issue = Issue::error(Code::ForbiddenEnvironment, &entry.key_span, message).label("not allowed");
    context.report(issue.help("remove it"));
    false
}

fn environment_value(entry: &Entry, attribute: &str, context: &mut Context<'_>) -> Option<String> {
    let node = &entry.value;
    let value = String::decode(node, &format!("{attribute}.{}", entry.key), context)?;
    if value.contains('\0') {
        let issue =
            Issue::error(Code::InvalidValue, &node.span, "an environment variable can't contain a NUL");
        context.report(issue.help("encode the value, in base64 for instance"));
        return None;
    }
    if let Err(problem) = check_environment_size(&entry.key, &value) {
        let issue = Issue::error(Code::InvalidValue, &entry.key_span, problem);
        context.report(issue.help("pass the value as a terraform variable or in a file"));
        return None;
    }
    if let Err(invalid) = lifecycle::cli_args::parse(&entry.key, &value) {
        let message = format!("{} can't be set for a run: {}", quoted(&entry.key), invalid.problem);
        let issue = Issue::error(Code::ForbiddenEnvironment, &entry.key_span, message).label("not allowed");
        context.report(issue.help(invalid.fix));
        return None;
    }
    Some(value)
}

/// Warns about variables that are set both directly and through `TF_VAR_…`, because only one value takes effect.
pub(crate) fn warn_about_variables_set_twice(fields: &Fields<'_>, context: &mut Context<'_>) {
    let map = |name| match fields.node(name) {
        Some(Node { value: Value::Map(entries), .. }) => &entries[..],
        _ => &[],
    };
    let set = map("variables").iter().chain(map("sensitive_variables"));
    let set: HashMap<&str, &Span> = set.map(|entry| (entry.key.as_str(), &entry.key_span)).collect();
    for entry in map("environment").iter().chain(map("sensitive_environment")) {
        let Some(variable) = entry.key.strip_prefix("TF_VAR_") else { continue };
        let Some(first) = set.get(variable) else { continue };
        let message = format!("the variable {} is set twice", quoted(variable));
        let issue = Issue::warning(Code::Duplicate, &entry.key_span, message)
            .label("again here")
            .related(first, "first here")
            .help("remove one of them");
        context.report(issue);
    }
}
