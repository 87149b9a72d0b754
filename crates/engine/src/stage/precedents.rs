//! Compares a new plan with what its workspace has applied, and with what users have rejected.

use lifecycle::State;
use lifecycle::id::{ConfigurationVersionId, RunId};
use lifecycle::revision::Ancestry;
use review::Fingerprint;
use store::{Digest, Operation, PageRequest, Run, RunFilter};

use crate::context::Context;
use crate::runs::pinning::FETCH_TIME_LIMIT;

/// How many earlier runs are searched for a rejection.
const MAX_SEARCHED: u32 = 50;

/// Compares the run's commit with the one that was applied last. The order of the queue does not show which is newer, because a run
/// that was queued during an outage fetches its own commit.
pub(super) async fn ancestry(
    context: &Context,
    run: &Run,
    configuration: Option<ConfigurationVersionId>,
) -> Result<Option<Ancestry>, store::Error> {
    let registry = context.registry().await?;
    let Some((repository, _)) = registry.watch_of(run.workspace).filter(|_| !run.facts.destroy) else {
        return Ok(None);
    };
    let fetched = match configuration.filter(|_| run.options.commit.is_none()) {
        Some(id) => context.store.configuration_version(id).await?.commit.map(|commit| commit.sha),
        None => None,
    };
    let (baseline, live) = (context.store.baseline(run.workspace).await?, &repository.live);
    // The workspace must learn of the commit that the run has fetched, so that it counts no older one as newer.
    if fetched.is_some() && live.fetches.complete(FETCH_TIME_LIMIT).await.is_err() {
        return Ok(Some(Ancestry::Unknown));
    }
    let (Some(code), Some(applied)) = (run.code(fetched.as_deref()), baseline.verdicts.accepted()) else {
        return Ok(None);
    };
    if applied == code.revision || applied == code.commit {
        return Ok(None);
    }
    let mut base = live.mirror.merge_base(applied, &code.commit).await;
    if base.is_none() {
        if live.fetches.complete(FETCH_TIME_LIMIT).await.is_err() {
            return Ok(Some(Ancestry::Unknown));
        }
        base = live.mirror.merge_base(applied, &code.commit).await;
    }
    Ok((base == Some(code.commit)).then_some(Ancestry::Older))
}

/// For an automatic run: a run since the last full apply that a user has rejected, and that had one of its changes.
pub(super) async fn rejection(
    context: &Context,
    run: &Run,
    plan: Digest,
) -> Result<Option<RunId>, store::Error> {
    if !run.origin().is_automatic() {
        return Ok(None);
    }
    let is_decided =
        |state: &State| matches!(state, State::Applied | State::Discarded(_) | State::Canceled(_));
    let filter = RunFilter {
        workspace: Some(run.workspace),
        states: Some(State::all().into_iter().filter(is_decided).collect()),
        operations: Some(vec![Operation::PlanAndApply, Operation::SavePlan, Operation::EmptyApply]),
        ..RunFilter::default()
    };
    let mut earlier = context.store.newest_runs(&filter, PageRequest::first(MAX_SEARCHED)).await?.items;
    earlier.sort_by_key(|other| std::cmp::Reverse(other.state_changed_at));
    let changes = |json| context.read_plan(json, |json| Fingerprint::read(json));
    for other in earlier.iter().take_while(|other| other.state != State::Applied || other.is_partial()) {
        let Some(json) =
            other.plan.as_ref().and_then(|plan| plan.plan_json).filter(|_| other.state != State::Applied)
        else {
            continue;
        };
        if other.cancel.is_none()
            && context.store.journal(other.id).await?.last().is_none_or(|entry| entry.by.user().is_none())
        {
            continue;
        }
        match futures::future::try_join(changes(json), changes(plan)).await {
            Ok((then, now)) if !now.overlaps(&then) => {}
            Err(error) if error.is_transient() => return Err(error),
            // A rejected plan that cannot be read may have had any change.
            _ => return Ok(Some(other.id)),
        }
    }
    Ok(None)
}
