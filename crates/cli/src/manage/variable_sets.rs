//! `signalbox variable-set …`.

use client::{AttachedSet, Scope};
use serde_json::{Value, json};
use wire::{VariableSet, VariableSetSettings};

use super::common::{self, patch, variable_set};
use crate::args::manage::{SetOptions, VariableSetCommand};
use crate::context::Context;
use crate::failure::Failure;

pub(crate) async fn run(command: VariableSetCommand, context: &Context) -> Result<(), Failure> {
    let (client, output) = (&context.client, context.output);
    let (id, done) = match command {
        VariableSetCommand::List => {
            let columns = [
                ("NAME", "name"),
                ("VARIABLES", "variable_count"),
                ("WORKSPACES", "workspace_count"),
                ("PROJECTS", "project_count"),
                ("GLOBAL", "global"),
                ("PRIORITY", "priority"),
                ("ID", "id"),
            ];
            return common::list(
                output,
                "variable_sets",
                columns,
                client.variable_sets().await?.iter().map(shape).collect(),
            );
        }
        VariableSetCommand::Show { set } => {
            let shape = details(&client.variable_set(&variable_set(&set, context).await?.id).await?);
            if output.json {
                return output.document(&shape, false);
            }
            let fields = [
                "name",
                "id",
                "description",
                "global",
                "priority",
                "variable_count",
                "workspaces",
                "projects",
                common::DEFINED_AT,
            ];
            let line =
                |field: &str| format!("{:<15} {}", field.replace('_', " "), common::cell(&shape[field]));
            let present = fields.into_iter().filter(|field| shape.get(field).is_some());
            return output
                .print(&present.map(|field| line(field).trim_end().to_owned() + "\n").collect::<String>());
        }
        VariableSetCommand::Delete { set, yes } => {
            let set = variable_set(&set, context).await?;
            common::confirm_deletion(
                &format!("the variable set {} with its variables", set.name),
                yes,
                output,
            )?;
            client.delete_variable_set(&set.id).await?;
            return common::report_deleted(output, &set.id, &set.name);
        }
        VariableSetCommand::Create { name, options } => {
            (client.save_variable_set(None, &settings(Some(name), options)).await?.id, "created")
        }
        VariableSetCommand::Edit { set, name, options } => {
            let settings = settings(name, options);
            if settings == VariableSetSettings::default() {
                return Err(common::nothing_to_change());
            }
            let id = variable_set(&set, context).await?.id;
            (client.save_variable_set(Some(&id), &settings).await?.id, "changed")
        }
        VariableSetCommand::Attach { set, scope } => {
            let id = variable_set(&set, context).await?.id;
            client.attach_variable_set(&id, &common::scope(&scope, context).await?).await?;
            (id, "attached")
        }
        VariableSetCommand::Detach { set, scope } => {
            let set = variable_set(&set, context).await?;
            client.detach_variable_set(&set.id, &common::scope(&scope, context).await?).await?;
            let done = if set.global { "detached, but it is global and still applies" } else { "detached" };
            (set.id, done)
        }
    };
    let now = client.variable_set(&id).await?;
    common::report(output, &details(&now), &format!("{}: {done}", now.set.name))
}

fn settings(
    name: Option<String>,
    SetOptions { description, global, priority }: SetOptions,
) -> VariableSetSettings {
    VariableSetSettings {
        name: patch(name),
        description: patch(description),
        global: patch(global),
        priority: patch(priority),
    }
}

fn shape(set: &VariableSet) -> Value {
    let shape = json!({
        "id": set.id,
        "name": set.name,
        "description": set.description,
        "global": set.global,
        "priority": set.priority,
        "variable_count": set.var_count,
        "workspace_count": set.workspace_count,
        "project_count": set.project_count,
    });
    common::with_definition(shape, set.signalbox.as_ref())
}

fn details(attached: &AttachedSet) -> Value {
    let names = |of_projects: bool| {
        let scopes =
            attached.scopes.iter().filter(|(scope, _)| matches!(scope, Scope::Project(_)) == of_projects);
        scopes.map(|(_, name)| name.as_str()).collect()
    };
    let mut shape = shape(&attached.set);
    shape["workspaces"] = names(false);
    shape["projects"] = names(true);
    shape
}
