//! Compares the plan after a merge with the plans of the merged pull requests.

use std::time::Duration;

use lifecycle::id::RunId;
use lifecycle::{Refresh, State};
use review::{Difference, Fingerprint};
use store::{Digest, ReviewComparison, Run};
use watcher_rules::{Closed, PullRequest};

use crate::consent::merges::{Merges, merged};
use crate::context::Context;
use crate::run_data::stored_plan;

/// How long a plan waits for the forge to say which pull requests were merged.
const LISTING_TIME_LIMIT: Duration = Duration::from_secs(10);
const MAX_LISTINGS: usize = 3;
const MAX_DIFFERENCES: usize = 50;

/// A pull request's plan.
struct Reviewed {
    run: RunId,
    json: Digest,
    refresh: Refresh,
    /// Set if the plan contains secrets.
    masked_json: Option<Digest>,
}

/// Compares the run's plan JSON with the reviewed plans. Returns `None` unless the run covers merged pull requests
/// whose last commits were planned.
pub(super) async fn compare(
    context: &Context,
    run: &Run,
    plan: Digest,
) -> Result<Option<ReviewComparison>, store::Error> {
    let registry = context.repositories.registry().await?;
    let Some(Merges { repository, commits }) = Merges::of(context, &registry, run).await? else {
        return Ok(None);
    };
    let mut listings = 0;
    loop {
        let mut records: Vec<PullRequest> = context.store.tracked(&repository.key).await?;
        records.retain(|record| record.plans.contains_key(&run.workspace));
        let compared = Box::pin(compare_with(context, run, plan, merged(&records, &commits, run))).await;
        let comparison = store::unless_lost(compared)?.flatten();
        // Git can show a merge before the forge's API does.
        let may_lag = |record: &PullRequest| match &record.closed {
            Some(closed) => closed.lacks_merge_time() && record.is_merged_in(&commits),
            None => listings == 0 || commits.contains(&record.head),
        };
        if listings == MAX_LISTINGS
            || comparison.as_ref().is_some_and(ReviewComparison::matches)
            || !records.iter().any(may_lag)
        {
            return Ok(comparison);
        }
        listings = match repository.live.listings.complete(LISTING_TIME_LIMIT).await {
            Ok(()) => listings + 1,
            Err(_) => MAX_LISTINGS,
        };
    }
}

/// A plan that was repeated while the target branch had unapplied changes includes them, so earlier plans are tried too.
async fn compare_with(
    context: &Context,
    run: &Run,
    plan: Digest,
    merged: Vec<&PullRequest>,
) -> Result<Option<ReviewComparison>, store::Error> {
    let mut histories = Vec::new();
    for record in &merged {
        histories.push(reviewed_plans(context, record, run).await?);
    }
    let (Some((last, others)), Some(of_last)) = (merged.split_last(), histories.last()) else {
        return Ok(None);
    };
    let now = fingerprint(context, plan).await?;
    // The plan of a fix or a revert already shows what remains of the earlier pull requests.
    for reviewed in of_last.iter().filter(|_| !others.is_empty()) {
        if now == fingerprint(context, reviewed.json).await? {
            let (pull_request, run) = (last.link.clone(), reviewed.run);
            let (others, differences) = (Vec::new(), Vec::new());
            return Ok(Some(ReviewComparison {
                pull_request,
                others,
                run,
                refresh: reviewed.refresh,
                difference_count: 0,
                differences,
            }));
        }
    }
    if histories.iter().any(Vec::is_empty) {
        return Ok(None);
    }
    let mut best = None;
    for age in 0..histories.iter().map(Vec::len).max().unwrap_or_default() {
        let plans: Vec<&Reviewed> =
            histories.iter().filter_map(|plans| plans.get(age).or(plans.last())).collect();
        let mut then = Vec::new();
        for plan in &plans {
            then.push(fingerprint(context, plan.json).await?);
        }
        let differences = now.differences_from(&then);
        if differences.is_empty() {
            best = Some((differences, plans));
            break;
        }
        best.get_or_insert((differences, plans));
    }
    let Some((mut differences, plans)) = best else { return Ok(None) };
    let difference_count = differences.len();
    differences.truncate(MAX_DIFFERENCES);
    hide_secrets(context, run, &plans, &mut differences).await?;
    Ok(plans.last().map(|plan| ReviewComparison {
        pull_request: last.link.clone(),
        others: others.iter().map(|record| record.link.number).collect(),
        run: plan.run,
        refresh: plans.iter().map(|plan| plan.refresh).min().unwrap_or_default(),
        difference_count,
        differences,
    }))
}

/// The plans of the merged head that reviewers could see, newest first.
async fn reviewed_plans(
    context: &Context,
    record: &PullRequest,
    run: &Run,
) -> Result<Vec<Reviewed>, store::Error> {
    let (Some(Closed { merged_at: Some(merged_at), head_was_planned: true, .. }), Some(entry)) =
        (&record.closed, record.plans.get(&run.workspace))
    else {
        return Ok(Vec::new());
    };
    let ids: Vec<_> =
        entry.progress.run().into_iter().chain(entry.earlier.iter().map(|plan| plan.run)).collect();
    let runs = context.store.runs_with(&ids).await?;
    // The run's time bounds a forge clock that is ahead.
    let was_reviewed = |plan: &&Run| {
        matches!(plan.state, State::PlannedAndFinished | State::NoChanges | State::PolicySoftFailed)
            && plan.state_changed_at <= run.created_at
            && plan.state_changed_at.as_second() <= merged_at.as_second()
    };
    let reviewed = ids.iter().filter_map(|id| runs.get(id)).filter(was_reviewed).filter_map(|run| {
        let plan = run.plan.as_ref()?;
        Some(Reviewed {
            run: run.id,
            json: plan.plan_json?,
            refresh: run.refresh(),
            masked_json: plan.masked_plan_json,
        })
    });
    Ok(reviewed.collect())
}

/// The secrets of a finished run are not stored. So if its plan had any, an address keeps its keys only if that plan's masked
/// copy shows them.
async fn hide_secrets(
    context: &Context,
    run: &Run,
    plans: &[&Reviewed],
    differences: &mut [Difference],
) -> Result<(), store::Error> {
    for plan in plans {
        let Some(json) = plan.masked_json.filter(|_| !differences.is_empty()) else { continue };
        let masked = fingerprint(context, json).await?;
        differences.iter_mut().filter(|one| !masked.contains(&one.address)).for_each(Difference::hide_keys);
    }
    let mask = context.outbound_mask(run).await?;
    differences
        .iter_mut()
        .flat_map(|one| [&mut one.address, &mut one.detail])
        .for_each(|text| mask.address(text));
    Ok(())
}

async fn fingerprint(context: &Context, json: Digest) -> Result<Fingerprint, store::Error> {
    stored_plan::read(&context.store, json, |json| Fingerprint::read(json)).await
}
