//! Organizations, both from the config file and API-managed.

use lifecycle::OrganizationPermissionSet;
use lifecycle::id::OrganizationId;
use serde_json::Value;
use store::ExecutionMode;
use wire::{
    Body, CapacityAttributes, EntitlementSetAttributes, Included, One, OrganizationAttributes,
    OrganizationSettings, Patch, RunAttributes,
};

use super::patches::store_verbatim;
use super::run_list;
use crate::compound::RUN_INCLUDES;
use crate::document::organization;
use crate::jsonapi::{ApiError, Fault, Parameter, Result, paginate};
use crate::operation::{
    AuthorizedRequest, Created, InOrganization, NoContent, OnAccount, OnDaemon, OnOrganization, Operation,
    Page, Token, Visible, delete, get, patch, post,
};
use crate::reader::Reader;

const SEARCH: [Parameter; 3] = [
    Parameter::new("q", "Filters by name or email address substring."),
    Parameter::new("q[name]", "Filters by name substring."),
    Parameter::new("q[email]", "Filters by email address substring."),
];

pub(super) fn operations() -> Vec<Operation> {
    const ALL: &str = "/api/v2/organizations";
    const ONE: &str = "/api/v2/organizations/{organization}";
    const SEE: OrganizationPermissionSet = OrganizationPermissionSet::SEE;
    vec![
        get(ALL, Token)
            .summary("Lists the organizations that the user belongs to.")
            .parameters(&SEARCH)
            .to(list),
        post(ALL, OrganizationPermissionSet::OWN)
            .summary("Creates an organization. Only for the owners in the config file.")
            .to(create),
        get(ONE, SEE)
            .summary("Reads an organization.")
            .allow_run_tokens()
            .includes(&["entitlement_set", "default_project"])
            .to(read),
        patch(ONE, OrganizationPermissionSet::OWN).summary("Updates an organization.").refuses().to(change),
        delete(ONE, OrganizationPermissionSet::OWN)
            .summary("Deletes an organization with its workspaces.")
            .conflicts()
            .refuses()
            .to(remove),
        get("/api/v2/organizations/{organization}/entitlement-set", SEE)
            .summary("Reads the features that the daemon supports.")
            .allow_run_tokens()
            .to(entitlement_set),
        get("/api/v2/organizations/{organization}/capacity", SEE)
            .summary("Reads the numbers of pending and running runs.")
            .to(capacity),
        get("/api/v2/organizations/{organization}/runs/queue", Visible)
            .summary("Lists the pending and running runs.")
            .to(queue),
        get("/api/v2/organizations/{organization}/runs", Visible)
            .summary("Lists the runs of all workspaces.")
            .includes(&RUN_INCLUDES)
            .parameters(&run_list::PARAMETERS)
            .parameters(&run_list::ORGANIZATION_FILTERS)
            .to(run_list::of_organization),
    ]
}

impl Reader {
    /// An organization, as the user sees it.
    pub(crate) fn organization_resource(&self, id: OrganizationId) -> wire::Organization {
        // Use a fresh snapshot, because this request may have changed the organization.
        organization::resource(&self.api.engine().authorizer(), self.user.principal(), id)
    }
}

async fn list(on: OnAccount, request: AuthorizedRequest) -> Result<Page<OrganizationAttributes>> {
    let authorizer = &on.reader.user.authorizer;
    let (anywhere, by_name) = (request.query.get("q"), request.query.get("q[name]"));
    let email = request.query.get("q[email]");
    let is_found = |id: &OrganizationId| {
        let name = authorizer.organization_name(*id).to_lowercase();
        let address =
            authorizer.organization(*id).map(|one| one.data.email.to_lowercase()).unwrap_or_default();
        let is_in = |place: &str, text: &str| place.contains(&text.to_lowercase());
        by_name.is_none_or(|text| is_in(&name, text))
            && anywhere.is_none_or(|text| is_in(&name, text) || is_in(&address, text))
            && email.is_none_or(|text| address.contains(&text.to_lowercase()))
    };
    let found = authorizer.organizations(on.reader.user.principal()).into_iter().filter(is_found).collect();
    let cut = paginate(request.page, found);
    Ok(request
        .paged(cut.total, cut.items.into_iter().map(|id| on.reader.organization_resource(id)).collect()))
}

/// Parses a non-agent execution mode.
pub(super) fn execution_mode(pointer: &str, mode: &str) -> Result<ExecutionMode> {
    match mode {
        "remote" => Ok(ExecutionMode::Remote),
        "local" => Ok(ExecutionMode::Local),
        "agent" => Err(invalid_attribute(
            pointer,
            "agent cannot be a default; set `execution-mode` and `agent-pool-id` on each workspace",
        )),
        other => Err(invalid_attribute(
            pointer,
            &format!("{other:?} is not an execution mode; use remote, local or agent"),
        )),
    }
}

pub(super) fn invalid_attribute(pointer: &str, why: &str) -> ApiError {
    ApiError::invalid(vec![Fault::at(format!("/data/attributes/{pointer}"), why)])
}

/// Validates `settings` and applies them to an organization.
fn apply(settings: OrganizationSettings, organization: &mut store::Organization) -> Result<()> {
    let OrganizationSettings {
        name: _,
        email,
        default_execution_mode,
        allow_force_delete_workspaces,
        collaborator_auth_policy,
        session_timeout,
        session_remember,
        user_tokens_enabled,
        assessments_enforced,
        enforce_hyok,
        max_ttl_enabled,
        cost_estimation_enabled,
        speculative_plan_management_enabled,
        aggregated_commit_status_enabled,
        send_passing_statuses_for_untriggered_speculative_plans,
        stacks_enabled,
        owners_team_saml_role_id,
    } = settings;
    // Accepting these would imply a protection that does not exist.
    for (name, patch, why) in [
        (
            "assessments-enforced",
            assessments_enforced,
            "drift checks cannot be enforced; set assessments-enabled on each workspace",
        ),
        (
            "enforce-hyok",
            enforce_hyok,
            "keys per organization are not supported; set encryption_key in the config file",
        ),
        (
            "max-ttl-enabled",
            max_ttl_enabled,
            "a maximum token lifetime is not supported; set expired-at on each token",
        ),
    ] {
        if patch == Patch::Set(true) {
            return Err(invalid_attribute(name, why));
        }
    }
    store_verbatim(
        &mut organization.notes,
        [
            ("cost-estimation-enabled", cost_estimation_enabled.map(Value::from)),
            ("speculative-plan-management-enabled", speculative_plan_management_enabled.map(Value::from)),
            ("aggregated-commit-status-enabled", aggregated_commit_status_enabled.map(Value::from)),
            (
                "send-passing-statuses-for-untriggered-speculative-plans",
                send_passing_statuses_for_untriggered_speculative_plans.map(Value::from),
            ),
            ("stacks-enabled", stacks_enabled.map(Value::from)),
            ("owners-team-saml-role-id", owners_team_saml_role_id.map(Value::from)),
        ],
    );
    if let Patch::Set(policy) = collaborator_auth_policy
        && policy != "password"
    {
        return Err(invalid_attribute(
            "collaborator-auth-policy",
            "two-factor authentication is not supported; the only policy is password",
        ));
    }
    if let Patch::Set(email) = email {
        organization.email = email;
    }
    match default_execution_mode {
        Patch::Keep => {}
        Patch::Clear => organization.default_execution_mode = ExecutionMode::Remote,
        Patch::Set(mode) => {
            organization.default_execution_mode = execution_mode("default-execution-mode", &mode)?;
        }
    }
    if let Patch::Set(allow) = allow_force_delete_workspaces {
        organization.allow_force_delete_workspaces = allow;
    }
    for (name, minutes) in [("session-timeout", session_timeout), ("session-remember", session_remember)] {
        if matches!(minutes, Patch::Set(1..)) {
            return Err(invalid_attribute(
                name,
                "a session covers all organizations; to shorten it, set an expiry on its token",
            ));
        }
    }
    if user_tokens_enabled == Patch::Set(false) {
        return Err(invalid_attribute(
            "user-tokens-enabled",
            "users sign in with tokens; remove permissions from their teams instead",
        ));
    }
    Ok(())
}

async fn create(
    on: OnDaemon,
    request: AuthorizedRequest<Body<OrganizationSettings>>,
) -> Result<Created<One<OrganizationAttributes>>> {
    let settings = request.body.data.attributes;
    let name = settings.name.clone().apply(None).unwrap_or_default();
    let mut data = store::Organization::default();
    apply(settings, &mut data)?;
    let id = on.reader.api.admin().create_organization(on.reader.user.principal(), &name, data).await?;
    Ok(Created(on.reader.organization_resource(id).into()))
}

async fn read(on: OnOrganization, request: AuthorizedRequest) -> Result<One<OrganizationAttributes>> {
    let mut included = Included::default();
    if request.include.has("entitlement_set") {
        included.add(&organization::entitlement_set(on.id, &on.name));
    }
    let document = on.reader.organization_resource(on.id);
    if request.include.has("default_project") {
        let id = document.relationships.default_project.to_one().and_then(|project| project.id.parse().ok());
        on.reader.project_resources(id).await?.values().for_each(|project| included.add(project));
    }
    Ok(One::from(document).including(included))
}

async fn change(
    on: OnOrganization,
    request: AuthorizedRequest<Body<OrganizationSettings>>,
) -> Result<One<OrganizationAttributes>> {
    let settings = request.body.data.attributes;
    let engine = on.reader.api.engine();
    let kept = engine.authorizer().organization(on.id).map(|kept| kept.data.clone()).unwrap_or_default();
    let name = settings.name.clone();
    let mut data = kept;
    apply(settings, &mut data)?;
    let change = move |organization: &mut store::Object<store::Organization>| {
        organization.name = name.apply(organization.name.take());
        organization.data = data;
        Ok(())
    };
    on.reader.api.admin().change_organization(on.reader.user.principal(), on.id, change).await?;
    Ok(on.reader.organization_resource(on.id).into())
}

async fn remove(on: OnOrganization, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_organization(on.reader.user.principal(), on.id).await?;
    Ok(NoContent)
}

async fn entitlement_set(on: OnOrganization, _: AuthorizedRequest) -> Result<One<EntitlementSetAttributes>> {
    Ok(organization::entitlement_set(on.id, &on.name).into())
}

async fn capacity(on: OnOrganization, _: AuthorizedRequest) -> Result<One<CapacityAttributes>> {
    let queue = on.reader.queue().await?;
    Ok(organization::capacity(&on.name, queue.waiting(), queue.working()).into())
}

async fn queue(
    InOrganization { reader, id, .. }: InOrganization,
    ask: AuthorizedRequest,
) -> Result<Page<RunAttributes>> {
    let queue = reader.queue().await?;
    let mut workspaces = reader.visible_of(queue.workspaces()).await?;
    workspaces.retain(|_, workspace| workspace.organization == id);
    let visible = queue.order().iter().filter(|(_, workspace)| workspaces.contains_key(workspace));
    let cut = paginate(ask.page, visible.map(|(run, _)| *run).collect());
    let mut runs = reader.api.store().runs_with(&cut.items).await?;
    let runs: Vec<_> = cut.items.iter().filter_map(|id| runs.remove(id)).collect();
    let (resources, _) = reader.run_documents(&runs, &workspaces, &ask.include).await?;
    Ok(ask.paged(cut.total, resources))
}
