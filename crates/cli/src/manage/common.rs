//! Lookups, prompts and output that the management commands share.

use client::{Scope, Workspace};
use serde_json::{Value, json};
use wire::{FileDefinition, Patch, VariableSet};

use crate::args::manage::ScopeArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::Output;
use crate::table::Table;
use crate::{names, terminal};

/// The JSON field present only on objects defined in the config file.
pub(super) const DEFINED_AT: &str = "defined_at";

/// Adds [`DEFINED_AT`] if the config file manages the object.
pub(super) fn with_definition(mut shape: Value, definition: Option<&FileDefinition>) -> Value {
    if let Some(FileDefinition { defined_at }) = definition {
        shape[DEFINED_AT] = defined_at.as_str().into();
    }
    shape
}

/// An option that was not given leaves its setting unchanged.
pub(super) fn patch<T>(option: Option<T>) -> Patch<T> {
    option.map_or(Patch::Keep, Patch::Set)
}

pub(super) fn nothing_to_change() -> Failure {
    Failure::usage("nothing to change", "name at least one setting; --help lists them")
}

/// Rejects a workspace defined in the config file, and reports its location.
pub(super) fn check_api_managed(workspace: &Workspace) -> Result<(), Failure> {
    let Some(place) = &workspace.signalbox.defined_at else { return Ok(()) };
    Err(Failure::refused(
        format!("the workspace {} is defined in the config file", workspace.name),
        format!("change it at {}", terminal::line(place)),
    ))
}

pub(super) async fn scope(args: &ScopeArgs, context: &Context) -> Result<Scope, Failure> {
    Ok(match &args.workspace {
        Some(name) => Scope::Workspace(names::workspace(name, context).await?.resource.id),
        None => {
            Scope::Project(names::project_id(args.project.as_deref().unwrap_or_default(), context).await?)
        }
    })
}

pub(super) async fn variable_set(name: &str, context: &Context) -> Result<VariableSet, Failure> {
    if name.parse::<lifecycle::id::VariableSetId>().is_ok() {
        return Ok(context.client.variable_set(name).await?.set);
    }
    let sets = context.client.variable_sets().await?;
    let projects = context.client.projects().await?;
    let full_name =
        |set: &VariableSet| Some(format!("{}/{}", set.relationships.project(&projects)?.name, set.name));
    if let Some(set) = sets.iter().find(|set| full_name(set).as_deref() == Some(name)) {
        return Ok(set.clone());
    }
    let namesakes = sets.iter().filter(|set| set.name == name);
    let namesakes = Vec::from_iter(namesakes.map(|set| full_name(set).unwrap_or_else(|| set.id.clone())));
    if namesakes.len() > 1 {
        return Err(Failure::refused(
            format!("more than one variable set is named {}", terminal::line(name)),
            format!("name it as {}", terminal::line(&text::listed(&namesakes, "or"))),
        ));
    }
    names::one_of(sets, "variable set", name, |set| &set.name)
}

/// Prompts before a permanent deletion.
pub(super) fn confirm_deletion(what: &str, yes: bool, output: Output) -> Result<(), Failure> {
    if yes {
        return Ok(());
    }
    if !output.can_prompt {
        return Err(Failure::usage(format!("deleting {what} needs confirmation"), "add --yes"));
    }
    let question = format!("Delete {}? This cannot be undone.", terminal::line(what));
    if output.confirm(&question)? { Ok(()) } else { Err(Failure::Local("nothing was deleted".to_owned())) }
}

/// Prints the object with --json, and otherwise a line of text.
pub(super) fn report(output: Output, shape: &Value, text: &str) -> Result<(), Failure> {
    if output.json { output.document(shape, false) } else { output.print(&(terminal::line(text) + "\n")) }
}

pub(super) fn report_deleted(output: Output, id: &str, name: &str) -> Result<(), Failure> {
    report(output, &json!({ "id": id, "name": name, "deleted": true }), &format!("{name}: deleted"))
}

/// Prints objects under the key `plural` with --json, and otherwise the fields named in `columns` under their headings.
pub(super) fn list<const N: usize>(
    output: Output,
    plural: &str,
    columns: [(&'static str, &str); N],
    shapes: Vec<Value>,
) -> Result<(), Failure> {
    if output.json {
        return output.document(&json!({ plural: shapes }), false);
    }
    if shapes.is_empty() {
        output.note(&format!("there are no {}", plural.replace('_', " ")));
        return Ok(());
    }
    let mut table = Table::new(columns.map(|(heading, _)| heading));
    for shape in &shapes {
        table.row(columns.map(|(_, field)| cell(&shape[field]).into()));
    }
    output.print(&table.render(output.width, output.paint))?;
    for shape in shapes.iter().filter(|shape| shape.get(DEFINED_AT).is_some()) {
        output.note(&format!("{} is defined at {}", cell(&shape["name"]), cell(&shape[DEFINED_AT])));
    }
    Ok(())
}

pub(super) fn cell(value: &Value) -> String {
    match value {
        Value::Null => "(sensitive)".to_owned(),
        Value::Bool(is) => if *is { "yes" } else { "no" }.to_owned(),
        Value::String(text) => terminal::line(text),
        Value::Array(items) => items.iter().map(cell).collect::<Vec<_>>().join(", "),
        other => other.to_string(),
    }
}
