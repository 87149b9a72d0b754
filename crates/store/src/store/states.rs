//! Adds and reads state versions.

use std::collections::HashMap;

use jiff::SignedDuration;
use lifecycle::id::{RunId, StateVersionId, WorkspaceId};
use lifecycle::pause::PauseReason;
use lifecycle::queue;
use review::Json;

use super::{Change, Records, Store};
use crate::consent_inputs::Lapses;
use crate::db::{Statement, query};
use crate::record::{Lock, NewStateVersion, Page, PageRequest, PushConsent, StateUpload, StateVersion};
use crate::sql::blob_refs::{self, Holder};
use crate::sql::read::Record;
use crate::succession::{
    Succession, announced_succession, applied_succession, forced_succession, succession,
};
use crate::writer::Tx;
use crate::{
    AddStateError, Digest, Error, LockError, PushStateError, ReadStateError, StateConflict, StateMeta,
    StateOutput, sql,
};

impl Store {
    /// Makes a state current if it succeeds the current one. Adding the current state again returns the existing
    /// version. A run's state succeeds only the one that it was planned on, or its own checkpoint.
    ///
    /// # Errors
    /// [`AddStateError::Conflict`] for a lower serial, another lineage, or other content with the same serial;
    /// [`Error::NotFound`] for an unknown workspace or run; [`Error::Refused`] for another workspace's run.
    pub async fn add_state_version(&self, new: NewStateVersion) -> Result<StateVersion, AddStateError> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                sql::workspaces::by_id(tx.sql(), new.workspace).await?;
                let mut rule: Rule = applied_succession;
                if let Some(run) = new.run {
                    let run = sql::runs::by_id(tx.sql(), run).await?;
                    if run.workspace != new.workspace {
                        return Err(Error::Refused(format!("{} belongs to another workspace", run.id)).into());
                    }
                    match sql::states::current(tx.sql(), new.workspace).await? {
                        Some(current) if current.run == Some(run.id) && run.plan.is_some() => {
                            rule = checkpoint_succession
                        }
                        Some(current)
                            if current.digest != new.digest
                                && run.planned_on(Some(current.id)) != Some(current.id) =>
                        {
                            return Err(StateConflict::Diverged.into());
                        }
                        _ => {}
                    }
                }
                tx.invalidate_only(new.workspace);
                add(tx, &new, rule).await
            })
        })
        .await
    }

    /// Makes a user's state current. The user or the daemon ([`Lock::DAEMON`]) must hold the workspace's lock, and no
    /// run may hold the workspace. `force` allows another lineage or a reused serial.
    ///
    /// # Errors
    /// Nothing is changed on any [`PushStateError`].
    pub async fn push_state_version(
        &self,
        new: NewStateVersion,
        force: bool,
        consent: Option<PushConsent>,
    ) -> Result<StateVersion, PushStateError> {
        self.push_version(new, force, None, consent).await
    }

    /// Forces a push of `new`, which is a copy of the version `earlier`.
    ///
    /// # Errors
    /// As for [`push_state_version`](Self::push_state_version).
    pub async fn roll_back_state(
        &self,
        new: NewStateVersion,
        earlier: StateVersionId,
        consent: Option<PushConsent>,
    ) -> Result<StateVersion, PushStateError> {
        self.push_version(new, true, Some(earlier), consent).await
    }

    async fn push_version(
        &self,
        new: NewStateVersion,
        force: bool,
        copy_of: Option<StateVersionId>,
        consent: Option<PushConsent>,
    ) -> Result<StateVersion, PushStateError> {
        let with_same_outputs = self.with_outputs_of(&new).await?;
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                let version = push(tx, &new, force, with_same_outputs, consent).await?;
                if let Some(earlier) = copy_of {
                    sql::state_secrets::copy_doubt(tx.sql(), earlier, version.id).await?;
                }
                Ok(version)
            })
        })
        .await
    }

    /// The current state, if `new` has the same outputs.
    async fn with_outputs_of(&self, new: &NewStateVersion) -> Result<Option<StateVersionId>, Error> {
        let current = self.current_state(new.workspace).await?;
        let Some(current) = current.filter(|current| !current.meta.is_encrypted()) else { return Ok(None) };
        let outputs = async |digest| {
            let outputs = if_readable(self.blobs().state_outputs(digest).await)?;
            let values =
                |all: Vec<StateOutput>| all.into_iter().map(|output| (output.name, Json::of(&output.value)));
            Ok::<_, Error>(outputs.map(|all| values(all).collect::<Vec<_>>()))
        };
        let outputs = outputs(current.digest).await?.zip(outputs(new.digest).await?);
        Ok(outputs.is_some_and(|(before, after)| before == after).then_some(current.id))
    }

    /// Creates a pending state upload.
    ///
    /// # Errors
    /// [`PushStateError`] if the lock or the declared metadata already rules out the push.
    pub async fn create_state_upload(&self, upload: StateUpload) -> Result<(), PushStateError> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                check_push_lock(tx, upload.workspace, &upload.created_by).await?;
                if let Some(current) = sql::states::current(tx.sql(), upload.workspace).await? {
                    let lineage = upload.lineage.as_deref();
                    announced_succession(&current.meta, lineage, upload.serial, upload.force)?;
                }
                sql::state_uploads::remove_before(tx.sql(), upload.created_at - UPLOAD_TTL).await?;
                sql::state_uploads::insert(tx.sql(), &upload).await?;
                tx.involves(upload.id);
                Ok(())
            })
        })
        .await
    }

    /// Completes a pending upload, and makes its state current.
    ///
    /// # Errors
    /// [`Error::NotFound`] if there is no such pending upload. After any other error, the upload stays pending.
    pub async fn finish_state_upload(
        &self,
        mut new: NewStateVersion,
        consent: Option<PushConsent>,
    ) -> Result<StateVersion, PushStateError> {
        let with_same_outputs = self.with_outputs_of(&new).await?;
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                let upload = sql::state_uploads::by_id(tx.sql(), new.id).await?;
                new.json = upload.json;
                let mut version = push(tx, &new, upload.force, with_same_outputs, consent).await?;
                if version.id != new.id {
                    // The content is unchanged, but the client will look up the new ID.
                    sql::states::insert(tx.sql(), &new).await?;
                    tx.involves(new.id);
                    tx.changed(Change::Workspace { id: new.workspace });
                    version = sql::states::by_id(tx.sql(), new.id).await?;
                }
                sql::state_uploads::remove(tx.sql(), new.id).await?;
                Ok(version)
            })
        })
        .await
    }

    /// Attaches the JSON representation to a pending upload or a state version.
    pub async fn set_state_json(&self, id: StateVersionId, json: Digest) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                // The upload may already have become a state version.
                for update in [
                    "UPDATE state_uploads SET json = $2 WHERE id = $1",
                    "UPDATE state_versions SET json = $2 WHERE id = $1",
                ] {
                    query(update).bind(id.to_string()).bind(json.to_string()).execute(tx.sql()).await?;
                }
                blob_refs::refresh(tx.sql(), Holder::StateUpload, id.to_string()).await?;
                blob_refs::refresh(tx.sql(), Holder::StateVersion, id.to_string()).await
            })
        })
        .await
    }
}

/// How long a state upload may stay pending.
const UPLOAD_TTL: SignedDuration = SignedDuration::from_hours(25);

/// Checks that the workspace's lock allows `by` to push a state.
async fn check_push_lock(tx: &mut Tx, workspace: WorkspaceId, by: &str) -> Result<(), PushStateError> {
    let holder = queue::holder(&sql::runs::queue(tx.sql(), workspace).await?);
    match sql::workspaces::by_id(tx.sql(), workspace).await?.lock {
        // Name the holding run, because a client responds to "not locked" by trying to lock.
        None => return Err(holder.map_or(LockError::NotLocked, LockError::HeldByRun).into()),
        Some(held) if held.by != by && held.by != Lock::DAEMON => {
            return Err(LockError::LockedByAnother(held).into());
        }
        Some(_) => {}
    }
    match holder {
        Some(run) => Err(LockError::HeldByRun(run).into()),
        None => Ok(()),
    }
}

/// `None` for a lost, damaged or encrypted state, which must stay replaceable.
fn if_readable<T>(read: Result<T, ReadStateError>) -> Result<Option<T>, Error> {
    match read {
        Err(ReadStateError::Store(error)) if error.is_transient() => Err(error),
        read => Ok(read.ok()),
    }
}

async fn push(
    tx: &mut Tx,
    new: &NewStateVersion,
    force: bool,
    with_same_outputs: Option<StateVersionId>,
    consent: Option<PushConsent>,
) -> Result<StateVersion, PushStateError> {
    check_push_lock(tx, new.workspace, &new.created_by).await?;
    let before = sql::states::current(tx.sql(), new.workspace).await?.map(|state| state.id);
    let version = add::<PushStateError>(tx, new, if force { forced_succession } else { succession }).await?;
    if before == Some(version.id) {
        return Ok(version);
    }
    let note = force.then_some("It was forced, as a rollback is.");
    sql::applies::record_push(tx.sql(), &version, consent.as_ref(), note).await?;
    let mut baseline = sql::baselines::of(tx.sql(), new.workspace).await?;
    // The first plan of a migrated workspace has its own rule.
    if before.is_some() {
        let reason = PauseReason::of_state(version.id, force, &new.created_by, new.created_at);
        super::pauses::start(tx, new.workspace, reason).await?;
    }
    if before.is_none() || before != with_same_outputs {
        baseline.rollout.outputs_changed_at = Some(new.created_at);
    }
    sql::baselines::set(tx.sql(), new.workspace, &baseline).await?;
    Ok(version)
}

impl Records {
    /// The workspace's current state, if it has one.
    pub async fn current_state(&self, workspace: WorkspaceId) -> Result<Option<StateVersion>, Error> {
        sql::states::current(&mut self.reader().await?, workspace).await
    }

    /// The workspaces that have stored a state of this lineage.
    pub async fn owners_of_lineage(&self, lineage: &str) -> Result<Vec<WorkspaceId>, Error> {
        let rows = query("SELECT DISTINCT workspace AS id FROM state_versions WHERE lineage = $1")
            .bind(lineage)
            .fetch_all(&mut self.reader().await?)
            .await?;
        rows.iter().map(|row| Record::new(row)?.parse("id")).collect()
    }

    /// The newest of the workspace's state versions that has this content, if one has.
    pub async fn state_version_with(
        &self,
        workspace: WorkspaceId,
        content: Digest,
    ) -> Result<Option<StateVersion>, Error> {
        sql::states::with_content(&mut self.reader().await?, workspace, content).await
    }

    /// Returns a pending state upload.
    ///
    /// # Errors
    /// [`Error::NotFound`] if it does not exist.
    pub async fn state_upload(&self, id: StateVersionId) -> Result<StateUpload, Error> {
        sql::state_uploads::by_id(&mut self.reader().await?, id).await
    }

    /// The state version with this ID.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the record does not exist.
    pub async fn state_version(&self, id: StateVersionId) -> Result<StateVersion, Error> {
        sql::states::by_id(&mut self.reader().await?, id).await
    }

    /// The workspace's state versions, newest first.
    pub async fn state_versions(
        &self,
        workspace: WorkspaceId,
        page: PageRequest,
    ) -> Result<Page<StateVersion>, Error> {
        sql::states::page(&mut self.snapshot().await?, workspace, page).await
    }

    /// Returns the IDs of the state versions that each run created, oldest first.
    pub async fn state_version_ids(
        &self,
        runs: &[RunId],
    ) -> Result<HashMap<RunId, Vec<StateVersionId>>, Error> {
        let mut select = Statement::new("SELECT id, run FROM state_versions WHERE run");
        sql::push_in(&mut select, runs);
        sql::grouped(&select.push(" ORDER BY seq").fetch_all(&mut self.reader().await?).await?, "run")
    }

    /// The state versions with these IDs.
    pub async fn state_versions_with(
        &self,
        ids: &[StateVersionId],
    ) -> Result<HashMap<StateVersionId, StateVersion>, Error> {
        let versions = sql::states::by_ids(&mut self.reader().await?, ids).await?;
        Ok(versions.into_iter().map(|version| (version.id, version)).collect())
    }
}

type Rule = fn((&StateMeta, Digest), (&StateMeta, Digest)) -> Result<Succession, StateConflict>;

/// Terraform does not raise the serial of a state that it fails to write, so the final state may share a checkpoint's.
fn checkpoint_succession(
    current: (&StateMeta, Digest),
    given: (&StateMeta, Digest),
) -> Result<Succession, StateConflict> {
    match succession(current, given) {
        Err(StateConflict::OtherContent { .. }) => Ok(Succession::Next),
        other => other,
    }
}

async fn add<E: From<Error> + From<StateConflict>>(
    tx: &mut Tx,
    new: &NewStateVersion,
    rule: Rule,
) -> Result<StateVersion, E> {
    if let Some(current) = sql::states::current(tx.sql(), new.workspace).await? {
        match rule((&current.meta, current.digest), (&new.meta, new.digest))? {
            Succession::Same => return Ok(current),
            Succession::Next => {}
        }
    }
    sql::states::insert(tx.sql(), new).await?;
    tx.involves(new.id);
    tx.changed(Change::Workspace { id: new.workspace });
    Ok(sql::states::by_id(tx.sql(), new.id).await?)
}
