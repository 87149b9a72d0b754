//! API-managed policies and policy sets.

use lifecycle::id::{PolicyId, PolicySetVersionId, ProjectId, WorkspaceId};
use store::{Object, PolicyKind};
use wire::{
    Enforcement, Identifier, OrganizationAttributes, Policy, PolicyAttributes, PolicyRelationships,
    PolicySet, PolicySetAttributes, PolicySetRelationships, PolicySetVersion, PolicySetVersionAttributes,
    PolicySetVersionRelationships, ProjectAttributes, Relationship, WorkspaceAttributes,
};

use super::notes::stored_attribute;

/// OPA policies have two enforcement levels, and the blocking one is called `mandatory`.
fn level_name(kind: PolicyKind, level: &str) -> &str {
    match (kind, level) {
        (PolicyKind::Opa, "soft-mandatory") => "mandatory",
        (_, level) => level,
    }
}

/// A policy, with the ids of the sets that it is in.
pub(crate) fn policy(policy: &Object<store::Policy>, organization: &str, sets: &[String]) -> Policy {
    let data = &policy.data;
    let level = level_name(data.kind, &data.level);
    let ending = if data.kind == PolicyKind::Opa { "rego" } else { "sentinel" };
    let enforce = Enforcement { path: format!("{}.{ending}", policy.name()), mode: level.to_owned() };
    let attributes = PolicyAttributes {
        name: policy.name().to_owned(),
        description: data.description.clone(),
        kind: data.kind.as_str().into(),
        query: data.query.clone(),
        enforcement_level: level.to_owned(),
        // There is no file until the code is uploaded.
        enforce: data.code.map(|_| enforce).into_iter().collect(),
        policy_set_count: sets.len(),
        updated_at: policy.updated_at,
    };
    let path = format!("/api/v2/policies/{}", policy.id);
    let relationships = PolicyRelationships {
        organization: Relationship::one::<OrganizationAttributes>(organization),
        policy_sets: Relationship::many(sets.iter().map(Identifier::of::<PolicySetAttributes>).collect()),
    };
    Policy::new(policy.id, attributes)
        .related(relationships)
        .link("upload", format!("{path}/upload"))
        .link("download", format!("{path}/download"))
        .link("self", path)
}

/// The IDs of a policy set's related resources.
#[derive(Default)]
pub(crate) struct Linked {
    pub(crate) policies: Vec<String>,
    pub(crate) applies_to: Vec<String>,
    pub(crate) exclusions: Vec<String>,
    /// The most recently created version, which may not be uploaded yet.
    pub(crate) newest_version: Option<PolicySetVersionId>,
}

fn workspaces(ids: &[String]) -> Vec<Identifier> {
    let ids = ids.iter().filter_map(|id| id.parse::<WorkspaceId>().ok());
    ids.map(Identifier::of::<WorkspaceAttributes>).collect()
}

fn projects(ids: &[String]) -> Vec<Identifier> {
    let ids = ids.iter().filter_map(|id| id.parse::<ProjectId>().ok());
    ids.map(Identifier::of::<ProjectAttributes>).collect()
}

/// A policy set.
pub(crate) fn set(set: &Object<store::PolicySet>, organization: &str, linked: &Linked) -> PolicySet {
    let (data, notes) = (&set.data, Some(&set.data.notes));
    let (to_workspaces, to_projects) = (workspaces(&linked.applies_to), projects(&linked.applies_to));
    let policies: Vec<PolicyId> = linked.policies.iter().filter_map(|id| id.parse().ok()).collect();
    let attributes = PolicySetAttributes {
        name: set.name().to_owned(),
        description: data.description.clone(),
        kind: data.kind.as_str().into(),
        global: data.global,
        overridable: (data.kind == store::PolicyKind::Opa).then_some(!data.forbids_override),
        agent_enabled: stored_attribute(notes, "agent-enabled").unwrap_or(false),
        policy_tool_version: stored_attribute(notes, "policy-tool-version"),
        policy_update_patterns: stored_attribute(notes, "policy-update-patterns").unwrap_or_default(),
        policies_path: stored_attribute(notes, "policies-path").unwrap_or_else(|| data.policies_path.clone()),
        versioned: data.version.is_some(),
        policy_count: policies.len(),
        workspace_count: to_workspaces.len(),
        project_count: to_projects.len(),
        created_at: set.created_at,
        updated_at: set.updated_at,
    };
    let version = |id: Option<PolicySetVersionId>| {
        Relationship::optional(id.map(Identifier::of::<PolicySetVersionAttributes>))
    };
    let relationships = PolicySetRelationships {
        organization: Relationship::one::<OrganizationAttributes>(organization),
        policies: Relationship::many(policies.iter().map(Identifier::of::<PolicyAttributes>).collect()),
        workspaces: Relationship::many(to_workspaces),
        projects: Relationship::many(to_projects),
        workspace_exclusions: Relationship::many(workspaces(&linked.exclusions)),
        project_exclusions: Relationship::many(projects(&linked.exclusions)),
        current_version: version(data.version),
        newest_version: version(linked.newest_version),
    };
    PolicySet::new(set.id, attributes)
        .related(relationships)
        .link("self", format!("/api/v2/policy-sets/{}", set.id))
}

/// A version of a policy set.
pub(crate) fn version(version: &Object<store::PolicySetVersion>) -> PolicySetVersion {
    let attributes = PolicySetVersionAttributes {
        source: "tfe-api".into(),
        status: if version.data.content.is_some() { "ready" } else { "pending" }.into(),
        error: None,
        created_at: version.created_at,
        updated_at: version.updated_at,
    };
    let policy_set = Relationship::one::<PolicySetAttributes>(&version.parent);
    PolicySetVersion::new(version.id, attributes)
        .related(PolicySetVersionRelationships { policy_set })
        .link("self", format!("/api/v2/policy-set-versions/{}", version.id))
}
