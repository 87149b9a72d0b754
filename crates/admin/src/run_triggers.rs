//! Run triggers: an apply in one workspace queues a run in another.

use std::collections::HashSet;

use authz::Principal;
use engine::Refusal;
use lifecycle::access::Action;
use lifecycle::id::WorkspaceId;
use store::{Object, ObjectFilter, RunTrigger, Workspace};

use crate::{Admin, map_name_conflict};

/// The maximum number of source workspaces per workspace.
const MAX_SOURCES: usize = 20;

const SOURCEABLE: &str = "/data/relationships/sourceable";

impl Admin {
    /// Creates a trigger that queues a run in `workspace` after each apply in `source`.
    ///
    /// # Errors
    /// [`Refusal`] if the caller cannot read `source`, or the trigger would form a cycle.
    pub async fn create_run_trigger(
        &self,
        caller: Principal<'_>,
        workspace: &Workspace,
        source: WorkspaceId,
    ) -> Result<Object<RunTrigger>, Refusal> {
        let source = self.engine.workspace_for(caller, source, Action::Read).await?;
        let invalid = |detail: String| Refusal::Invalid { pointer: SOURCEABLE, detail };
        if source.organization != workspace.organization {
            return Err(Refusal::not_found(source.id.described()));
        }
        if self.triggers(workspace.id, source.id).await? {
            let why = "would trigger itself endlessly";
            return Err(invalid(format!(
                "with runs of {} the workspace {} {why}",
                source.name, workspace.name
            )));
        }
        let known: Vec<Object<RunTrigger>> =
            self.store().all_matching(&ObjectFilter::within(workspace.id)).await?;
        if known.len() >= MAX_SOURCES {
            return Err(invalid(format!(
                "the workspace has reached the limit of {MAX_SOURCES} run triggers"
            )));
        }
        let (name, data) = (Some(source.id.to_string()), RunTrigger { source: source.id });
        let new = Object::new(workspace.organization, workspace.id, name, data, self.engine.now());
        let created = self.store().create(new).await;
        self.port().invalidate_automation();
        created.map_err(|error| match map_name_conflict(error, "run trigger") {
            Refusal::Invalid { .. } => {
                invalid(format!("runs of {} trigger this workspace already", source.name))
            }
            other => other,
        })
    }

    /// Whether `from` triggers `to`, directly or transitively.
    async fn triggers(&self, from: WorkspaceId, to: WorkspaceId) -> Result<bool, store::Error> {
        let all = self.store().all_objects::<RunTrigger>().await?;
        let (mut reached, mut next) = (HashSet::new(), vec![from]);
        while let Some(workspace) = next.pop() {
            if workspace == to {
                return Ok(true);
            }
            if reached.insert(workspace) {
                let triggered = all.iter().filter(|trigger| trigger.data.source == workspace);
                next.extend(triggered.filter_map(|trigger| trigger.parent.parse::<WorkspaceId>().ok()));
            }
        }
        Ok(false)
    }
}
