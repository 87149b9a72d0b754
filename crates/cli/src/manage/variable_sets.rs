//! `signalbox variable-set …`.

use client::{AttachedSet, Scope};
use serde_json::{Value, json};
use wire::{Project, VariableSet, VariableSetSettings};

use super::common::{self, patch, variable_set};
use crate::args::manage::{SetOptions, VariableSetCommand};
use crate::context::Context;
use crate::failure::Failure;
use crate::names;

pub(crate) async fn run(command: VariableSetCommand, context: &Context) -> Result<(), Failure> {
    let (client, output) = (&context.client, context.output);
    let projects = client.projects().await?;
    let (id, done) = match command {
        VariableSetCommand::List => {
            let columns = [
                ("NAME", "name"),
                ("OWNER", "owner"),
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
                client.variable_sets().await?.iter().map(|set| shape(set, &projects)).collect(),
            );
        }
        VariableSetCommand::Show { set } => {
            let shape =
                details(&client.variable_set(&variable_set(&set, context).await?.id).await?, &projects);
            if output.json {
                return output.document(&shape, false);
            }
            let fields = [
                "name",
                "id",
                "owner",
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
        VariableSetCommand::Create { name, project, options } => {
            let project = owning_project(project, context).await?;
            let set = client.create_variable_set(project.as_deref(), &settings(Some(name), options)).await?;
            if !set.global && !output.json {
                output.note(
                    "it applies to no workspace until you attach it, with `signalbox variable-set attach`",
                );
            }
            (set.id, "created")
        }
        VariableSetCommand::Edit { set, name, options } => {
            let settings = settings(name, options);
            if settings == VariableSetSettings::default() {
                return Err(common::nothing_to_change());
            }
            let id = variable_set(&set, context).await?.id;
            (client.change_variable_set(&id, &settings).await?.id, "changed")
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
    common::report(output, &details(&now, &projects), &format!("{}: {done}", now.set.name))
}

/// The ID of the project that is to own a new set, or `None` for the organization.
async fn owning_project(name: Option<String>, context: &Context) -> Result<Option<String>, Failure> {
    if let Some(name) = name {
        return names::project_id(&name, context).await.map(Some);
    }
    if context.client.can_manage_variable_sets().await? {
        return Ok(None);
    }
    match &context.client.projects_with_managed_sets().await?[..] {
        [] => Ok(None),
        [only] => Ok(Some(only.id.clone())),
        _ => Err(Failure::usage(
            "you manage the variable sets of several projects",
            "choose one with --project",
        )),
    }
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

fn shape(set: &VariableSet, projects: &[Project]) -> Value {
    let project = set.relationships.project(projects);
    let shape = json!({
        "id": set.id,
        "name": set.name,
        "owner": project.map_or_else(|| "organization".to_owned(), |project| format!("project {}", project.name)),
        "description": set.description,
        "global": set.global,
        "priority": set.priority,
        "variable_count": set.var_count,
        "workspace_count": set.workspace_count,
        "project_count": set.project_count,
    });
    common::with_definition(shape, set.signalbox.as_ref())
}

fn details(attached: &AttachedSet, projects: &[Project]) -> Value {
    let names = |of_projects: bool| {
        let scopes =
            attached.scopes.iter().filter(|(scope, _)| matches!(scope, Scope::Project(_)) == of_projects);
        scopes.map(|(_, name)| name.as_str()).collect()
    };
    let mut shape = shape(&attached.set, projects);
    shape["workspaces"] = names(false);
    shape["projects"] = names(true);
    shape
}
