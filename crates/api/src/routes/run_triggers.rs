//! Run triggers: an apply in one workspace queues a run in another. Config file triggers are read-only.

use lifecycle::access::Action;
use lifecycle::id::{RunTriggerId, WorkspaceId};
use store::{Object, ObjectFilter, Origin, RunTrigger, Workspace};
use wire::{
    Body, Included, One, Relationship, RunTriggerAttributes, RunTriggerRelationships, WorkspaceAttributes,
};

use crate::document::user::entropy;
use crate::jsonapi::{ApiError, Fault, Include, Parameter, Result, identity, paginate};
use crate::operation::{
    AuthorizedRequest, Created, NoContent, OnRunTrigger, OnWorkspace, Operation, Page, delete, get, post,
};
use crate::reader::Reader;

const DIRECTION: [Parameter; 1] = [Parameter::required(
    "filter[run-trigger][type]",
    "inbound for triggers that queue runs in this workspace, outbound for those that it fires.",
)];
const INCLUDES: [&str; 2] = ["workspace", "sourceable"];

pub(super) fn operations() -> Vec<Operation> {
    const ALL: &str = "/api/v2/workspaces/{workspace}/run-triggers";
    const ONE: &str = "/api/v2/run-triggers/{run_trigger}";
    vec![
        get(ALL, Action::Read)
            .summary("Lists the run triggers of a workspace.")
            .includes(&INCLUDES)
            .parameters(&DIRECTION)
            .to(list),
        post(ALL, Action::Manage)
            .summary("Creates a run trigger: applies of another workspace queue runs in this one.")
            .refuses()
            .to(create),
        get(ONE, Action::Read).summary("Reads a run trigger.").includes(&INCLUDES).to(read),
        delete(ONE, Action::Manage).summary("Deletes a run trigger.").to(remove),
    ]
}

/// A trigger from the config file or the API, with both workspaces loaded.
struct ResolvedTrigger {
    id: RunTriggerId,
    source: Workspace,
    target: Workspace,
    created_at: Option<jiff::Timestamp>,
}

impl ResolvedTrigger {
    fn document(&self) -> wire::RunTrigger {
        let attributes = RunTriggerAttributes {
            workspace_name: self.target.name.clone(),
            sourceable_name: self.source.name.clone(),
            created_at: self.created_at,
        };
        let relationships = RunTriggerRelationships {
            workspace: Relationship::one::<WorkspaceAttributes>(self.target.id),
            sourceable: Relationship::one::<WorkspaceAttributes>(self.source.id),
        };
        wire::RunTrigger::new(self.id, attributes)
            .related(relationships)
            .link("self", format!("/api/v2/run-triggers/{}", self.id))
    }
}

impl Reader {
    async fn trigger(&self, trigger: &Object<RunTrigger>) -> Result<Option<ResolvedTrigger>> {
        let store = self.api.store();
        let Ok(target) = trigger.parent.parse::<WorkspaceId>() else { return Ok(None) };
        // Skip triggers whose workspaces were deleted.
        let there = async |id| match store.workspace(id).await {
            Err(store::Error::NotFound(_)) => Ok(None),
            found => found.map(Some),
        };
        let (Some(source), Some(target)) = (there(trigger.data.source).await?, there(target).await?) else {
            return Ok(None);
        };
        let is_there = source.removed_at.is_none() && target.removed_at.is_none();
        let known = ResolvedTrigger { id: trigger.id, source, target, created_at: Some(trigger.created_at) };
        Ok(is_there.then_some(known))
    }

    /// Returns the workspace's inbound or outbound triggers from the config file.
    async fn triggers_of_file(&self, workspace: &Workspace, inbound: bool) -> Result<Vec<ResolvedTrigger>> {
        if workspace.origin != Origin::ConfigFile {
            return Ok(Vec::new());
        }
        let config = self.user.authorizer.config.clone();
        let mut found = Vec::new();
        for target in config.workspaces.values() {
            for source in &target.run_triggers {
                let own = if inbound { &target.name } else { source };
                let other = if inbound { source } else { &target.name };
                if *own != workspace.name {
                    continue;
                }
                let Some(other) = self.api.store().workspace_named(workspace.organization, other).await?
                else {
                    continue;
                };
                let (source, target) =
                    if inbound { (other, workspace.clone()) } else { (workspace.clone(), other) };
                let name = format!("{}/{}", source.id, target.id);
                let id = RunTriggerId::from_entropy(entropy("run trigger", &name));
                found.push(ResolvedTrigger { id, source, target, created_at: None });
            }
        }
        Ok(found)
    }

    async fn include_workspaces_of(&self, all: &[ResolvedTrigger], include: &Include) -> Result<Included> {
        let mut included = Included::default();
        for known in all {
            for (name, workspace) in [("workspace", &known.target), ("sourceable", &known.source)] {
                if include.has(name) && self.user.access(workspace).allows(Action::Read) {
                    included.add(&self.workspace_resource(workspace).await?);
                }
            }
        }
        Ok(included)
    }
}

async fn list(on: OnWorkspace, request: AuthorizedRequest) -> Result<Page<RunTriggerAttributes>> {
    let inbound = match request.query.get(DIRECTION[0].name) {
        Some("inbound") => true,
        Some("outbound") => false,
        _ => return Err(ApiError::bad_parameter(DIRECTION[0].name, "must be inbound or outbound")),
    };
    let filter = match inbound {
        true => ObjectFilter::within(on.workspace.id),
        false => ObjectFilter { names: Some(vec![on.workspace.id.to_string()]), ..ObjectFilter::default() },
    };
    let created: Vec<Object<RunTrigger>> = on.reader.api.store().all_matching(&filter).await?;
    let mut known = on.reader.triggers_of_file(&on.workspace, inbound).await?;
    for trigger in &created {
        known.extend(on.reader.trigger(trigger).await?);
    }
    let cut = paginate(request.page, known);
    let included = on.reader.include_workspaces_of(&cut.items, &request.include).await?;
    Ok(request
        .paged(cut.total, cut.items.iter().map(ResolvedTrigger::document).collect())
        .including(included))
}

async fn create(
    on: OnWorkspace,
    request: AuthorizedRequest<Body<std::collections::BTreeMap<String, serde_json::Value>>>,
) -> Result<Created<One<RunTriggerAttributes>>> {
    let admin = on.reader.api.admin();
    admin.check_api_managed(&on.workspace)?;
    let missing = || {
        let why = "the source workspace is required";
        ApiError::invalid(vec![Fault::at("/data/relationships/sourceable", why)])
    };
    let source = identity(request.body.data.relationships.id("sourceable").ok_or_else(missing)?)?;
    let created = admin.create_run_trigger(on.reader.user.principal(), &on.workspace, source).await?;
    let known =
        on.reader.trigger(&created).await?.ok_or_else(|| ApiError::not_found(created.id.described()))?;
    Ok(Created(known.document().into()))
}

async fn read(on: OnRunTrigger, request: AuthorizedRequest) -> Result<One<RunTriggerAttributes>> {
    let known = on.reader.trigger(&on.trigger).await?;
    let known = known.ok_or_else(|| ApiError::not_found(on.trigger.id.described()))?;
    let included = on.reader.include_workspaces_of(std::slice::from_ref(&known), &request.include).await?;
    Ok(One::from(known.document()).including(included))
}

async fn remove(on: OnRunTrigger, _: AuthorizedRequest) -> Result<NoContent> {
    let admin = on.reader.api.admin();
    admin.delete_object::<RunTrigger>(on.trigger.id).await?;
    tracing::info!(workspace = %on.workspace.name, by = %on.reader.user.name, "a run trigger was removed");
    Ok(NoContent)
}
