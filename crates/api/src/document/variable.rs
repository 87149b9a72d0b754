//! Variables and variable sets.

use admin::VariableView;
use lifecycle::id::{PolicySetId, ProjectId, VariableId, VariableSetId, WorkspaceId};
use store::{Object, Workspace};
use wire::{
    FileDefinition, Identifier, OrganizationAttributes, PolicySetAttributes, ProjectAttributes, Relationship,
    Variable, VariableAttributes, VariableRelationships, VariableSet, VariableSetAttributes,
    VariableSetRelationships, WorkspaceAttributes,
};

use super::user::entropy;

fn attributes(variable: &VariableView) -> VariableAttributes {
    let VariableView { id, key, category, description, hcl, value, updated_at, ignored } = variable.clone();
    // Config file variables have no timestamp, so the value determines the version.
    let version = match updated_at {
        Some(at) => at.as_nanosecond().to_string(),
        None => format!("{value:?}"),
    };
    VariableAttributes {
        key,
        sensitive: value.is_none(),
        value,
        description,
        category: category.as_str().into(),
        hcl,
        updated_at,
        version_id: hex::encode(entropy("variable version", &format!("{id}/{version}"))),
        signalbox: ignored.map(|ignored| wire::VariableExtension { ignored }),
    }
}

/// Builds the resource for a workspace variable.
pub(crate) fn of_workspace(workspace: &Workspace, variable: &VariableView) -> Variable {
    let path = format!("/api/v2/workspaces/{}", workspace.id);
    let configurable = Relationship::one::<WorkspaceAttributes>(workspace.id).and_related(&path);
    Variable::new(variable.id, attributes(variable))
        .related(VariableRelationships { configurable, ..VariableRelationships::default() })
        .link("self", format!("{path}/vars/{}", variable.id))
}

/// A variable of a set.
pub(crate) fn of_set(set: VariableSetId, variable: &VariableView) -> Variable {
    let path = format!("/api/v2/varsets/{set}");
    let varset = Relationship::one::<VariableSetAttributes>(set).and_related(&path);
    Variable::new(variable.id, attributes(variable))
        .related(VariableRelationships { varset, ..VariableRelationships::default() })
        .link("self", format!("{path}/relationships/vars/{}", variable.id))
}

/// A parameter of a policy set.
pub(crate) fn of_policy_set(set: PolicySetId, variable: &VariableView) -> Variable {
    let path = format!("/api/v2/policy-sets/{set}");
    let configurable = Relationship::one::<PolicySetAttributes>(set).and_related(&path);
    let attributes = VariableAttributes { category: "policy-set".into(), ..attributes(variable) };
    Variable::new(variable.id, attributes)
        .related(VariableRelationships { configurable, ..VariableRelationships::default() })
        .link("self", format!("{path}/parameters/{}", variable.id))
}

/// Builds the resource for a variable set. `given_to` lists the workspaces and projects that it applies to.
pub(crate) fn set(
    set: &Object<store::VariableSet>,
    organization: &str,
    variables: &[VariableId],
    given_to: &[String],
    definition: Option<FileDefinition>,
) -> VariableSet {
    let workspaces: Vec<WorkspaceId> = given_to.iter().filter_map(|id| id.parse().ok()).collect();
    let projects: Vec<ProjectId> = given_to.iter().filter_map(|id| id.parse().ok()).collect();
    let attributes = VariableSetAttributes {
        name: set.name().to_owned(),
        description: set.data.description.clone(),
        global: set.data.global,
        priority: set.data.priority,
        updated_at: set.updated_at,
        var_count: variables.len(),
        workspace_count: workspaces.len(),
        project_count: projects.len(),
        signalbox: definition,
    };
    let organization = Relationship::one::<OrganizationAttributes>(organization);
    let parent = match set.parent.parse::<ProjectId>() {
        Ok(project) => Relationship::one::<ProjectAttributes>(project),
        Err(_) => organization.clone(),
    };
    let relationships = VariableSetRelationships {
        organization,
        parent,
        vars: Relationship::many(variables.iter().map(Identifier::of::<VariableAttributes>).collect()),
        workspaces: Relationship::many(
            workspaces.iter().map(Identifier::of::<WorkspaceAttributes>).collect(),
        ),
        projects: Relationship::many(projects.iter().map(Identifier::of::<ProjectAttributes>).collect()),
    };
    VariableSet::new(set.id, attributes)
        .related(relationships)
        .link("self", format!("/api/v2/varsets/{}", set.id))
}
