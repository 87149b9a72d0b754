//! Validates and registers block labels.

use std::path::Path;

use hcl_reader::Block;
use lifecycle::names::{check_project_name, check_title};

use crate::context::{Context, Issue, Names, Span};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::suggest::quoted;
use crate::text::{FromText, Line, Name, ValueError};

/// Returns the block's label. Reports an error unless there is exactly one.
pub(crate) fn only_label<'a>(
    block: &'a Block<'_>,
    example: &str,
    context: &mut Context<'_>,
) -> Option<(&'a str, Span)> {
    match block.labels.as_slice() {
        [label] => Some((label.as_str(), label.span.clone())),
        labels => {
            let message = match labels.len() {
                0 => format!("this {} has no name", quoted(block.kind.as_str())),
                count => format!("this {} has {count} names", quoted(block.kind.as_str())),
            };
            let issue = Issue::error(Code::WrongLabels, &block.header(), message);
            context.report(issue.help(format!("write `{example}`")));
            None
        }
    }
}

/// Adds the block's label to `names` and returns it. Reports invalid and duplicate names.
pub(crate) fn register<'a>(
    block: &'a Block<'_>,
    example: &str,
    names: &mut Names,
    context: &mut Context<'_>,
) -> Option<&'a str> {
    let (name, span) = only_label(block, example, context)?;
    register_name(block.kind.as_str(), name, span, names, context);
    Some(name)
}

/// Like [`register`], for a name that is not a label.
pub(super) fn register_name(
    kind: &str,
    name: &str,
    span: Span,
    names: &mut Names,
    context: &mut Context<'_>,
) {
    if let Err(fault) = check_name(kind, name, context.base) {
        let message = format!("invalid {} {}: {}", quoted(kind), quoted(name), fault.problem);
        context.report(Issue::error(Code::InvalidValue, &span, message).help(fault.help));
    }
    if let Some(first) = names.get(name) {
        let issue = Issue::error(
            Code::Duplicate,
            &span,
            format!("{} {} is defined twice", quoted(kind), quoted(name)),
        )
        .label("again here")
        .related(first, "first here")
        .help("give one of them another name, or remove it");
        context.report(issue);
        return;
    }
    names.insert(name.to_owned(), span);
}

/// Validates a block name. Objects that the API can also create follow the API's naming rules.
fn check_name(kind: &str, name: &str, base: &Path) -> Result<(), ValueError> {
    let fault = |rule: &str| ValueError::new(rule, "choose another name");
    match kind {
        "project" => check_project_name(name).map_err(fault),
        "module" => check_module_name(name),
        "variable_set" | "notification" => {
            check_title(&kind.replace('_', " "), name).map_err(|rule| fault(&rule))?;
            Line::from_text(name, base).map(drop)
        }
        _ => Name::from_text(name, base).map(drop),
    }
}

/// Checks that `label` is a `NAME/PROVIDER` pair that Terraform accepts in a registry address.
fn check_module_name(label: &str) -> Result<(), ValueError> {
    let is_part = |part: &str, inner: &[char]| {
        (1..=64).contains(&part.len())
            && part.trim_matches(inner) == part
            && part.chars().all(|char| char.is_ascii_alphanumeric() || inner.contains(&char))
    };
    let rule = match label.split('/').collect::<Vec<_>>()[..] {
        [name, _] if !is_part(name, &['-', '_']) => {
            "a name has 1 to 64 letters, digits, and inner `-` or `_`"
        }
        [_, provider] if !is_part(provider, &[]) => "a provider has 1 to 64 letters and digits",
        [_, _] => return Ok(()),
        _ => "it is not NAME/PROVIDER",
    };
    Err(ValueError::new(rule, "write it like \"vpc/aws\""))
}

/// Like [`single_labeled_block`], for a type without labels. A label is only a warning, for compatibility.
pub(super) fn single_block<'f, 'a>(
    fields: &'f Fields<'a>,
    name: &str,
    context: &mut Context<'_>,
) -> Option<(&'f Block<'a>, Span)> {
    let (block, span) = single_labeled_block(fields, name, context)?;
    if let Some(label) = block.labels.first() {
        let issue = Issue::warning(
            Code::NoEffect,
            &label.span,
            format!("the name of this `{name}` block is ignored"),
        );
        context.report(issue.help(format!("write `{name} {{ … }}`")));
    }
    Some((block, span))
}

/// Returns the first nested block of type `name`, and reports any duplicates.
pub(super) fn single_labeled_block<'f, 'a>(
    fields: &'f Fields<'a>,
    name: &str,
    context: &mut Context<'_>,
) -> Option<(&'f Block<'a>, Span)> {
    let mut found: Option<(&Block<'a>, Span)> = None;
    for block in fields.blocks(name) {
        let span = block.header();
        if let Some((_, first)) = &found {
            let issue = Issue::error(Code::Duplicate, &span, format!("there are two `{name}` blocks"));
            context.report(issue.label("again here").related(first, "first here").help("remove one of them"));
            continue;
        }
        found = Some((block, span));
    }
    found
}
