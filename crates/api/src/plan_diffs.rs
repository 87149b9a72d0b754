//! Reads the diffs of plans, with their warnings.

use std::sync::Arc;

use lifecycle::Stage;
use lifecycle::id::RunId;
use review::{Filter, PlanDiff, Warning};
use store::{Digest, Run};

use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::AuthorizedRequest;
use crate::routes::plan_json;
use crate::{ApiState, log};

/// Terraform prints its warnings at the end of a plan.
const LOG_TAIL_BYTES: u64 = 256 << 10;

pub(crate) const ADDRESS: Parameter = Parameter::new(
    "address",
    "Selects the edits whose address contains this text, in which * matches any text.",
);
pub(crate) const ACTION: Parameter = Parameter::new(
    "action",
    "Selects edits by action, separated by commas: create, update, replace, destroy, forget, import, move or read.",
);

/// Reads the parameters [`ADDRESS`] and [`ACTION`].
pub(crate) fn filter(request: &AuthorizedRequest) -> Result<Filter> {
    let [address, action] = ["address", "action"].map(|name| request.query.get(name).unwrap_or_default());
    Filter::new(address, action).map_err(|error| ApiError::bad_parameter("action", error.to_string()))
}

/// The diff of a run's plan, with the workspace's secrets masked. `None` if there is no plan yet.
pub(crate) async fn read(api: &ApiState, run: &Run) -> Result<Option<PlanDiff>> {
    let Some(digest) = plan_json::masked_digest(run)? else { return Ok(None) };
    if let Some(json) = api.diffs().get(run.id) {
        return serde_json::from_slice(&json).map(Some).map_err(|error| broken(run.id, &error));
    }
    let mut diff = match engine::stored_plan::diff(api.store(), run).await? {
        Some(diff) => diff,
        None => compare(api, run, digest).await?,
    };
    diff.warnings.extend(run.plan.iter().flat_map(|plan| Warning::of_versions(&plan.changed_versions)));
    let of_apply = run.plan.iter().flat_map(|plan| plan.preview_warnings.iter().flatten());
    diff.warnings.extend(of_apply.map(|warning| Warning::plain(warning)));
    diff.warnings.extend(run.options.plan.refresh.remark(run.refresh()).map(Warning::plain));
    let (api, id, log) = (api.clone(), run.id, log_tail(api, run).await?);
    let with_warnings = async_util::spawn_blocking(move || {
        // Paths in a warning contain the run's ID, which would make it differ between workspaces.
        diff.warnings.extend(Warning::in_log(&String::from_utf8_lossy(&log).replace(&id.to_string(), "RUN")));
        api.diffs().insert(id, &diff);
        diff
    });
    with_warnings.await.map(Some).map_err(|error| broken(id, &error))
}

async fn compare(api: &ApiState, run: &Run, digest: Digest) -> Result<PlanDiff> {
    let (id, plan) = (run.id, plan_json::reviewed(api.store().blobs(), run, digest).await?);
    let fits = plan.size() <= PlanDiff::MAX_PLAN_BYTES;
    let share = api.budget().take(if fits { plan.size() } else { 0 }).await?;
    let read = async_util::spawn_blocking(move || {
        let _share = share;
        PlanDiff::of_stream(|| plan.diff_reader(), plan.size()).map_err(|error| broken(id, &error))
    });
    read.await.map_err(|error| broken(id, &error))?
}

fn broken(run: RunId, error: &dyn std::error::Error) -> ApiError {
    tracing::error!(%error, %run, "the JSON of a plan can't be read");
    ApiError::internal()
}

async fn log_tail(api: &ApiState, run: &Run) -> Result<bytes::Bytes> {
    let Some(file) = api.engine().open_log(run, Stage::Plan).await?.map(Arc::new) else {
        return Ok(bytes::Bytes::new());
    };
    let start = log::length(Some(&file), true).await?.saturating_sub(LOG_TAIL_BYTES);
    Ok(log::read(&file, start, LOG_TAIL_BYTES).await?)
}
