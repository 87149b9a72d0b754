//! Collects the credentials that Terraform marks as sensitive in a run's plan, and in its workspace's state.

use std::fs::File;
use std::io::Read as _;
use std::sync::Arc;

use async_util::blocking;
use lifecycle::Stage;
use review::Maskable;
use runner::RunDir;
use runner::run_files::open_optional;
use store::{Run, unless_lost};

use crate::context::Context;
use crate::logs::live::{Marked, PlanSource};

/// The credentials of a state that the run's apply has written to another backend, or that OpenTofu encrypts.
pub(super) async fn in_pulled_state(context: &Context, run: &Run) -> Vec<String> {
    let Ok(Some(file)) = open_optional(&RunDir::new(&context.data_dir, run.id).pulled_state()) else {
        return Vec::new();
    };
    blocking(move || Maskable::of(&[], &contents(Some(file))).all).await
}

/// Empty if the file is missing or unreadable.
fn contents(file: Option<File>) -> Vec<u8> {
    let mut bytes = Vec::new();
    file.and_then(|mut file| file.read_to_end(&mut bytes).ok()).map(|_| bytes).unwrap_or_default()
}

/// The values for the log of a running stage: those that were known when it began.
pub(super) async fn at_start(
    context: &Context,
    run: &Run,
    stage: Stage,
) -> Result<Arc<Maskable>, store::Error> {
    context.logs.live(run, stage).at_start.get_or_try_init(|| now(context, run)).await.cloned()
}

/// The values of the current plan and state. Both can be large, so they are read again only if one has changed.
pub(super) async fn now(context: &Context, run: &Run) -> Result<Arc<Maskable>, store::Error> {
    let blobs = context.store.blobs();
    // All stages share the plan's entry.
    let latest = context.logs.live(run, Stage::Plan).latest;
    let mut latest = latest.lock().await;
    let state = context.store.current_state(run.workspace).await?.map(|version| version.digest);
    let stored = run.plan.as_ref().and_then(|plan| plan.plan_json);
    let path = RunDir::new(&context.data_dir, run.id).plan_json();
    let (file, written) = blocking(move || {
        let file = open_optional(&path).ok().flatten();
        let metadata = file.as_ref().and_then(|file| file.metadata().ok());
        (file, metadata.map(|metadata| PlanSource::File(metadata.len(), metadata.modified().ok())))
    })
    .await;
    let plan = stored.map(PlanSource::Stored).or(written);
    if let Some(known) = latest.as_ref().filter(|known| (known.plan, known.state) == (plan, state)) {
        return Ok(known.values.clone());
    }
    let read = async |digest| match digest {
        Some(digest) => unless_lost(blobs.read(digest).await),
        None => Ok(None),
    };
    let (plan_json, state_json) = (read(stored).await?, read(state).await?);
    let values = blocking(move || {
        Arc::new(Maskable::of(&plan_json.unwrap_or_else(|| contents(file)), &state_json.unwrap_or_default()))
    });
    Ok(latest.insert(Marked { plan, state, values: values.await }).values.clone())
}
