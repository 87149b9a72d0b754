//! Resolves the variable sets of a workspace.

use lifecycle::id::ProjectId;

use super::Records;
use crate::record::{AppliedSet, Link, Object, ObjectFilter, VariableSet, VariableSetScope, Workspace};
use crate::{Error, sql};

impl Records {
    /// Returns the variable sets that apply to the workspace, sorted by name, with their variables.
    pub async fn variable_sets_of(&self, workspace: &Workspace) -> Result<Vec<AppliedSet>, Error> {
        let db = &mut self.snapshot().await?;
        let of_organization =
            ObjectFilter { organization: Some(workspace.organization), ..ObjectFilter::default() };
        let sets: Vec<Object<VariableSet>> = sql::objects::matching(db, &of_organization).await?;
        if sets.is_empty() {
            return Ok(Vec::new());
        }
        let applied_to = workspace;
        let (workspace, project) = (workspace.id.to_string(), workspace.project.to_string());
        let to_workspace = sql::objects::linking(db, Link::VariableSet, &workspace).await?;
        let to_project = sql::objects::linking(db, Link::VariableSet, &project).await?;
        let reach = |set: &Object<VariableSet>| {
            let id = set.id.to_string();
            // A project's set never applies outside that project, even if it is global or attached.
            if set.parent.parse::<ProjectId>().is_ok_and(|own| own != applied_to.project) {
                return None;
            }
            match set.data.global {
                true => Some(VariableSetScope::Organization),
                false if to_project.contains(&id) => Some(VariableSetScope::Project),
                false => to_workspace.contains(&id).then_some(VariableSetScope::Workspace),
            }
        };
        let mut applied = Vec::new();
        for set in sets {
            let Some(reach) = reach(&set) else { continue };
            let variables = sql::objects::matching(db, &ObjectFilter::within(set.id)).await?;
            applied.push(AppliedSet { set, reach, variables });
        }
        Ok(applied)
    }
}
