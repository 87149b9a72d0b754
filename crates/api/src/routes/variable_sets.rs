//! Variable sets.

use admin::VariableView;
use lifecycle::OrganizationPermissionSet;
use lifecycle::access::Action;
use lifecycle::id::{ProjectId, VariableId, WorkspaceId};
use lifecycle::names::check_title;
use store::{Link, Links, Object, ObjectFilter, Relink, Variable, VariableSet};
use wire::{
    Body, Included, Many, One, Related, RelatedTo, VariableAttributes, VariableSetAttributes,
    VariableSetSettings, VariableSettings,
};

use super::organizations::invalid_attribute;
use super::variables::change_of;
use crate::document::variable;
use crate::jsonapi::{ApiError, Fault, Include, Parameter, Result, identity, paginate};
use crate::operation::{
    AuthorizedRequest, Created, NoContent, OnNewVariableSet, OnOrganization, OnProject, OnSetVariable,
    OnVariableSet, OnWorkspace, Operation, Page, delete, get, patch, post,
};
use crate::reader::Reader;

const FILTERS: [Parameter; 2] = [
    Parameter::new("q", "Filters by name substring."),
    Parameter::new("filter[global]", "true for global sets, false for the others."),
];

const INCLUDES: [&str; 3] = ["vars", "workspaces", "projects"];

pub(super) fn operations() -> Vec<Operation> {
    const READ: OrganizationPermissionSet = OrganizationPermissionSet::READ_VARIABLE_SETS;
    const MANAGE: OrganizationPermissionSet = OrganizationPermissionSet::MANAGE_VARIABLE_SETS;
    const ALL: &str = "/api/v2/organizations/{organization}/varsets";
    const ONE: &str = "/api/v2/varsets/{variable_set}";
    const VARIABLES: &str = "/api/v2/varsets/{variable_set}/relationships/vars";
    const VARIABLE: &str = "/api/v2/varsets/{variable_set}/relationships/vars/{set_variable}";
    const WORKSPACES: &str = "/api/v2/varsets/{variable_set}/relationships/workspaces";
    const PROJECTS: &str = "/api/v2/varsets/{variable_set}/relationships/projects";
    vec![
        get(ALL, OrganizationPermissionSet::SEE)
            .summary("Lists the variable sets of the organization and its projects that the caller may read.")
            .includes(&INCLUDES)
            .parameters(&FILTERS)
            .to(list),
        post(ALL, MANAGE).summary("Creates a variable set, in the organization or in a project.").to(create),
        get("/api/v2/workspaces/{workspace}/varsets", Action::ReadVariables)
            .summary("Lists the variable sets that apply to a workspace.")
            .includes(&INCLUDES)
            .to(of_workspace),
        get("/api/v2/workspaces/{workspace}/applicable-varsets", Action::ReadVariables)
            .summary("Lists the variable sets that apply to a workspace.")
            .includes(&INCLUDES)
            .to(of_workspace),
        get(
            "/api/v2/projects/{project}/varsets",
            lifecycle::access::ProjectPermissionSet::READ_VARIABLE_SETS,
        )
        .summary("Lists the variable sets attached to a project.")
        .includes(&INCLUDES)
        .to(of_project),
        get(ONE, READ).summary("Reads a variable set.").includes(&INCLUDES).to(read),
        patch(ONE, MANAGE).summary("Updates a variable set.").to(change),
        delete(ONE, MANAGE).summary("Deletes a variable set.").refuses().to(remove),
        get(VARIABLES, READ).summary("Lists the variables of a set.").to(list_variables),
        post(VARIABLES, MANAGE).summary("Creates a variable in a set.").to(create_variable),
        get(VARIABLE, READ).summary("Reads a variable of a set.").to(read_variable),
        patch(VARIABLE, MANAGE).summary("Updates a variable of a set.").conflicts().to(change_variable),
        delete(VARIABLE, MANAGE).summary("Deletes a variable of a set.").refuses().to(remove_variable),
        post(WORKSPACES, MANAGE).summary("Attaches a variable set to workspaces.").to(attach),
        delete(WORKSPACES, MANAGE).summary("Detaches a variable set from workspaces.").to(detach),
        post(PROJECTS, MANAGE).summary("Attaches a variable set to projects.").to(attach),
        delete(PROJECTS, MANAGE).summary("Detaches a variable set from projects.").to(detach),
    ]
}

impl Reader {
    /// Builds variable set resources and their included resources.
    async fn variable_sets(
        &self,
        sets: &[Object<VariableSet>],
        include: &Include,
    ) -> Result<(Vec<wire::VariableSet>, Included)> {
        let (store, authorizer) = (self.api.store(), self.api.engine().authorizer());
        let given_to = store.linked(Link::VariableSet, sets.iter().map(|set| set.id)).await?;
        let (mut documents, mut included) = (Vec::with_capacity(sets.len()), Included::default());
        for set in sets {
            let variables = store.all_matching::<Variable>(&ObjectFilter::within(set.id)).await?;
            let ids: Vec<VariableId> = variables.iter().map(|one| one.id).collect();
            let to = given_to.get(&set.id.to_string()).map(Vec::as_slice).unwrap_or_default();
            let organization = authorizer.organization_name(set.organization);
            documents.push(variable::set(set, organization, &ids, to, self.definition(set.id)));
            if include.has("vars") {
                let shown = variables.iter().map(VariableView::from);
                shown.for_each(|one| included.add(&variable::of_set(set.id, &one)));
            }
            if include.has("workspaces") {
                let ids = to.iter().filter_map(|id| id.parse::<WorkspaceId>().ok());
                for workspace in self.visible_of(ids).await?.into_values() {
                    included.add(&self.workspace_resource(&workspace).await?);
                }
            }
            if include.has("projects") {
                let ids = to.iter().filter_map(|id| id.parse::<ProjectId>().ok());
                self.project_resources(ids).await?.into_values().for_each(|project| included.add(&project));
            }
        }
        Ok((documents, included))
    }

    async fn variable_set(
        &self,
        set: &Object<VariableSet>,
        include: &Include,
    ) -> Result<One<VariableSetAttributes>> {
        let (documents, included) = self.variable_sets(std::slice::from_ref(set), include).await?;
        let document = documents.into_iter().next().ok_or_else(|| ApiError::not_found(set.id.described()))?;
        Ok(One::from(document).including(included))
    }
}

async fn page(
    reader: &Reader,
    request: &AuthorizedRequest,
    found: store::Page<Object<VariableSet>>,
) -> Result<Page<VariableSetAttributes>> {
    let (documents, included) = reader.variable_sets(&found.items, &request.include).await?;
    Ok(request.paged(found.total, documents).including(included))
}

async fn list(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<VariableSetAttributes>> {
    let filter = ObjectFilter {
        organization: Some(on.id),
        search: request.query.get("q").map(str::to_owned),
        ..ObjectFilter::default()
    };
    let global = match request.query.get("filter[global]") {
        None => None,
        Some("true") => Some(true),
        Some("false") => Some(false),
        Some(_) => return Err(ApiError::bad_parameter("filter[global]", "must be true or false")),
    };
    let mut all = on.reader.api.store().all_matching::<VariableSet>(&filter).await?;
    all.retain(|set| global.is_none_or(|global| set.data.global == global));
    let user = &on.reader.user;
    all.retain(|set| {
        user.authorizer
            .variable_set_permissions(user.principal(), set)
            .contains(OrganizationPermissionSet::READ_VARIABLE_SETS)
    });
    page(&on.reader, &request, paginate(request.page, all)).await
}

async fn of_workspace(on: OnWorkspace, request: AuthorizedRequest) -> Result<Page<VariableSetAttributes>> {
    let applied = on.reader.api.store().variable_sets_of(&on.workspace).await?;
    page(&on.reader, &request, paginate(request.page, applied.into_iter().map(|one| one.set).collect())).await
}

async fn of_project(on: OnProject, request: AuthorizedRequest) -> Result<Page<VariableSetAttributes>> {
    let linked_to = Some((Link::VariableSet, vec![on.project.id.to_string()]));
    let filter = ObjectFilter { linked_to, ..ObjectFilter::default() };
    let found = on.reader.api.store().objects::<VariableSet>(&filter, request.page).await?;
    page(&on.reader, &request, found).await
}

/// Applies `settings` to a variable set owned by `parent`.
fn apply(
    settings: VariableSetSettings,
    parent: &str,
    name: &mut Option<String>,
    data: &mut VariableSet,
) -> Result<()> {
    let VariableSetSettings { name: new_name, description, global, priority } = settings;
    *name = new_name.apply(name.take());
    check_title("variable set", name.as_deref().unwrap_or_default())
        .map_err(|rule| invalid_attribute("name", &format!("Name can't be blank: {rule}")))?;
    data.description = description.apply(Some(std::mem::take(&mut data.description))).unwrap_or_default();
    data.global = global.apply(Some(data.global)).unwrap_or_default();
    if data.global && parent.parse::<ProjectId>().is_ok() {
        return Err(invalid_attribute(
            "global",
            "a project's variable set cannot be attached to another project",
        ));
    }
    data.priority = priority.apply(Some(data.priority)).unwrap_or_default();
    Ok(())
}

/// Validates the body's workspaces and projects.
async fn links(on: &Reader, set: &Object<VariableSet>, related: &Related) -> Result<Links> {
    let targets =
        on.link_targets(Link::VariableSet, set.id.to_string(), ["workspaces", "projects"], related).await?;
    let Some(targets) = targets else { return Ok(Links::new()) };
    on.api.admin().check_variable_set_targets(set, &targets).await?;
    Ok(vec![(Link::VariableSet, targets)])
}

fn targets_of(links: &Links) -> Vec<String> {
    links.iter().flat_map(|(_, targets)| targets).cloned().collect()
}

/// Parses the variables to create along with a set.
fn new_variables(related: &Related) -> Result<Vec<admin::VariableChange>> {
    let described = related.get("vars").map(RelatedTo::all).unwrap_or_default();
    let read = |(place, linked): (usize, &wire::Linked)| {
        let attributes = serde_json::Value::from_iter(linked.attributes.clone());
        let settings: VariableSettings = serde_json::from_value(attributes).map_err(|error| {
            let at = format!("/data/relationships/vars/data/{place}/attributes");
            ApiError::invalid(vec![Fault::at(at, error.to_string())])
        })?;
        change_of(settings)
    };
    described.iter().enumerate().map(read).collect()
}

async fn create(
    on: OnNewVariableSet,
    request: AuthorizedRequest<Body<VariableSetSettings>>,
) -> Result<Created<One<VariableSetAttributes>>> {
    let data = request.body.data;
    // The parent is either a project ID or the organization's name.
    let project = data.relationships.id("parent").filter(|id| id.starts_with("prj-"));
    let parent = on.parent(project.map(identity).transpose()?).await?;
    let (mut name, mut set) = (None, VariableSet::default());
    apply(data.attributes, &parent, &mut name, &mut set)?;
    let variables = new_variables(&data.relationships)?;
    let new = Object::new(on.organization, parent, name, set, on.reader.api.engine().now());
    let links = links(&on.reader, &new, &data.relationships).await?;
    let admin = on.reader.api.admin();
    admin.check_new_variables(&new, &targets_of(&links), &variables).await?;
    let caller = on.reader.user.principal();
    let created = admin.create_object(new).await?;
    let filled = async {
        for variable in variables {
            admin.save_set_variable(caller, &created, None, variable).await?;
        }
        // Attach the set last, so that its workspaces get all of its variables or none.
        for (link, targets) in links {
            let attach = admin.relink(link, created.id, targets.clone(), Relink::Replace);
            admin.change_variable_set(caller, &created, &targets, attach).await?;
        }
        Ok(())
    };
    if let Err(refused) = filled.await {
        // Roll back the creation.
        admin.delete_object::<VariableSet>(created.id).await?;
        return Err(refused);
    }
    Ok(Created(on.reader.variable_set(&created, &request.include).await?))
}

async fn read(on: OnVariableSet, request: AuthorizedRequest) -> Result<One<VariableSetAttributes>> {
    on.reader.variable_set(&on.set, &request.include).await
}

async fn change(
    on: OnVariableSet,
    request: AuthorizedRequest<Body<VariableSetSettings>>,
) -> Result<One<VariableSetAttributes>> {
    let data = request.body.data;
    let (mut name, mut set) = (on.set.name.clone(), on.set.data.clone());
    apply(data.attributes, &on.set.parent, &mut name, &mut set)?;
    let links = links(&on.reader, &on.set, &data.relationships).await?;
    let change = move |object: &mut Object<VariableSet>| {
        (object.name, object.data) = (name, set);
        Ok(())
    };
    let admin = on.reader.api.admin();
    let targets = targets_of(&links);
    let update = admin.update_linked_object(on.set.id, links, change);
    let changed = admin.change_variable_set(on.reader.user.principal(), &on.set, &targets, update).await?;
    on.reader.variable_set(&changed, &request.include).await
}

async fn remove(on: OnVariableSet, _: AuthorizedRequest) -> Result<NoContent> {
    let admin = on.reader.api.admin();
    let delete = admin.delete_object::<VariableSet>(on.set.id);
    admin.change_variable_set(on.reader.user.principal(), &on.set, &[], delete).await?;
    Ok(NoContent)
}

async fn list_variables(on: OnVariableSet, _: AuthorizedRequest) -> Result<Many<VariableAttributes>> {
    let all = on.reader.api.admin().variables_of_set(&on.set).await?;
    Ok(all.iter().map(|one| variable::of_set(on.set.id, one)).collect::<Vec<_>>().into())
}

async fn create_variable(
    on: OnVariableSet,
    request: AuthorizedRequest<Body<VariableSettings>>,
) -> Result<Created<One<VariableAttributes>>> {
    let change = change_of(request.body.data.attributes)?;
    let created =
        on.reader.api.admin().save_set_variable(on.reader.user.principal(), &on.set, None, change).await?;
    Ok(Created(variable::of_set(on.set.id, &created).into()))
}

async fn read_variable(on: OnSetVariable, _: AuthorizedRequest) -> Result<One<VariableAttributes>> {
    Ok(variable::of_set(on.set.id, &VariableView::from(&on.variable)).into())
}

async fn change_variable(
    on: OnSetVariable,
    request: AuthorizedRequest<Body<VariableSettings>>,
) -> Result<One<VariableAttributes>> {
    let change = change_of(request.body.data.attributes)?;
    let caller = on.reader.user.principal();
    let changed =
        on.reader.api.admin().save_set_variable(caller, &on.set, Some(&on.variable), change).await?;
    Ok(variable::of_set(on.set.id, &changed).into())
}

async fn remove_variable(on: OnSetVariable, _: AuthorizedRequest) -> Result<NoContent> {
    let admin = on.reader.api.admin();
    let delete = admin.delete_object::<Variable>(on.variable.id);
    admin.change_variable_set(on.reader.user.principal(), &on.set, &[], delete).await?;
    Ok(NoContent)
}

async fn attach(on: OnVariableSet, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    let admin = on.reader.api.admin();
    let targets = request.body.ids();
    admin.check_variable_set_targets(&on.set, &targets).await?;
    let attach = admin.relink(Link::VariableSet, on.set.id, targets.clone(), Relink::Add);
    admin.change_variable_set(on.reader.user.principal(), &on.set, &targets, attach).await?;
    Ok(NoContent)
}

async fn detach(on: OnVariableSet, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    let admin = on.reader.api.admin();
    let detach = admin.relink(Link::VariableSet, on.set.id, request.body.ids(), Relink::Remove);
    admin.change_variable_set(on.reader.user.principal(), &on.set, &[], detach).await?;
    Ok(NoContent)
}
