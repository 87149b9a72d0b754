//! Finds the variables that are set for one workspace alone, for [`lifecycle::own_values`].

use std::collections::BTreeSet;

use config::WorkspaceConfig;
use lifecycle::own_values::OwnValues;
use store::{ObjectFilter, Origin, Variable, VariableCategory, Workspace};

use super::running::WorkspaceSettings;
use super::team_variables::Slot;

/// What the block sets itself. A default is shared by many workspaces, which need not all declare it.
fn of_block(block: &WorkspaceConfig) -> impl Iterator<Item = Slot> {
    let inputs = block.variables.keys().chain(block.sensitive_variables.keys());
    let environment = block.environment.keys().chain(block.sensitive_environment.keys());
    let all = inputs
        .map(|key| (VariableCategory::Terraform, key))
        .chain(environment.map(|key| (VariableCategory::Env, key)));
    all.filter_map(|(category, key)| {
        let origins = block.variable_origins.get(&(category == VariableCategory::Env, key.clone()));
        let is_default = origins.and_then(|origins| origins.first()).is_some_and(|origin| origin.is_default);
        (!is_default).then(|| Slot::new(category, key))
    })
}

impl WorkspaceSettings {
    /// The record for a plan whose code declares these variables. `None` if they are unknown.
    pub(crate) async fn own_values(
        &self,
        workspace: &Workspace,
        declared: Option<BTreeSet<String>>,
    ) -> Result<Option<OwnValues>, store::Error> {
        let Some(declared) = declared else { return Ok(None) };
        let stored = self.store.all_matching::<Variable>(&ObjectFilter::within(workspace.id)).await?;
        let config = self.config();
        let block = config.workspaces.get(&workspace.name).filter(|_| workspace.origin == Origin::ConfigFile);
        let slots = stored
            .iter()
            .map(|variable| Slot::of(&variable.data))
            .chain(block.into_iter().flat_map(of_block));
        let with_use = |name: String| {
            let is_used = declared.contains(&name);
            (name, is_used)
        };
        Ok(Some(OwnValues(slots.filter_map(Slot::into_input).map(with_use).collect())))
    }
}
