//! Which variables a workspace has.

use lifecycle::id::ProjectId;

use super::Records;
use crate::record::{AppliedSet, Link, Object, ObjectFilter, Reach, VariableSet, Workspace};
use crate::{Error, sql};

impl Records {
    /// The variable sets that reach the workspace, by name, with what is in them.
    ///
    /// # Errors
    /// [`Error`] of the database.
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
            // one that belongs to a project reaches nothing outside of it, whatever else is said of it
            if set.parent.parse::<ProjectId>().is_ok_and(|own| own != applied_to.project) {
                return None;
            }
            match set.data.global {
                true => Some(Reach::Organization),
                false if to_project.contains(&id) => Some(Reach::Project),
                false => to_workspace.contains(&id).then_some(Reach::Workspace),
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
