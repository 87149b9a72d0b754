//! Lets the next leader of a cluster continue a run.
//!
//! A file in the run's directory is copied to the bucket before the record that depends on it is written. A new leader
//! restores the small files when it starts, and transfers when they are needed. A single daemon copies nothing.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use futures::future::try_join_all;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use lifecycle::id::RunId;
use lifecycle::queue::Fetch;
use lifecycle::{Stage, StageError};
use runner::protocol::Grant;
use runner::run_files::{blocking, read_json, read_sealed, replace, write_private};
use runner::transfer::{FileId, Snapshot};
use runner::{RunDir, identity};
use store::{Digest, Run, RunFile, Store};

use crate::local::BlobKeys;

/// How many runs a new leader restores at once.
const AT_ONCE: usize = 16;

/// Uploads the existing files among `paths` to the cluster's bucket.
pub(crate) async fn share(
    store: &Store,
    run_dir: &RunDir,
    mut paths: Vec<PathBuf>,
) -> Result<(), store::Error> {
    if !store.is_clustered() {
        return Ok(());
    }
    paths.retain(|path| path.exists());
    let files = try_join_all(paths.into_iter().map(|path| put(store, run_dir, path))).await?;
    store.put_run_files(files).await
}

async fn put(store: &Store, run_dir: &RunDir, path: PathBuf) -> Result<RunFile, store::Error> {
    let blobs = store.blobs();
    // The blob of an encrypted file holds its content, so that key rotation covers it.
    let blob = if run_dir.sealed().contains(&path) {
        let bytes = tokio::fs::read(&path).await.map_err(|error| store::Error::file(&path, &error))?;
        blobs.put_bytes(blobs.unseal(bytes, &path)?).await?
    } else {
        blobs.put_file(&path).await?
    };
    let name = path.strip_prefix(run_dir.root()).unwrap_or(&path).display().to_string();
    Ok(RunFile { run: run_dir.run(), name, digest: blob.digest })
}

/// Copies what a fetch has left: the working directory, its log, and the ID of the state in it.
pub(crate) async fn share_fetched(store: &Store, run_dir: &RunDir) -> Result<(), StageError> {
    if !store.is_clustered() {
        return Ok(());
    }
    let own = run_dir.clone();
    let snapshot = blocking(move || Snapshot::take(&own, false)).await?;
    write_private(&run_dir.fetched(), &snapshot)?;
    let mut paths = vec![
        run_dir.fetched(),
        run_dir.revision(),
        snapshot.archive.path(run_dir),
        run_dir.planned_on(),
        run_dir.log(Stage::Plan),
    ];
    let private = snapshot.base.iter().flat_map(|base| &base.revision.private);
    paths.extend(private.map(|part| run_dir.transfers().join(&part.digest)));
    Ok(share(store, run_dir, paths).await?)
}

/// Downloads the transfers that an earlier leader received.
pub(crate) async fn restore_transfers(
    store: &Store,
    run_dir: &RunDir,
    ids: Vec<FileId>,
) -> Result<(), StageError> {
    for id in ids.iter().filter(|id| store.is_clustered() && !id.path(run_dir).exists()) {
        let digest =
            id.as_str().parse().map_err(|_| StageError::Permanent(format!("{id:?} is not a digest")))?;
        store.blobs().plaintext_file(digest, id.path(run_dir)).await?;
    }
    Ok(())
}

/// Writes the directories of all unfinished runs. Call it before the actors start.
pub(crate) async fn restore_all(store: &Store, data_dir: &Path) -> Result<(), store::Error> {
    if !store.is_clustered() {
        return Ok(());
    }
    let mut files: HashMap<RunId, HashMap<PathBuf, Digest>> = HashMap::new();
    for RunFile { run, name, digest } in store.take_over_run_files().await? {
        files.entry(run).or_default().insert(RunDir::new(data_dir, run).root().join(name), digest);
    }
    let runs = store.non_final_runs().await?;
    let restores = runs.into_iter().map(|run| {
        let files = files.remove(&run.id).unwrap_or_default();
        async move {
            match restore(store, data_dir, &run, &files).await {
                Err(why) if why.is_transient() => {
                    Err(store::Error::Refused(format!("cannot restore the files of {}: {why}", run.id)))
                }
                // The run ends with an error when it needs the file.
                Err(error) => {
                    tracing::error!(%error, run = %run.id, "cannot restore the files of a run");
                    Ok(())
                }
                Ok(()) => Ok(()),
            }
        }
    });
    stream::iter(Vec::from_iter(restores)).buffer_unordered(AT_ONCE).try_collect().await
}

async fn restore(
    store: &Store,
    data_dir: &Path,
    run: &Run,
    files: &HashMap<PathBuf, Digest>,
) -> Result<(), StageError> {
    let run_dir = RunDir::new(data_dir, run.id);
    // These may be left from an earlier attempt on this machine.
    for execution in [run_dir.fetch(), run_dir.execution(Stage::PolicyCheck)] {
        files::remove_tree(&execution).map_err(|error| StageError::file("remove", &execution, &error))?;
    }
    let blobs = store.blobs();
    for path in run_dir.sealed() {
        let Some(digest) = files.get(&path) else { continue };
        let bytes = blobs.seal(blobs.read(*digest).await?);
        bytes
            .and_then(|bytes| replace(&path, &bytes))
            .map_err(|error| StageError::file("write", &path, &error))?;
    }
    if run.entry().fetch == Fetch::Due {
        // The fetch starts again.
        return Ok(());
    }
    for path in [
        run_dir.fetched(),
        run_dir.revision(),
        run_dir.checkpoint(),
        run_dir.planned_on(),
        run_dir.log(Stage::Plan),
        run_dir.log(Stage::Apply),
    ] {
        if let Some(digest) = files.get(&path) {
            blobs.plaintext_file(*digest, path).await?;
        }
    }
    if let Some(snapshot) = read_json::<Snapshot>(&run_dir.fetched())? {
        snapshot.restore_report(&run_dir)?;
    }
    for stage in [Stage::Plan, Stage::Apply] {
        if let Some(grant) = read_sealed::<Grant>(&BlobKeys(blobs), &run_dir.job(stage))? {
            // They are masked in the plan.
            identity::provide(&grant.spec.identity, &run_dir, &mut Default::default())?;
        }
    }
    Ok(())
}
