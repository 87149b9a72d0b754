//! Explains which definition of each variable takes effect (docs/guides/variables.md, "Precedence").

use std::collections::BTreeMap;

use config::WorkspaceConfig;
use engine::{Ignored, Slot};
use store::{Object, Origin, Variable, VariableCategory, VariableValue};
use wire::{EffectiveVariable, EffectiveVariables};

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnWorkspace, Plain};

/// Variable definitions, keyed by `(is_environment, key)`.
#[derive(Default)]
struct Definitions(BTreeMap<(bool, String), EffectiveVariable>);

const fn category(is_environment: bool) -> VariableCategory {
    if is_environment { VariableCategory::Env } else { VariableCategory::Terraform }
}

impl Definitions {
    /// Overrides the earlier definitions of the key.
    fn add(&mut self, is_environment: bool, key: &str, value: Option<String>, source: String) {
        let id = (is_environment, key.to_owned());
        let overrides =
            self.0.remove(&id).map(|old| [vec![old.source], old.overrides].concat()).unwrap_or_default();
        let category = category(is_environment).as_str().to_owned();
        self.0.insert(
            id,
            EffectiveVariable { key: key.to_owned(), category, value, source, overrides, fixed: false },
        );
    }

    /// Shows a team's variable under the definition of the config file that replaces it.
    fn add_overridden(&mut self, variable: &Variable, source: String, place: &str) {
        let slot = Slot::of(variable);
        let fills_slot =
            |(is_environment, key): &&(bool, String)| Slot::new(category(*is_environment), key) == slot;
        let id = self.0.keys().find(fills_slot).cloned().unwrap_or_else(|| {
            // The file has only the name of a variable file, and not its values.
            let is_environment = variable.category == VariableCategory::Env;
            self.add(is_environment, &variable.key, None, place.to_owned());
            (is_environment, variable.key.clone())
        });
        self.0.entry(id).and_modify(|winner| winner.overrides.push(source));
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
    let config = reader.api.engine().config();
    let is_in_file = workspace.origin == Origin::ConfigFile && workspace.removed_at.is_none();
    let block = config.workspaces.get(&workspace.name).filter(|_| is_in_file);
    let stored = reader.api.admin().stored_variables(&workspace).await?;
    let sets = || stored.sets.iter().map(|applied| &applied.set);
    let source = |parent: &String| match sets().find(|set| set.id.to_string() == *parent) {
        Some(set) if set.data.priority => format!("priority set {}", set.name()),
        Some(set) => format!("variable set {}", set.name()),
        None => "workspace".to_owned(),
    };
    let mut definitions = Definitions::default();
    for Object { parent, data, .. } in stored.by_precedence() {
        let value = match &data.value {
            VariableValue::Clear(text) => Some(text.clone()),
            VariableValue::Sensitive(_) | VariableValue::Unlisted(_) => None,
        };
        definitions.add(data.category == VariableCategory::Env, &data.key, value, source(parent));
    }
    if let Some(block) = block {
        definitions.add_block(block);
    }
    for (Object { parent, data, .. }, why) in &stored.ignored {
        if let Ignored::Overridden(place) = why {
            definitions.add_overridden(data, source(parent), place);
        }
    }
    for key in engine::layers(&stored.sets).fixed_keys() {
        definitions.0.entry((false, key)).and_modify(|variable| variable.fixed = true);
    }
    Ok(Plain(EffectiveVariables { variables: definitions.0.into_values().collect() }))
}
