//! Selects the policy sets that apply to a workspace.

use std::collections::{HashMap, HashSet};

use config::PolicySetConfig;
use lifecycle::id::PolicySetId;
use store::{Object, PolicySet, Workspace};

use crate::Authorizer;

impl Authorizer {
    /// Returns the config file's policy sets that apply to the workspace, in file order. They apply only in the file's
    /// organization.
    pub fn policy_sets_of<'a>(
        &'a self,
        workspace: &'a Workspace,
    ) -> impl Iterator<Item = &'a PolicySetConfig> {
        self.config.policy_sets_of(&self.target(workspace))
    }

    /// The name of a policy set of the API, given its ID.
    pub fn policy_set_name(&self, id: &str) -> Option<&str> {
        self.grants().policy_sets.iter().find(|set| set.id.to_string() == id).map(Object::name)
    }

    /// Returns the API-managed policy sets that apply to the workspace, sorted by name.
    pub fn policy_sets_of_api(&self, workspace: &Workspace) -> Vec<PolicySetId> {
        let (own, project) = (workspace.id.to_string(), workspace.project.to_string());
        let is_among = |links: &HashMap<String, HashSet<String>>, set: &Object<PolicySet>| {
            links.get(&set.id.to_string()).is_some_and(|to| to.contains(&own) || to.contains(&project))
        };
        let applies = |set: &&Object<PolicySet>| {
            set.organization == workspace.organization
                && (set.data.global || is_among(&self.grants().policy_set_targets, set))
                && !is_among(&self.grants().policy_set_exclusions, set)
        };
        let mut sets: Vec<_> = self.grants().policy_sets.iter().filter(applies).collect();
        sets.sort_by_key(|set| set.name().to_owned());
        let damaged = self.grants().damaged_policy_sets.iter();
        let damaged =
            damaged.filter(|(_, organization)| organization.is_none_or(|id| id == workspace.organization));
        sets.into_iter().map(|set| set.id).chain(damaged.map(|(id, _)| *id)).collect()
    }

    /// Whether any policy set applies to the workspace.
    pub fn has_policies(&self, workspace: &Workspace) -> bool {
        self.policy_sets_of(workspace).next().is_some() || !self.policy_sets_of_api(workspace).is_empty()
    }
}
