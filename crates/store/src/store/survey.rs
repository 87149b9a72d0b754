//! Finds out what workspaces contain. This reads states, so it happens before a sync's transaction.

use lifecycle::State;
use lifecycle::id::WorkspaceId;

use super::Records;
use crate::record::{Lock, Resources, Run, StateStorage, Workspace};
use crate::sync::{Stored, Survey, Surveys};
use crate::{Error, sql};

impl Records {
    /// The workspaces that are held, or were removed from the config file and still have resources, by name.
    pub async fn held_or_orphaned(&self) -> Result<Vec<Workspace>, Error> {
        sql::workspaces::held_or_orphaned(&mut self.reader().await?).await
    }

    /// Whether a held or removed workspace has changed since the last sync, so that another one may decide differently.
    pub async fn is_sync_outdated(&self) -> Result<bool, Error> {
        sql::identity::any_stamp_is_outdated(&mut self.reader().await?).await
    }

    /// The workspace's newest run that started an apply, or found nothing to change.
    pub async fn last_applied_run(&self, id: WorkspaceId) -> Result<Option<Run>, Error> {
        sql::identity::last_applied(&mut self.reader().await?, id).await
    }

    pub(super) async fn survey(&self, workspaces: Vec<&Stored>) -> Result<Surveys, Error> {
        let mut surveys = Surveys::default();
        for stored in workspaces {
            let id = stored.id;
            let Some(stamp) = sql::identity::stamp(&mut self.reader().await?, id).await? else { continue };
            let variables = sql::identity::variable_names(&mut self.reader().await?, id).await?;
            let is_known = stored.is_removed
                && stored.stamp.as_ref() == Some(&stamp)
                && stored.resources != Some(Resources::Unknown);
            let (resources, has_state) = match is_known {
                true => (stored.resources, true),
                false => match self.contents(id).await {
                    // A damaged record must not keep the daemon from starting.
                    Err(Error::Damaged { .. }) => (Some(Resources::Unknown), true),
                    contents => contents?,
                },
            };
            surveys.0.insert(id, Survey { stamp, resources, has_state, variables });
        }
        Ok(surveys)
    }

    /// Returns the workspace's resources, and whether it has a state.
    async fn contents(&self, id: WorkspaceId) -> Result<(Option<Resources>, bool), Error> {
        let (workspace, applied) = (self.workspace(id).await?, self.last_applied_run(id).await?);
        let resources = self.resources(&workspace, applied.as_ref()).await?;
        Ok((resources, resources.is_some() || applied.is_some() || workspace.current_state_version.is_some()))
    }

    async fn resources(
        &self,
        workspace: &Workspace,
        applied: Option<&Run>,
    ) -> Result<Option<Resources>, Error> {
        let id = workspace.id;
        if applied.is_some_and(|run| !run.state.is_final()) {
            return Ok(Some(Resources::Applying));
        }
        if workspace.lock.as_ref().is_some_and(|lock| lock.by == Lock::DAEMON) {
            return Ok(Some(Resources::Unknown));
        }
        if matches!(workspace.state_storage, Some(StateStorage::Backend(_))) {
            let mut db = self.reader().await?;
            // Outputs outlast the runs that retention removes.
            let has_outputs = sql::state_bindings::of(&mut db, id).await?.outputs.is_some();
            if applied.map_or(has_outputs, |run| !destroyed_everything(run))
                && !sql::identity::has_ceded_backend(&mut db, id).await?
            {
                return Ok(Some(Resources::InBackend));
            }
        }
        let Some(state) = self.current_state(id).await? else { return Ok(None) };
        Ok(match self.blobs().state_resource_count(state.digest).await {
            Ok(count) if !state.meta.is_encrypted() => (count > 0).then_some(Resources::Counted(count)),
            _ if applied.is_some_and(|run| state.run == Some(run.id) && destroyed_everything(run)) => None,
            _ => Some(Resources::Unknown),
        })
    }
}

fn destroyed_everything(run: &Run) -> bool {
    run.facts.destroy
        && matches!(run.state, State::Applied | State::NoChanges)
        && run.options.plan.target_addrs.is_empty()
        && run.options.exclude_addrs.is_empty()
}
