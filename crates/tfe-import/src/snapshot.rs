//! Reads an organization. Both servers have the same API, so one reader serves both.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};

use crate::api::Api;
use crate::document::Resource;
use crate::error::{Error, Result, if_visible};
use crate::options::{Progress, run_phase};

/// An API collection that belongs to a resource.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct List {
    /// Used in the IDs of findings.
    pub(crate) name: &'static str,
    /// The path template, in which `*` stands for the owner's ID.
    path: &'static str,
    /// The entitlements that enable the feature. Any one is sufficient.
    pub(crate) entitlements: &'static [&'static str],
}

const fn list(name: &'static str, path: &'static str) -> List {
    List { name, path, entitlements: &[] }
}

impl List {
    const fn needs(self, entitlements: &'static [&'static str]) -> Self {
        Self { entitlements, ..self }
    }

    pub(crate) fn of(self, owner: &Resource) -> String {
        self.path.replace('*', &owner.id)
    }

    pub(crate) const WORKSPACES: Self = list("workspaces", "organizations/*/workspaces");
    pub(crate) const PROJECTS: Self = list("projects", "organizations/*/projects");
    pub(crate) const SETS: Self = list("variable-sets", "organizations/*/varsets");
    pub(crate) const TEAMS: Self = list("teams", "organizations/*/teams").needs(&["teams"]);
    pub(crate) const POLICY_SETS: Self =
        list("policy-sets", "organizations/*/policy-sets").needs(&["sentinel", "policy-enforcement"]);
    pub(crate) const TASKS: Self = list("run-tasks", "organizations/*/tasks").needs(&["run-tasks"]);
    /// Older servers lack this list.
    pub(crate) const TASK_CONFIGS: Self = list("run-task-configs", "organizations/*/task-configs");
    pub(crate) const POOLS: Self = list("agent-pools", "organizations/*/agent-pools").needs(&["agents"]);
    pub(crate) const CONNECTIONS: Self = list("vcs-connections", "organizations/*/oauth-clients");
    pub(crate) const SSH_KEYS: Self = list("ssh-keys", "organizations/*/ssh-keys");
    pub(crate) const MODULES: Self =
        list("registry-modules", "organizations/*/registry-modules").needs(REGISTRY);
    pub(crate) const PROVIDERS: Self =
        list("registry-providers", "organizations/*/registry-providers").needs(REGISTRY);
    pub(crate) const RESERVED_TAGS: Self = list("reserved-tag-keys", "organizations/*/reserved-tag-keys");
    pub(crate) const STACKS: Self = list("stacks", "organizations/*/stacks");

    pub(crate) const SET_VARIABLES: Self = list("variables", "varsets/*/relationships/vars");
    pub(crate) const PROJECT_TAGS: Self = list("tags", "projects/*/tag-bindings");
    pub(crate) const PROJECT_NOTIFICATIONS: Self =
        list("notifications", "projects/*/notification-configurations");
    pub(crate) const PROJECT_ACCESS: Self =
        list("team-access", "team-projects?filter%5Bproject%5D%5Bid%5D=*").needs(&["teams"]);

    pub(crate) const VARIABLES: Self = list("variables", "workspaces/*/vars");
    pub(crate) const TAGS: Self = list("tags", "workspaces/*/tag-bindings");
    pub(crate) const NOTIFICATIONS: Self = list("notifications", "workspaces/*/notification-configurations");
    pub(crate) const ATTACHED_TASKS: Self = list("run-tasks", "workspaces/*/tasks").needs(&["run-tasks"]);
    pub(crate) const ACCESS: Self =
        list("team-access", "team-workspaces?filter%5Bworkspace%5D%5Bid%5D=*").needs(&["teams"]);
    pub(crate) const TRIGGERS: Self =
        list("run-triggers", "workspaces/*/run-triggers?filter%5Brun-trigger%5D%5Btype%5D=inbound");
    pub(crate) const CONSUMERS: Self = list(
        "state-consumers",
        "workspaces/*/relationships/remote-state-consumers?show_only_configured=true",
    );
}

const REGISTRY: &[&str] = &["private-module-registry"];

/// An object with the lists that were requested for it.
#[derive(Clone, Default)]
pub(crate) struct Object {
    resource: Resource,
    /// `None` if the server hid the list.
    lists: BTreeMap<List, Option<Vec<Resource>>>,
}

impl Deref for Object {
    type Target = Resource;

    fn deref(&self) -> &Resource {
        &self.resource
    }
}

impl DerefMut for Object {
    fn deref_mut(&mut self) -> &mut Resource {
        &mut self.resource
    }
}

impl From<Resource> for Object {
    fn from(resource: Resource) -> Self {
        Self { resource, lists: BTreeMap::new() }
    }
}

impl Object {
    async fn read(api: &Api, resource: Resource, wanted: Vec<List>) -> Result<Self> {
        let mut lists = BTreeMap::new();
        for list in wanted {
            lists.insert(list, if_visible(api.list(&list.of(&resource)).await)?);
        }
        Ok(Self { resource, lists })
    }

    /// Returns a list's items, or none if the list is [`Self::unreadable`].
    pub(crate) fn items(&self, list: List) -> &[Resource] {
        self.lists.get(&list).and_then(Option::as_deref).unwrap_or_default()
    }

    pub(crate) fn item(&self, list: List, id: Option<&str>) -> Option<&Resource> {
        self.items(list).iter().find(|item| Some(item.id.as_str()) == id)
    }

    pub(crate) fn push(&mut self, list: List, item: Resource) {
        self.lists.entry(list).or_default().get_or_insert_default().push(item);
    }

    /// `None` if the list is unreadable, or was not requested.
    pub(crate) fn items_mut(&mut self, list: List) -> Option<&mut Vec<Resource>> {
        self.lists.get_mut(&list)?.as_mut()
    }

    pub(crate) fn unreadable(&self) -> impl Iterator<Item = List> {
        self.lists
            .iter()
            .filter(|(list, items)| items.is_none() && **list != List::TASK_CONFIGS)
            .map(|(list, _)| *list)
    }
}

#[derive(Default)]
pub(crate) struct Snapshot {
    pub(crate) organization: Object,
    pub(crate) entitlements: Resource,
    pub(crate) projects: Vec<Object>,
    pub(crate) sets: Vec<Object>,
    pub(crate) workspaces: Vec<Object>,
    /// Whether the server is Terraform Enterprise, not HCP Terraform.
    pub(crate) is_enterprise: bool,
}

/// Returns whether the token belongs to an owner. Only owners see every workspace and team.
pub(crate) fn is_owner(organization: &Resource) -> bool {
    organization.permits("can-update-api-token")
}

impl Snapshot {
    /// Reads an organization. `lists_of` selects the lists to read for each workspace.
    pub(crate) async fn read(
        api: &Api,
        name: &str,
        lists_of: &dyn Fn(&Resource) -> &'static [List],
        phase: &'static str,
        progress: Progress<'_>,
    ) -> Result<Self> {
        let path = format!("organizations/{name}");
        let hidden = || format!("{} has no organization {name}, or the token cannot read it", api.name());
        let organization = if_visible(api.get(&path).await)?.ok_or_else(|| Error::Check(hidden()))?;
        let entitlements = if_visible(api.get(&format!("{path}/entitlement-set")).await)?.unwrap_or_default();
        let mut lists = vec![
            List::PROJECTS,
            List::SETS,
            List::TEAMS,
            List::POLICY_SETS,
            List::TASKS,
            List::TASK_CONFIGS,
            List::POOLS,
            List::CONNECTIONS,
            List::SSH_KEYS,
            List::MODULES,
            List::PROVIDERS,
            List::RESERVED_TAGS,
        ];
        lists.extend(organization.flag("stacks-enabled").then_some(List::STACKS));
        let organization = Object::read(api, organization, lists).await?;

        let (mut projects, mut sets) = (Vec::new(), Vec::new());
        for project in organization.items(List::PROJECTS) {
            let lists = vec![List::PROJECT_TAGS, List::PROJECT_ACCESS, List::PROJECT_NOTIFICATIONS];
            projects.push(Object::read(api, project.clone(), lists).await?);
        }
        for set in organization.items(List::SETS) {
            sets.push(Object::read(api, set.clone(), vec![List::SET_VARIABLES]).await?);
        }
        let steps = api.list(&List::WORKSPACES.of(&organization)).await?.into_iter().map(|workspace| {
            let mut lists = lists_of(&workspace).to_vec();
            // With global sharing, that list is the whole organization.
            lists.retain(|list| *list != List::CONSUMERS || !workspace.flag("global-remote-state"));
            Object::read(api, workspace, lists)
        });
        let mut workspaces = run_phase(progress, phase, steps).await?;
        workspaces.sort_by(|one, other| one.name().cmp(other.name()));
        Ok(Self {
            organization,
            entitlements,
            projects,
            sets,
            workspaces,
            is_enterprise: api.is_enterprise(),
        })
    }

    pub(crate) fn lacks_feature(&self, list: List) -> bool {
        let values = || list.entitlements.iter().map(|name| &self.entitlements.attributes[name]);
        values().any(|value| *value == false) && !values().any(|value| *value == true)
    }
}
