//! `signalbox workspace create`, `edit`, `delete` and `forget`.

use client::{ClientError, Workspace};
use wire::{Patch, VcsRepoSettings, WorkspaceSettings};

use super::common::{check_api_managed, confirm_deletion, nothing_to_change, patch, report_deleted};
use crate::args::workspace::WorkspaceOptions;
use crate::context::Context;
use crate::failure::Failure;
use crate::{names, terminal};

fn settings(name: Option<String>, options: &WorkspaceOptions) -> WorkspaceSettings {
    let options = options.clone();
    let repository = VcsRepoSettings {
        identifier: options.repository,
        connection: options.connection,
        branch: patch(options.branch),
        ..VcsRepoSettings::default()
    };
    WorkspaceSettings {
        name: patch(name),
        description: patch(options.description),
        working_directory: patch(options.working_directory),
        engine: patch(options.engine),
        terraform_version: patch(options.terraform_version),
        execution_mode: patch(options.execution_mode),
        agent_pool_id: patch(options.agent_pool_id),
        var_files: patch(
            options.var_file.map(|files| files.into_iter().filter(|file| !file.is_empty()).collect()),
        ),
        auto_apply: patch(options.auto_apply),
        allow_destroy_plan: patch(options.allow_destroy),
        assessments_enabled: patch(options.drift_detection),
        vcs_repo: match repository.identifier.as_deref() {
            Some("") => Patch::Clear,
            _ if repository == VcsRepoSettings::default() => Patch::Keep,
            _ => Patch::Set(repository),
        },
        ..WorkspaceSettings::default()
    }
}

async fn project_id(options: &WorkspaceOptions, context: &Context) -> Result<Option<String>, Failure> {
    match &options.project {
        Some(name) => names::project_id(name, context).await.map(Some),
        None => Ok(None),
    }
}

pub(crate) async fn create(
    name: String,
    options: &WorkspaceOptions,
    context: &Context,
) -> Result<Workspace, Failure> {
    let project = project_id(options, context).await?;
    Ok(context
        .client
        .create_workspace(&settings(Some(name), options), project.as_deref(), &options.tag)
        .await?)
}

pub(crate) async fn edit(
    mut workspace: Workspace,
    name: Option<String>,
    options: &WorkspaceOptions,
    removed_tags: &[String],
    context: &Context,
) -> Result<Workspace, Failure> {
    let (client, settings) = (&context.client, settings(name, options));
    let changes_settings = settings != WorkspaceSettings::default() || options.project.is_some();
    let changes_tags = !(options.tag.is_empty() && removed_tags.is_empty());
    if !changes_settings && !changes_tags {
        return Err(nothing_to_change());
    }
    let tags = changed_tags(client.own_tags(&workspace).await?, &options.tag, removed_tags)?;
    if changes_settings {
        check_api_managed(&workspace)?;
        let project = project_id(options, context).await?;
        workspace = client.update_workspace(&workspace.id, &settings, project.as_deref()).await?;
    }
    if changes_tags {
        client.set_tags(&workspace, &tags).await.map_err(|error| match changes_settings {
            true => Failure::Local(format!("the settings were changed, but the tags were not: {error}")),
            false => error.into(),
        })?;
    }
    Ok(workspace)
}

/// Of two bindings with the same key, the daemon keeps the later one.
fn changed_tags(mut tags: Vec<String>, added: &[String], removed: &[String]) -> Result<Vec<String>, Failure> {
    for name in removed {
        let before = tags.len();
        tags.retain(|tag| tag != name && tag.split('=').next() != Some(name));
        if tags.len() == before {
            return Err(Failure::refused(
                format!("the workspace has no tag {name} of its own"),
                "check the spelling; an inherited tag is removed from the project",
            ));
        }
    }
    tags.extend_from_slice(added);
    Ok(tags)
}

pub(crate) async fn delete(
    workspace: &Workspace,
    force: bool,
    yes: bool,
    context: &Context,
) -> Result<(), Failure> {
    check_api_managed(workspace)?;
    confirm_deletion(
        &format!("the workspace {} with its runs and state", workspace.name),
        yes,
        context.output,
    )?;
    match context.client.delete_workspace(&workspace.id, force).await {
        Err(error @ ClientError::Conflict(_)) if !force => Err(Failure::refused(
            error.to_string(),
            "finish its runs and destroy its resources first, or add --force",
        )),
        Err(error) => Err(error.into()),
        Ok(()) => report_deleted(context.output, &workspace.id, &workspace.name),
    }
}

pub(crate) async fn forget(workspace: &Workspace, yes: bool, context: &Context) -> Result<(), Failure> {
    let name = &workspace.name;
    if workspace.signalbox.removed_at.is_none() {
        let help = match &workspace.signalbox.defined_at {
            Some(place) => format!("remove its block at {} first", terminal::line(place)),
            None => "it is API-managed, so use `signalbox workspace delete`".to_owned(),
        };
        return Err(Failure::refused(
            format!("the workspace {name} was not removed from the config file"),
            help,
        ));
    }
    delete(workspace, true, yes, context).await
}
