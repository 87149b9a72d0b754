//! Creates, updates, locks and lists workspaces.

use std::collections::{BTreeMap, HashMap, HashSet};

use jiff::Timestamp;
use lifecycle::id::{OrganizationId, ProjectId, SshKeyId, WorkspaceId};
use lifecycle::{State, queue};

use super::{Change, Records, Store};
use crate::consent_inputs::Lapses;
use crate::db::{Db, Statement, query};
use crate::record::{
    Lock, NewWorkspace, Origin, Page, PageRequest, Project, Relink, RunTrigger, Settings, StateStorage,
    TagKind, Visibility, Workspace, WorkspaceFilter, WorkspaceOrder,
};
use crate::sql::read::Record;
use crate::{Digest, Error, LockError, sql};

/// A removed workspace keeps its name while it has resources, so that users can still find it.
async fn refuse_orphaned_name(db: &mut Db, organization: OrganizationId, name: &str) -> Result<(), Error> {
    let orphan = sql::workspaces::by_name(db, organization, name).await?.filter(|one| one.orphaned.is_some());
    orphan.and_then(|orphan| orphan.notice()).map_or(Ok(()), |notice| Err(Error::Refused(notice.to_string())))
}

impl Store {
    /// Creates an API-managed workspace.
    ///
    /// # Errors
    /// [`Error::Exists`] if the name is taken; [`Error::NotFound`] if the project does not exist.
    pub async fn create_workspace(&self, new: NewWorkspace) -> Result<Workspace, Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                sql::objects::by_id::<Project>(tx.sql(), new.project).await?;
                refuse_orphaned_name(tx.sql(), new.organization, &new.name).await?;
                sql::workspaces::insert(tx.sql(), &new, Origin::Api).await?;
                tx.involves(new.id);
                tx.changed(Change::Workspace { id: new.id });
                sql::workspaces::by_id(tx.sql(), new.id).await
            })
        })
        .await
    }

    /// Records a config file workspace's source. Returns the name of a removed workspace that has the same source and
    /// still has resources, which suggests an undeclared rename.
    pub async fn record_source(&self, id: WorkspaceId, source: Digest) -> Result<Option<String>, Error> {
        let source = source.to_string();
        if !sql::workspaces::has_source(&mut self.reader().await?, id, &source).await? {
            let source = source.clone();
            self.write_unaudited(Lapses::Nowhere, move |tx| {
                Box::pin(async move { sql::workspaces::set_source(tx.sql(), id, &source).await })
            })
            .await?;
        }
        sql::workspaces::removed_with_source(&mut self.reader().await?, id, &source).await
    }

    /// Atomically updates the name, project and settings of an API-managed workspace. `tags`, if given, replaces its
    /// tag bindings.
    ///
    /// # Errors
    /// Any error from `change`; [`Error::Exists`] if the name is taken; [`Error::Refused`] for a config file workspace;
    /// [`Error::NotFound`] for an unknown workspace or project.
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
        self.write(Lapses::In(id), move |tx| {
            Box::pin(async move {
                let mut workspace = sql::workspaces::by_id(tx.sql(), id).await?;
                let Some(mut settings) = sql::workspaces::settings(tx.sql(), id).await? else {
                    return Err(Error::Refused("its settings are in the config file".to_owned()).into());
                };
                let old_name = workspace.name.clone();
                change(&mut workspace, &mut settings)?;
                sql::audit::note_rename(tx.sql(), id, &old_name, &workspace.name).await?;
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

    /// Deletes an API-managed or removed workspace and its objects. Its runs and state remain until retention removes
    /// them.
    ///
    /// # Errors
    /// [`Error::Refused`] if it has an unfinished run; [`Error::NotFound`] if it does not exist.
    pub async fn delete_workspace(&self, id: WorkspaceId, now: Timestamp) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                if !sql::runs::queue(tx.sql(), id).await?.is_empty() {
                    return Err(Error::Refused("the workspace has an unfinished run".to_owned()));
                }
                if !sql::workspaces::by_id(tx.sql(), id).await?.is_deletable() {
                    return Err(Error::Refused(
                        "the config file defines the workspace; remove its block first".to_owned(),
                    ));
                }
                tx.involves(id);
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

    /// Moves workspaces to a project.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the project does not exist.
    pub async fn move_workspaces(&self, ids: Vec<WorkspaceId>, project: ProjectId) -> Result<(), Error> {
        self.write(Lapses::Anywhere, move |tx| {
            Box::pin(async move {
                sql::objects::by_id::<Project>(tx.sql(), project).await?;
                sql::workspaces::set_project(tx.sql(), &ids, project).await?;
                ids.into_iter().for_each(|id| tx.changed(Change::Workspace { id }));
                Ok(())
            })
        })
        .await
    }

    /// Returns an API-managed workspace's settings. This is not a method of [`Records`], because settings hold secrets.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the workspace does not exist.
    pub async fn workspace_settings(&self, id: WorkspaceId) -> Result<Option<Settings>, Error> {
        sql::workspaces::settings(&mut self.reader().await?, id).await
    }

    /// Returns the settings of these workspaces, omitting config file workspaces.
    pub async fn settings_with(&self, ids: &[WorkspaceId]) -> Result<HashMap<WorkspaceId, Settings>, Error> {
        let mut select =
            Statement::new("SELECT id, settings FROM workspaces WHERE settings IS NOT NULL AND id");
        sql::push_in(&mut select, ids);
        let mut found = HashMap::new();
        for row in select.fetch_all(&mut self.reader().await?).await? {
            let record = Record::new(&row)?;
            found.insert(record.parse("id")?, record.json("settings")?);
        }
        Ok(found)
    }

    /// Atomically locks the workspace.
    ///
    /// # Errors
    /// [`LockError::Locked`] or [`LockError::HeldByRun`] if a user or run holds it; [`Error::NotFound`] if it does not
    /// exist.
    pub async fn lock_workspace(&self, id: WorkspaceId, lock: Lock) -> Result<Workspace, LockError> {
        self.write_in(id, move |tx| {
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

    /// Locks the workspace even if a run holds it, so that the next run does not start. An existing lock is preserved.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the workspace does not exist.
    pub async fn lock_out(&self, id: WorkspaceId, lock: Lock) -> Result<(), Error> {
        self.write_in(id, move |tx| {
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

    /// Records where the workspace's state is stored.
    pub async fn set_state_storage(&self, id: WorkspaceId, storage: StateStorage) -> Result<(), Error> {
        self.write_in(id, move |tx| {
            Box::pin(async move {
                sql::workspaces::set_state_storage(tx.sql(), id, &storage).await?;
                tx.changed(Change::Workspace { id });
                Ok(())
            })
        })
        .await
    }

    /// Releases the user's own lock.
    ///
    /// # Errors
    /// [`LockError`] unless `by` holds the lock.
    pub async fn unlock_workspace(
        &self,
        id: WorkspaceId,
        by: &str,
        now: Timestamp,
    ) -> Result<Workspace, LockError> {
        self.unlock(id, Some(by.to_owned()), now).await
    }

    /// Releases the lock, regardless of its holder.
    ///
    /// # Errors
    /// [`LockError::NotLocked`] or [`LockError::HeldByRun`] if there is no manual lock.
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
        self.write_in(id, move |tx| {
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
    pub async fn automated_workspaces(&self) -> Result<Vec<(Workspace, Settings)>, Error> {
        sql::workspaces::automated(&mut self.snapshot().await?).await
    }

    /// The names of the workspaces whose runs use the key.
    pub async fn workspaces_with_ssh_key(&self, key: SshKeyId) -> Result<Vec<String>, Error> {
        let select = "SELECT name FROM workspaces WHERE removed_at IS NULL AND ssh_key = $1 ORDER BY name";
        query(select).bind(key.to_string()).all(&mut self.reader().await?).await
    }

    /// The workspaces that share their state with all others of their organization.
    pub async fn workspaces_with_global_state(&self) -> Result<HashSet<WorkspaceId>, Error> {
        sql::workspaces::with_global_state(&mut self.reader().await?).await
    }

    /// The workspaces that let all others of their project read their state.
    pub async fn workspaces_with_project_state(&self) -> Result<HashSet<WorkspaceId>, Error> {
        sql::workspaces::with_project_state(&mut self.reader().await?).await
    }

    /// Returns the project of each live workspace.
    pub async fn projects_of_workspaces(&self) -> Result<HashMap<WorkspaceId, ProjectId>, Error> {
        let select = "SELECT id, project FROM workspaces WHERE removed_at IS NULL";
        let rows: Vec<(String, String)> = query(select).all(&mut self.reader().await?).await?;
        Ok(rows.iter().filter_map(|(id, project)| Some((id.parse().ok()?, project.parse().ok()?))).collect())
    }

    /// Returns all workspaces, including removed ones, sorted by name.
    pub async fn workspaces(&self) -> Result<Vec<Workspace>, Error> {
        sql::workspaces::all(&mut self.reader().await?).await
    }

    /// Returns a page of the workspaces that match the filter.
    pub async fn list_workspaces(
        &self,
        filter: &WorkspaceFilter,
        order: WorkspaceOrder,
        descending: bool,
        page: PageRequest,
    ) -> Result<Page<Workspace>, Error> {
        sql::workspace_lists::page(&mut self.snapshot().await?, filter, order, descending, page).await
    }

    /// The names of the visible workspaces, in no particular order.
    pub async fn workspace_names(&self, visible: &Visibility) -> Result<Vec<String>, Error> {
        sql::workspace_lists::names(&mut self.reader().await?, visible).await
    }

    /// The projects that have a visible workspace.
    pub async fn projects_with_workspaces(&self, visible: &Visibility) -> Result<HashSet<ProjectId>, Error> {
        sql::workspaces::visible_projects(&mut self.reader().await?, visible).await
    }

    /// Counts visible workspaces by the state of their current run; `None` counts those without a run.
    pub async fn count_workspaces(&self, visible: &Visibility) -> Result<Vec<(Option<State>, u64)>, Error> {
        sql::workspace_lists::count_by_state(&mut self.snapshot().await?, visible).await
    }

    /// The workspaces with these IDs.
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

    /// The workspace with this ID.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the record does not exist.
    pub async fn workspace(&self, id: WorkspaceId) -> Result<Workspace, Error> {
        sql::workspaces::by_id(&mut self.reader().await?, id).await
    }

    /// Like [`Self::workspace_named`], in the config file's organization.
    pub async fn workspace_by_name(&self, name: &str) -> Result<Option<Workspace>, Error> {
        self.workspace_named(OrganizationId::CONFIG_FILE, name).await
    }

    /// Finds a workspace by name, including one that was removed from the config file.
    pub async fn workspace_named(
        &self,
        organization: OrganizationId,
        name: &str,
    ) -> Result<Option<Workspace>, Error> {
        sql::workspaces::by_name(&mut self.reader().await?, organization, name).await
    }
}
