//! Collects the values that Terraform marks as sensitive in a run's plan, and in its workspace's state.

use std::io::Read as _;
use std::sync::Arc;

use async_util::blocking;
use lifecycle::Stage;
use review::Maskable;
use runner::run_files::open_optional;
use runner::{Mask, RunDir};
use store::{Run, unless_lost};

use crate::context::Context;
use crate::logs::secrets;

/// The current state file. Empty if none is stored, or it is damaged.
pub(crate) async fn state(context: &Context, run: &Run) -> Result<Vec<u8>, store::Error> {
    let read = async {
        match context.store.current_state(run.workspace).await? {
            Some(version) => context.store.blobs().read(version.digest).await,
            None => Ok(Vec::new()),
        }
    };
    Ok(unless_lost(read.await)?.unwrap_or_default())
}

/// The mask for the log of a stage that has ended. A failed plan has only the state's values.
pub(crate) async fn mask(
    context: &Context,
    run: &Run,
    stage: Stage,
) -> Result<Option<Arc<Mask>>, store::Error> {
    secrets::mask_of(read(context, run, stage).await?).await
}

/// The values for the log of a running stage: those that were known when it began.
pub(crate) async fn so_far(context: &Context, run: &Run, stage: Stage) -> Result<Vec<String>, store::Error> {
    let cached = context.live_log(run, stage).marked;
    cached.get_or_try_init(|| read(context, run, stage)).await.cloned()
}

async fn read(context: &Context, run: &Run, stage: Stage) -> Result<Vec<String>, store::Error> {
    if !matches!(stage, Stage::Plan | Stage::Apply) {
        return Ok(Vec::new());
    }
    let (path, state) = (RunDir::new(&context.data_dir, run.id).plan_json(), state(context, run).await?);
    let stored = match run.plan.as_ref().and_then(|plan| plan.plan_json) {
        Some(json) => unless_lost(context.store.blobs().read(json).await)?,
        None => None,
    };
    Ok(blocking(move || {
        let of_file = || {
            let mut json = Vec::new();
            open_optional(&path).ok()??.read_to_end(&mut json).ok().map(|_| json)
        };
        Maskable::of(&stored.or_else(of_file).unwrap_or_default(), &state).all
    })
    .await)
}
