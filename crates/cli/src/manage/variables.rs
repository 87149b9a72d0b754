//! `signalbox variable …`.

use client::VariableOwner;
use serde_json::{Value, json};
use wire::{Patch, Variable, VariableSettings};

use super::common::{self, patch};
use crate::args::manage::{OwnerArgs, VariableArgs, VariableCommand};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::Output;
use crate::{names, secret, terminal};

pub(crate) async fn run(command: VariableCommand, context: &Context) -> Result<(), Failure> {
    let (client, output) = (&context.client, context.output);
    match command {
        VariableCommand::List { owner: OwnerArgs { workspace: Some(name), .. }, effective: true } => {
            let found = client.effective_variables(&names::workspace(&name, context).await?.id).await?;
            let columns = [
                ("KEY", "key"),
                ("VALUE", "value"),
                ("CATEGORY", "category"),
                ("FIXED", "fixed"),
                ("SOURCE", "source"),
                ("OVERRIDES", "overrides"),
            ];
            common::list(output, "variables", columns, found.variables.iter().map(|one| json!(one)).collect())
        }
        VariableCommand::List { owner: args, .. } => {
            let variables = client.variables_in(&owner(&args, false, context).await?).await?;
            let columns = [
                ("KEY", "key"),
                ("VALUE", "value"),
                ("CATEGORY", "category"),
                ("HCL", "hcl"),
                ("DESCRIPTION", "description"),
            ];
            let row = |variable: &Variable| {
                let mut row = shape(variable);
                if variable.signalbox.is_some() && !output.json {
                    row["key"] = format!("{} (ignored)", variable.key).into();
                }
                row
            };
            common::list(output, "variables", columns, variables.iter().map(row).collect())?;
            variables.iter().for_each(|variable| note_if_ignored(variable, output));
            Ok(())
        }
        VariableCommand::Set { variable, value, stdin, sensitive, hcl, description } => {
            let (owner, mut known) = in_category(&variable, context).await?;
            known.retain(|one| one.key == variable.key);
            let id = known.first().map(|one| one.id.as_str());
            let value = if stdin { Some(secret::read("value", output)?) } else { value };
            if value.is_none() && (id.is_none() || !(sensitive || hcl.is_some() || description.is_some())) {
                return Err(Failure::usage(
                    "the value is missing",
                    "give it after the key, or pipe it in with --stdin",
                ));
            }
            let settings = VariableSettings {
                key: Patch::Set(variable.key.clone()),
                category: Patch::Set(category(&variable).to_owned()),
                value: patch(value),
                description: patch(description),
                sensitive: patch(sensitive.then_some(true)),
                hcl: patch(hcl),
            };
            let saved = client.save_variable(&owner, id, &settings).await?;
            note_if_ignored(&saved, output);
            let done = if id.is_some() { "changed" } else { "created" };
            common::report(output, &shape(&saved), &format!("{}: {done}", saved.key))
        }
        VariableCommand::Delete { variable } => {
            let (owner, known) = in_category(&variable, context).await?;
            let what = if variable.env { "environment variable" } else { "Terraform variable" };
            let found = names::one_of(known, what, &variable.key, |one| &one.key)?;
            client.delete_variable(&owner, &found.id).await?;
            common::report_deleted(output, &found.id, &found.key)
        }
    }
}

const fn category(variable: &VariableArgs) -> &'static str {
    if variable.env { "env" } else { "terraform" }
}

async fn owner(args: &OwnerArgs, to_change: bool, context: &Context) -> Result<VariableOwner, Failure> {
    let Some(name) = &args.workspace else {
        let set = common::variable_set(args.variable_set.as_deref().unwrap_or_default(), context).await?;
        return Ok(VariableOwner::Set(set.id));
    };
    let workspace = names::workspace(name, context).await?;
    if to_change
        && !workspace.permissions.can_update_variable
        && let Some(place) = &workspace.signalbox.defined_at
    {
        return Err(Failure::refused(
            format!(
                "{} is defined in the config file, so only the admins of its project can set its variables",
                workspace.name
            ),
            format!("ask one of them, or change it at {}", terminal::line(place)),
        ));
    }
    Ok(VariableOwner::Workspace(workspace.resource.id))
}

/// The owner of a variable that is about to change, and its variables of the same category.
async fn in_category(
    variable: &VariableArgs,
    context: &Context,
) -> Result<(VariableOwner, Vec<Variable>), Failure> {
    let owner = owner(&variable.owner, true, context).await?;
    let mut known = context.client.variables_in(&owner).await?;
    known.retain(|one| one.category == category(variable));
    // The config file may have overridden one of the same key, which can still be deleted.
    if known.iter().any(|one| one.key == variable.key && one.updated_at.is_some()) {
        known.retain(|one| one.updated_at.is_some());
    }
    Ok((owner, known))
}

fn note_if_ignored(variable: &Variable, output: Output) {
    if let Some(extension) = variable.signalbox.as_ref().filter(|_| !output.json) {
        output.note(&terminal::line(&format!(
            "the team's value for {} is {}",
            variable.key, extension.ignored
        )));
    }
}

fn shape(variable: &Variable) -> Value {
    let mut shape = json!({
        "id": variable.id,
        "key": variable.key,
        "value": variable.value,
        "category": variable.category,
        "hcl": variable.hcl,
        "sensitive": variable.sensitive,
        "description": variable.description,
    });
    if let Some(extension) = &variable.signalbox {
        shape["ignored"] = extension.ignored.as_str().into();
    }
    shape
}
