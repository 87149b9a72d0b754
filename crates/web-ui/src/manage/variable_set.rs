//! The pages and forms of variable sets.

use askama::Template;
use axum::extract::{Form, Path};
use axum::response::{Html, Redirect, Response};
use client::{AttachedSet, Client, Scope, VariableOwner};
use serde::Deserialize;
use wire::{Project, Variable, VariableSet, VariableSetSettings};

use crate::fields::Submitted;
use crate::form::{Deletion, Field, FormPage, NEW, invalid, require, require_editable};
use crate::layout::{Layout, page};
use crate::problem::{Result, unless_hidden};
use crate::session::CurrentUser;

const SECTION: &str = "variable-sets";

#[derive(Deserialize)]
pub(super) struct SetPath {
    pub(super) organization: String,
    pub(super) set: String,
}

fn list_path(organization: &str) -> String {
    format!("/app/{organization}/{SECTION}")
}

impl SetPath {
    pub(super) fn address(&self) -> String {
        format!("{}/{}", list_path(&self.organization), self.set)
    }
}

/// The owners whose variable sets a user may manage.
struct Managed {
    organization: bool,
    projects: Vec<Project>,
}

impl Managed {
    async fn of(client: &Client) -> Result<Self> {
        Ok(Self {
            organization: client.can_manage_variable_sets().await?,
            projects: client.projects_with_managed_sets().await?,
        })
    }

    fn any(&self) -> bool {
        self.organization || !self.projects.is_empty()
    }

    fn covers(&self, set: &VariableSet) -> bool {
        self.organization || set.relationships.project(&self.projects).is_some()
    }

    /// The choice of a new set's owner, where an empty value is the organization.
    fn field(&self) -> Field {
        let organization = self.organization.then_some(("", "The organization"));
        let projects = self.projects.iter().map(|project| (project.id.as_str(), project.name.as_str()));
        Field::select("project", "Owner", "", organization.into_iter().chain(projects))
            .help("A project's admins manage its sets, which apply only within it.")
    }
}

/// Fails if the user may not manage the set, or it is defined in the config file.
pub(super) async fn as_manager(user: &CurrentUser, path: &SetPath) -> Result<(Client, Layout)> {
    let client = user.client.in_organization(&path.organization);
    let managed = Managed::of(&client).await?;
    require(managed.any(), "change variable sets")?;
    if path.set != NEW {
        let set = client.variable_set(&path.set).await?.set;
        require(managed.covers(&set), "change this variable set")?;
        require_editable("variable set", set.signalbox.as_ref())?;
    }
    Ok((client, Layout::new(user, &path.organization, SECTION)))
}

#[derive(Template)]
#[template(path = "variable_sets.html")]
struct ListPage {
    layout: Layout,
    list_path: String,
    sets: Vec<VariableSet>,
    projects: Vec<Project>,
    can_edit: bool,
}

pub(super) async fn list(user: CurrentUser, Path(organization): Path<String>) -> Result<Html<String>> {
    let client = user.client.in_organization(&organization);
    page(&ListPage {
        can_edit: Managed::of(&client).await?.any(),
        sets: client.variable_sets().await?,
        projects: client.projects().await?,
        layout: Layout::new(&user, &organization, SECTION),
        list_path: list_path(&organization),
    })
}

#[derive(Template)]
#[template(path = "variable_set.html")]
struct SetPage {
    layout: Layout,
    list_path: String,
    address: String,
    set: VariableSet,
    scopes: Vec<(Scope, String)>,
    variables: Vec<Variable>,
    can_edit: bool,
}

pub(super) async fn show(user: CurrentUser, Path(path): Path<SetPath>) -> Result<Html<String>> {
    let client = user.client.in_organization(&path.organization);
    let AttachedSet { set, scopes, .. } = client.variable_set(&path.set).await?;
    page(&SetPage {
        variables: client.variables_in(&VariableOwner::Set(set.id.clone())).await?,
        can_edit: set.signalbox.is_none() && Managed::of(&client).await?.covers(&set),
        layout: Layout::new(&user, &path.organization, SECTION),
        list_path: list_path(&path.organization),
        address: path.address(),
        set,
        scopes,
    })
}

async fn form(user: &CurrentUser, path: &SetPath) -> Result<(Client, FormPage)> {
    let (client, layout) = as_manager(user, path).await?;
    let set = if path.set == NEW { None } else { Some(client.variable_set(&path.set).await?.set) };
    let set = set.as_ref();
    let managed = Managed::of(&client).await?;
    let mut fields = vec![Field::line("name", "Name", set.map_or("", |set| &set.name)).required(true)];
    fields.extend(set.is_none().then(|| managed.field()));
    fields.push(Field::area("description", "Description", set.map_or("", |set| &set.description)));
    if managed.organization && set.is_none_or(|set| set.relationships.project(&managed.projects).is_none()) {
        fields.push(Field::checkbox("global", "Apply to every workspace", set.is_some_and(|set| set.global)));
    }
    fields.push(
        Field::checkbox("priority", "Priority", set.is_some_and(|set| set.priority))
            .help("Its values override those of runs and API-managed workspaces."),
    );
    let Some(set) = set else {
        let parent = ("Variable sets".to_owned(), list_path(&path.organization));
        return Ok((client, FormPage::new(layout, "New variable set", parent, fields)));
    };
    let deletion = Deletion {
        path: path.address(),
        label: "Delete variable set",
        warning: "Its variables are deleted, and later runs do not get them. This cannot be undone.",
    };
    let form = FormPage::new(layout, "Edit variable set", (set.name.clone(), path.address()), fields);
    Ok((client, form.deletion(Some(deletion))))
}

pub(super) async fn edit(user: CurrentUser, Path(path): Path<SetPath>) -> Result<Response> {
    form(&user, &path).await?.1.show()
}

pub(super) async fn save(
    user: CurrentUser,
    Path(path): Path<SetPath>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let (client, form) = form(&user, &path).await?;
    let settings = VariableSetSettings {
        name: submitted.changed("name"),
        description: submitted.changed("description"),
        global: submitted.toggled("global"),
        priority: submitted.toggled("priority"),
    };
    let save = async {
        let saved = if path.set == NEW {
            let project = submitted.text("project");
            client.create_variable_set(Some(project.as_str()).filter(|id| !id.is_empty()), &settings).await?
        } else {
            client.change_variable_set(&path.set, &settings).await?
        };
        Ok(format!("{}/{}", list_path(&path.organization), saved.id))
    };
    form.finish(&submitted, save).await
}

pub(super) async fn delete(user: CurrentUser, Path(path): Path<SetPath>) -> Result<Redirect> {
    as_manager(&user, &path).await?.0.delete_variable_set(&path.set).await?;
    Ok(Redirect::to(&list_path(&path.organization)))
}

/// Builds the attach form. The name is a text field, because a list of thousands of workspaces would be unusable.
async fn attach_form(user: &CurrentUser, path: &SetPath) -> Result<(Client, FormPage)> {
    let (client, layout) = as_manager(user, path).await?;
    let parent = (client.variable_set(&path.set).await?.set.attributes.name, path.address());
    let fields = vec![
        Field::select(
            "type",
            "Attach to",
            "",
            [("workspaces", "A workspace"), ("projects", "All workspaces of a project")],
        ),
        Field::line("name", "Name of the workspace or project", "").required(true),
    ];
    Ok((client, FormPage::new(layout, "Attach variable set", parent, fields).button("Attach")))
}

pub(super) async fn choose_scope(user: CurrentUser, Path(path): Path<SetPath>) -> Result<Response> {
    attach_form(&user, &path).await?.1.show()
}

pub(super) async fn attach(
    user: CurrentUser,
    Path(path): Path<SetPath>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let (client, form) = attach_form(&user, &path).await?;
    let name = submitted.text("name").trim().to_owned();
    let (noun, scope) = if submitted.text("type") == "projects" {
        let project = client.projects().await?.into_iter().find(|project| project.name == name);
        ("project", project.map(|project| Scope::Project(project.id)))
    } else {
        // `.` and `..` would be read as path segments
        let workspace = if name.trim_matches('.').is_empty() {
            None
        } else {
            unless_hidden(client.workspace(&name).await)?
        };
        ("workspace", workspace.map(|workspace| Scope::Workspace(workspace.resource.id)))
    };
    let Some(scope) = scope else {
        return Err(invalid(format!("There is no {noun} named {name}.")));
    };
    form.finish(&submitted, async {
        client.attach_variable_set(&path.set, &scope).await.map(|()| path.address())
    })
    .await
}

pub(super) async fn detach(
    user: CurrentUser,
    Path(path): Path<SetPath>,
    Form(submitted): Form<Submitted>,
) -> Result<Redirect> {
    let id = submitted.text("id");
    let scope = if submitted.text("type") == "projects" { Scope::Project(id) } else { Scope::Workspace(id) };
    as_manager(&user, &path).await?.0.detach_variable_set(&path.set, &scope).await?;
    Ok(Redirect::to(&path.address()))
}
