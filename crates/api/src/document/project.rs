//! Projects and tags.

use lifecycle::access::ProjectPermissionSet as Rights;
use lifecycle::id::{OrganizationId, TagId};
use store::{ExecutionMode, Object};
use wire::{
    FileDefinition, OrganizationAttributes, Project, ProjectAttributes, ProjectRelationships,
    ProjectSettingOverwrites, Relationship, Tag, TagAttributes, TagBinding, TagBindingAttributes,
    TagRelationships,
};

use super::user::entropy;

/// The context needed to render a project.
pub(crate) struct View<'a> {
    pub(crate) organization: &'a str,
    pub(crate) rights: Rights,
    pub(crate) default_mode: ExecutionMode,
    pub(crate) workspaces: u64,
    pub(crate) teams: u64,
    pub(crate) definition: Option<FileDefinition>,
}

const PERMISSIONS: [(&str, Rights); 9] = [
    ("can-read", Rights::READ),
    ("can-update", Rights::UPDATE),
    ("can-destroy", Rights::DELETE),
    ("can-create-workspace", Rights::CREATE_WORKSPACES),
    ("can-move-workspace", Rights::CREATE_WORKSPACES),
    ("can-manage-tags", Rights::UPDATE),
    ("can-manage-varsets", Rights::MANAGE_VARIABLE_SETS),
    ("can-read-teams", Rights::READ),
    ("can-manage-teams", Rights::MANAGE_ACCESS),
];

pub(crate) fn resource(project: &Object<store::Project>, view: &View) -> Project {
    let path = format!("/api/v2/projects/{}", project.id);
    let own = project.data.default_execution_mode;
    let is_default = project.id == project.organization.default_project();
    let may = |(name, permission): (&'static str, Rights)| {
        let is_read_only =
            view.definition.is_some() && [Rights::UPDATE, Rights::DELETE].contains(&permission);
        (
            name.into(),
            view.rights.contains(permission)
                && !is_read_only
                && !(is_default && permission == Rights::DELETE),
        )
    };
    let attributes = ProjectAttributes {
        name: project.name().to_owned(),
        description: project.data.description.clone(),
        is_unified: is_default,
        default_execution_mode: own.unwrap_or(view.default_mode).as_str().into(),
        auto_destroy_activity_duration: None,
        setting_overwrites: ProjectSettingOverwrites {
            default_execution_mode: own.is_some(),
            default_agent_pool: own.is_some(),
        },
        workspace_count: view.workspaces,
        team_count: view.teams,
        created_at: project.created_at,
        permissions: PERMISSIONS.map(may).into(),
        signalbox: view.definition.clone(),
    };
    let relationships = ProjectRelationships {
        organization: Relationship::one::<OrganizationAttributes>(view.organization),
        default_agent_pool: Relationship::none(),
        tag_bindings: Relationship::related(format!("{path}/tag-bindings")),
        effective_tag_bindings: Relationship::related(format!("{path}/effective-tag-bindings")),
    };
    Project::new(project.id, attributes).related(relationships).link("self", path)
}

/// Derives a tag's ID from its organization and key.
pub(crate) fn tag_id(organization: OrganizationId, key: &str) -> TagId {
    TagId::from_entropy(entropy("tag", &format!("{organization}/{key}")))
}

pub(crate) fn tag(id: OrganizationId, organization: &str, key: &str, workspaces: i64) -> Tag {
    let attributes = TagAttributes { name: key.to_owned(), instance_count: workspaces };
    let organization = Relationship::one::<OrganizationAttributes>(organization);
    Tag::new(tag_id(id, key), attributes).related(TagRelationships { organization })
}

pub(crate) fn tag_binding(owner: &str, key: &str, value: &str) -> TagBinding {
    let id = lifecycle::id::Id::<Binding>::from_entropy(entropy("tag-binding", &format!("{owner}/{key}")));
    TagBinding::new(id, TagBindingAttributes { key: key.to_owned(), value: value.to_owned() })
}

/// A tag of one workspace or project.
pub(crate) enum Binding {}

impl lifecycle::id::Kind for Binding {
    const PREFIX: &'static str = "tb-";
    const NAME: &'static str = "tag binding";
}
