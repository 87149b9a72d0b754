//! Agent pools, their tokens and their agents.

use authz::Principal;
use lifecycle::OrganizationPermissionSet;
use lifecycle::access::Action;
use lifecycle::id::AgentPoolId;
use store::{AgentPool, Link, Links, Object, ObjectFilter, Project};
use wire::{
    AgentAttributes, AgentPoolAttributes, AgentPoolRelationships, AgentPoolSettings, AgentStatus, Body,
    Identifier, NewToken, One, OrganizationAttributes, ProjectAttributes, Related, Relationship,
    TokenAttributes, WorkspaceAttributes,
};

use super::tokens;
use crate::jsonapi::{Parameter, Result, paginate};
use crate::operation::{
    AuthorizedRequest, Created, NoContent, OnAgentPool, OnOrganization, Operation, Page, delete, get, patch,
    post,
};
use crate::reader::Reader;

const ALLOWED: &str = "filter[allowed_workspaces][name]";
const ALLOWED_PROJECT: &str = "filter[allowed_projects][name]";
const SORT: &str = "sort";
const FILTERS: [Parameter; 4] = [
    Parameter::new("q", "Filters by name substring."),
    Parameter::new(ALLOWED, "Only the pools that the workspace with this name may use."),
    Parameter::new(
        ALLOWED_PROJECT,
        "Only the pools that the workspaces of the project with this name may use.",
    ),
    Parameter::new(SORT, "The sort key: name (the default) or created-at. A leading - reverses it."),
];

pub(super) fn operations() -> Vec<Operation> {
    const SEE: OrganizationPermissionSet = OrganizationPermissionSet::SEE;
    const MANAGE: OrganizationPermissionSet = OrganizationPermissionSet::MANAGE_AGENT_POOLS;
    const ALL: &str = "/api/v2/organizations/{organization}/agent-pools";
    const ONE: &str = "/api/v2/agent-pools/{agent_pool}";
    const TOKENS: &str = "/api/v2/agent-pools/{agent_pool}/authentication-tokens";
    vec![
        get(ALL, SEE).summary("Lists the agent pools.").parameters(&FILTERS).to(list),
        post(ALL, MANAGE).summary("Creates an agent pool.").to(create),
        get(ONE, SEE).summary("Reads an agent pool.").to(read),
        patch(ONE, MANAGE).summary("Updates an agent pool.").to(change),
        delete(ONE, MANAGE).summary("Deletes an unused agent pool with its tokens.").refuses().to(remove),
        get("/api/v2/agent-pools/{agent_pool}/agents", SEE)
            .summary("Lists the agents of a pool.")
            .to(list_agents),
        get(TOKENS, MANAGE).summary("Lists the tokens of an agent pool.").to(list_tokens),
        post(TOKENS, MANAGE).summary("Creates an agent token for a pool.").to(create_token),
    ]
}

/// Maps a pool's relationship names to store links.
const LINKS: [(&str, Link); 3] = [
    ("allowed-workspaces", Link::AgentPoolWorkspace),
    ("allowed-projects", Link::AgentPoolProject),
    ("excluded-workspaces", Link::AgentPoolExclusion),
];

impl Reader {
    async fn agent_pool(&self, pool: &Object<AgentPool>) -> Result<wire::AgentPool> {
        let (store, id) = (self.api.store(), pool.id.to_string());
        let linked =
            async |link| store.linked(link, [&id]).await.map(|mut all| all.remove(&id).unwrap_or_default());
        let workspaces = |ids: Vec<String>| {
            Relationship::many(ids.into_iter().map(Identifier::of::<WorkspaceAttributes>).collect())
        };
        let projects = linked(Link::AgentPoolProject).await?;
        let tokens = self.api.engine().authorizer().tokens_of(Principal::AgentPool(pool.id));
        let relationships = AgentPoolRelationships {
            organization: Relationship::one::<OrganizationAttributes>(
                self.user.authorizer.organization_name(pool.organization),
            ),
            workspaces: workspaces(
                store.workspaces_of_pool(pool.id).await?.iter().map(ToString::to_string).collect(),
            ),
            allowed_workspaces: workspaces(linked(Link::AgentPoolWorkspace).await?),
            allowed_projects: Relationship::many(
                projects.into_iter().map(Identifier::of::<ProjectAttributes>).collect(),
            ),
            excluded_workspaces: workspaces(linked(Link::AgentPoolExclusion).await?),
            authentication_tokens: Relationship::many(
                tokens.iter().map(|token| Identifier::of::<TokenAttributes>(token.id)).collect(),
            ),
        };
        let attributes = AgentPoolAttributes {
            name: pool.name().to_owned(),
            organization_scoped: pool.data.organization_scoped,
            agent_count: self
                .agents_of(pool.id)
                .await?
                .iter()
                .filter(|agent| {
                    !matches!(agent.attributes.status, AgentStatus::Unknown | AgentStatus::Exited)
                })
                .count(),
            created_at: pool.created_at,
        };
        Ok(wire::AgentPool::new(pool.id, attributes)
            .related(relationships)
            .link("self", format!("/api/v2/agent-pools/{}", pool.id)))
    }

    async fn agents_of(&self, pool: AgentPoolId) -> Result<Vec<wire::Agent>> {
        let pools = self.api.engine().agent_pools().await?;
        let agents = pools.iter().filter(|status| status.id == pool).flat_map(|status| &status.agents);
        Ok(agents
            .map(|agent| wire::Agent::new(agent.0.id, crate::document::agent::attributes(agent)))
            .collect())
    }

    /// Validates the body's relationships.
    async fn agent_pool_links(&self, pool: &Object<AgentPool>, related: &Related) -> Result<Links> {
        let links: Links =
            LINKS.into_iter().filter_map(|(name, link)| Some((link, related.get(name)?.ids()))).collect();
        for (_, targets) in &links {
            self.api.admin().check_link_targets(pool.organization, targets).await?;
        }
        Ok(links)
    }

    /// Returns the pools linked to the resource `to`.
    async fn linked_pools(&self, link: Link, to: String) -> Result<Vec<AgentPoolId>> {
        let ids = self.api.store().linking(link, to).await?;
        Ok(ids.iter().filter_map(|id| id.parse().ok()).collect())
    }

    /// The pools that a workspace may use.
    async fn pools_for(&self, organization: &OnOrganization, workspace: &str) -> Result<Vec<AgentPoolId>> {
        let store = self.api.store();
        let found = store.workspace_named(organization.id, workspace).await?;
        let Some(workspace) = found.filter(|found| self.user.access(found).allows(Action::Read)) else {
            return Ok(Vec::new());
        };
        let pools: Vec<Object<AgentPool>> =
            store.all_matching(&ObjectFilter::within(organization.id)).await?;
        let mut allowed: Vec<AgentPoolId> =
            pools.iter().filter(|pool| pool.data.organization_scoped).map(|pool| pool.id).collect();
        allowed.extend(self.linked_pools(Link::AgentPoolWorkspace, workspace.id.to_string()).await?);
        allowed.extend(self.linked_pools(Link::AgentPoolProject, workspace.project.to_string()).await?);
        let excluded = self.linked_pools(Link::AgentPoolExclusion, workspace.id.to_string()).await?;
        allowed.retain(|pool| !excluded.contains(pool));
        Ok(allowed)
    }
}

async fn list(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<AgentPoolAttributes>> {
    let filter =
        ObjectFilter { search: request.query.get("q").map(str::to_owned), ..ObjectFilter::within(on.id) };
    let mut pools: Vec<Object<AgentPool>> = on.reader.api.store().all_matching(&filter).await?;
    if let Some(workspace) = request.query.get(ALLOWED) {
        let allowed = on.reader.pools_for(&on, workspace).await?;
        pools.retain(|pool| allowed.contains(&pool.id));
    }
    if let Some(project) = request.query.get(ALLOWED_PROJECT) {
        let names = Some(vec![project.to_owned()]);
        let projects: Vec<Object<Project>> = on
            .reader
            .api
            .store()
            .all_matching(&ObjectFilter { names, ..ObjectFilter::within(on.id) })
            .await?;
        let mut allowed = Vec::new();
        for project in &projects {
            allowed.extend(on.reader.linked_pools(Link::AgentPoolProject, project.id.to_string()).await?);
        }
        pools.retain(|pool| pool.data.organization_scoped || allowed.contains(&pool.id));
    }
    let sort = request.query.get(SORT).unwrap_or("name");
    if sort.ends_with("created-at") {
        pools.sort_by_key(|pool| pool.created_at);
    } else {
        pools.sort_by_key(|pool| pool.name().to_lowercase());
    }
    if sort.starts_with('-') {
        pools.reverse();
    }
    let cut = paginate(request.page, pools);
    let mut documents = Vec::with_capacity(cut.items.len());
    for pool in &cut.items {
        documents.push(on.reader.agent_pool(pool).await?);
    }
    Ok(request.paged(cut.total, documents))
}

/// Validates `settings` and applies them to a pool.
fn apply(settings: AgentPoolSettings, pool: &mut Object<AgentPool>) -> Result<()> {
    let name = settings.name.apply(pool.name.take()).unwrap_or_default();
    admin::check_name(&name, 90)?;
    pool.name = Some(name);
    let scoped = settings.organization_scoped.apply(Some(pool.data.organization_scoped));
    pool.data.organization_scoped = scoped.unwrap_or(true);
    Ok(())
}

async fn create(
    on: OnOrganization,
    request: AuthorizedRequest<Body<AgentPoolSettings>>,
) -> Result<Created<One<AgentPoolAttributes>>> {
    let (data, engine) = (request.body.data, on.reader.api.engine());
    let mut new = Object::new(on.id, on.id, None, AgentPool { organization_scoped: true }, engine.now());
    apply(data.attributes, &mut new)?;
    let links = on.reader.agent_pool_links(&new, &data.relationships).await?;
    let created = on.reader.api.admin().create_linked_object(new, links).await?;
    Ok(Created(on.reader.agent_pool(&created).await?.into()))
}

async fn read(on: OnAgentPool, _: AuthorizedRequest) -> Result<One<AgentPoolAttributes>> {
    Ok(on.reader.agent_pool(&on.pool).await?.into())
}

async fn change(
    on: OnAgentPool,
    request: AuthorizedRequest<Body<AgentPoolSettings>>,
) -> Result<One<AgentPoolAttributes>> {
    let data = request.body.data;
    let mut wanted = on.pool.clone();
    apply(data.attributes, &mut wanted)?;
    let change = move |pool: &mut Object<AgentPool>| {
        (pool.name, pool.data) = (wanted.name, wanted.data);
        Ok(())
    };
    let links = on.reader.agent_pool_links(&on.pool, &data.relationships).await?;
    let changed = on.reader.api.admin().update_linked_object(on.pool.id, links, change).await?;
    Ok(on.reader.agent_pool(&changed).await?.into())
}

async fn remove(on: OnAgentPool, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_agent_pool(&on.pool).await?;
    Ok(NoContent)
}

async fn list_agents(on: OnAgentPool, request: AuthorizedRequest) -> Result<Page<AgentAttributes>> {
    let cut = paginate(request.page, on.reader.agents_of(on.pool.id).await?);
    Ok(request.paged(cut.total, cut.items))
}

async fn list_tokens(on: OnAgentPool, request: AuthorizedRequest) -> Result<Page<TokenAttributes>> {
    let cut = paginate(request.page, tokens::all(&on.reader, Principal::AgentPool(on.pool.id)));
    Ok(request.paged(cut.total, cut.items))
}

async fn create_token(
    on: OnAgentPool,
    request: AuthorizedRequest<Option<Body<NewToken>>>,
) -> Result<Created<One<TokenAttributes>>> {
    tokens::issue(&on.reader, Principal::AgentPool(on.pool.id), request.body, false).await
}
