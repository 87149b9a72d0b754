//! Stores the state that an apply leaves.
//!
//! Without an external backend, the current state is copied into the working directory before the plan. After every
//! apply, whatever its outcome, the resulting state is stored as a new version before the run becomes final. A file
//! that cannot become a version is saved as a blob, which the run's error names.
//!
//! If Terraform fails to write to an external backend, the state file that it leaves is also saved as a blob, for a
//! user to push.

use std::path::Path;

use executor::Salvaged;
use files::Found;
use lifecycle::id::StateVersionId;
use lifecycle::{Failure, StageError};
use runner::{ERRORED_STATE, REGULAR_STATE, RunDir, local_states, open_file};
use source_fetch::DetectedStorage;
use store::{
    AddStateError, Digest, NewStateVersion, ReadStateError, Run, StateStorage, StateVersion, Workspace,
};

use super::printed;
use crate::context::Context;

/// Where a workspace's state is stored.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ApplyStorage {
    /// In the daemon's store.
    Daemon,
    /// The configuration's own backend, of this kind.
    Backend(String),
    /// Unknown, because the fetch report is missing or corrupt.
    Unknown,
}

/// The result of collecting an apply's state.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Collected {
    /// The apply left no state file.
    Nothing,
    /// The state equals a version from before this run.
    Unchanged,
    /// The state version that this run created, possibly in an earlier attempt.
    Version(StateVersionId),
    /// The state needs manual recovery.
    NeedsRecovery(Recovery),
}

/// What a user must know about state files that became no state version.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Recovery {
    /// The cause, and where the files are.
    pub(crate) message: String,
    /// The blobs that they are saved as.
    pub(crate) saved: Vec<Digest>,
}

impl Recovery {
    fn and(self, other: Self) -> Self {
        Self {
            message: format!("{}; {}", self.message, other.message),
            saved: [self.saved, other.saved].concat(),
        }
    }

    /// Adds its message and its blobs to a run's failure.
    pub(crate) fn add_to(self, failure: &mut Failure) {
        failure.messages.push(self.message);
        failure.saved_states.extend(self.saved.iter().map(ToString::to_string));
    }
}

/// A message about no blob.
impl From<String> for Recovery {
    fn from(message: String) -> Self {
        Self { message, saved: Vec::new() }
    }
}

impl Collected {
    /// Whether the state needs manual recovery.
    pub(crate) fn needs_recovery(&self) -> bool {
        matches!(self, Self::NeedsRecovery(_))
    }

    /// Returns what a user must know to recover it, if anything.
    pub(crate) fn into_recovery(self) -> Option<Recovery> {
        match self {
            Self::Nothing | Self::Unchanged | Self::Version(_) => None,
            Self::NeedsRecovery(recovery) => Some(recovery),
        }
    }
}

/// Records where the workspace's state is stored, for later runs and state pushes.
pub(crate) async fn record_storage(
    context: &Context,
    workspace: &Workspace,
    kept: &DetectedStorage,
) -> Result<(), StageError> {
    let storage = match kept {
        DetectedStorage::ByDaemon => StateStorage::Daemon,
        DetectedStorage::ByBackend { kind } => StateStorage::Backend(kind.clone()),
    };
    if workspace.state_storage.as_ref() != Some(&storage) {
        context.store.set_state_storage(workspace.id, storage).await?;
    }
    Ok(())
}

/// Collects and stores the state that an apply left in `files`. Idempotent.
pub(crate) async fn collect(
    context: &Context,
    run: &Run,
    storage: &ApplyStorage,
    files: &[Salvaged],
) -> Result<Collected, StageError> {
    let named = |name: &str| files.iter().map(|file| file.path.as_path()).find(|path| path.ends_with(name));
    // Terraform prints a state after it has failed to write both files, so they are at best older.
    let printed = Some(context.runner.run_dir(run.id).printed_state()).filter(|path| path.exists());
    if printed.is_some() && *storage == ApplyStorage::Daemon {
        printed::complete(context, run).await?;
    }
    let errored = match (printed.as_deref().or_else(|| named(ERRORED_STATE)), storage) {
        (None, _) => Collected::Nothing,
        (Some(path), ApplyStorage::Daemon) => store_file(context, run, path, Destination::Store).await?,
        (Some(path), ApplyStorage::Backend(kind)) => {
            store_file(context, run, path, Destination::Backend(&format!("to the backend {kind:?}"))).await?
        }
        (Some(path), ApplyStorage::Unknown) => {
            store_file(context, run, path, Destination::Backend("where it belongs")).await?
        }
    };
    let regular = match (named(REGULAR_STATE), storage, &errored) {
        (None, ..) | (_, ApplyStorage::Backend(_), _) => Collected::Nothing,
        // Terraform failed to replace this file, so it is stale.
        (Some(_), _, Collected::Version(_)) => Collected::Nothing,
        (Some(path), ApplyStorage::Daemon | ApplyStorage::Unknown, _) => {
            store_file(context, run, path, Destination::Store).await?
        }
    };
    let mut kept = match (errored, regular) {
        (Collected::Nothing, regular) => regular,
        (Collected::NeedsRecovery(errored), Collected::NeedsRecovery(regular)) => {
            Collected::NeedsRecovery(errored.and(regular))
        }
        (errored, _) => errored,
    };
    let expected = named(REGULAR_STATE).filter(|_| !matches!(storage, ApplyStorage::Backend(_)));
    let candidates = named(ERRORED_STATE).and_then(Path::parent).map(local_states).unwrap_or_default();
    for path in candidates.iter().filter(|path| Some(path.as_path()) != expected) {
        if let Collected::NeedsRecovery(found) =
            store_file(context, run, path, Destination::Unexpected).await?
        {
            kept = Collected::NeedsRecovery(match kept.into_recovery() {
                Some(earlier) => earlier.and(found),
                None => found,
            });
        }
    }
    Ok(kept)
}

/// Stores the last checkpoint of an apply whose final state is missing. Returns a note for the run's error, if there is one.
pub(crate) async fn store_checkpoint(context: &Context, run: &Run) -> Result<Option<Recovery>, StageError> {
    let path = context.runner.run_dir(run.id).checkpoint();
    Ok(match store_file(context, run, &path, Destination::Store).await? {
        Collected::Version(id) => {
            Some(format!("the apply's last checkpoint is stored as {id}, and lacks any later change").into())
        }
        other => other.into_recovery(),
    })
}

/// Where a state that terraform left belongs.
enum Destination<'a> {
    /// Among the workspace's state versions.
    Store,
    /// A backend that the daemon cannot write. The text completes "terraform could not write the state …".
    Backend(&'a str),
    /// Unknown: the run should not have written it.
    Unexpected,
}

async fn store_file(
    context: &Context,
    run: &Run,
    path: &Path,
    place: Destination<'_>,
) -> Result<Collected, StageError> {
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    // Users read these messages after cleanup, so report the file's final path.
    let stays = RunDir::new(&context.data_dir, run.id).final_path(path);
    let file = match open_file(path).await {
        Ok(Found::File(file)) => file,
        Ok(Found::Nothing) => return Ok(Collected::Nothing),
        Ok(Found::Other(_)) => {
            return Ok(Collected::NeedsRecovery(
                format!("{} is not a regular file, and was not stored", stays.display()).into(),
            ));
        }
        Err(error) => return Err(StageError::file("read", path, &error)),
    };
    let blobs = context.store.blobs();
    let blob = blobs.put_opened(file, path).await?;
    if blob.size == 0 {
        // Terraform creates the file before it has anything to write, and may be killed in between.
        return Ok(Collected::Nothing);
    }
    let saved = |message| Collected::NeedsRecovery(Recovery { message, saved: vec![blob.digest] });
    if matches!(place, Destination::Unexpected) {
        return Ok(saved(format!(
            "the apply left an unexpected state file, which is saved as {} and as blob {}; check whether it has resources \
             that the workspace's state lacks, then unlock the workspace",
            stays.display(),
            blob.digest
        )));
    }
    let meta = match blobs.state_meta(blob.digest).await {
        Ok(meta) => Ok(meta),
        Err(ReadStateError::Invalid(invalid)) => Err(invalid),
        Err(ReadStateError::Store(error)) => return Err(error.into()),
    };
    if let Destination::Backend(place) = place {
        return Ok(saved(format!(
            "terraform could not write the state {place} and left it as {name}; it is saved as blob {}, and as {}. \
             Upload it with terraform state push, then unlock the workspace",
            blob.digest,
            stays.display()
        )));
    }
    let kept_as = format!("its content is saved as blob {}", blob.digest);
    let meta = match meta {
        Ok(meta) => meta,
        Err(error) => {
            return Ok(saved(format!("{name} can't be read ({error}); {kept_as}")));
        }
    };
    let of = |version: StateVersion| match version.run {
        Some(by) if by == run.id => Collected::Version(version.id),
        _ => Collected::Unchanged,
    };
    if let Some(known) = context.store.state_version_with(run.workspace, blob.digest).await? {
        let current = context.store.current_state(run.workspace).await?;
        match (of(known), current.filter(|current| current.digest != blob.digest)) {
            // Turning OpenTofu's encryption off can reproduce the very file from before it was turned on.
            (Collected::Unchanged, Some(current))
                if current.meta.is_encrypted()
                    && !meta.is_encrypted()
                    && current.meta.serial == meta.serial => {}
            (Collected::Unchanged, Some(_)) => {
                return Ok(Collected::NeedsRecovery(format!(
                    "{name} is older than the state that terraform was given, so later changes are only in the \
                     current state; check the resources, then unlock the workspace"
                ).into()));
            }
            (found, _) => return Ok(found),
        }
    }
    let new = NewStateVersion {
        id: StateVersionId::generate(),
        workspace: run.workspace,
        run: Some(run.id),
        meta,
        digest: blob.digest,
        size: blob.size,
        created_at: context.now(),
        created_by: run.created_by.clone(),
        json: None,
    };
    match context.store.add_state_version(new).await {
        Ok(version) => Ok(of(version)),
        Err(AddStateError::Conflict(conflict)) => {
            Ok(saved(format!("{name} was not stored as a new state version: {conflict}; {kept_as}")))
        }
        Err(AddStateError::Store(error)) if error.is_transient() => Err(error.into()),
        Err(AddStateError::Store(error)) => {
            Ok(saved(format!("{name} could not be recorded as a new state version: {error}; {kept_as}")))
        }
    }
}
