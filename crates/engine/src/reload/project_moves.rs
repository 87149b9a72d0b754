//! Predicts which workspaces lose their team's values with a reload.

use std::collections::{BTreeSet, HashMap};

use config::Config;
use store::{Origin, SyncReport};

use crate::Engine;
use crate::workspaces::declare::project_id;

impl Engine {
    /// The workspaces that a reload moves to another project, each with the values that stay behind, phrased to follow "because".
    pub async fn preview_moves(
        &self,
        new: &Config,
        synced: &SyncReport,
    ) -> Result<Vec<(String, String)>, store::Error> {
        let new_names: HashMap<_, _> = synced.renamed.iter().map(|(old, new)| (old, new)).collect();
        let mut predicted = Vec::new();
        for workspace in self.context.store.workspaces().await? {
            let name = new_names.get(&workspace.name).copied().unwrap_or(&workspace.name);
            let project = new.workspaces.get(name).and_then(|block| block.project.as_deref());
            let is_current = workspace.origin == Origin::ConfigFile && workspace.removed_at.is_none();
            if !is_current || project.is_none_or(|project| project_id(project) == workspace.project) {
                continue;
            }
            let stored = self.context.settings.listed_variables(&workspace).await?;
            let of_team = stored.by_precedence().into_iter().filter(|one| stored.is_teams(one));
            let keys = Vec::from_iter(BTreeSet::from_iter(of_team.map(|one| one.data.key.clone())));
            if !keys.is_empty() {
                let why = format!(
                    "it leaves its project, and loses the team's values for {}",
                    text::listed(&keys, "and")
                );
                predicted.push((name.clone(), why));
            }
        }
        Ok(predicted)
    }
}
