//! `signalbox variable …`.

use client::VariableOwner;
use serde_json::{Value, json};
use wire::{Patch, Variable, VariableSettings};

use super::common::{self, check_api_managed, patch};
use crate::args::manage::{OwnerArgs, VariableArgs, VariableCommand};
use crate::context::Context;
use crate::failure::Failure;
use crate::{names, secret};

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
            common::list(output, "variables", columns, variables.iter().map(shape).collect())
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
    if to_change {
        check_api_managed(&workspace)?;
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
    Ok((owner, known))
}

fn shape(variable: &Variable) -> Value {
    json!({
        "id": variable.id,
        "key": variable.key,
        "value": variable.value,
        "category": variable.category,
        "hcl": variable.hcl,
        "sensitive": variable.sensitive,
        "description": variable.description,
    })
}
