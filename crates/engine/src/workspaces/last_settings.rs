//! What is stored of a workspace's settings, so that it can be destroyed after its block is removed.

use std::collections::BTreeMap;
use std::mem::take;

use lifecycle::team_values::TeamValues;
use serde::{Deserialize, Serialize};
use store::{Settings, Source, VariableSetScope};

use super::fingerprints::public_url;
use super::team_variables::StoredVariables;

#[derive(PartialEq, Serialize, Deserialize)]
pub(super) struct LastSettings {
    pub(super) settings: Settings,
    /// Each secret that was left out, as `category/key`, with the ID of the variable set or workspace that supplied it.
    secrets: BTreeMap<String, Option<String>>,
}

/// The ID of the set or workspace that supplies each variable, by `category/key`.
pub(super) fn suppliers(stored: &StoredVariables) -> BTreeMap<String, String> {
    let variables = stored.by_precedence().into_iter();
    variables.map(|variable| (variable.data.object_name(), variable.parent.clone())).collect()
}

impl LastSettings {
    pub(super) fn new(mut settings: Settings, mut suppliers: BTreeMap<String, String>) -> Self {
        let variables =
            take(&mut settings.sensitive_variables).into_keys().map(|key| format!("terraform/{key}"));
        let environment =
            take(&mut settings.sensitive_environment).into_keys().map(|key| format!("env/{key}"));
        let backend =
            take(&mut settings.sensitive_backend_config).into_keys().map(|key| format!("backend/{key}"));
        let names = variables.chain(environment).chain(backend);
        let secrets = names.map(|name| (name.clone(), suppliers.remove(&name))).collect();
        // The team's variables outlast the block, and it can still change them.
        for key in take(&mut settings.team_variables) {
            settings.variables.remove(&key);
        }
        for key in take(&mut settings.team_environment) {
            settings.environment.remove(&key);
            settings.api_environment.remove(&key);
        }
        settings.ignored_variables.clear();
        settings.team_values = TeamValues::default();
        if let Some(Source::Git { url, .. }) = &mut settings.source {
            *url = public_url(url);
        }
        Self { settings: Settings { auto_apply: false, ssh_private_key: None, ..settings }, secrets }
    }

    /// The secrets that come neither from the same set as before, nor from the workspace or a set that is attached to it. Another
    /// global set could have the credentials of a different account.
    pub(super) fn missing_secrets(&self, stored: &StoredVariables) -> Vec<&str> {
        let suppliers = suppliers(stored);
        let is_attached = |id: &String| {
            let set = stored.sets.iter().find(|one| one.set.id.to_string() == *id);
            set.is_none_or(|one| one.reach == VariableSetScope::Workspace)
        };
        let missing = self.secrets.iter().filter(|(name, before)| {
            !suppliers.get(*name).is_some_and(|set| before.as_ref() == Some(set) || is_attached(set))
        });
        missing.map(|(name, _)| name.as_str()).collect()
    }
}
