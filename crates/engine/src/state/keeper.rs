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
use lifecycle::StageError;
use lifecycle::id::StateVersionId;
use runner::{ERRORED_STATE, REGULAR_STATE, RunDir, local_states, open_file};
use source::StateKept;
use store::{AddStateError, NewStateVersion, ReadStateError, Run, StateKeeper, StateVersion, Workspace};

use super::printed;
use crate::context::Context;

/// Where a workspace's state is stored.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Keeper {
    /// In the daemon's store.
    Daemon,
    /// The configuration's own backend, of this kind.
    Backend(String),
    /// Unknown, because the fetch report is missing or corrupt.
    Unknown,
}

/// The result of collecting an apply's state.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Kept {
    /// The apply left no state file.
    Nothing,
    /// The state equals a version from before this run.
    Unchanged,
    /// The state version that this run created, possibly in an earlier attempt.
    Version(StateVersionId),
    /// The state needs manual recovery. The message gives the cause and the file's location.
    Trouble(String),
}

impl Kept {
    /// Whether the state needs manual recovery.
    pub(crate) fn is_trouble(&self) -> bool {
        matches!(self, Self::Trouble(_))
    }

    /// Returns the recovery message, if any.
    pub(crate) fn trouble(self) -> Option<String> {
        match self {
            Self::Nothing | Self::Unchanged | Self::Version(_) => None,
            Self::Trouble(words) => Some(words),
        }
    }
}

/// Records where the workspace's state is stored, for later runs and state pushes.
pub(crate) async fn remember(
    context: &Context,
    workspace: &Workspace,
    kept: &StateKept,
) -> Result<(), StageError> {
    let keeper = match kept {
        StateKept::ByDaemon => StateKeeper::Daemon,
        StateKept::ByBackend { kind } => StateKeeper::Backend(kind.clone()),
    };
    if workspace.state_keeper.as_ref() != Some(&keeper) {
        context.store.set_state_keeper(workspace.id, keeper).await?;
    }
    Ok(())
}

/// Collects and stores the state that an apply left in `files`. Idempotent.
pub(crate) async fn take_back(
    context: &Context,
    run: &Run,
    keeper: &Keeper,
    files: &[Salvaged],
) -> Result<Kept, StageError> {
    let named = |name: &str| files.iter().map(|file| file.path.as_path()).find(|path| path.ends_with(name));
    // Terraform prints a state after it has failed to write both files, so they are at best older.
    let printed = Some(context.runner.run_dir(run.id).printed_state()).filter(|path| path.exists());
    if printed.is_some() && *keeper == Keeper::Daemon {
        printed::complete(context, run).await?;
    }
    let errored = match (printed.as_deref().or_else(|| named(ERRORED_STATE)), keeper) {
        (None, _) => Kept::Nothing,
        (Some(path), Keeper::Daemon) => keep(context, run, path, Place::Here).await?,
        (Some(path), Keeper::Backend(kind)) => {
            keep(context, run, path, Place::Elsewhere(&format!("to the backend {kind:?}"))).await?
        }
        (Some(path), Keeper::Unknown) => {
            keep(context, run, path, Place::Elsewhere("where it belongs")).await?
        }
    };
    let regular = match (named(REGULAR_STATE), keeper, &errored) {
        (None, ..) | (_, Keeper::Backend(_), _) => Kept::Nothing,
        // Terraform failed to replace this file, so it is stale.
        (Some(_), _, Kept::Version(_)) => Kept::Nothing,
        (Some(path), Keeper::Daemon | Keeper::Unknown, _) => keep(context, run, path, Place::Here).await?,
    };
    let mut kept = match (errored, regular) {
        (Kept::Nothing, regular) => regular,
        (Kept::Trouble(errored), Kept::Trouble(regular)) => Kept::Trouble(format!("{errored}; {regular}")),
        (errored, _) => errored,
    };
    let expected = named(REGULAR_STATE).filter(|_| !matches!(keeper, Keeper::Backend(_)));
    let candidates = named(ERRORED_STATE).and_then(Path::parent).map(local_states).unwrap_or_default();
    for path in candidates.iter().filter(|path| Some(path.as_path()) != expected) {
        if let Kept::Trouble(found) = keep(context, run, path, Place::Unexpected).await? {
            kept = Kept::Trouble(kept.trouble().into_iter().chain([found]).collect::<Vec<_>>().join("; "));
        }
    }
    Ok(kept)
}

/// Stores the last checkpoint of an apply whose final state is missing. Returns a note for the run's error, if there is one.
pub(crate) async fn store_checkpoint(context: &Context, run: &Run) -> Result<Option<String>, StageError> {
    let path = context.runner.run_dir(run.id).checkpoint();
    Ok(match keep(context, run, &path, Place::Here).await? {
        Kept::Version(id) => {
            Some(format!("the apply's last checkpoint is stored as {id}, and lacks any later change"))
        }
        other => other.trouble(),
    })
}

/// Where a state that terraform left belongs.
enum Place<'a> {
    /// Among the workspace's state versions.
    Here,
    /// A backend that the daemon cannot write. The text completes "terraform could not write the state …".
    Elsewhere(&'a str),
    /// Unknown: the run should not have written it.
    Unexpected,
}

async fn keep(context: &Context, run: &Run, path: &Path, place: Place<'_>) -> Result<Kept, StageError> {
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    // Users read these messages after cleanup, so report the file's final path.
    let stays = RunDir::new(&context.data_dir, run.id).after_the_run(path);
    let file = match open_file(path).await {
        Ok(Found::File(file)) => file,
        Ok(Found::Nothing) => return Ok(Kept::Nothing),
        Ok(Found::Other(_)) => {
            return Ok(Kept::Trouble(format!(
                "{} is not a regular file, and was not stored",
                stays.display()
            )));
        }
        Err(error) => return Err(StageError::file("read", path, &error)),
    };
    let blobs = context.store.blobs();
    let blob = blobs.put_opened(file, path).await?;
    if blob.size == 0 {
        // Terraform creates the file before it has anything to write, and may be killed in between.
        return Ok(Kept::Nothing);
    }
    if matches!(place, Place::Unexpected) {
        return Ok(Kept::Trouble(format!(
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
    if let Place::Elsewhere(place) = place {
        return Ok(Kept::Trouble(format!(
            "terraform could not write the state {place} and left it as {name}; it is saved as blob {}, and as {}. \
             Upload it with terraform state push, then unlock the workspace",
            blob.digest,
            stays.display()
        )));
    }
    let kept_as = format!("its content is saved as blob {}", blob.digest);
    let meta = match meta {
        Ok(meta) => meta,
        Err(error) => return Ok(Kept::Trouble(format!("{name} can't be read ({error}); {kept_as}"))),
    };
    let of = |version: StateVersion| match version.run {
        Some(by) if by == run.id => Kept::Version(version.id),
        _ => Kept::Unchanged,
    };
    if let Some(known) = context.store.state_version_with(run.workspace, blob.digest).await? {
        let current = context.store.current_state(run.workspace).await?;
        return Ok(match of(known) {
            Kept::Unchanged if current.is_some_and(|current| current.digest != blob.digest) => {
                Kept::Trouble(format!(
                    "{name} is older than the state that terraform was given, so later changes are only in the \
                     current state; check the resources, then unlock the workspace"
                ))
            }
            found => found,
        });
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
            Ok(Kept::Trouble(format!("{name} was not stored as a new state version: {conflict}; {kept_as}")))
        }
        Err(AddStateError::Store(error)) if error.can_pass() => Err(error.into()),
        Err(AddStateError::Store(error)) => Ok(Kept::Trouble(format!(
            "{name} could not be recorded as a new state version: {error}; {kept_as}"
        ))),
    }
}
