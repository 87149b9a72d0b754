//! Reads the diffs of plans, with their warnings.

use std::io::Read as _;
use std::sync::Arc;

use lifecycle::Stage;
use review::{Filter, PlanDiff, PlanSecrets, Review, Warning};
use store::Run;

use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::AuthorizedRequest;
use crate::routes::plan_json::{self, Reviewed};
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
    let id = run.id;
    let broken = move |error: &dyn std::error::Error| {
        tracing::error!(%error, run = %id, "the JSON of a plan can't be read");
        ApiError::internal()
    };
    let Some(digest) = plan_json::masked_digest(run)? else { return Ok(None) };
    if let Some(json) = api.diffs().get(id) {
        return serde_json::from_slice(&json).map(Some).map_err(|error| broken(&error));
    }
    let plan = Reviewed::open(api.store().blobs(), run, digest).await?;
    let log = log_tail(api, run).await?;
    let fits = plan.size() <= PlanDiff::MAX_PLAN_BYTES;
    let share = api.budget().take(if fits { plan.size() } else { 0 }).await?;
    let is_masked = run.plan.as_ref().is_some_and(|plan| plan.masked_plan_json.is_some());
    let api = api.clone();
    let read = async_util::spawn_blocking(move || {
        let _share = share;
        let diff = if fits {
            let mut json = Vec::with_capacity(usize::try_from(plan.size()).unwrap_or_default());
            plan.reader().read_to_end(&mut json).map_err(|error| broken(&error))?;
            PlanDiff::read(&json, is_masked, PlanDiff::MAX_DIFF_BYTES)
        } else {
            Review::read(plan.reader()).and_then(|mut review| {
                if review.free_texts_mut().next().is_some() {
                    PlanSecrets::read(plan.reader())?.hide(review.free_texts_mut());
                }
                Ok(PlanDiff::outline(&review, is_masked))
            })
        };
        let mut diff = diff.map_err(|error| broken(&error))?;
        // Paths in a warning contain the run's ID, which would make it differ between workspaces.
        let log = String::from_utf8_lossy(&log).replace(&id.to_string(), "RUN");
        diff.warnings.extend(Warning::in_log(&log));
        api.diffs().insert(id, &diff);
        Ok(Some(diff))
    });
    read.await.map_err(|error| broken(&error))?
}

async fn log_tail(api: &ApiState, run: &Run) -> Result<bytes::Bytes> {
    let Some(file) = api.engine().open_log(run, Stage::Plan).await?.map(Arc::new) else {
        return Ok(bytes::Bytes::new());
    };
    let start = log::length(Some(&file), true).await?.saturating_sub(LOG_TAIL_BYTES);
    Ok(log::read(&file, start, LOG_TAIL_BYTES).await?)
}
