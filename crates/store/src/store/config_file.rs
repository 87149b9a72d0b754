//! Copies the config file into the store.

use std::collections::{BTreeMap, HashMap};

use jiff::Timestamp;
use lifecycle::consent::Decision;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::{Event, State, TaskStage, Work};

use super::frozen::Frozen;
use super::{Change, Records, Store, runs};
use crate::consent_inputs::Lapses;
use crate::db::query;
use crate::record::{Actor, Declared, FileInventory, NewWorkspace, Origin, RunEvent, RunUpdate};
use crate::sql::read::Record;
use crate::sync::{self, FileWorkspaces, Plan, Stored, Surveys, SyncReport, TeamAccess, WorkspaceBlock};
use crate::writer::Tx;
use crate::{Digest, Error, RecordError, SyncError, sql};

/// Whether a sync is committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SyncMode {
    /// Commits the changes.
    Commit,
    /// Reports the changes, and rolls them back.
    DryRun,
}

/// The result of a write that is rolled back.
struct RolledBack(Box<Result<SyncReport, SyncError>>);

impl From<Error> for RolledBack {
    fn from(error: Error) -> Self {
        Self(Box::new(Err(error.into())))
    }
}

impl Store {
    /// Creates, updates and removes the config file's workspaces. The runs of a removed one continue, and one that returns keeps
    /// its ID. An API-managed workspace with one of these names is held.
    pub async fn sync_workspaces(
        &self,
        access: BTreeMap<String, TeamAccess>,
        now: Timestamp,
    ) -> Result<SyncReport, Error> {
        let block = |(name, access)| (name, WorkspaceBlock { access, ..WorkspaceBlock::default() });
        let file = FileWorkspaces { blocks: access.into_iter().map(block).collect(), blocked_by: None };
        let (stored, surveys) = self.read_for_sync(&file).await?;
        if let Some(report) = if_unchanged(sync::plan(&stored, &file, &surveys)) {
            return Ok(report);
        }
        self.write(Lapses::Anywhere, move |tx| {
            Box::pin(async move { store_workspaces(tx, &file, surveys, now).await })
        })
        .await
    }

    /// Like [`Self::sync_workspaces`], but also renames and adopts workspaces and stores declared objects, in one
    /// transaction. `declare` receives the workspace IDs by name, including those of removed workspaces, and may be called twice.
    ///
    /// # Errors
    /// Nothing is changed on any [`SyncError`].
    pub async fn sync_config_file(
        &self,
        file: FileWorkspaces,
        mode: SyncMode,
        now: Timestamp,
        declare: impl Fn(&HashMap<&str, WorkspaceId>) -> Declared + Send + Sync + 'static,
    ) -> Result<SyncReport, SyncError> {
        // most starts change nothing, and need not wait for the writer
        let (stored, surveys) = self.read_for_sync(&file).await?;
        if let Some(report) = if_unchanged(sync::plan(&stored, &file, &surveys)) {
            let fingerprint = declare(&ids(&stored)).inventory().fingerprint;
            if fingerprint == self.file_inventory().await?.fingerprint {
                return Ok(report);
            }
        }
        let written = self.write_unaudited(Lapses::Anywhere, move |tx| {
            Box::pin(async move {
                let frozen = Box::pin(Frozen::read(tx.sql())).await?;
                let report = Box::pin(store_workspaces(tx, &file, surveys, now)).await?;
                let declared = declare(&ids(&sql::identity::all(tx.sql()).await?));
                let all = sql::workspaces::all(tx.sql()).await?;
                let stored = Box::pin(sql::declared::store(tx.sql(), &declared, &all, now)).await;
                match (stored, mode) {
                    (Ok(changed), SyncMode::Commit) => {
                        Box::pin(frozen.keep(tx.sql())).await?;
                        changed.into_iter().for_each(|id| tx.changed(Change::Workspace { id }));
                        Ok(report)
                    }
                    (stored, _) => Err(RolledBack(Box::new(stored.map(|_| report)))),
                }
            })
        });
        written.await.or_else(|RolledBack(result)| *result)
    }

    /// The blob that [`Self::set_last_settings`] recorded.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the record does not exist.
    pub async fn last_settings(&self, id: WorkspaceId) -> Result<Option<Digest>, Error> {
        let select = query("SELECT id, last_settings FROM workspaces WHERE id = $1");
        let row = select.bind(id.to_string()).fetch_optional(&mut self.reader().await?).await?;
        Record::new(&row.ok_or_else(|| Error::not_found(id))?)?.parse_some("last_settings")
    }

    /// Records the blob with the settings that a destroy run needs after the workspace's block is removed.
    pub async fn set_last_settings(&self, id: WorkspaceId, blob: Digest) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            tx.invalidate_only(id);
            Box::pin(sql::identity::set_last_settings(tx.sql(), id, blob))
        })
        .await
    }
}

impl Records {
    async fn read_for_sync(&self, file: &FileWorkspaces) -> Result<(Vec<Stored>, Surveys), Error> {
        let stored = sql::identity::all(&mut self.reader().await?).await?;
        let surveys = Box::pin(self.survey(sync::to_survey(&stored, file))).await?;
        Ok((stored, surveys))
    }

    /// Returns the objects that the config file last declared.
    pub async fn file_inventory(&self) -> Result<FileInventory, Error> {
        sql::declared::inventory(&mut self.reader().await?).await
    }
}

fn if_unchanged(plan: Plan<'_>) -> Option<SyncReport> {
    (plan.updates.is_empty() && plan.inserts.is_empty()).then_some(plan.report)
}

fn ids(all: &[Stored]) -> HashMap<&str, WorkspaceId> {
    let named = sync::by_name(all).into_iter().filter(|(_, workspace)| workspace.is_file_managed());
    named.map(|(name, workspace)| (name, workspace.id)).collect()
}

async fn store_workspaces(
    tx: &mut Tx,
    file: &FileWorkspaces,
    earlier: Surveys,
    now: Timestamp,
) -> Result<SyncReport, Error> {
    let mut surveys = Surveys::default();
    for (id, survey) in earlier.0 {
        if sql::identity::stamp(tx.sql(), id).await?.as_ref() == Some(&survey.stamp) {
            surveys.0.insert(id, survey);
        }
    }
    let stored = sql::identity::all(tx.sql()).await?;
    let Plan { updates, inserts, mut report } = sync::plan(&stored, file, &surveys);
    // Live names are unique, so all old names are released before any is taken.
    for (before, after) in &updates {
        if !before.is_removed && (after.is_removed || before.name != after.name) {
            sql::workspaces::set_removed(tx.sql(), before.id, Some(now), now).await?;
        }
    }
    for (before, after) in &updates {
        report.canceled.extend(update(tx, before, after, now).await?);
    }
    for (name, block, conflict) in inserts {
        let new = NewWorkspace { access: block.access.clone(), ..NewWorkspace::named(name, now) };
        sql::workspaces::insert(tx.sql(), &new, Origin::ConfigFile).await?;
        if let Some(old) = &block.renamed_from {
            sql::identity::set_rename(tx.sql(), new.id, old, conflict).await?;
        }
        tx.changed(Change::Workspace { id: new.id });
    }
    Ok(report)
}

/// Returns the pending runs that it canceled.
async fn update(tx: &mut Tx, before: &Stored, after: &Stored, now: Timestamp) -> Result<Vec<RunId>, Error> {
    let (id, is_renamed) = (after.id, before.name != after.name);
    sql::identity::update(tx.sql(), after).await?;
    sql::audit::note_rename(tx.sql(), id, &before.name, &after.name).await?;
    if !after.is_removed && (before.is_removed || is_renamed) {
        sql::workspaces::set_removed(tx.sql(), id, None, now).await?;
    }
    if before.access != after.access {
        sql::workspaces::set_access(tx.sql(), id, &after.access).await?;
    }
    tx.changed(Change::Workspace { id });
    // In these cases, its runs may have been queued with settings that were meant for another workspace.
    let why = if before.origin != after.origin {
        sql::identity::adopt(tx.sql(), id, now).await?;
        "the config file adopted the workspace"
    } else if is_renamed && after.is_removed {
        "another workspace took this workspace's name"
    } else if before.conflict.is_some() && (is_renamed || after.is_removed) {
        "the workspace was renamed or removed while its runs were blocked"
    } else {
        return Ok(Vec::new());
    };
    cancel_unapplied(tx, id, why, now).await
}

async fn cancel_unapplied(
    tx: &mut Tx,
    id: WorkspaceId,
    why: &str,
    at: Timestamp,
) -> Result<Vec<RunId>, Error> {
    let mut pending = Vec::new();
    for entry in sql::runs::queue(tx.sql(), id).await? {
        if matches!(entry.state, State::Applying(Work::Executing(_)) | State::Tasks(TaskStage::PostApply)) {
            continue;
        }
        let cancel = RunEvent {
            controls: Default::default(),
            run: entry.run,
            event: Event::Cancel,
            auto_apply: Decision::OFF,
            by: Actor::System,
            why: Some(format!("{why}; start a new run")),
            at,
            update: RunUpdate::default(),
        };
        // A refusal means that it is already being canceled.
        if let Err(RecordError::Store(error)) = Box::pin(runs::record(tx, None, cancel)).await {
            return Err(error);
        }
        pending.extend((entry.state == State::Pending).then_some(entry.run));
    }
    tx.invalidate_all();
    Ok(pending)
}
