//! The form for a variable of a workspace or of a variable set.

use axum::extract::{Form, Path};
use axum::response::{Redirect, Response};
use client::{Client, VariableOwner};
use serde::Deserialize;
use wire::{Variable, VariableSettings};

use super::variable_set::{self, SetPath};
use crate::fields::Submitted;
use crate::form::{Deletion, Field, FormPage, edited, invalid};
use crate::layout::Layout;
use crate::problem::Result;
use crate::session::CurrentUser;
use crate::workspace_head::{WorkspaceHeader, WorkspacePath};

/// The path parameters of a variable, with either a workspace or a variable set.
#[derive(Deserialize)]
pub(super) struct VariablePath {
    organization: String,
    workspace: Option<String>,
    set: Option<String>,
    id: String,
}

/// A variable that the user may edit or create.
struct Target {
    client: Client,
    owner: VariableOwner,
    variable: Option<Variable>,
    /// The label and path of the page that lists the owner's variables.
    parent: (String, String),
    /// The path of the form.
    path: String,
}

impl Target {
    async fn of(user: &CurrentUser, path: VariablePath) -> Result<(Layout, Self)> {
        let VariablePath { organization, workspace, set, id } = path;
        let (client, layout, owner, parent, base) = if let Some(workspace) = workspace {
            let (client, layout, head) =
                WorkspaceHeader::of(user, &WorkspacePath { organization, workspace }, "variables").await?;
            if !head.workspace.permissions.can_update_variable {
                head.require_api_managed(false, "change this workspace's variables")?;
            }
            (
                client,
                layout,
                VariableOwner::Workspace(head.workspace.id.clone()),
                head.link_to_tab(),
                head.address,
            )
        } else {
            let path = SetPath { organization, set: set.unwrap_or_default() };
            let (client, layout) = variable_set::as_manager(user, &path).await?;
            let set = client.variable_set(&path.set).await?.set;
            (
                client,
                layout,
                VariableOwner::Set(set.id),
                (set.attributes.name, path.address()),
                path.address(),
            )
        };
        let mut stored = client.variables_in(&owner).await?;
        stored.retain(|one| one.updated_at.is_some());
        let variable = edited(stored, &id, |one| &one.id)?;
        Ok((layout, Self { client, owner, variable, parent, path: format!("{base}/variables/{id}") }))
    }

    fn was_sensitive(&self) -> bool {
        self.variable.as_ref().is_some_and(|variable| variable.sensitive)
    }

    fn form(&self, layout: Layout, is_sensitive: bool) -> FormPage {
        let variable = self.variable.as_ref();
        let text = |of: fn(&Variable) -> &str| variable.map_or("", of);
        let categories = [("terraform", "Terraform variable"), ("env", "Environment variable")];
        let value = Field::area("value", "Value", text(|one| one.value.as_deref().unwrap_or_default()))
            .private()
            .secret(is_sensitive)
            .help(if self.was_sensitive() {
                "Sensitive. Leave it empty to keep the current value."
            } else {
                ""
            });
        let mut fields = vec![
            Field::line("key", "Name", text(|one| &one.key)).required(true),
            value,
            Field::select("category", "Category", text(|one| &one.category), categories),
            Field::checkbox("hcl", "Parse the value as HCL", variable.is_some_and(|one| one.hcl)),
        ];
        if !self.was_sensitive() {
            fields.push(
                Field::checkbox("sensitive", "Sensitive", false).help("The value is never shown again."),
            );
        }
        fields.push(Field::area("description", "Description", text(|one| &one.description)));
        let deletion = variable.map(|_| Deletion {
            path: self.path.clone(),
            label: "Delete variable",
            warning: "Runs that are already queued still use it.",
        });
        let title = if variable.is_some() { "Edit variable" } else { "New variable" };
        FormPage::new(layout, title, self.parent.clone(), fields).deletion(deletion)
    }
}

pub(super) async fn edit(user: CurrentUser, Path(path): Path<VariablePath>) -> Result<Response> {
    let (layout, target) = Target::of(&user, path).await?;
    let becomes_sensitive =
        user.outcome.refused.as_ref().is_some_and(|(_, fields)| fields.is_checked("sensitive"));
    target.form(layout, target.was_sensitive() || becomes_sensitive).show()
}

pub(super) async fn save(
    user: CurrentUser,
    Path(path): Path<VariablePath>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let (layout, target) = Target::of(&user, path).await?;
    let is_sensitive = target.was_sensitive() || submitted.is_checked("sensitive");
    let form = target.form(layout, is_sensitive);
    let id = target.variable.as_ref().map(|variable| variable.id.as_str());
    // After an error the secret field is empty, and saving again must not store that.
    if is_sensitive && id.is_none() && submitted.text("value").is_empty() {
        return Err(invalid("Value: a sensitive variable needs a value"));
    }
    let settings = VariableSettings {
        key: submitted.changed("key").map(|key| key.trim().to_owned()),
        value: submitted.changed("value"),
        description: submitted.changed("description"),
        sensitive: submitted.toggled("sensitive"),
        category: submitted.changed("category"),
        hcl: submitted.toggled("hcl"),
    };
    let save = async {
        target.client.save_variable(&target.owner, id, &settings).await.map(|_| target.parent.1.clone())
    };
    form.finish(&submitted, save).await
}

pub(super) async fn delete(user: CurrentUser, Path(path): Path<VariablePath>) -> Result<Redirect> {
    let id = path.id.clone();
    let (_, target) = Target::of(&user, path).await?;
    target.client.delete_variable(&target.owner, &id).await?;
    Ok(Redirect::to(&target.parent.1))
}
