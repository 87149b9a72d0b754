//! State uploads by users, for recovery or migration.

mod consent;
mod roll_back;

use std::io::BufReader;
use std::path::Path;

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::id::{StateVersionId, WorkspaceId};
use source_fetch::DetectedStorage;
use store::{
    Blob, NewStateVersion, PushConsent, PushStateError, PutBlob, ReadStateError, Settings, Source, StateMeta,
    StateStorage, StateUpload, StateVersion, Workspace, check_state, copy_with_serial,
};

use crate::logs::remembered;
use crate::{Engine, Refusal};

/// An uploaded state and its options.
#[derive(Debug)]
pub struct StatePush {
    /// The state file.
    pub state: Blob,
    /// Overrides the serial in the file.
    pub serial: Option<u64>,
    /// The expected lineage.
    pub lineage: Option<String>,
    /// Accepts a different lineage, or a serial that is not newer. An older state gets the next serial.
    pub force: bool,
}

/// The metadata of a state whose content is uploaded separately.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StateUploadRequest {
    /// Overrides the serial in the file.
    pub serial: Option<u64>,
    /// The expected lineage.
    pub lineage: Option<String>,
    /// The expected MD5 of the content, in hex.
    pub md5: Option<String>,
    /// See [`StatePush::force`].
    pub force: bool,
}

impl Engine {
    /// Rejects a push if the workspace uses an external backend. Before the first run, the backend is detected from a
    /// local directory source.
    async fn check_no_external_backend(&self, workspace: &Workspace) -> Result<(), Refusal> {
        let storage = match &workspace.state_storage {
            Some(storage) => Some(storage.clone()),
            None => self.detect_backend(workspace).await?,
        };
        match storage {
            Some(StateStorage::Backend(kind)) => Err(Refusal::Conflict(format!(
                "the state of this workspace is stored in its backend {kind:?}; use terraform state push in a \
                 directory that is initialized with it"
            ))),
            Some(StateStorage::Daemon) | None => Ok(()),
        }
    }

    async fn detect_backend(&self, workspace: &Workspace) -> Result<Option<StateStorage>, Refusal> {
        let settings = self.context.settings.of(workspace).await?;
        let Some(Settings { source: Some(Source::Directory { path }), working_directory, engine, .. }) =
            settings
        else {
            return Ok(None);
        };
        let directory = path.join(working_directory);
        let dialect =
            self.context.runner.programs().expected(&engine, self.context.runner.host()).await.dialect();
        let kept =
            async_util::spawn_blocking(move || source_fetch::detect_state_storage(&directory, dialect)).await;
        Ok(match kept {
            Ok(Some(DetectedStorage::ByBackend { kind })) => Some(StateStorage::Backend(kind)),
            // An unreadable configuration is reported by the next run.
            _ => None,
        })
    }

    /// Makes a state the workspace's current version. The workspace must be locked by the user, or by the daemon after
    /// a failed state write, and stays locked.
    ///
    /// # Errors
    /// [`Refusal`] if the workspace, permission or lock is missing, the state is invalid or conflicts with the current one, or a
    /// freeze or a rule holds it.
    pub async fn push_state(
        &self,
        caller: Principal<'_>,
        workspace: WorkspaceId,
        push: StatePush,
    ) -> Result<StateVersion, Refusal> {
        let force = push.force;
        let (new, consent) = self.prepare_push(caller, workspace, push).await?;
        self.context.store.push_state_version(new, force, consent).await.map_err(refused)
    }

    async fn prepare_push(
        &self,
        caller: Principal<'_>,
        workspace: WorkspaceId,
        push: StatePush,
    ) -> Result<(NewStateVersion, Option<PushConsent>), Refusal> {
        let current = self.workspace_for(caller, workspace, Action::WriteState).await?;
        self.check_no_external_backend(&current).await?;
        let at = ErrorPointers { state: "/data/attributes/state", lineage: "/data/attributes/lineage" };
        let serial = self.serial_in(workspace, push.serial, push.force).await?;
        let (meta, blob) = self.store_state_blob(push.state, serial, push.lineage.as_deref(), at).await?;
        let consent = self.require_consent_to_push(caller, &current, blob.digest).await?;
        let new = self.new_version(StateVersionId::generate(), workspace, caller, meta, blob);
        Box::pin(remembered::before_push(&self.context, caller, &new)).await?;
        Ok((new, consent))
    }

    /// Creates a pending state version, which [`finish_state`](Self::finish_state) completes.
    ///
    /// # Errors
    /// Fails like [`push_state`](Self::push_state), except for checks that need the content.
    pub async fn begin_state_upload(
        &self,
        caller: Principal<'_>,
        workspace: WorkspaceId,
        announcement: StateUploadRequest,
    ) -> Result<StateUpload, Refusal> {
        let current = self.workspace_for(caller, workspace, Action::WriteState).await?;
        self.check_no_external_backend(&current).await?;
        let upload = StateUpload {
            id: StateVersionId::generate(),
            workspace,
            serial: announcement.serial,
            lineage: announcement.lineage.filter(|lineage| !lineage.is_empty()),
            md5: announcement.md5.filter(|md5| !md5.is_empty()).map(|md5| md5.to_ascii_lowercase()),
            force: announcement.force,
            json: None,
            created_at: self.context.now(),
            created_by: caller.name(),
        };
        self.context.store.create_state_upload(upload.clone()).await.map_err(refused)?;
        Ok(upload)
    }

    /// Stores a pending state version's content, whose checksum is `md5`. Its creator must still have permission.
    ///
    /// # Errors
    /// Fails like [`push_state`](Self::push_state), and leaves the version pending.
    pub async fn finish_state(
        &self,
        upload: &StateUpload,
        state: Blob,
        md5: &str,
    ) -> Result<StateVersion, Refusal> {
        let user = Principal::parse(&upload.created_by);
        let current = self.workspace_for(user, upload.workspace, Action::WriteState).await?;
        if let Some(announced) = upload.md5.as_ref().filter(|announced| *announced != md5) {
            let detail = format!("the content has MD5 {md5}, but {announced} was declared");
            return Err(Refusal::Invalid { pointer: "", detail });
        }
        let at = ErrorPointers { state: "", lineage: "" };
        let serial = self.serial_in(upload.workspace, upload.serial, upload.force).await?;
        let (meta, blob) = self.store_state_blob(state, serial, upload.lineage.as_deref(), at).await?;
        let consent = self.require_consent_to_push(user, &current, blob.digest).await?;
        let new = self.new_version(upload.id, upload.workspace, user, meta, blob);
        Box::pin(remembered::before_push(&self.context, user, &new)).await?;
        self.context.store.finish_state_upload(new, consent).await.map_err(refused)
    }

    /// Stores the JSON representation of a pending or finalized state version.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if the content is not JSON.
    pub async fn store_state_json(&self, id: StateVersionId, json: Blob) -> Result<(), Refusal> {
        let parsed = async_util::spawn_blocking(move || {
            let reader = BufReader::with_capacity(64 * 1024, json.reader());
            let parsed = serde_json::from_reader::<_, serde::de::IgnoredAny>(reader);
            parsed.map(|_| json)
        });
        let json = match parsed.await.map_err(std::io::Error::other) {
            Ok(Ok(json)) => json,
            Ok(Err(error)) if error.is_io() => return Err(failed(&error.into())),
            Ok(Err(error)) => {
                return Err(Refusal::Invalid { pointer: "", detail: format!("is not JSON: {error}") });
            }
            Err(error) => return Err(failed(&error)),
        };
        let store = &self.context.store;
        let kept = store.blobs().put_blob(json).await.map_err(Refusal::Failed)?;
        store.set_state_json(id, kept.digest).await.map_err(Refusal::Failed)
    }

    fn new_version(
        &self,
        id: StateVersionId,
        workspace: WorkspaceId,
        caller: Principal<'_>,
        meta: StateMeta,
        blob: PutBlob,
    ) -> NewStateVersion {
        NewStateVersion {
            id,
            workspace,
            run: None,
            meta,
            digest: blob.digest,
            size: blob.size,
            created_at: self.context.now(),
            created_by: caller.name(),
            json: None,
        }
    }

    async fn serial_in(
        &self,
        workspace: WorkspaceId,
        asked: Option<u64>,
        force: bool,
    ) -> Result<Serial, Refusal> {
        let forced_over = if force { self.context.store.current_state(workspace).await? } else { None };
        Ok(Serial { requested: asked, forced_over: forced_over.map(|current| current.meta.serial) })
    }

    /// Validates a state and its lineage, sets its serial, and stores it as a blob.
    async fn store_state_blob(
        &self,
        state: Blob,
        serial: Serial,
        lineage: Option<&str>,
        at: ErrorPointers,
    ) -> Result<(StateMeta, PutBlob), Refusal> {
        let invalid = |pointer, detail: String| Refusal::Invalid { pointer, detail };
        let read = async_util::spawn_blocking(move || {
            let meta = check_state(&state, Path::new("the uploaded state"));
            (meta, state)
        });
        let (meta, state) = read.await.map_err(|error| failed(&std::io::Error::other(error)))?;
        let meta = meta.map_err(|error| match error {
            ReadStateError::Invalid(found) => invalid(at.state, found.to_string()),
            ReadStateError::Store(error) => Refusal::Failed(error),
        })?;
        if let Some(lineage) = lineage.filter(|lineage| !lineage.is_empty() && *lineage != meta.lineage) {
            return Err(invalid(at.lineage, format!("is {lineage:?}, but the state has {:?}", meta.lineage)));
        }
        let (meta, state) = match serial.of(&meta) {
            serial if serial == meta.serial => (meta, state),
            serial if meta.is_encrypted() => {
                let detail = format!(
                    "the state needs serial {serial}, but it is encrypted by OpenTofu and has serial {}; change the serial with \
                     `tofu state pull` and `tofu state push` in a local directory, then push that file",
                    meta.serial
                );
                return Err(invalid(at.state, detail));
            }
            serial => (StateMeta { serial, ..meta }, self.with_serial(state, serial).await?),
        };
        let blob = self.context.store.blobs().put_blob(state).await.map_err(Refusal::Failed)?;
        Ok((meta, blob))
    }

    /// Copies the state with a different serial.
    async fn with_serial(&self, state: Blob, serial: u64) -> Result<Blob, Refusal> {
        let mut copy = self.context.store.blobs().scratch();
        let copied = async_util::spawn_blocking(move || {
            copy_with_serial(state.reader(), serial, &mut copy)?;
            copy.finish().map_err(std::io::Error::other)
        });
        copied.await.map_err(std::io::Error::other).flatten().map_err(|error| failed(&error))
    }
}

/// The inputs that can override a state file's serial.
struct Serial {
    /// The serial given in the request.
    requested: Option<u64>,
    /// The current state's serial, for a forced push.
    forced_over: Option<u64>,
}

impl Serial {
    /// Returns the serial to store. Serials never decrease, because Terraform uses them to detect stale plans.
    fn of(&self, file: &StateMeta) -> u64 {
        let given = self.requested.unwrap_or(file.serial);
        self.forced_over.filter(|current| given < *current).map_or(given, |current| current.saturating_add(1))
    }
}

/// JSON pointers for validation errors. Empty if the request body is the state itself.
struct ErrorPointers {
    state: &'static str,
    lineage: &'static str,
}

fn failed(error: &std::io::Error) -> Refusal {
    Refusal::Failed(store::Error::file("the uploaded state", error))
}

fn refused(error: PushStateError) -> Refusal {
    match error {
        PushStateError::Lock(error) => Refusal::of_lock(error),
        PushStateError::Conflict(conflict) => Refusal::Conflict(conflict.to_string()),
        PushStateError::Store(error) => Refusal::Failed(error),
    }
}
