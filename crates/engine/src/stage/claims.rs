//! Records what a plan imports, and finds who else claims what it destroys. See [`lifecycle::claims`].

use inventory::PlannedObjects;
use lifecycle::RunCause;
use lifecycle::claims::{Destruction, Import};
use lifecycle::evidence::MergedPullRequest;
use lifecycle::id::RunId;
use review::Transfer;
use store::{Run, Workspace};
use watcher_rules::PullRequest;

use crate::context::Context;
use crate::search_index;

/// `merged` are the pull requests that the plan puts into effect. Does nothing for a plan that neither imports nor destroys.
pub(super) async fn of(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    merged: &[MergedPullRequest],
    transfers: Vec<Transfer>,
) -> Result<Destruction, store::Error> {
    let mut destruction = Destruction::default();
    if transfers.is_empty() {
        return Ok(destruction);
    }
    let store = &context.store;
    let scope = workspace.organization.to_string();
    let PlannedObjects { destroyed, imported } =
        async_util::blocking(move || PlannedObjects::of(transfers, &scope)).await;
    let is_proposed = run.facts.cause == RunCause::PullRequest;
    if !imported.is_empty() && (is_proposed || !run.facts.plan_only) {
        let import =
            Import { workspace: run.workspace, at: context.now(), is_unfinished: true, objects: imported };
        store.record_import(run.id, import, is_proposed).await?;
    }
    if destroyed.is_empty() {
        return Ok(destruction);
    }
    let mask = context.outbound_mask(run).await?;
    for object in &destroyed {
        let mut address = object.address.clone();
        mask.address(&mut address);
        destruction.objects.extend(object.keys.iter().map(|key| (key.clone(), address.clone())));
    }

    // The plans and the states are read in the order in which an import passes them, so that none slips through.
    let proposed = plans_of_pull_requests(context, run, merged).await?;
    let related =
        store.related_imports(run.options.change.filter(|_| !run.facts.plan_only), &proposed).await?;
    let under_way = store.imports_under_way(run.created_at).await?;
    Box::pin(search_index::catch_up(context)).await?;
    let mut holders = store.holders(&Vec::from_iter(destruction.objects.keys().map(String::as_str))).await?;
    holders.remove(&run.workspace);
    if !holders.is_empty() {
        let imports =
            store.imports_of(&Vec::from_iter(holders.keys().copied().chain([run.workspace]))).await?;
        for (other, keys) in &holders {
            destruction.add_state(
                run.workspace,
                *other,
                keys.iter().map(String::as_str),
                inventory::is_unique,
                &imports,
            );
        }
    }
    destruction.add_imports(run.workspace, run.created_at, &under_way);
    destruction.add_related(run.workspace, &related);
    Ok(destruction)
}

/// The current plans, in every workspace, of these pull requests and of the one that the run plans.
async fn plans_of_pull_requests(
    context: &Context,
    run: &Run,
    merged: &[MergedPullRequest],
) -> Result<Vec<RunId>, store::Error> {
    let Some(commit) = &run.options.commit else { return Ok(Vec::new()) };
    let own = commit.pull_request().map(|link| link.number);
    let mut plans = Vec::new();
    for number in merged.iter().map(|one| one.number).chain(own) {
        let record =
            context.store.tracked_named::<PullRequest>(&commit.repository, &number.to_string()).await?;
        plans.extend(
            record.iter().flat_map(|record| record.plans.values()).filter_map(|entry| entry.progress.run()),
        );
    }
    Ok(plans)
}
