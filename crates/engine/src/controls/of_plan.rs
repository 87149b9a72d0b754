//! Starts the record of a new plan, with its authors and the confirmations that carry over.

use lifecycle::State;
use lifecycle::approvals::Approvals;
use lifecycle::id::ConfigurationVersionId;
use review::Fingerprint;
use store::{Actor, ConfigurationVersion, Digest, PageRequest, Run, RunFilter, Workspace};

use super::authors;
use super::current::rules_of;
use crate::context::Context;

/// How many earlier runs are searched for a matching plan.
const MAX_SEARCHED: u32 = 20;

pub(crate) async fn approvals_of(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    configuration: Option<ConfigurationVersionId>,
    plan: Digest,
) -> Result<Approvals, store::Error> {
    let mut approvals = Approvals::default();
    let is_covered = rules_of(&context.config(), workspace).next().is_some();
    let is_replacement = run.options.triggered_by.is_some_and(|by| by.workspace == run.workspace);
    if run.facts.plan_only || !(is_covered || is_replacement) {
        return Ok(approvals);
    }
    let configuration = read(context, configuration).await?;
    if is_covered {
        approvals.authors = Some(authors::of(context, run, configuration.as_ref()).await?);
    }
    let Some(earlier) = interrupted(context, run).await? else { return Ok(approvals) };
    let digest = |version: Option<&ConfigurationVersion>| version?.digest();
    let has_same_code = match (run.pinned_key(), earlier.pinned_key()) {
        (Some(own), Some(other)) => own == other,
        _ => {
            let other = read(context, earlier.configuration_version).await?;
            digest(configuration.as_ref()).is_some_and(|own| Some(own) == digest(other.as_ref()))
        }
    };
    if has_same_code
        && (is_covered || earlier.approvals().was_frozen)
        && has_plan(context, &earlier, plan).await?
    {
        approvals.carry_over(earlier.approvals());
    }
    Ok(approvals)
}

async fn read(
    context: &Context,
    id: Option<ConfigurationVersionId>,
) -> Result<Option<ConfigurationVersion>, store::Error> {
    Ok(context.store.configuration_versions_with(id.as_slice()).await?.into_values().next())
}

/// The previous full plan, if it had confirmations and the daemon ended it before its apply. A user's rejection voids them.
async fn interrupted(context: &Context, run: &Run) -> Result<Option<Run>, store::Error> {
    let filter = RunFilter { workspace: Some(run.workspace), ..RunFilter::default() };
    let newest = context.store.newest_runs(&filter, PageRequest::first(MAX_SEARCHED)).await?.items;
    let previous = newest
        .into_iter()
        .find(|other| other.seq < run.seq && !other.facts.plan_only && other.plan.is_some());
    let Some(previous) = previous.filter(|previous| {
        matches!(previous.state, State::Discarded(_) | State::Canceled(_))
            && !previous.has_launched_apply()
            && !previous.approvals().confirmations.is_empty()
    }) else {
        return Ok(None);
    };
    let journal = context.store.journal(previous.id).await?;
    Ok(journal.last().is_some_and(|entry| entry.by == Actor::System).then_some(previous))
}

async fn has_plan(context: &Context, earlier: &Run, plan: Digest) -> Result<bool, store::Error> {
    let Some(json) = earlier.plan.as_ref().and_then(|plan| plan.plan_json) else { return Ok(false) };
    let read = |json| context.read_plan(json, |json| Fingerprint::read(json));
    match futures::future::try_join(read(json), read(plan)).await {
        Ok((then, now)) => Ok(then == now),
        Err(error) if error.is_transient() => Err(error),
        Err(_) => Ok(false),
    }
}
