//! The form that creates or edits a workspace.

use axum::extract::{Form, Path};
use axum::response::Response;
use client::{Client, Workspace};
use wire::{Patch, Project, RepositoryChoices, VcsRepoSettings, WorkspaceSettings};

use crate::fields::Submitted;
use crate::form::{Field, FormPage, lines, require};
use crate::layout::Layout;
use crate::problem::Result;
use crate::session::CurrentUser;
use crate::workspace_head::{WorkspaceHeader, WorkspacePath, can_create_in};

/// `projects` are those that the workspace can be put in.
fn fields(workspace: Option<&Workspace>, projects: &[Project], choices: &RepositoryChoices) -> Vec<Field> {
    let text = |of: fn(&Workspace) -> &str| workspace.map_or("", of);
    let is = |of: fn(&Workspace) -> bool| workspace.is_some_and(of);
    let default_project =
        projects.iter().find(|project| project.is_unified).map_or("", |project| &project.id);
    let project =
        workspace.and_then(|one| one.relationships.project.to_one()).map_or(default_project, |to| &to.id);
    let mode =
        workspace.filter(|one| one.setting_overwrites.execution_mode).map_or("", |one| &one.execution_mode);
    let engines = [("terraform", "Terraform"), ("tofu", "OpenTofu")];
    let var_files = workspace.map(|one| one.commands.var_files.join("\n")).unwrap_or_default();
    let mut fields = vec![
        Field::line("name", "Name", text(|one| &one.name)).required(true).help("Letters, digits, - and _."),
        Field::area("description", "Description", text(|one| one.description.as_deref().unwrap_or_default())),
        Field::select(
            "project",
            "Project",
            project,
            projects.iter().map(|one| (one.id.as_str(), one.name.as_str())),
        ),
    ];
    fields.extend(repository_fields(workspace, choices));
    fields.extend([
        Field::line("working-directory", "Working directory", text(|one| &one.working_directory)),
        Field::select(
            "engine",
            "Engine",
            text(|one| &one.commands.engine),
            workspace.is_none().then_some(("", "Default")).into_iter().chain(engines),
        ),
        Field::line("terraform-version", "Version", text(|one| &one.terraform_version))
            .help("A version or a constraint. Leave it empty for the default."),
        Field::select(
            "execution-mode",
            "Execution mode",
            mode,
            [("", "Project default"), ("remote", "Remote"), ("local", "Local")],
        ),
        Field::area("var-files", "Variable files", &var_files)
            .help("One per line, relative to the working directory."),
        Field::checkbox("auto-apply", "Apply plans without confirmation", is(|one| one.auto_apply)),
        Field::checkbox(
            "allow-destroy-plan",
            "Allow destroy runs",
            workspace.is_none_or(|one| one.allow_destroy_plan),
        ),
        Field::checkbox(
            "assessments-enabled",
            "Check for drift every day",
            is(|one| one.assessments_enabled),
        ),
    ]);
    fields
}

/// None if the user can connect no repository, and the workspace has none.
fn repository_fields(workspace: Option<&Workspace>, choices: &RepositoryChoices) -> Vec<Field> {
    let repository =
        |member: &str| workspace.and_then(|one| one.vcs_repo.as_ref()?[member].as_str()).unwrap_or_default();
    if choices.connections.is_empty() && !choices.allows_urls && repository("identifier").is_empty() {
        return Vec::new();
    }
    let current = repository("connection");
    let named =
        choices.connections.iter().map(|one| (one.id.as_str(), format!("{} ({})", one.name, one.url)));
    let mut connections = Vec::from_iter(named);
    if !current.is_empty() && connections.iter().all(|(id, _)| *id != current) {
        connections.push((current, current.to_owned()));
    }
    let connection = (!connections.is_empty()).then(|| {
        let named = connections.iter().map(|(id, name)| (*id, name.as_str()));
        Field::select("connection", "Connection", current, [("", "By the URL")].into_iter().chain(named))
            .help("Reads a private repository, and plans its pull requests.")
    });
    let help = match connection {
        Some(_) => {
            "A git URL, or owner/name on the connection. Leave it empty to upload the configuration with each run."
        }
        None => "A git URL. Leave it empty to upload the configuration with each run.",
    };
    let identifier = Field::line("identifier", "Repository", repository("identifier")).help(help);
    let branch =
        Field::line("branch", "Branch", repository("branch")).help("Leave it empty for the default branch.");
    [Some(identifier), connection, Some(branch)].into_iter().flatten().collect()
}

fn settings(submitted: &Submitted) -> WorkspaceSettings {
    let repository = VcsRepoSettings {
        identifier: submitted.changed("identifier").apply(None),
        connection: submitted.changed("connection").apply(None),
        branch: submitted.changed("branch"),
        ..VcsRepoSettings::default()
    };
    WorkspaceSettings {
        name: submitted.changed("name").map(|name| name.trim().to_owned()),
        description: submitted.changed("description"),
        working_directory: submitted.changed("working-directory"),
        engine: submitted.changed("engine"),
        terraform_version: submitted.changed("terraform-version"),
        execution_mode: match submitted.changed("execution-mode") {
            Patch::Set(mode) if mode.is_empty() => Patch::Clear,
            mode => mode,
        },
        var_files: submitted.changed("var-files").map(|text| lines(&text)),
        auto_apply: submitted.toggled("auto-apply"),
        allow_destroy_plan: submitted.toggled("allow-destroy-plan"),
        assessments_enabled: submitted.toggled("assessments-enabled"),
        vcs_repo: match repository.identifier.as_deref() {
            Some("") => Patch::Clear,
            _ if repository == VcsRepoSettings::default() => Patch::Keep,
            _ => Patch::Set(repository),
        },
        ..WorkspaceSettings::default()
    }
}

async fn creation_form(user: &CurrentUser, organization: &str) -> Result<(Client, FormPage)> {
    let client = user.client.in_organization(organization);
    let mut projects = client.projects().await?;
    projects.retain(can_create_in);
    require(!projects.is_empty(), "create workspaces")?;
    let layout = Layout::new(user, organization, "workspaces");
    let parent = ("Workspaces".to_owned(), format!("/app/{organization}/workspaces"));
    let fields = fields(None, &projects, &client.repository_choices().await?);
    Ok((client, FormPage::new(layout, "New workspace", parent, fields).button("Create workspace")))
}

pub(super) async fn new(user: CurrentUser, Path(organization): Path<String>) -> Result<Response> {
    creation_form(&user, &organization).await?.1.show()
}

pub(super) async fn create(
    user: CurrentUser,
    Path(organization): Path<String>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let (client, form) = creation_form(&user, &organization).await?;
    let project = Some(submitted.text("project")).filter(|id| !id.is_empty());
    let create = async {
        let created = client.create_workspace(&settings(&submitted), project.as_deref(), &[]).await?;
        Ok(format!("/app/{organization}/workspaces/{}", created.name))
    };
    form.finish(&submitted, create).await
}

async fn edit_form(user: &CurrentUser, path: &WorkspacePath) -> Result<(Client, WorkspaceHeader, FormPage)> {
    let (client, layout, head) = WorkspaceHeader::of(user, path, "settings").await?;
    head.require_api_managed(head.workspace.permissions.can_update, "change this workspace")?;
    let own = head.workspace.relationships.project.to_one().map(|project| &project.id);
    let mut projects = client.projects().await?;
    projects.retain(|project| can_create_in(project) || Some(&project.id) == own);
    let fields = fields(Some(&head.workspace), &projects, &client.repository_choices().await?);
    let form = FormPage::new(layout, "Edit settings", head.link_to_tab(), fields);
    Ok((client, head, form))
}

pub(super) async fn edit(user: CurrentUser, Path(path): Path<WorkspacePath>) -> Result<Response> {
    edit_form(&user, &path).await?.2.show()
}

pub(super) async fn update(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let (client, head, form) = edit_form(&user, &path).await?;
    let project = submitted.changed("project").apply(None);
    let update = async {
        let now =
            client.update_workspace(&head.workspace.id, &settings(&submitted), project.as_deref()).await?;
        Ok(format!("/app/{}/workspaces/{}/settings", path.organization, now.name))
    };
    form.finish(&submitted, update).await
}
