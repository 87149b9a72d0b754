//! Copies the config file into the store.

use std::collections::{BTreeMap, HashMap, HashSet};

use jiff::Timestamp;
use lifecycle::id::{OrganizationId, WorkspaceId};

use super::{Change, Records, Store};
use crate::db::Db;
use crate::record::{Declared, FileInventory, NewWorkspace, Origin, Workspace};
use crate::sync::{self, Step, Stored, TeamAccess};
use crate::writer::Tx;
use crate::{Error, SyncError, sql};

/// The workspaces of the config file.
#[derive(Debug, Clone, Default)]
pub struct FileWorkspaces {
    /// Each name with its teams' access.
    pub access: BTreeMap<String, TeamAccess>,
    /// Old and new names. No old name is in `access`.
    pub renames: Vec<(String, String)>,
}

/// What a sync did that is worth logging.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Synced {
    /// The workspaces that left the config file.
    pub removed: Vec<String>,
    /// The names in the config file that API-managed workspaces have.
    pub foreign: Vec<String>,
    /// Old and new names.
    pub renamed: Vec<(String, String)>,
}

impl Store {
    /// Creates, updates and removes the config file's workspaces. The runs of a removed one continue, and one that returns keeps
    /// its ID. API-managed workspaces are left alone.
    ///
    /// # Errors
    /// [`Error`] of the database: nothing was changed.
    pub async fn sync_workspaces(
        &self,
        access: BTreeMap<String, TeamAccess>,
        now: Timestamp,
    ) -> Result<Synced, Error> {
        if sync::steps(&self.stored_for_sync().await?, &access).is_empty() {
            return Ok(Synced::default());
        }
        self.write(move |tx| Box::pin(async move { take_steps(tx, &access, now).await })).await
    }

    /// Does the same, renames workspaces, and stores what `declare` returns for the IDs of the file's workspaces, by name. All
    /// of it is one transaction. `declare` may be called twice.
    ///
    /// # Errors
    /// [`SyncError`]: nothing was changed.
    pub async fn sync_config_file(
        &self,
        workspaces: FileWorkspaces,
        now: Timestamp,
        declare: impl Fn(&HashMap<&str, WorkspaceId>) -> Declared + Send + Sync + 'static,
    ) -> Result<Synced, SyncError> {
        // most starts change nothing, and need not wait for the writer
        let all = self.stored_for_sync().await?;
        if sync::steps(&all, &workspaces.access).is_empty() && !has_old_name(&all, &workspaces.renames) {
            let fingerprint = declare(&ids(&all)).inventory().fingerprint;
            if fingerprint == self.file_inventory().await?.fingerprint {
                return Ok(Synced::default());
            }
        }
        self.write(move |tx| {
            Box::pin(async move {
                let mut renamed = Vec::new();
                for (before, name) in workspaces.renames {
                    if let Some(id) = rename(tx.sql(), &before, &name, now).await? {
                        tx.changed(Change::Workspace { id });
                        renamed.push((before, name));
                    }
                }
                let synced = Synced { renamed, ..take_steps(tx, &workspaces.access, now).await? };
                let declared = declare(&ids(&sql::workspaces::for_sync(tx.sql()).await?));
                let all = sql::workspaces::all(tx.sql()).await?;
                for id in Box::pin(sql::declared::store(tx.sql(), &declared, &all, now)).await? {
                    tx.changed(Change::Workspace { id });
                }
                Ok(synced)
            })
        })
        .await
    }
}

impl Records {
    async fn stored_for_sync(&self) -> Result<Vec<Stored>, Error> {
        sql::workspaces::for_sync(&mut self.reader().await?).await
    }

    /// What the config file declared last.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn file_inventory(&self) -> Result<FileInventory, Error> {
        sql::declared::inventory(&mut self.reader().await?).await
    }
}

fn is_of_file(workspace: &Workspace) -> bool {
    workspace.origin == Origin::ConfigFile
}

fn has_old_name(all: &[Stored], renames: &[(String, String)]) -> bool {
    let old: HashSet<_> = renames.iter().map(|(before, _)| before).collect();
    all.iter().any(|workspace| workspace.origin == Origin::ConfigFile && old.contains(&workspace.name))
}

fn ids(all: &[Stored]) -> HashMap<&str, WorkspaceId> {
    let present =
        all.iter().filter(|workspace| workspace.origin == Origin::ConfigFile && !workspace.is_removed);
    present.map(|workspace| (workspace.name.as_str(), workspace.id)).collect()
}

/// Renames a workspace of the config file, unless one with runs or states has the new name.
async fn rename(db: &mut Db, before: &str, name: &str, now: Timestamp) -> Result<Option<WorkspaceId>, Error> {
    let old = sql::workspaces::by_name(db, OrganizationId::OF_FILE, before).await?;
    let Some(old) = old.filter(is_of_file) else { return Ok(None) };
    if let Some(new) = sql::workspaces::by_name(db, OrganizationId::OF_FILE, name).await?
        && (!is_of_file(&new)
            || new.current_state_version.is_some()
            || !sql::workspaces::remove_unused(db, new.id).await?)
    {
        return Ok(None);
    }
    sql::workspaces::rename(db, old.id, name, now).await?;
    Ok(Some(old.id))
}

async fn take_steps(
    tx: &mut Tx,
    access: &BTreeMap<String, TeamAccess>,
    now: Timestamp,
) -> Result<Synced, Error> {
    let mut synced = Synced::default();
    for step in sync::steps(&sql::workspaces::for_sync(tx.sql()).await?, access) {
        let id = match step {
            Step::Insert { name, access } => {
                let new = NewWorkspace { access, ..NewWorkspace::named(name, now) };
                sql::workspaces::insert(tx.sql(), &new, Origin::ConfigFile).await?;
                new.id
            }
            Step::Return { id } => {
                sql::workspaces::set_removed(tx.sql(), id, None, now).await?;
                id
            }
            Step::SetAccess { id, access } => {
                sql::workspaces::set_access(tx.sql(), id, &access).await?;
                id
            }
            Step::Remove { id, name } => {
                sql::workspaces::set_removed(tx.sql(), id, Some(now), now).await?;
                synced.removed.push(name);
                id
            }
            Step::Foreign { name } => {
                synced.foreign.push(name);
                continue;
            }
        };
        tx.changed(Change::Workspace { id });
    }
    Ok(synced)
}
