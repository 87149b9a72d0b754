//! Stage logs, which are files while the stage runs and blobs afterwards.

use std::fs::OpenOptions;
use std::io;
use std::path::Path;

use files::Found;
use lifecycle::{Stage, StageError};
use mask::Mask;
use runner::{Log, ResultsStart, RunDir, StoredLog, open_file};
use store::{Blob, Digest, Run};

use crate::Engine;
use crate::context::Context;
use crate::logs::marked;
use crate::logs::run_secrets::{self, Credentials};

#[derive(Debug)]
struct BlobLog(Blob);

impl StoredLog for BlobLog {
    fn size(&self) -> u64 {
        self.0.len()
    }

    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.0.read_exact_at(buffer, offset)
    }
}

/// Opens a log with the secrets masked that are known so far.
pub(crate) async fn open(context: &Context, run: &Run, stage: Stage) -> Result<Option<Log>, store::Error> {
    let Some(log) = open_unmasked(context, run, stage).await? else { return Ok(None) };
    let live = context.logs.live(run, stage);
    let is_stored = run.logs.contains_key(&stage);
    let log = match stage {
        Stage::PolicyCheck => log,
        Stage::Apply if !is_stored && marked::at_start(context, run, stage).await?.generates => {
            log.holding(live.results.including_scripts())
        }
        _ => log.holding(live.results),
    };
    let states = (stage == Stage::Apply).then_some(live.states);
    let credentials = if is_stored { Credentials::None } else { Credentials::AtStartOf(stage) };
    Ok(Some(log.masking(run_secrets::of(context, run, credentials).await?).masking_states(states)))
}

/// From where on a running stage can report an ID with a secret that is known only at its end.
async fn new_ids(context: &Context, run: &Run, stage: Stage) -> Result<Option<ResultsStart>, store::Error> {
    Ok(match stage {
        Stage::Apply => marked::at_start(context, run, stage).await?.generates.then(ResultsStart::at_once),
        // The daemon does not see which states in other backends the plan reads.
        Stage::Plan => {
            let locations = context.store.backend_locations().await?;
            locations.iter().any(|(owner, _)| *owner != run.workspace).then(ResultsStart::at_remote_state)
        }
        Stage::Pending | Stage::PolicyCheck | Stage::Tasks => None,
    })
}

async fn open_unmasked(context: &Context, run: &Run, stage: Stage) -> Result<Option<Log>, store::Error> {
    let Context { store, data_dir, .. } = context;
    let blob = async |run: &Run| match run.logs.get(&stage) {
        Some(digest) => Ok(Some(Log::stored(BlobLog(store.blobs().open(*digest).await?)))),
        None => Ok(None),
    };
    if let Some(log) = blob(run).await? {
        return Ok(Some(log));
    }
    let path = RunDir::new(data_dir, run.id).log(stage);
    match open_file(&path).await {
        Ok(Found::File(log)) => Ok(Some(Log::from(log))),
        // The file may have moved to the blob store since the run was read.
        Ok(Found::Nothing) => blob(&store.run(run.id).await?).await,
        Ok(Found::Other(_)) => Ok(None),
        Err(error) => Err(store::Error::file(path, &error)),
    }
}

/// Masks a finished stage's log and stores it as a blob, whose digest the caller must record. Idempotent. Returns
/// `None` if the file is missing or was replaced, so run code cannot block the stage's end.
pub(crate) async fn persist(
    context: &Context,
    run: &Run,
    stage: Stage,
) -> Result<Option<(Stage, Digest)>, StageError> {
    let path = RunDir::new(&context.data_dir, run.id).log(stage);
    match open_file(&path).await {
        Ok(Found::File(log)) => {
            if stage == Stage::Apply {
                let (states, path) = (context.logs.live(run, stage).states, path.clone());
                let erase = move || {
                    let erased = states.erase(&log, || OpenOptions::new().write(true).open(&path));
                    erased.map_err(|error| StageError::file("write", &path, &error))
                };
                runner::run_files::blocking(erase).await?;
            }
            if let Some(mask) = run_secrets::mask(context, run).await? {
                // Mask the file now, because it outlives the settings that list the secrets.
                mask_file(mask, &path).await?;
            }
            let kept = context.store.blobs().adopt_file(path).await?;
            crate::measure::log(stage, kept.size);
            Ok(Some((stage, kept.digest)))
        }
        // A revoked execution writes no log.
        Ok(Found::Nothing) => Ok(None),
        Ok(Found::Other(_)) => {
            tracing::warn!(run = %run.id, %stage, "the log is no longer a regular file, and is not stored");
            Ok(None)
        }
        Err(error) => Err(StageError::file("read", &path, &error)),
    }
}

/// Replaces a finished stage's log with asterisks, because some of its secrets are unknown.
pub(crate) async fn withhold(context: &Context, run: &Run, stage: Stage) -> Result<(), StageError> {
    let path = RunDir::new(&context.data_dir, run.id).log(stage);
    match open_file(&path).await.map_err(|error| StageError::file("read", &path, &error))? {
        Found::File(_) => mask_file(Mask::OF_EVERYTHING, &path).await,
        Found::Nothing | Found::Other(_) => Ok(()),
    }
}

async fn mask_file(mask: Mask, path: &Path) -> Result<(), StageError> {
    let file = path.to_owned();
    let masked = move || runner::mask_file(&mask, &OpenOptions::new().read(true).write(true).open(file)?);
    let masked = async_util::spawn_blocking(masked).await.map_err(io::Error::other);
    masked.flatten().map_err(|error| StageError::file("write", path, &error))
}

/// The log of a stage that never started. Terraform drops the first three lines of an apply log.
pub(crate) fn not_started() -> String {
    format!("{}\n\n", diagnostics::mark::NEVER_LAUNCHED)
}

/// Appends an error or a warning to the log of a plan or an apply: a terraform client shows only the log. The run's record has it
/// too, so a log that cannot be extended is returned unchanged.
pub(crate) async fn with_message(
    context: &Context,
    stage: Stage,
    log: Option<(Stage, Digest)>,
    lines: &[String],
) -> Option<(Stage, Digest)> {
    const MAX_COPIED: u64 = 32 << 20;
    let blobs = context.store.blobs();
    let extended = async {
        let mut bytes = match log {
            _ if stage == Stage::PolicyCheck => return None,
            Some((_, digest)) if blobs.open(digest).await.ok()?.len() > MAX_COPIED => return None,
            Some((_, digest)) => blobs.read(digest).await.ok()?,
            None => not_started().into(),
        };
        for line in lines {
            bytes.extend(format!("\n{}\n", text::escaped(line)).bytes());
        }
        Some((stage, blobs.put_bytes(bytes).await.ok()?.digest))
    };
    extended.await.or(log)
}

/// The end of a log, where Terraform prints its errors. Empty if there is no log, or it cannot be read.
pub(crate) async fn tail(context: &Context, run: &Run, stage: Stage) -> Result<String, store::Error> {
    const LENGTH: u64 = 256 * 1024;
    let Some(log) = open(context, run, stage).await? else { return Ok(String::new()) };
    // A stored log is masked already.
    let log = match run.logs.contains_key(&stage) {
        true => log,
        false => log.masking(run_secrets::of(context, run, Credentials::All).await?),
    };
    let read = move || log.read(log.len(true)?.saturating_sub(LENGTH), LENGTH);
    let tail = async_util::spawn_blocking(read).await.ok().and_then(Result::ok).unwrap_or_default();
    Ok(String::from_utf8_lossy(&tail).into_owned())
}

impl Engine {
    /// Opens a stage's log, if it exists. The handle stays valid when the file moves to the blob store. The log is
    /// complete once the stage is recorded as finished.
    pub async fn open_log(&self, run: &Run, stage: Stage) -> Result<Option<Log>, store::Error> {
        let context = &self.context;
        let Some(log) = open(context, run, stage).await? else { return Ok(None) };
        if run.logs.contains_key(&stage) {
            return Ok(Some(log));
        }
        let start = context.logs.live(run, stage).new_ids;
        let start = start.get_or_try_init(|| new_ids(context, run, stage)).await?;
        Ok(Some(log.masking_new_ids(start.clone())))
    }

    /// Watches the log of a running or queued stage for new output.
    pub fn tail_log(&self, run: lifecycle::id::RunId, stage: Stage) -> super::watch::LogTail {
        let data_dir = &self.context.data_dir;
        self.context.logs.watch.tail(data_dir, &RunDir::new(data_dir, run).log(stage))
    }
}
