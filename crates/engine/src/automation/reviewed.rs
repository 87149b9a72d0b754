//! Compares the plan after a merge with the plan of the pull request.

use std::collections::HashSet;
use std::time::Duration;

use automation::PullRequest;
use lifecycle::State;
use review::Fingerprint;
use store::{Cause, Digest, PinnedCommit, PullRequestLink, ReviewComparison, Run};

use super::pull_requests::PullRequests;
use crate::context::Context;
use crate::logs::secrets;

/// How long a plan waits for the forge to say which pull request was merged.
const LISTING_TIME_LIMIT: Duration = Duration::from_secs(10);
const MAX_DIFFERENCES: usize = 50;

/// `plan` is the JSON of the run's new plan. `None` unless the run covers the merge of a pull request whose last commit had been planned.
pub(crate) async fn compare(
    context: &Context,
    run: &Run,
    plan: Digest,
) -> Result<Option<ReviewComparison>, store::Error> {
    let Some((pull_request, reviewed)) = reviewed_run(context, run).await? else { return Ok(None) };
    let Some(reviewed_plan) = reviewed.plan.and_then(|plan| plan.plan_json) else { return Ok(None) };
    let fingerprint = |json| context.read_plan(json, |json| Fingerprint::read(json));
    let mut differences = match tokio::try_join!(fingerprint(plan), fingerprint(reviewed_plan)) {
        Ok((now, then)) => now.differences_from(&then),
        Err(error) if error.can_pass() => return Err(error),
        Err(_) => return Ok(None),
    };
    let difference_count = differences.len();
    differences.truncate(MAX_DIFFERENCES);
    if let Some(mask) = secrets::of_run(context, run).await?.and_then(|secrets| secrets.mask()) {
        for text in differences.iter_mut().flat_map(|one| [&mut one.address, &mut one.detail]) {
            let mut bytes = std::mem::take(text).into_bytes();
            mask.apply(&mut bytes);
            *text = String::from_utf8_lossy(&bytes).into_owned();
        }
    }
    Ok(Some(ReviewComparison { pull_request, run: reviewed.id, difference_count, differences }))
}

async fn reviewed_run(context: &Context, run: &Run) -> Result<Option<(PullRequestLink, Run)>, store::Error> {
    let Some(PinnedCommit { sha, cause: Cause::Push { previous: Some(previous) }, .. }) =
        run.options.commit.as_deref()
    else {
        return Ok(None);
    };
    let registry = context.registry().await?;
    let Some((repository, _)) =
        registry.watch_of(run.workspace).filter(|(_, watch)| watch.pull_requests.is_some())
    else {
        return Ok(None);
    };
    let (Some(pull_requests), Ok(commits)) =
        (PullRequests::of(context, repository), repository.live.mirror.commits(previous, sha).await)
    else {
        return Ok(None);
    };
    let mut records = pull_requests.all().await?;
    let may_be_merged =
        |record: &PullRequest| record.closed.is_none() && record.plans.contains_key(&run.workspace);
    if last_merged(records.values(), &commits, run).is_none() && records.values().any(may_be_merged) {
        let _ = repository.live.listings.complete(LISTING_TIME_LIMIT).await;
        records = pull_requests.all().await?;
    }
    let record = last_merged(records.values(), &commits, run)
        .filter(|record| record.closed.as_ref().is_some_and(|closed| closed.head_was_planned));
    let Some((record, id)) =
        record.and_then(|record| Some((record, record.plans.get(&run.workspace)?.progress.run()?)))
    else {
        return Ok(None);
    };
    // Nobody can have reviewed a plan that ended after the merge. The run's time bounds a forge clock that is ahead.
    let Some(merged_at) = record.closed.as_ref().and_then(|closed| closed.merged_at) else { return Ok(None) };
    let was_reviewed = |plan: &Run| {
        matches!(plan.state, State::PlannedAndFinished | State::NoChanges | State::PolicySoftFailed)
            && plan.state_changed_at <= run.created_at
            && plan.state_changed_at.as_second() <= merged_at.as_second()
    };
    Ok(context
        .store
        .runs_with(&[id])
        .await?
        .remove(&id)
        .filter(was_reviewed)
        .map(|plan| (record.link.clone(), plan)))
}

fn last_merged<'a>(
    records: impl Iterator<Item = &'a PullRequest>,
    commits: &HashSet<String>,
    run: &Run,
) -> Option<&'a PullRequest> {
    let merged =
        records.filter(|record| record.is_merged_in(commits) && record.plans.contains_key(&run.workspace));
    merged.max_by_key(|record| record.closed.as_ref().map(|closed| closed.at))
}
