//! API-managed policy sets, consisting of individual policies or uploaded versions.

use std::collections::BTreeSet;

use admin::VariableView;
use lifecycle::OrganizationPermissionSet;
use lifecycle::access::ProjectPermissionSet;
use lifecycle::id::{Id, Kind, OrganizationId};
use store::{Link, Links, Object, ObjectFilter, PolicySet, PolicySetVersion, Relink, Variable};
use wire::{
    Body, Included, One, Patch, PolicySetAttributes, PolicySetSettings, PolicySetVersionAttributes, Related,
    RelatedTo, VariableAttributes, VariableSettings,
};

use super::policy_set_settings::apply;
use super::variables::change_of;
use crate::document::{policy, variable};
use crate::jsonapi::{ApiError, Include, Parameter, Result, paginate};
use crate::operation::{
    AuthorizedRequest, Created, EmptyOk, NoContent, OnOrganization, OnParameter, OnPolicySet,
    OnPolicySetUpload, OnPolicySetVersion, Operation, Page, SecretInPath, Upload, delete, get, patch, post,
    put,
};
use crate::reader::Reader;
use crate::spool;

const FILTERS: [Parameter; 2] = [
    Parameter::new("search[name]", "Filters by name substring."),
    Parameter::new("filter[kind]", "The policy kind: sentinel or opa."),
];

const INCLUDES: [&str; 7] = [
    "policies",
    "workspaces",
    "projects",
    "workspace_exclusions",
    "project_exclusions",
    "current_version",
    "newest_version",
];

pub(super) fn operations() -> Vec<Operation> {
    const SEE: OrganizationPermissionSet = OrganizationPermissionSet::SEE;
    const MANAGE: OrganizationPermissionSet = OrganizationPermissionSet::MANAGE_POLICIES;
    const ALL: &str = "/api/v2/organizations/{organization}/policy-sets";
    const ONE: &str = "/api/v2/policy-sets/{policy_set}";
    const PARAMETERS: &str = "/api/v2/policy-sets/{policy_set}/parameters";
    const PARAMETER: &str = "/api/v2/policy-sets/{policy_set}/parameters/{parameter}";
    const POLICIES: &str = "/api/v2/policy-sets/{policy_set}/relationships/policies";
    const WORKSPACES: &str = "/api/v2/policy-sets/{policy_set}/relationships/workspaces";
    const PROJECTS: &str = "/api/v2/policy-sets/{policy_set}/relationships/projects";
    const NO_WORKSPACES: &str = "/api/v2/policy-sets/{policy_set}/relationships/workspace-exclusions";
    const NO_PROJECTS: &str = "/api/v2/policy-sets/{policy_set}/relationships/project-exclusions";
    vec![
        get(ALL, SEE).summary("Lists the policy sets.").includes(&INCLUDES).parameters(&FILTERS).to(list),
        post(ALL, MANAGE).summary("Creates a policy set.").to(create),
        get(ONE, SEE).summary("Reads a policy set.").includes(&INCLUDES).to(read),
        patch(ONE, MANAGE).summary("Updates a policy set.").to(change),
        delete(ONE, MANAGE).summary("Deletes a policy set.").to(remove),
        post(POLICIES, MANAGE).summary("Adds policies to a set.").to(add_policies),
        delete(POLICIES, MANAGE).summary("Removes policies from a set.").to(remove_policies),
        post(WORKSPACES, MANAGE).summary("Applies a policy set to workspaces.").to(attach),
        delete(WORKSPACES, MANAGE).summary("Detaches a policy set from workspaces.").to(detach),
        post(PROJECTS, MANAGE).summary("Applies a policy set to projects.").to(attach),
        delete(PROJECTS, MANAGE).summary("Detaches a policy set from projects.").to(detach),
        post(NO_WORKSPACES, MANAGE).summary("Excludes workspaces from a policy set.").to(add_exclusions),
        delete(NO_WORKSPACES, MANAGE)
            .summary("Removes workspace exclusions from a policy set.")
            .to(remove_exclusions),
        post(NO_PROJECTS, MANAGE).summary("Excludes projects from a policy set.").to(add_exclusions),
        delete(NO_PROJECTS, MANAGE)
            .summary("Removes project exclusions from a policy set.")
            .to(remove_exclusions),
        get(PARAMETERS, SEE).summary("Lists the parameters of a policy set.").to(list_parameters),
        post(PARAMETERS, MANAGE).summary("Creates a parameter of a policy set.").to(create_parameter),
        get(PARAMETER, SEE).summary("Reads a parameter of a policy set.").to(read_parameter),
        patch(PARAMETER, MANAGE)
            .summary("Updates a parameter of a policy set.")
            .conflicts()
            .to(change_parameter),
        delete(PARAMETER, MANAGE).summary("Deletes a parameter of a policy set.").to(remove_parameter),
        get("/api/v2/policy-sets/{policy_set}/versions", SEE)
            .summary("Lists the versions of a policy set.")
            .to(versions),
        post("/api/v2/policy-sets/{policy_set}/versions", MANAGE)
            .summary("Creates a version of a policy set. The response has the URL for uploading its content.")
            .to(create_version),
        get("/api/v2/policy-set-versions/{policy_set_version}", SEE)
            .summary("Reads a version of a policy set.")
            .to(read_version),
        put("/uploads/policy-set-versions/{policy_set_version}/content/{secret}", SecretInPath)
            .summary("Uploads the content of a policy set version, as a tar.gz.")
            .to(receive),
    ]
}

impl Reader {
    async fn policy_set(&self, one: &Object<PolicySet>) -> Result<wire::PolicySet> {
        let store = self.api.store();
        let id = one.id.to_string();
        let of =
            async |link| store.linked(link, [&id]).await.map(|mut all| all.remove(&id).unwrap_or_default());
        let versions: Vec<Object<PolicySetVersion>> =
            store.all_matching(&ObjectFilter::within(one.id)).await?;
        let mut linked = policy::Linked {
            newest_version: versions.last().map(|version| version.id),
            policies: of(Link::Policy).await?,
            applies_to: of(Link::PolicySet).await?,
            exclusions: of(Link::PolicySetExclusion).await?,
        };
        if !self.user.permissions(one.organization).contains(OrganizationPermissionSet::MANAGE_POLICIES) {
            for ids in [&mut linked.applies_to, &mut linked.exclusions] {
                let visible =
                    self.visible_of(Vec::from_iter(ids.iter().filter_map(|id| id.parse().ok()))).await?;
                // The other IDs are those of projects.
                ids.retain(|id| id.parse().ok().is_none_or(|id| visible.contains_key(&id)));
            }
        }
        Ok(policy::set(one, self.user.authorizer.organization_name(one.organization), &linked))
    }

    /// Loads the requested related resources that the user may read.
    async fn included_for_policy_sets(
        &self,
        organization: OrganizationId,
        sets: &[wire::PolicySet],
        include: &Include,
    ) -> Result<Included> {
        let related = sets.iter().map(|set| &set.relationships).flat_map(|of| {
            [
                ("policies", &of.policies),
                ("workspaces", &of.workspaces),
                ("projects", &of.projects),
                ("workspace_exclusions", &of.workspace_exclusions),
                ("project_exclusions", &of.project_exclusions),
                ("current_version", &of.current_version),
                ("newest_version", &of.newest_version),
            ]
        });
        let wanted = related.filter(|(name, _)| include.has(name));
        let ids: BTreeSet<_> = wanted
            .flat_map(|(_, to)| to.to_many().iter().chain(to.to_one()))
            .map(|one| one.id.as_str())
            .collect();
        if ids.is_empty() {
            return Ok(Included::default());
        }
        let (store, mut included) = (self.api.store(), Included::default());
        for id in of_kind(&ids) {
            included.add(&self.policy(&store.object(id).await?).await?);
        }
        for id in of_kind(&ids) {
            included.add(&policy::version(&store.object(id).await?));
        }
        let mut projects = of_kind(&ids);
        projects.retain(|id| {
            self.user
                .authorizer
                .project_permissions(self.user.principal(), organization, *id)
                .contains(ProjectPermissionSet::READ)
        });
        self.project_resources(projects).await?.values().for_each(|project| included.add(project));
        let workspaces = Vec::from_iter(self.visible_of(of_kind(&ids)).await?.into_values());
        let (workspaces, _) = self.workspace_documents(&workspaces, &Include::default()).await?;
        workspaces.iter().for_each(|workspace| included.add(workspace));
        Ok(included)
    }

    /// Validates the body's relationships.
    async fn policy_set_links(&self, set: &Object<PolicySet>, related: &Related) -> Result<Links> {
        let (admin, mut links) = (self.api.admin(), Links::new());
        if let Some(policies) = related.get("policies").map(RelatedTo::ids) {
            admin.check_policies(set, &policies).await?;
            links.push((Link::Policy, policies));
        }
        for (link, names) in [
            (Link::PolicySet, ["workspaces", "projects"]),
            (Link::PolicySetExclusion, ["workspace-exclusions", "project-exclusions"]),
        ] {
            if let Some(targets) = self.link_targets(link, set.id.to_string(), names, related).await? {
                admin.check_link_targets(set.organization, &targets).await?;
                links.push((link, targets));
            }
        }
        Ok(links)
    }
}

fn of_kind<K: Kind>(ids: &BTreeSet<&str>) -> Vec<Id<K>> {
    ids.iter().filter_map(|id| id.parse().ok()).collect()
}

async fn list(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<PolicySetAttributes>> {
    let search = request.query.get("search[name]").map(str::to_owned);
    let filter = ObjectFilter { search, ..ObjectFilter::within(on.id) };
    let wanted = request.query.get("filter[kind]").map(str::to_owned);
    let mut all: Vec<Object<PolicySet>> = on.reader.api.store().all_matching(&filter).await?;
    all.retain(|one| wanted.as_ref().is_none_or(|kind| one.data.kind.as_str() == kind));
    let cut = paginate(request.page, all);
    let mut documents = Vec::with_capacity(cut.items.len());
    for one in &cut.items {
        documents.push(on.reader.policy_set(one).await?);
    }
    let included = on.reader.included_for_policy_sets(on.id, &documents, &request.include).await?;
    Ok(request.paged(cut.total, documents).including(included))
}

async fn create(
    on: OnOrganization,
    request: AuthorizedRequest<Body<PolicySetSettings>>,
) -> Result<Created<One<PolicySetAttributes>>> {
    let data = request.body.data;
    let (mut name, mut set) = (None, PolicySet::default());
    apply(data.attributes, true, &mut name, &mut set)?;
    let new = Object::new(on.id, on.id, name, set, on.reader.api.engine().now());
    let links = on.reader.policy_set_links(&new, &data.relationships).await?;
    let created = on.reader.api.admin().create_linked_object(new, links).await?;
    Ok(Created(on.reader.policy_set(&created).await?.into()))
}

async fn read(on: OnPolicySet, request: AuthorizedRequest) -> Result<One<PolicySetAttributes>> {
    let set = on.reader.policy_set(&on.set).await?;
    let included = on
        .reader
        .included_for_policy_sets(on.set.organization, std::slice::from_ref(&set), &request.include)
        .await?;
    Ok(One::from(set).including(included))
}

async fn change(
    on: OnPolicySet,
    request: AuthorizedRequest<Body<PolicySetSettings>>,
) -> Result<One<PolicySetAttributes>> {
    let data = request.body.data;
    let (mut name, mut set) = (on.set.name.clone(), on.set.data.clone());
    apply(data.attributes, false, &mut name, &mut set)?;
    let change = move |object: &mut Object<PolicySet>| {
        (object.name, object.data) = (name, PolicySet { version: object.data.version, ..set });
        Ok(())
    };
    let links = on.reader.policy_set_links(&on.set, &data.relationships).await?;
    let changed = on.reader.api.admin().update_linked_object(on.set.id, links, change).await?;
    Ok(on.reader.policy_set(&changed).await?.into())
}

async fn remove(on: OnPolicySet, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_object::<PolicySet>(on.set.id).await?;
    Ok(NoContent)
}

async fn add_policies(on: OnPolicySet, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    let (admin, policies) = (on.reader.api.admin(), request.body.ids());
    admin.check_policies(&on.set, &policies).await?;
    admin.relink(Link::Policy, on.set.id, policies, Relink::Add).await?;
    Ok(NoContent)
}

async fn remove_policies(on: OnPolicySet, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    on.reader.api.admin().relink(Link::Policy, on.set.id, request.body.ids(), Relink::Remove).await?;
    Ok(NoContent)
}

async fn relink(on: &OnPolicySet, link: Link, to: &RelatedTo, how: Relink) -> Result<NoContent> {
    let (admin, targets) = (on.reader.api.admin(), to.ids());
    if how != Relink::Remove {
        admin.check_link_targets(on.set.organization, &targets).await?;
    }
    admin.relink(link, on.set.id, targets, how).await?;
    Ok(NoContent)
}

async fn attach(on: OnPolicySet, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    relink(&on, Link::PolicySet, &request.body, Relink::Add).await
}

async fn detach(on: OnPolicySet, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    relink(&on, Link::PolicySet, &request.body, Relink::Remove).await
}

async fn add_exclusions(on: OnPolicySet, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    relink(&on, Link::PolicySetExclusion, &request.body, Relink::Add).await
}

async fn remove_exclusions(on: OnPolicySet, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    relink(&on, Link::PolicySetExclusion, &request.body, Relink::Remove).await
}

async fn list_parameters(on: OnPolicySet, request: AuthorizedRequest) -> Result<Page<VariableAttributes>> {
    let found =
        on.reader.api.store().objects::<Variable>(&ObjectFilter::within(on.set.id), request.page).await?;
    let documents =
        found.items.iter().map(|one| variable::of_policy_set(on.set.id, &VariableView::from(one)));
    Ok(request.paged(found.total, documents.collect()))
}

/// Converts parameter attributes, ignoring the `policy-set` category that clients send.
fn parameter_of(mut settings: VariableSettings) -> Result<admin::VariableChange> {
    if settings.category == Patch::Set("policy-set".to_owned()) {
        settings.category = Patch::Keep;
    }
    change_of(settings)
}

async fn create_parameter(
    on: OnPolicySet,
    request: AuthorizedRequest<Body<VariableSettings>>,
) -> Result<Created<One<VariableAttributes>>> {
    let change = parameter_of(request.body.data.attributes)?;
    let created = on.reader.api.admin().create_variable(on.set.organization, on.set.id, change).await?;
    Ok(Created(variable::of_policy_set(on.set.id, &VariableView::from(&created)).into()))
}

async fn read_parameter(on: OnParameter, _: AuthorizedRequest) -> Result<One<VariableAttributes>> {
    Ok(variable::of_policy_set(on.set.id, &VariableView::from(&on.parameter)).into())
}

async fn change_parameter(
    on: OnParameter,
    request: AuthorizedRequest<Body<VariableSettings>>,
) -> Result<One<VariableAttributes>> {
    let change = parameter_of(request.body.data.attributes)?;
    let changed = on.reader.api.admin().change_variable(&on.parameter, change).await?;
    Ok(variable::of_policy_set(on.set.id, &VariableView::from(&changed)).into())
}

async fn remove_parameter(on: OnParameter, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_object::<Variable>(on.parameter.id).await?;
    Ok(NoContent)
}

async fn versions(on: OnPolicySet, request: AuthorizedRequest) -> Result<Page<PolicySetVersionAttributes>> {
    let filter = ObjectFilter::within(on.set.id);
    let mut all: Vec<Object<PolicySetVersion>> = on.reader.api.store().all_matching(&filter).await?;
    all.reverse();
    let cut = paginate(request.page, all);
    Ok(request.paged(cut.total, cut.items.iter().map(policy::version).collect()))
}

async fn create_version(
    on: OnPolicySet,
    _: AuthorizedRequest,
) -> Result<Created<One<PolicySetVersionAttributes>>> {
    let engine = on.reader.api.engine();
    let version = PolicySetVersion { content: None, announced_by: on.reader.user.name.clone() };
    let new = Object::new(on.set.organization, on.set.id, None, version, engine.now());
    let created = on.reader.api.admin().create_object(new).await?;
    let address = on.reader.api.policy_set_upload_url(created.id);
    Ok(Created(policy::version(&created).link("upload", address).into()))
}

async fn read_version(
    on: OnPolicySetVersion,
    _: AuthorizedRequest,
) -> Result<One<PolicySetVersionAttributes>> {
    let document = policy::version(&on.version);
    // The upload URL alone allows replacing the policies, so only policy managers get it.
    let Reader { api, user } = &on.reader;
    let permissions = user.authorizer.organization_permissions(user.principal(), on.version.organization);
    let is_open =
        on.version.data.content.is_none() && permissions.contains(OrganizationPermissionSet::MANAGE_POLICIES);
    let address = api.policy_set_upload_url(on.version.id);
    Ok(if is_open { document.link("upload", address) } else { document }.into())
}

async fn receive(on: OnPolicySetUpload, request: AuthorizedRequest<Upload>) -> Result<EmptyOk> {
    let received = store_upload(&on, request).await;
    received.map_err(ApiError::in_status_line)
}

async fn store_upload(on: &OnPolicySetUpload, request: AuthorizedRequest<Upload>) -> Result<EmptyOk> {
    let engine = on.api.engine();
    // This is a retry of a completed upload.
    if on.version.data.content.is_some() {
        return Ok(EmptyOk);
    }
    let archive = spool::archive(engine, &request.headers, request.body.0).await?;
    on.api.admin().finish_policy_set_version(&on.version, archive).await?;
    Ok(EmptyOk)
}
