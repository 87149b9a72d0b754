//! Explains which definition of each variable takes effect (docs/guides/variables.md, "Precedence").

use std::collections::BTreeMap;

use config::WorkspaceConfig;
use store::{Object, ObjectFilter, Origin, Variable, VariableCategory, VariableValue};
use wire::{EffectiveVariable, EffectiveVariables};

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnWorkspace, Plain};

/// Variable definitions, keyed by `(is_environment, key)`.
#[derive(Default)]
struct Definitions(BTreeMap<(bool, String), EffectiveVariable>);

impl Definitions {
    /// Overrides the earlier definitions of the key.
    fn add(&mut self, is_environment: bool, key: &str, value: Option<String>, source: String) {
        let id = (is_environment, key.to_owned());
        let overrides =
            self.0.remove(&id).map(|old| [vec![old.source], old.overrides].concat()).unwrap_or_default();
        let category = if is_environment { VariableCategory::Env } else { VariableCategory::Terraform };
        let category = category.as_str().to_owned();
        self.0.insert(
            id,
            EffectiveVariable { key: key.to_owned(), category, value, source, overrides, fixed: false },
        );
    }

    fn add_block(&mut self, block: &WorkspaceConfig) {
        let text =
            |value: &serde_json::Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let all = block
            .variables
            .iter()
            .map(|(key, value)| (false, key, Some(text(value))))
            .chain(block.sensitive_variables.keys().map(|key| (false, key, None)))
            .chain(block.environment.iter().map(|(key, value)| (true, key, Some(value.clone()))))
            .chain(block.sensitive_environment.keys().map(|key| (true, key, None)));
        for (is_environment, key, value) in all {
            let value = value.filter(|_| !block.unlisted.contains(&(is_environment, key.clone())));
            let Some(origins) = block.variable_origins.get(&(is_environment, key.clone())) else {
                self.add(is_environment, key, value, format!("workspace at {}", block.defined_at));
                continue;
            };
            for origin in origins.iter().rev() {
                let kind = if origin.is_default { "workspace_defaults" } else { "workspace" };
                self.add(is_environment, key, value.clone(), format!("{kind} at {}", origin.defined_at));
            }
        }
    }
}

pub(super) async fn list(
    OnWorkspace { reader, workspace, .. }: OnWorkspace,
    _: AuthorizedRequest,
) -> Result<Plain<EffectiveVariables>> {
    let (store, config) = (reader.api.store(), reader.api.engine().config());
    let (own, block): (Vec<Object<Variable>>, _) = match workspace.origin {
        Origin::ConfigFile => {
            (Vec::new(), config.workspaces.get(&workspace.name).filter(|_| workspace.removed_at.is_none()))
        }
        Origin::Api => (store.all_matching(&ObjectFilter::within(workspace.id)).await?, None),
    };
    let sets = store.variable_sets_of(&workspace).await?;
    let (layers, mut definitions) = (engine::layers(&sets), Definitions::default());
    for Object { parent, data, .. } in layers.around(&own) {
        let source = match sets.iter().map(|applied| &applied.set).find(|set| set.id.to_string() == *parent) {
            Some(set) if set.data.priority => format!("priority set {}", set.name()),
            Some(set) => format!("variable set {}", set.name()),
            None => "workspace".to_owned(),
        };
        let value = match &data.value {
            VariableValue::Clear(text) => Some(text.clone()),
            VariableValue::Sensitive(_) | VariableValue::Unlisted(_) => None,
        };
        definitions.add(data.category == VariableCategory::Env, &data.key, value, source);
    }
    if let Some(block) = block {
        definitions.add_block(block);
    }
    for key in layers.fixed_keys() {
        definitions.0.entry((false, key)).and_modify(|variable| variable.fixed = true);
    }
    let had_secrets = store.state_binding(workspace.id).await?.had_secrets;
    Ok(Plain(EffectiveVariables { variables: definitions.0.into_values().collect(), had_secrets }))
}
