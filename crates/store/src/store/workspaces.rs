use std::collections::{BTreeMap, HashMap, HashSet};

use jiff::Timestamp;
use lifecycle::id::{OrganizationId, ProjectId, SshKeyId, WorkspaceId};
use lifecycle::{State, queue};

use super::{Change, Records, Store};
use crate::db::Db;
use crate::record::{
    Lock, NewWorkspace, Origin, Page, PageRequest, Project, Relink, RunTrigger, Settings, StateKeeper,
    TagKind, Visibility, Workspace, WorkspaceFilter, WorkspaceOrder,
};
use crate::{Digest, Error, LockError, sql};

/// A removed workspace keeps its name while it has resources, so that users can still find it.
async fn refuse_orphaned_name(db: &mut Db, organization: OrganizationId, name: &str) -> Result<(), Error> {
    let orphan = sql::workspaces::by_name(db, organization, name).await?.filter(|one| one.orphaned.is_some());
    orphan.and_then(|orphan| orphan.notice()).map_or(Ok(()), |notice| Err(Error::Refused(notice)))
}

impl Store {
    /// Makes a workspace that is not the config file's.
    ///
    /// # Errors
    /// [`Error::Exists`] for a name that is taken; [`Error::NotFound`] for a project that is gone; [`Error`] of the database.
    pub async fn create_workspace(&self, new: NewWorkspace) -> Result<Workspace, Error> {
        self.write(move |tx| {
            Box::pin(async move {
                sql::objects::by_id::<Project>(tx.sql(), new.project).await?;
                refuse_orphaned_name(tx.sql(), new.organization, &new.name).await?;
                sql::workspaces::insert(tx.sql(), &new, Origin::Api).await?;
                tx.created(new.id);
                tx.changed(Change::Workspace { id: new.id });
                sql::workspaces::by_id(tx.sql(), new.id).await
            })
        })
        .await
    }

    /// Remembers what the runs of a workspace of the config file are made of. Gives the name of another that was made of the same, is
    /// in the file no more, and has a state: the same under its old name.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn made_of(&self, id: WorkspaceId, source: Digest) -> Result<Option<String>, Error> {
        let source = source.to_string();
        if !sql::workspaces::is_made_of(&mut self.reader().await?, id, &source).await? {
            let source = source.clone();
            self.write(move |tx| {
                Box::pin(async move { sql::workspaces::set_made_of(tx.sql(), id, &source).await })
            })
            .await?;
        }
        sql::workspaces::removed_and_made_of(&mut self.reader().await?, id, &source).await
    }

    /// Changes the name, the project and the settings of a workspace that was made through the API, as they are now, and
    /// gives it these tags instead of its own if there are any. What `change` refuses stays as it is.
    ///
    /// # Errors
    /// Of `change`; [`Error::Exists`] for a name that is taken; [`Error::Refused`] for a workspace of the config file;
    /// [`Error::NotFound`], for a project that is gone too; [`Error`] of the database.
    pub async fn change_workspace<E, F>(
        &self,
        id: WorkspaceId,
        tags: Option<BTreeMap<String, String>>,
        now: Timestamp,
        change: F,
    ) -> Result<Workspace, E>
    where
        E: From<Error> + Send + 'static,
        F: FnOnce(&mut Workspace, &mut Settings) -> Result<(), E> + Send + 'static,
    {
        self.write(move |tx| {
            Box::pin(async move {
                let mut workspace = sql::workspaces::by_id(tx.sql(), id).await?;
                let Some(mut settings) = sql::workspaces::settings(tx.sql(), id).await? else {
                    return Err(Error::Refused("its settings are in the config file".to_owned()).into());
                };
                change(&mut workspace, &mut settings)?;
                sql::objects::by_id::<Project>(tx.sql(), workspace.project).await?;
                refuse_orphaned_name(tx.sql(), workspace.organization, &workspace.name).await?;
                sql::workspaces::update(tx.sql(), &workspace, &settings, now).await?;
                if let Some(tags) = tags {
                    sql::tags::change(tx.sql(), TagKind::Binding, &id.to_string(), &tags, Relink::Replace)
                        .await?;
                }
                tx.changed(Change::Workspace { id });
                Ok(sql::workspaces::by_id(tx.sql(), id).await?)
            })
        })
        .await
    }

    /// Deletes an API-managed or removed workspace, with its objects. Its runs have to be over. What they left
    /// stays until retention removes it.
    ///
    /// # Errors
    /// [`Error::Refused`] while a run is not over; [`Error::NotFound`]; [`Error`] of the database.
    pub async fn delete_workspace(&self, id: WorkspaceId, now: Timestamp) -> Result<(), Error> {
        self.write(move |tx| {
            Box::pin(async move {
                if !sql::runs::queue(tx.sql(), id).await?.is_empty() {
                    return Err(Error::Refused("the workspace has an unfinished run".to_owned()));
                }
                if !sql::workspaces::by_id(tx.sql(), id).await?.is_deletable() {
                    return Err(Error::Refused(
                        "the config file defines the workspace; remove its block first".to_owned(),
                    ));
                }
                sql::identity::forget(tx.sql(), id).await?;
                sql::workspaces::set_removed(tx.sql(), id, Some(now), now).await?;
                sql::workspaces::set_lock(tx.sql(), id, None, now).await?;
                sql::objects::remove(tx.sql(), &id.to_string()).await?;
                sql::objects::remove_named::<RunTrigger>(tx.sql(), &id.to_string()).await?;
                tx.changed(Change::Workspace { id });
                Ok(())
            })
        })
        .await
    }

    /// Puts these workspaces into a project.
    ///
    /// # Errors
    /// [`Error::NotFound`] for a project that is gone; [`Error`] of the database.
    pub async fn move_workspaces(&self, ids: Vec<WorkspaceId>, project: ProjectId) -> Result<(), Error> {
        self.write(move |tx| {
            Box::pin(async move {
                sql::objects::by_id::<Project>(tx.sql(), project).await?;
                sql::workspaces::set_project(tx.sql(), &ids, project).await?;
                ids.into_iter().for_each(|id| tx.changed(Change::Workspace { id }));
                Ok(())
            })
        })
        .await
    }

    /// The settings of a workspace that is not the config file's. Not among what [`Records`] shows: they hold secrets.
    ///
    /// # Errors
    /// [`Error::NotFound`]; [`Error`] of the database.
    pub async fn workspace_settings(&self, id: WorkspaceId) -> Result<Option<Settings>, Error> {
        sql::workspaces::settings(&mut self.reader().await?, id).await
    }

    /// The same of each of these workspaces that is not the config file's.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn settings_with(&self, ids: &[WorkspaceId]) -> Result<HashMap<WorkspaceId, Settings>, Error> {
        sql::workspaces::settings_with(&mut self.reader().await?, ids).await
    }

    /// Locks the workspace. That nobody and no run holds it is checked in the same transaction.
    ///
    /// # Errors
    /// [`LockError::Locked`], [`LockError::HeldByRun`]; [`Error::NotFound`]; [`Error`] of the database.
    pub async fn lock_workspace(&self, id: WorkspaceId, lock: Lock) -> Result<Workspace, LockError> {
        self.write(move |tx| {
            Box::pin(async move {
                if let Some(held) = sql::workspaces::by_id(tx.sql(), id).await?.lock {
                    return Err(LockError::Locked(held));
                }
                if let Some(run) = queue::holder(&sql::runs::queue(tx.sql(), id).await?) {
                    return Err(LockError::HeldByRun(run));
                }
                sql::workspaces::set_lock(tx.sql(), id, Some(&lock), lock.at).await?;
                tx.changed(Change::Workspace { id });
                Ok(sql::workspaces::by_id(tx.sql(), id).await?)
            })
        })
        .await
    }

    /// Locks the workspace although a run holds it: nothing else starts in it when that run is over. One that is
    /// locked already stays as it is.
    ///
    /// # Errors
    /// [`Error::NotFound`]; [`Error`] of the database.
    pub async fn lock_out(&self, id: WorkspaceId, lock: Lock) -> Result<(), Error> {
        self.write(move |tx| {
            Box::pin(async move {
                if sql::workspaces::by_id(tx.sql(), id).await?.lock.is_none() {
                    sql::workspaces::set_lock(tx.sql(), id, Some(&lock), lock.at).await?;
                    tx.changed(Change::Workspace { id });
                }
                Ok(())
            })
        })
        .await
    }

    /// Says of every workspace that a backup was brought back: see [`Workspace::restored_at`].
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn set_restored(&self, at: Timestamp) -> Result<(), Error> {
        self.write(move |tx| Box::pin(async move { sql::workspaces::set_restored(tx.sql(), at).await })).await
    }

    /// Remembers who keeps the workspace's state.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn set_state_keeper(&self, id: WorkspaceId, keeper: StateKeeper) -> Result<(), Error> {
        self.write(move |tx| {
            Box::pin(async move {
                sql::workspaces::set_state_keeper(tx.sql(), id, &keeper).await?;
                tx.changed(Change::Workspace { id });
                Ok(())
            })
        })
        .await
    }

    /// Takes the user's own lock off.
    ///
    /// # Errors
    /// [`LockError::NotLocked`], [`LockError::LockedByAnother`], [`LockError::HeldByRun`];
    /// [`Error::NotFound`]; [`Error`] of the database.
    pub async fn unlock_workspace(
        &self,
        id: WorkspaceId,
        by: &str,
        now: Timestamp,
    ) -> Result<Workspace, LockError> {
        self.unlock(id, Some(by.to_owned()), now).await
    }

    /// Takes anybody's lock off.
    ///
    /// # Errors
    /// [`LockError::NotLocked`], [`LockError::HeldByRun`]; [`Error::NotFound`]; [`Error`] of the database.
    pub async fn force_unlock_workspace(
        &self,
        id: WorkspaceId,
        now: Timestamp,
    ) -> Result<Workspace, LockError> {
        self.unlock(id, None, now).await
    }

    async fn unlock(
        &self,
        id: WorkspaceId,
        by: Option<String>,
        now: Timestamp,
    ) -> Result<Workspace, LockError> {
        self.write(move |tx| {
            Box::pin(async move {
                match (sql::workspaces::by_id(tx.sql(), id).await?.lock, by) {
                    (Some(held), Some(by)) if held.by != by => return Err(LockError::LockedByAnother(held)),
                    (Some(_), _) => {}
                    (None, _) => {
                        let holder = queue::holder(&sql::runs::queue(tx.sql(), id).await?);
                        return Err(holder.map_or(LockError::NotLocked, LockError::HeldByRun));
                    }
                }
                sql::workspaces::set_lock(tx.sql(), id, None, now).await?;
                tx.changed(Change::Workspace { id });
                Ok(sql::workspaces::by_id(tx.sql(), id).await?)
            })
        })
        .await
    }
}

impl Records {
    /// The workspaces that are managed through the API, and have a repository or drift detection.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn automated_workspaces(&self) -> Result<Vec<(Workspace, Settings)>, Error> {
        sql::workspaces::automated(&mut self.snapshot().await?).await
    }

    /// The names of the workspaces whose runs use the key.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn workspaces_with_ssh_key(&self, key: SshKeyId) -> Result<Vec<String>, Error> {
        sql::workspaces::with_ssh_key(&mut self.reader().await?, key).await
    }

    /// The workspaces that share their state with all others of their organization.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn workspaces_with_global_state(&self) -> Result<HashSet<WorkspaceId>, Error> {
        sql::workspaces::with_global_state(&mut self.reader().await?).await
    }

    /// The workspaces that let all others of their project read their state.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn workspaces_with_project_state(&self) -> Result<HashSet<WorkspaceId>, Error> {
        sql::workspaces::with_project_state(&mut self.reader().await?).await
    }

    /// The project of each workspace that is there.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn projects_of_workspaces(&self) -> Result<HashMap<WorkspaceId, ProjectId>, Error> {
        sql::workspaces::projects(&mut self.reader().await?).await
    }

    /// All workspaces by name, with those that were removed.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn workspaces(&self) -> Result<Vec<Workspace>, Error> {
        sql::workspaces::all(&mut self.reader().await?).await
    }

    /// The workspaces that are there and pass the filter.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn list_workspaces(
        &self,
        filter: &WorkspaceFilter,
        order: WorkspaceOrder,
        descending: bool,
        page: PageRequest,
    ) -> Result<Page<Workspace>, Error> {
        sql::workspace_lists::page(&mut self.snapshot().await?, filter, order, descending, page).await
    }

    /// How many workspaces a reader sees, by the state of the run that they show; `None` for those that never had one.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn count_workspaces(&self, visible: &Visibility) -> Result<Vec<(Option<State>, u64)>, Error> {
        sql::workspace_lists::count_by_state(&mut self.snapshot().await?, visible).await
    }

    /// The workspaces with these ids.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn workspaces_with(
        &self,
        ids: &[WorkspaceId],
    ) -> Result<HashMap<WorkspaceId, Workspace>, Error> {
        let (db, mut workspaces) = (&mut self.snapshot().await?, Vec::new());
        // A statement can bind only so many values.
        for batch in ids.chunks(1000) {
            workspaces.extend(sql::workspaces::by_ids(db, batch).await?);
        }
        Ok(workspaces.into_iter().map(|workspace| (workspace.id, workspace)).collect())
    }

    /// The workspace with this id.
    ///
    /// # Errors
    /// [`Error::NotFound`]; [`Error`] of the database.
    pub async fn workspace(&self, id: WorkspaceId) -> Result<Workspace, Error> {
        sql::workspaces::by_id(&mut self.reader().await?, id).await
    }

    /// The workspace of this name in the organization of the config file, if it was ever seen.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn workspace_by_name(&self, name: &str) -> Result<Option<Workspace>, Error> {
        self.workspace_named(OrganizationId::OF_FILE, name).await
    }

    /// The workspace of this name in that organization. One that was taken out of the config file still has its name.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn workspace_named(
        &self,
        organization: OrganizationId,
        name: &str,
    ) -> Result<Option<Workspace>, Error> {
        sql::workspaces::by_name(&mut self.reader().await?, organization, name).await
    }
}
