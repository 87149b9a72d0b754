//! Predicts which workspaces leave a rule or a freeze with a reload, and which waiting applies it starts.

use std::collections::HashMap;

use config::Config;
use lifecycle::id::{OrganizationId, RunId};
use store::SyncReport;

use super::binding::{Binding, Release};
use crate::Engine;

/// What a reload does to the rules and freezes of one workspace.
#[derive(Debug)]
pub struct ControlChange {
    /// The workspace's name after the reload.
    pub workspace: String,
    /// The rules and freezes that no longer cover it, as in "the rule db".
    pub left: Vec<String>,
    /// The waiting runs that are applied as a result, oldest first.
    pub released: Vec<(RunId, Release)>,
}

impl Engine {
    /// Predicts the effects of a reload on the workspaces whose rules or freezes it changes, sorted by name.
    pub async fn preview_controls(
        &self,
        new: &Config,
        synced: &SyncReport,
    ) -> Result<Vec<ControlChange>, store::Error> {
        let (context, running, now) = (&self.context, self.config(), self.now());
        let authorizer = self.authorizer();
        let started = context.settings.freezes.started();
        let new_names: HashMap<_, _> = synced.renamed.iter().map(|(old, new)| (old, new)).collect();
        let mut workspaces = context.store.workspaces().await?;
        workspaces.retain(|workspace| workspace.organization == OrganizationId::CONFIG_FILE);
        let mut queues: HashMap<_, Vec<_>> = HashMap::new();
        for waiting in context.store.waiting().await?.0 {
            if waiting.entry.state.has_waiting_plan() {
                queues.entry(waiting.workspace).or_default().push(waiting.entry.run);
            }
        }
        let mut changes = Vec::new();
        for workspace in &workspaces {
            let name = new_names.get(&workspace.name).copied().unwrap_or(&workspace.name);
            let stored = authorizer.project_name(workspace.project);
            let had_project = running.block_of(&workspace.name).is_some_and(|block| block.project.is_some());
            let is_placed = new.block_of(name).is_some_and(|block| had_project || block.project.is_some());
            let before = Binding::of(&running, &started, &running.target(&workspace.name, stored), now);
            let after = Binding::of(new, &started, &new.target(name, stored.filter(|_| !is_placed)), now);
            if before == after {
                continue;
            }
            let queue = queues.remove(&workspace.id).unwrap_or_default();
            let (runs, mut released) = (context.store.runs_with(&queue).await?, Vec::new());
            for run in queue.iter().filter_map(|id| runs.get(id)) {
                let readiness = context.readiness_of(run, workspace).await?;
                released.extend(before.release(&after, &readiness, run.approvals()).map(|how| (run.id, how)));
            }
            changes.push(ControlChange { workspace: name.clone(), left: before.left_in(&after), released });
        }
        changes.sort_by(|one, other| one.workspace.cmp(&other.workspace));
        Ok(changes)
    }
}
