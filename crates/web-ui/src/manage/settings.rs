//! The settings tab of a workspace, with the forms for its tags and its deletion.

use askama::Template;
use axum::extract::{Form, Path};
use axum::response::{Html, Response};
use client::{Client, Grant, Workspace};

use super::notification::Notifications;
use crate::fields::Submitted;
use crate::form::{Field, FormPage, invalid, lines};
use crate::layout::{Layout, page};
use crate::problem::Result;
use crate::session::CurrentUser;
use crate::workspace_head::{WorkspaceHeader, WorkspacePath};

#[derive(Template)]
#[template(path = "settings.html")]
struct SettingsPage {
    layout: Layout,
    head: WorkspaceHeader,
    project: String,
    tags: Vec<String>,
    /// The lists that the user may manage, with their headings.
    notifications: Vec<(String, Notifications)>,
    grants: Vec<Grant>,
    access: Vec<wire::AccessGrant>,
    of_file: wire::FileSettings,
}

pub(super) async fn show(user: CurrentUser, Path(path): Path<WorkspacePath>) -> Result<Html<String>> {
    let (client, layout, head) = WorkspaceHeader::of(&user, &path, "settings").await?;
    let id = &head.workspace.id;
    let Workspace { project, tags, .. } = client.labeled_workspace(id).await?;
    let mut notifications = Vec::new();
    for (heading, of_project) in [
        ("Notifications".to_owned(), false),
        (format!("Notifications for all workspaces of {project}"), true),
    ] {
        notifications
            .extend(Notifications::of(&client, &head, of_project).await?.map(|list| (heading, list)));
    }
    let grants = client.grants(id).await?;
    let access = client.workspace_access(id).await?;
    let of_file = client.file_settings(id).await?;
    page(&SettingsPage { layout, head, project, tags, notifications, grants, access, of_file })
}

async fn tags_form(user: &CurrentUser, path: &WorkspacePath) -> Result<(Client, WorkspaceHeader, FormPage)> {
    let (client, layout, head) = WorkspaceHeader::of(user, path, "settings").await?;
    head.require_admin("change this workspace's tags")?;
    let tags = Field::area("tags", "Tags", &client.own_tags(&head.workspace).await?.join("\n"))
        .help("One per line: a name, or key=value. Tags of the project are inherited.");
    let form = FormPage::new(layout, "Edit tags", head.link_to_tab(), vec![tags]);
    Ok((client, head, form))
}

pub(super) async fn edit_tags(user: CurrentUser, Path(path): Path<WorkspacePath>) -> Result<Response> {
    tags_form(&user, &path).await?.2.show()
}

pub(super) async fn save_tags(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let (client, head, form) = tags_form(&user, &path).await?;
    let save = async {
        if let Some(tags) = submitted.changed("tags").apply(None) {
            client.set_tags(&head.workspace, &lines(&tags)).await?;
        }
        Ok(head.tab_path())
    };
    form.finish(&submitted, save).await
}

async fn deletion_form(
    user: &CurrentUser,
    path: &WorkspacePath,
) -> Result<(Client, WorkspaceHeader, FormPage)> {
    let (client, layout, head) = WorkspaceHeader::of(user, path, "settings").await?;
    let may = head.workspace.permissions;
    head.require_api_managed(may.can_destroy, "delete this workspace")?;
    let name = Field::line("confirmation", "Type the workspace's name to confirm", "")
        .required(true)
        .help("Its runs, variables and state are deleted. This cannot be undone.");
    let force = Field::checkbox("force", "Delete it even if it is in use or manages resources", false)
        .help("The resources are not destroyed.");
    let fields = std::iter::once(name).chain(may.can_force_delete.then_some(force)).collect();
    let form = FormPage::new(layout, format!("Delete {}", head.workspace.name), head.link_to_tab(), fields);
    Ok((client, head, form.button("Delete workspace").dangerous()))
}

pub(super) async fn confirm_deletion(user: CurrentUser, Path(path): Path<WorkspacePath>) -> Result<Response> {
    deletion_form(&user, &path).await?.2.show()
}

pub(super) async fn delete(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let (client, head, form) = deletion_form(&user, &path).await?;
    if submitted.text("confirmation").trim() != head.workspace.name {
        return Err(invalid(format!("The name does not match. Type {}.", head.workspace.name)));
    }
    let delete = async {
        client.delete_workspace(&head.workspace.id, submitted.is_checked("force")).await?;
        Ok(format!("/app/{}/workspaces", path.organization))
    };
    form.finish(&submitted, delete).await
}
