//! Tag names and tag bindings of workspaces (docs/reference/api.md, "Workspaces").

use std::collections::{BTreeMap, BTreeSet};

use lifecycle::OrganizationPermissionSet;
use lifecycle::id::{OrganizationId, TagId};
use lifecycle::names::{MAX_TAG_BYTES, is_tag_key, is_tag_value};
use store::{Relink, TagKind};
use wire::{EffectiveTagBindingAttributes, Many, RelatedTo, TagAttributes, TagBindingAttributes};

use crate::document::project;
use crate::effective_tags::effective;
use crate::jsonapi::{ApiError, Fault, Parameter, Result, identity, paginate};
use crate::operation::{
    Action, AuthorizedRequest, NoContent, OnOrganization, OnTag, OnWorkspace, Operation, Page, delete, get,
    patch, post,
};
use crate::reader::Reader;

const SEARCH: [Parameter; 2] = [
    Parameter::new("q", "Filters by name substring."),
    Parameter::new("filter[exclude][taggable][id]", "Excludes the tags of the workspace with this ID."),
];

pub(super) fn operations() -> Vec<Operation> {
    const OF_ORGANIZATION: &str = "/api/v2/organizations/{organization}/tags";
    const OF_WORKSPACE: &str = "/api/v2/workspaces/{workspace}/relationships/tags";
    const BINDINGS: &str = "/api/v2/workspaces/{workspace}/tag-bindings";
    const RELATED: &str = "/api/v2/workspaces/{workspace}/relationships/tag-bindings";
    let (list_them, add_them) =
        ("Lists the tag bindings of a workspace.", "Adds tag bindings to a workspace.");
    vec![
        get(OF_ORGANIZATION, OrganizationPermissionSet::SEE)
            .summary("Lists the workspace tags in an organization.")
            .parameters(&SEARCH)
            .to(list),
        delete(OF_ORGANIZATION, OrganizationPermissionSet::MANAGE_WORKSPACES)
            .summary("Deletes tags from every workspace of the organization.")
            .to(remove_everywhere),
        post("/api/v2/tags/{tag}/relationships/workspaces", Action::Manage)
            .summary("Adds an existing tag to workspaces.")
            .to(add_to_workspaces),
        get(OF_WORKSPACE, Action::Read).summary("Lists the tags of a workspace.").to(of_workspace),
        post(OF_WORKSPACE, Action::Manage).summary("Adds tags to a workspace.").to(add),
        delete(OF_WORKSPACE, Action::Manage).summary("Removes tags from a workspace.").to(remove),
        get("/api/v2/workspaces/{workspace}/effective-tag-bindings", Action::Read)
            .summary("Lists the tags of a workspace and those of its project.")
            .to(effective_of_workspace),
        get(BINDINGS, Action::Read).summary(list_them).to(list_bindings),
        patch(BINDINGS, Action::Manage).summary(add_them).to(add_bindings),
        post(BINDINGS, Action::Manage).summary(add_them).to(add_bindings),
        get(RELATED, Action::Read).summary(list_them).to(list_bindings),
        patch(RELATED, Action::Manage)
            .summary("Replaces the tag bindings of a workspace.")
            .to(replace_bindings),
        post(RELATED, Action::Manage).summary(add_them).to(add_bindings),
    ]
}

/// Parses the tags in a body, given as key-value pairs or names.
pub(super) fn bindings(related: &RelatedTo) -> Result<BTreeMap<String, String>> {
    let mut tags = BTreeMap::new();
    for (place, linked) in related.all().iter().enumerate() {
        let at =
            |detail: String| ApiError::invalid(vec![Fault::at(format!("/data/{place}/attributes"), detail)]);
        let key = linked.text("key").or_else(|| linked.text("name")).unwrap_or_default().trim();
        let value = linked.text("value").unwrap_or_default();
        if key.is_empty() {
            return Err(at("a tag needs a key".to_owned()));
        }
        if !is_tag_key(key) || !is_tag_value(value) {
            return Err(at(format!(
                "{key:.40?} is not a tag: it has at most {MAX_TAG_BYTES} characters and no comma"
            )));
        }
        tags.insert(key.to_owned(), value.to_owned());
    }
    Ok(tags)
}

async fn own(reader: &Reader, kind: TagKind, owner: &str) -> Result<BTreeMap<String, String>> {
    Ok(reader.api.store().tags_of_kind(kind, [owner]).await?.remove(owner).unwrap_or_default())
}

/// Removes the tags without a value, and returns them as names.
pub(super) fn take_names(tags: &mut BTreeMap<String, String>) -> BTreeSet<String> {
    let names = tags.iter().filter(|(_, value)| value.is_empty()).map(|(key, _)| key.clone()).collect();
    tags.retain(|_, value| !value.is_empty());
    names
}

pub(super) async fn bindings_of(reader: &Reader, owner: impl ToString) -> Result<Many<TagBindingAttributes>> {
    let owner = owner.to_string();
    // Terraform rewrites a tag of its `cloud` block unless it is both a name and a binding.
    let tags = if reader.user.is_terraform {
        reader.api.store().tags([&owner]).await?.remove(&owner).unwrap_or_default()
    } else {
        own(reader, TagKind::Binding, &owner).await?
    };
    let documents: Vec<_> =
        tags.iter().map(|(key, value)| project::tag_binding(&owner, key, value)).collect();
    Ok(documents.into())
}

async fn list(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<TagAttributes>> {
    let tags = on.reader.api.store().tags_of_organization(on.id).await?;
    let left_out = match request.query.get("filter[exclude][taggable][id]") {
        Some(owner) => own(&on.reader, TagKind::Name, owner).await?,
        None => BTreeMap::new(),
    };
    let text = request.query.get("q").map(str::to_lowercase);
    let is_found = |key: &str| {
        text.as_ref().is_none_or(|text| key.to_lowercase().contains(text)) && !left_out.contains_key(key)
    };
    let cut = paginate(request.page, tags.into_iter().filter(|(key, _)| is_found(key)).collect());
    let documents = cut.items.iter().map(|(key, count)| project::tag(on.id, &on.name, key, *count)).collect();
    Ok(request.paged(cut.total, documents))
}

/// Looks up a tag's key by ID.
fn key_of(tags: &[(String, i64)], organization: OrganizationId, id: TagId) -> Result<String> {
    let found = tags.iter().find(|(key, _)| project::tag_id(organization, key) == id);
    found.map(|(key, _)| key.clone()).ok_or_else(|| ApiError::not_found(id.described()))
}

async fn remove_everywhere(on: OnOrganization, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    let ids = request.body.ids();
    let tags = on.reader.api.store().tags_of_organization(on.id).await?;
    let keys = tags.into_iter().map(|(key, _)| key);
    let keys = keys.filter(|key| ids.contains(&project::tag_id(on.id, key).to_string())).collect();
    on.reader.api.admin().remove_tags(on.id, keys).await?;
    Ok(NoContent)
}

async fn add_to_workspaces(on: OnTag, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    let admin = on.reader.api.admin();
    let mut workspaces = Vec::new();
    for id in request.body.ids() {
        let workspace = on.workspace(identity(&id)?).await?;
        workspaces.push(workspace);
    }
    for workspace in workspaces {
        let tags = on.reader.api.store().tags_of_organization(workspace.organization).await?;
        let key = key_of(&tags, workspace.organization, on.id)?;
        admin.change_tag_names(&workspace, &[key].into(), Relink::Add).await?;
    }
    Ok(NoContent)
}

async fn of_workspace(on: OnWorkspace, request: AuthorizedRequest) -> Result<Page<TagAttributes>> {
    let own = own(&on.reader, TagKind::Name, &on.workspace.id.to_string()).await?;
    let all = on.reader.api.store().tags_of_organization(on.workspace.organization).await?;
    let cut = paginate(request.page, all.into_iter().filter(|(key, _)| own.contains_key(key)).collect());
    let organization = on.reader.user.authorizer.organization_name(on.workspace.organization);
    let document =
        |(key, count): &(String, i64)| project::tag(on.workspace.organization, organization, key, *count);
    Ok(request.paged(cut.total, cut.items.iter().map(document).collect()))
}

async fn add(on: OnWorkspace, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    let named = named(&on, &request.body).await?;
    on.reader.api.admin().change_tag_names(&on.workspace, &named, Relink::Add).await?;
    Ok(NoContent)
}

async fn remove(on: OnWorkspace, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    let named = named(&on, &request.body).await?;
    on.reader.api.admin().change_tag_names(&on.workspace, &named, Relink::Remove).await?;
    Ok(NoContent)
}

/// Resolves the tags in a body, given by name or ID.
async fn named(on: &OnWorkspace, related: &RelatedTo) -> Result<BTreeSet<String>> {
    let (by_id, by_name): (Vec<_>, Vec<_>) = related
        .all()
        .iter()
        .cloned()
        .partition(|linked| linked.id.as_deref().is_some_and(|id| !id.is_empty()));
    let mut tags = BTreeSet::new();
    if !by_id.is_empty() {
        let all = on.reader.api.store().tags_of_organization(on.workspace.organization).await?;
        for linked in &by_id {
            let id: TagId = identity(linked.id.as_deref().unwrap_or_default())?;
            tags.insert(key_of(&all, on.workspace.organization, id)?);
        }
    }
    for linked in by_name {
        let name = linked.text("name").or_else(|| linked.text("key")).unwrap_or_default().trim().to_owned();
        if !is_tag_key(&name) {
            let why =
                format!("{name:.40?} is not a tag: it has 1 to {MAX_TAG_BYTES} characters and no comma");
            return Err(ApiError::invalid(vec![Fault::at("/data", why)]));
        }
        tags.insert(name);
    }
    Ok(tags)
}

async fn list_bindings(on: OnWorkspace, _: AuthorizedRequest) -> Result<Many<TagBindingAttributes>> {
    bindings_of(&on.reader, on.workspace.id).await
}

async fn add_bindings(
    on: OnWorkspace,
    request: AuthorizedRequest<RelatedTo>,
) -> Result<Many<TagBindingAttributes>> {
    let (admin, mut tags) = (on.reader.api.admin(), bindings(&request.body)?);
    if on.reader.user.is_terraform {
        admin.change_tag_names(&on.workspace, &take_names(&mut tags), Relink::Add).await?;
    }
    admin.change_tags(on.workspace.id, tags, Relink::Add).await?;
    bindings_of(&on.reader, on.workspace.id).await
}

async fn replace_bindings(
    on: OnWorkspace,
    request: AuthorizedRequest<RelatedTo>,
) -> Result<Many<TagBindingAttributes>> {
    on.reader.api.admin().change_tags(on.workspace.id, bindings(&request.body)?, Relink::Replace).await?;
    bindings_of(&on.reader, on.workspace.id).await
}

async fn effective_of_workspace(
    on: OnWorkspace,
    _: AuthorizedRequest,
) -> Result<Many<EffectiveTagBindingAttributes>> {
    let owners = [on.workspace.project.to_string(), on.workspace.id.to_string()];
    Ok(effective(&on.reader, on.workspace.organization, &owners).await?.into())
}
