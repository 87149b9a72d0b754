//! Reads and groups the plans of a change, within limits on memory.

use std::io::Read as _;

use futures::{FutureExt as _, StreamExt as _};
use review::PlanSteps;
use review::group::{Group, Grouper};
use store::{Run, Workspace};
use wire::ChangeRun;

use crate::ApiState;
use crate::routes::plan_json::{self, Reviewed};

const MAX_PLAN_BYTES: u64 = 64 << 20;
/// Size limit for the changed resources and outputs of one plan.
const MAX_CHANGED_BYTES: usize = 2 << 20;
/// Size limit for all distinct steps and values together.
const MAX_GROUP_BYTES: usize = 12 << 20;
const READ_CONCURRENCY: usize = 4;

/// Why a plan is in no group.
#[derive(Debug, thiserror::Error)]
enum Ungrouped {
    #[error("it is too large to be shown here; review it on the run's page")]
    TooLarge,
    #[error("it could not be read; review it on the run's page")]
    Unreadable,
}

/// `rows` describe `runs`. A plan that is in no group gets a warning, so that it is not confirmed unseen.
pub(super) async fn group(api: &ApiState, runs: &[(&Run, &Workspace)], rows: &mut [ChangeRun]) -> Vec<Group> {
    let mut order: Vec<usize> = (0..runs.len())
        .filter(|index| {
            let run = runs[*index].0;
            run.state.waits_for_person() || run.plan.as_ref().is_some_and(|plan| plan.has_changes)
        })
        .collect();
    // Waiting plans get the available memory first.
    order.sort_by_key(|index| !runs[*index].0.state.waits_for_person());
    let mut read = futures::stream::iter(order)
        .map(|index| steps(api, runs[index].0).map(move |steps| (index, steps)))
        .buffered(READ_CONCURRENCY);
    let mut grouper = Grouper::new(MAX_GROUP_BYTES);
    while let Some((index, steps)) = read.next().await {
        let row = &mut rows[index];
        let added = steps.and_then(|steps| {
            row.destructive |= steps.0.iter().any(|(step, _)| step.is_destructive());
            grouper.add(index, steps).then_some(()).ok_or(Ungrouped::TooLarge)
        });
        row.warnings.extend(added.err().map(|why| why.to_string()));
        tokio::task::coop::consume_budget().await;
    }
    grouper.finish()
}

async fn steps(api: &ApiState, run: &Run) -> Result<PlanSteps, Ungrouped> {
    if let Some(steps) = api.steps().get(run.id) {
        return Ok(steps);
    }
    let digest = plan_json::masked_digest(run).ok().flatten().ok_or(Ungrouped::Unreadable)?;
    let plan = Reviewed::open(api.store().blobs(), run, digest).await.map_err(|_| Ungrouped::Unreadable)?;
    if plan.size() > MAX_PLAN_BYTES {
        return Err(Ungrouped::TooLarge);
    }
    let share = api.budget().take(plan.size()).await.map_err(|_| Ungrouped::Unreadable)?;
    let is_masked = run.plan.as_ref().is_some_and(|plan| plan.masked_plan_json.is_some());
    let (api, id) = (api.clone(), run.id);
    let read = tokio::task::spawn_blocking(move || {
        let (_share, mut json) =
            (share, Vec::with_capacity(usize::try_from(plan.size()).unwrap_or_default()));
        plan.reader().read_to_end(&mut json).map_err(|_| Ungrouped::Unreadable)?;
        let steps = PlanSteps::read(&json, is_masked, MAX_CHANGED_BYTES)
            .map_err(|_| Ungrouped::Unreadable)?
            .ok_or(Ungrouped::TooLarge)?;
        api.steps().insert(id, &steps);
        Ok(steps)
    });
    read.await.unwrap_or(Err(Ungrouped::Unreadable))
}
