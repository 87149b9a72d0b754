//! Projects and their tag bindings.

use std::collections::HashMap;

use lifecycle::OrganizationPermissionSet;
use lifecycle::access::ProjectPermissionSet;
use lifecycle::id::ProjectId;
use lifecycle::names::check_project_name;
use store::{
    ExecutionMode, Object, ObjectFilter, PageRequest, Project, Relink, TeamProjectAccess, WorkspaceFilter,
    WorkspaceOrder,
};
use wire::{
    Body, EffectiveTagBindingAttributes, Identifier, Included, Many, One, Patch, ProjectAttributes,
    ProjectSettings, RelatedTo, Relationship, TagBindingAttributes,
};

use super::organizations::{execution_mode, invalid_attribute};
use super::patches::overwrite;
use super::tags::{bindings, bindings_of};
use crate::document::project;
use crate::effective_tags::effective;
use crate::jsonapi::{ApiError, Parameter, Result, paginate};
use crate::operation::{
    AuthorizedRequest, Created, NoContent, OnOrganization, OnProject, Operation, Page, delete, get, patch,
    post,
};
use crate::reader::Reader;

const FILTERS: [Parameter; 3] = [
    Parameter::new("q", "Filters by name substring."),
    Parameter::new("filter[names]", "Names, separated by commas."),
    Parameter::new("sort", "The sort key. Only name, the default, is supported."),
];

pub(super) fn operations() -> Vec<Operation> {
    const ALL: &str = "/api/v2/organizations/{organization}/projects";
    const ONE: &str = "/api/v2/projects/{project}";
    const BINDINGS: &str = "/api/v2/projects/{project}/tag-bindings";
    const RELATED: &str = "/api/v2/projects/{project}/relationships/tag-bindings";
    let (list_them, add_them) = ("Lists the tag bindings of a project.", "Adds tag bindings to a project.");
    vec![
        get(ALL, OrganizationPermissionSet::SEE)
            .summary("Lists the projects that the caller may read, or that have a workspace that they may.")
            .parameters(&FILTERS)
            .to(list),
        post(ALL, OrganizationPermissionSet::MANAGE_PROJECTS).summary("Creates a project.").to(create),
        get(ONE, ProjectPermissionSet::READ)
            .summary("Reads a project.")
            .includes(&["effective_tag_bindings"])
            .to(read),
        patch(ONE, ProjectPermissionSet::UPDATE).summary("Updates a project.").to(change),
        delete(ONE, ProjectPermissionSet::DELETE)
            .summary("Deletes a project without workspaces.")
            .refuses()
            .to(remove),
        post("/api/v2/projects/{project}/relationships/workspaces", ProjectPermissionSet::CREATE_WORKSPACES)
            .summary("Moves workspaces into a project.")
            .to(move_workspaces),
        get("/api/v2/projects/{project}/effective-tag-bindings", ProjectPermissionSet::READ)
            .summary("Lists the tags of a project, which its workspaces inherit.")
            .to(effective_tags),
        get(BINDINGS, ProjectPermissionSet::READ).summary(list_them).to(list_tags),
        patch(BINDINGS, ProjectPermissionSet::UPDATE).summary(add_them).to(add_tags),
        post(BINDINGS, ProjectPermissionSet::UPDATE).summary(add_them).to(add_tags),
        get(RELATED, ProjectPermissionSet::READ).summary(list_them).to(list_tags),
        patch(RELATED, ProjectPermissionSet::UPDATE)
            .summary("Replaces the tag bindings of a project.")
            .to(replace_tags),
        post(RELATED, ProjectPermissionSet::UPDATE).summary(add_them).to(add_tags),
    ]
}

impl Reader {
    /// How many of a project's workspaces the user may read.
    async fn workspaces_in(&self, project: &Object<Project>) -> Result<u64> {
        let visible = self.user.visible(project.organization);
        let filter =
            WorkspaceFilter { projects: Some(vec![project.id]), visible, ..WorkspaceFilter::default() };
        Ok(self
            .api
            .store()
            .list_workspaces(&filter, WorkspaceOrder::Name, false, PageRequest::first(1))
            .await?
            .total)
    }

    /// The documents of projects.
    pub(crate) async fn project_documents(&self, projects: &[Object<Project>]) -> Result<Vec<wire::Project>> {
        let store = self.api.store();
        let authorizer = self.api.engine().authorizer();
        let mut documents = Vec::with_capacity(projects.len());
        for one in projects {
            let first = PageRequest::first(1);
            let workspaces = self.workspaces_in(one).await?;
            let teams = store.objects::<TeamProjectAccess>(&ObjectFilter::within(one.id), first).await?.total;
            let view = project::View {
                organization: authorizer.organization_name(one.organization),
                rights: authorizer.project_permissions(self.user.principal(), one.organization, one.id)
                    | ProjectPermissionSet::READ,
                default_mode: authorizer.organization_execution_mode(one.organization),
                workspaces,
                teams,
                definition: self.definition(one.id),
            };
            documents.push(project::resource(one, &view));
        }
        Ok(documents)
    }

    /// The documents of the projects with these ids.
    pub(crate) async fn project_resources(
        &self,
        ids: impl IntoIterator<Item = ProjectId>,
    ) -> Result<HashMap<ProjectId, wire::Project>> {
        let ids: Vec<String> = ids.into_iter().map(|id| id.to_string()).collect();
        let size = u32::try_from(ids.len()).unwrap_or(u32::MAX);
        let filter = ObjectFilter { ids: Some(ids), ..ObjectFilter::default() };
        let found =
            self.api.store().objects::<Project>(&filter, PageRequest::first(size.max(1))).await?.items;
        let documents = self.project_documents(&found).await?;
        Ok(found.iter().map(|project| project.id).zip(documents).collect())
    }

    async fn project_document(&self, project: &Object<Project>) -> Result<One<ProjectAttributes>> {
        let documents = self.project_documents(std::slice::from_ref(project)).await?;
        let document =
            documents.into_iter().next().ok_or_else(|| ApiError::not_found(project.id.described()))?;
        Ok(document.into())
    }
}

async fn list(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<ProjectAttributes>> {
    let names = request.query.list("filter[names]");
    let filter = ObjectFilter {
        names: names.map(|names| names.into_iter().map(str::to_owned).collect()),
        search: request.query.get("q").map(str::to_owned),
        ..ObjectFilter::within(on.id)
    };
    let all = on.reader.api.store().all_matching::<Project>(&filter).await?;
    let visible = on.reader.api.admin().readable_projects(on.reader.user.principal(), on.id, all).await?;
    let found = paginate(request.page, visible);
    Ok(request.paged(found.total, on.reader.project_documents(&found.items).await?))
}

/// Validates `settings` and applies them to a project.
fn apply(
    settings: ProjectSettings,
    inherited: ExecutionMode,
    name: &mut Option<String>,
    data: &mut Project,
) -> Result<()> {
    let ProjectSettings {
        name: new_name,
        description,
        default_execution_mode,
        default_agent_pool_id,
        setting_overwrites,
        auto_destroy_activity_duration,
    } = settings;
    if matches!(default_agent_pool_id, Patch::Set(pool) if !pool.is_empty()) {
        return Err(invalid_attribute("default-agent-pool-id", "a project cannot have a default agent pool"));
    }
    if matches!(auto_destroy_activity_duration, Patch::Set(_)) {
        return Err(invalid_attribute("auto-destroy-activity-duration", "auto-destroy is not supported"));
    }
    *name = new_name.apply(name.take());
    check_project_name(name.as_deref().unwrap_or_default())
        .map_err(|rule| invalid_attribute("name", rule))?;
    data.description = description.apply(Some(std::mem::take(&mut data.description))).unwrap_or_default();
    data.default_execution_mode = match default_execution_mode {
        Patch::Keep => data.default_execution_mode,
        Patch::Clear => None,
        Patch::Set(mode) => Some(execution_mode("default-execution-mode", &mode)?),
    };
    let overwrites = setting_overwrites.apply(None).and_then(|overwrites| overwrites.default_execution_mode);
    overwrite(&mut data.default_execution_mode, overwrites, inherited);
    Ok(())
}

async fn create(
    on: OnOrganization,
    request: AuthorizedRequest<Body<ProjectSettings>>,
) -> Result<Created<One<ProjectAttributes>>> {
    let (mut name, mut data) = (None, Project::default());
    let tags = request.body.data.relationships.get("tag-bindings").map(bindings).transpose()?;
    let inherited = on.reader.user.authorizer.organization_execution_mode(on.id);
    apply(request.body.data.attributes, inherited, &mut name, &mut data)?;
    let engine = on.reader.api.engine();
    let project =
        on.reader.api.admin().create_object(Object::new(on.id, on.id, name, data, engine.now())).await?;
    if let Some(tags) = tags {
        on.reader.api.admin().change_tags(project.id, tags, Relink::Replace).await?;
    }
    Ok(Created(on.reader.project_document(&project).await?))
}

async fn read(on: OnProject, request: AuthorizedRequest) -> Result<One<ProjectAttributes>> {
    let mut document = on.reader.project_document(&on.project).await?;
    let mut included = Included::default();
    if request.include.has("effective_tag_bindings") {
        let tags = effective(&on.reader, on.project.organization, &[on.project.id.to_string()]).await?;
        let named = tags.iter().map(|tag| Identifier::of::<EffectiveTagBindingAttributes>(&tag.id));
        document.data.relationships.effective_tag_bindings = Relationship::many(named.collect());
        tags.iter().for_each(|tag| included.add(tag));
    }
    Ok(document.including(included))
}

async fn change(
    on: OnProject,
    request: AuthorizedRequest<Body<ProjectSettings>>,
) -> Result<One<ProjectAttributes>> {
    let (mut name, mut data) = (on.project.name.clone(), on.project.data.clone());
    let tags = request.body.data.relationships.get("tag-bindings").map(bindings).transpose()?;
    let inherited = on.reader.user.authorizer.organization_execution_mode(on.project.organization);
    apply(request.body.data.attributes, inherited, &mut name, &mut data)?;
    let admin = on.reader.api.admin();
    if name != on.project.name {
        admin.check_may_rename(&on.project)?;
    }
    admin.check_default_execution_mode(&on.project, data.default_execution_mode.unwrap_or(inherited)).await?;
    let change = move |project: &mut Object<Project>| {
        (project.name, project.data) = (name, data);
        Ok(())
    };
    let changed = admin.update_object(on.project.id, change).await?;
    if let Some(tags) = tags {
        admin.change_tags(on.project.id, tags, Relink::Replace).await?;
    }
    on.reader.project_document(&changed).await
}

async fn remove(on: OnProject, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_project(on.reader.user.principal(), on.project.id).await?;
    Ok(NoContent)
}

async fn move_workspaces(on: OnProject, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    let ids = request.body.ids().iter().map(|id| crate::jsonapi::identity(id)).collect::<Result<Vec<_>>>()?;
    on.reader.api.admin().move_workspaces(on.reader.user.principal(), ids, on.project.id).await?;
    Ok(NoContent)
}

async fn list_tags(on: OnProject, _: AuthorizedRequest) -> Result<Many<TagBindingAttributes>> {
    bindings_of(&on.reader, on.project.id).await
}

async fn add_tags(
    on: OnProject,
    request: AuthorizedRequest<RelatedTo>,
) -> Result<Many<TagBindingAttributes>> {
    on.reader.api.admin().change_tags(on.project.id, bindings(&request.body)?, Relink::Add).await?;
    bindings_of(&on.reader, on.project.id).await
}

async fn replace_tags(
    on: OnProject,
    request: AuthorizedRequest<RelatedTo>,
) -> Result<Many<TagBindingAttributes>> {
    on.reader.api.admin().change_tags(on.project.id, bindings(&request.body)?, Relink::Replace).await?;
    bindings_of(&on.reader, on.project.id).await
}

async fn effective_tags(on: OnProject, _: AuthorizedRequest) -> Result<Many<EffectiveTagBindingAttributes>> {
    Ok(effective(&on.reader, on.project.organization, &[on.project.id.to_string()]).await?.into())
}
