//! Workspace variables. Those that the config file defines are read-only.

use admin::{VariableChange, VariableView};
use lifecycle::id::WorkspaceId;
use store::{VariableCategory, Workspace};
use wire::{Body, Many, One, Patch, VariableAttributes, VariableSettings};

use super::organizations::invalid_attribute;
use crate::document::variable;
use crate::jsonapi::{ApiError, Parameter, Result, identity};
use crate::operation::{
    Action, AuthorizedRequest, Created, NoContent, OnNamedWorkspace, OnVariable, OnVariableById, OnWorkspace,
    Operation, delete, get, patch, post,
};
use crate::reader::Reader;

const WORKSPACE: [Parameter; 2] = [
    Parameter::required("filter[organization][name]", "The name of the organization."),
    Parameter::required("filter[workspace][name]", "The name of the workspace."),
];

pub(super) fn operations() -> Vec<Operation> {
    const ALL: &str = "/api/v2/workspaces/{workspace}/vars";
    const ONE: &str = "/api/v2/workspaces/{workspace}/vars/{variable}";
    const ALONE: &str = "/api/v2/vars/{workspace_variable}";
    vec![
        get(ALL, Action::ReadVariables).summary("Lists the variables of a workspace.").to(list),
        post(ALL, Action::WriteVariables).summary("Creates a variable in a workspace.").refuses().to(create),
        get(ONE, Action::ReadVariables).summary("Reads a variable.").to(read),
        patch(ONE, Action::WriteVariables).summary("Updates a variable.").conflicts().refuses().to(change),
        delete(ONE, Action::WriteVariables).summary("Deletes a variable.").refuses().to(remove),
        get("/api/v2/workspaces/{workspace}/all-vars", Action::ReadVariables)
            .summary("Lists the effective variables of a workspace, including those of its variable sets.")
            .to(list_all),
        get("/api/v2/vars", Action::ReadVariables)
            .summary("Lists the variables of a workspace, for older clients.")
            .parameters(&WORKSPACE)
            .to(list_named),
        post("/api/v2/vars", Action::WriteVariables)
            .summary("Creates a variable in the workspace given in the body, for older clients.")
            .refuses()
            .to(create_named),
        patch(ALONE, Action::WriteVariables)
            .summary("Updates a variable, for older clients.")
            .conflicts()
            .refuses()
            .to(|OnVariableById(on), request| change(on, request)),
        delete(ALONE, Action::WriteVariables)
            .summary("Deletes a variable, for older clients.")
            .refuses()
            .to(|OnVariableById(on), request| remove(on, request)),
    ]
}

/// The maximum description length in characters, as in HCP Terraform.
const MAX_DESCRIPTION_CHARS: usize = 512;

/// Validates the request attributes and converts them to a [`VariableChange`].
pub(super) fn change_of(settings: VariableSettings) -> Result<VariableChange> {
    let VariableSettings { key, value, description, sensitive, category, hcl } = settings;
    fn given<T: Default>(patch: Patch<T>) -> Option<T> {
        match patch {
            Patch::Keep => None,
            Patch::Clear => Some(T::default()),
            Patch::Set(value) => Some(value),
        }
    }
    let category = match given(category).as_deref() {
        None => None,
        Some("terraform") => Some(VariableCategory::Terraform),
        Some("env") => Some(VariableCategory::Env),
        Some(other) => {
            let why = format!("{other:.40?} is not a category; use terraform or env");
            return Err(invalid_attribute("category", &why));
        }
    };
    let description = given(description);
    if description.as_ref().is_some_and(|text| text.chars().count() > MAX_DESCRIPTION_CHARS) {
        return Err(invalid_attribute(
            "description",
            &format!("has more than {MAX_DESCRIPTION_CHARS} characters"),
        ));
    }
    Ok(VariableChange {
        key: given(key),
        category,
        description,
        hcl: given(hcl),
        clears_value: matches!(value, Patch::Clear),
        value: value.apply(None),
        sensitive: given(sensitive),
    })
}

async fn documents(reader: &Reader, workspace: &Workspace) -> Result<Many<VariableAttributes>> {
    let all = reader.api.admin().listed_variables(workspace).await?;
    Ok(all.iter().map(|one| variable::of_workspace(workspace, one)).collect::<Vec<_>>().into())
}

async fn create_in_workspace(
    reader: &Reader,
    workspace: &Workspace,
    settings: VariableSettings,
) -> Result<Created<One<VariableAttributes>>> {
    let change = change_of(settings)?;
    let created =
        reader.api.admin().save_workspace_variable(reader.user.principal(), workspace, None, change).await?;
    Ok(Created(variable::of_workspace(workspace, &VariableView::from(&created)).into()))
}

async fn list(on: OnWorkspace, _: AuthorizedRequest) -> Result<Many<VariableAttributes>> {
    documents(&on.reader, &on.workspace).await
}

async fn list_all(on: OnWorkspace, _: AuthorizedRequest) -> Result<Many<VariableAttributes>> {
    // Only those that take effect: Terraform 1.14 uses the first duplicate, and later versions the last.
    let all = on.reader.api.admin().effective_variables(&on.workspace).await?;
    let documents = all.iter().map(|(set, one)| match set {
        Some(set) => variable::of_set(*set, one),
        None => variable::of_workspace(&on.workspace, one),
    });
    Ok(documents.collect::<Vec<_>>().into())
}

async fn create(
    on: OnWorkspace,
    request: AuthorizedRequest<Body<VariableSettings>>,
) -> Result<Created<One<VariableAttributes>>> {
    create_in_workspace(&on.reader, &on.workspace, request.body.data.attributes).await
}

async fn read(on: OnVariable, _: AuthorizedRequest) -> Result<One<VariableAttributes>> {
    Ok(variable::of_workspace(&on.workspace, &on.variable).into())
}

async fn change(
    on: OnVariable,
    request: AuthorizedRequest<Body<VariableSettings>>,
) -> Result<One<VariableAttributes>> {
    let change = change_of(request.body.data.attributes)?;
    let caller = on.reader.user.principal();
    let changed = on
        .reader
        .api
        .admin()
        .save_workspace_variable(caller, &on.workspace, Some(&on.variable), change)
        .await?;
    Ok(variable::of_workspace(&on.workspace, &VariableView::from(&changed)).into())
}

async fn remove(on: OnVariable, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader
        .api
        .admin()
        .delete_workspace_variable(on.reader.user.principal(), &on.workspace, &on.variable)
        .await?;
    Ok(NoContent)
}

async fn list_named(on: OnNamedWorkspace, request: AuthorizedRequest) -> Result<Many<VariableAttributes>> {
    let [organization, name] =
        WORKSPACE.map(|parameter| request.query.get(parameter.name).unwrap_or_default().to_owned());
    let workspace = on.workspace_by_name(&organization, &name).await?;
    documents(&on.reader, &workspace).await
}

async fn create_named(
    on: OnNamedWorkspace,
    request: AuthorizedRequest<Body<VariableSettings>>,
) -> Result<Created<One<VariableAttributes>>> {
    let data = request.body.data;
    let named = data.relationships.id("workspace").or_else(|| data.relationships.id("configurable"));
    let id: WorkspaceId = identity(named.ok_or_else(|| ApiError::not_found("workspace"))?)?;
    create_in_workspace(&on.reader, &on.workspace(id).await?, data.attributes).await
}
