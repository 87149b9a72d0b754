use authz::{Authorizer, Principal};
use lifecycle::OrganizationPermissionSet as Rights;
use lifecycle::id::OrganizationId;
use wire::{
    Capacity, CapacityAttributes, EntitlementSet, EntitlementSetAttributes, Organization,
    OrganizationAttributes, OrganizationRelationships, ProjectAttributes, Relationship,
};

use super::notes::stored_attribute;

/// Maps each `permissions` key to the permission that it requires.
const PERMISSIONS: [(&str, Rights); 18] = [
    ("can-access-via-teams", Rights::SEE),
    ("can-traverse", Rights::SEE),
    ("can-update", Rights::OWN),
    ("can-destroy", Rights::OWN),
    ("can-create-team", Rights::MANAGE_TEAMS),
    ("can-create-workspace", Rights::MANAGE_WORKSPACES),
    ("can-create-project", Rights::MANAGE_PROJECTS),
    ("can-manage-users", Rights::MANAGE_MEMBERSHIP),
    ("can-manage-tags", Rights::MANAGE_WORKSPACES),
    ("can-manage-varsets", Rights::MANAGE_VARIABLE_SETS),
    ("can-read-varsets", Rights::READ_VARIABLE_SETS),
    ("can-manage-run-tasks", Rights::MANAGE_RUN_TASKS),
    ("can-read-run-tasks", Rights::SEE),
    ("can-update-api-token", Rights::OWN),
    ("can-update-oauth", Rights::MANAGE_VCS_SETTINGS),
    ("can-update-sentinel", Rights::MANAGE_POLICIES),
    ("can-update-ssh-keys", Rights::MANAGE_VCS_SETTINGS),
    ("can-update-agent-pools", Rights::MANAGE_AGENT_POOLS),
];

/// Permissions for unsupported features, which are always false.
const UNSUPPORTED_PERMISSIONS: [&str; 5] = [
    "can-create-module",
    "can-create-provider",
    "can-manage-subscription",
    "can-manage-sso",
    "can-start-trial",
];

/// Enabled entitlements. `operations: false` would make clients run Terraform locally.
const ENABLED_ENTITLEMENTS: [&str; 9] = [
    "agents",
    "vcs-integrations",
    "operations",
    "state-storage",
    "teams",
    "sentinel",
    "policy-enforcement",
    "run-tasks",
    "global-run-tasks",
];

const DISABLED_ENTITLEMENTS: [&str; 11] = [
    "audit-logging",
    "configuration-designer",
    "cost-estimation",
    "module-tests-generation",
    "private-module-registry",
    "private-policy-agents",
    "private-run-tasks",
    "private-vcs",
    "self-serve-billing",
    "sso",
    "usage-reporting",
];

/// Limit entitlements, all reported as `null` (unlimited).
const LIMITS: [&str; 8] = [
    "policy-limit",
    "policy-mandatory-enforcement-limit",
    "policy-set-limit",
    "run-task-limit",
    "run-task-mandatory-enforcement-limit",
    "run-task-workspace-limit",
    "user-limit",
    "versioned-policy-set-limit",
];

/// Builds the organization resource for `reader`. Its ID is its name.
pub(crate) fn resource(authorizer: &Authorizer, reader: Principal<'_>, id: OrganizationId) -> Organization {
    let (name, rights) = (authorizer.organization_name(id), authorizer.organization_permissions(reader, id));
    let kept = authorizer.organization(id);
    // The config file's organization cannot be changed through the API.
    let may = |name, permission: Rights| {
        rights.contains(permission) && (kept.is_some() || !matches!(name, "can-update" | "can-destroy"))
    };
    let may = PERMISSIONS.into_iter().map(|(name, permission)| (name.into(), may(name, permission)));
    let notes = kept.map(|kept| &kept.data.notes);
    let flag = |name| stored_attribute(notes, name).unwrap_or(false);
    let attributes = OrganizationAttributes {
        name: name.to_owned(),
        external_id: id.to_string(),
        email: kept.map(|kept| kept.data.email.clone()),
        created_at: kept.map(|kept| kept.created_at),
        collaborator_auth_policy: "password".into(),
        session_timeout: None,
        session_remember: None,
        user_tokens_enabled: true,
        cost_estimation_enabled: flag("cost-estimation-enabled"),
        speculative_plan_management_enabled: flag("speculative-plan-management-enabled"),
        aggregated_commit_status_enabled: flag("aggregated-commit-status-enabled"),
        send_passing_statuses_for_untriggered_speculative_plans: flag(
            "send-passing-statuses-for-untriggered-speculative-plans",
        ),
        stacks_enabled: flag("stacks-enabled"),
        owners_team_saml_role_id: stored_attribute(notes, "owners-team-saml-role-id"),
        enforce_hyok: false,
        max_ttl_enabled: false,
        default_execution_mode: kept
            .map(|kept| kept.data.default_execution_mode)
            .unwrap_or_default()
            .as_str()
            .into(),
        assessments_enforced: false,
        allow_force_delete_workspaces: kept.is_some_and(|kept| kept.data.allow_force_delete_workspaces),
        permissions: may.chain(UNSUPPORTED_PERMISSIONS.map(|name| (name.into(), false))).collect(),
    };
    let relationships = OrganizationRelationships {
        entitlement_set: Relationship::one::<EntitlementSetAttributes>(id),
        default_project: Relationship::one::<ProjectAttributes>(id.default_project()),
        default_agent_pool: Relationship::none(),
    };
    Organization::new(name, attributes)
        .related(relationships)
        .link("self", format!("/api/v2/organizations/{name}"))
}

/// Builds the entitlement set, which lists supported and unsupported features.
pub(crate) fn entitlement_set(id: OrganizationId, organization: &str) -> EntitlementSet {
    let does = ENABLED_ENTITLEMENTS.map(|name| (name.into(), Some(true))).into_iter();
    let attributes = does
        .chain(DISABLED_ENTITLEMENTS.map(|name| (name.into(), Some(false))))
        .chain(LIMITS.map(|name| (name.into(), None)))
        .collect();
    EntitlementSet::new(id, EntitlementSetAttributes(attributes))
        .link("self", format!("/api/v2/organizations/{organization}/entitlement-set"))
}

/// Builds the capacity resource from the numbers of pending and running runs.
pub(crate) fn capacity(organization: &str, pending: usize, running: usize) -> Capacity {
    Capacity::new(organization, CapacityAttributes { pending, running })
}
