//! Derives the history of resources from the plans of applies, and from uploaded states. No run waits for it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_util::blocking;
use jiff::Timestamp;
use lifecycle::id::{StateVersionId, WorkspaceId};
use mask::Mask;
use review::{Action, Review};
use store::unless_lost;
use store::{ChangeSource, ResourceChange, ResourceEvent, Run, UnindexedChanges, Workspace};

use crate::Engine;
use crate::context::Context;
use crate::logs::secrets;
use crate::run_data::stored_plan;

/// How many sources are indexed before another workspace gets a turn.
const BATCH: u32 = 20;
/// How long a request waits for the index.
const TIME_LIMIT: Duration = Duration::from_secs(3);

/// A hash of each instance of a state, by address.
type Hashes = BTreeMap<String, u64>;

impl Engine {
    /// The address without the workspace's secrets, as the history has it.
    pub async fn masked_address(&self, workspace: &Workspace, address: &str) -> Result<String, store::Error> {
        Ok(match secrets::mask_of(secrets::of_workspace(&self.context, workspace).await?).await {
            Some(mask) => mask.masked_address(address.to_owned()),
            None => address.to_owned(),
        })
    }

    /// The newest changes of the resource with this [masked address](Self::masked_address), also under its earlier addresses, and
    /// whether every apply and state version has been read for them.
    pub async fn resource_history(
        &self,
        workspace: &Workspace,
        address: &str,
        limit: usize,
    ) -> Result<(Vec<ResourceEvent>, bool), store::Error> {
        let (context, store, id) = (self.context.clone(), &self.context.store, workspace.id);
        let mut is_complete = store.unindexed_changes(id, 1).await?.is_empty();
        if !is_complete {
            // It continues after the time limit.
            let updating = async_util::spawn(async move { update(&context, id).await });
            let _ = tokio::time::timeout(TIME_LIMIT, updating).await;
            is_complete = store.unindexed_changes(id, 1).await?.is_empty();
        }
        let (mut events, mut next) = (Vec::new(), Some((address.to_owned(), Timestamp::MAX)));
        while let Some((address, before)) = next.take().filter(|_| events.len() < limit) {
            for event in store.resource_history(id, &address, before, limit - events.len()).await? {
                let earlier = event.change.moved_from.clone().filter(|_| event.change.address == address);
                next = earlier.map(|earlier| (earlier, event.at));
                events.push(event);
                if next.is_some() {
                    break;
                }
            }
        }
        Ok((events, is_complete))
    }
}

/// Updates the histories of the workspaces that have been active since the last call.
pub(crate) async fn update_all(context: &Context) {
    let Ok(mut mark) = context.upkeep.histories.try_lock() else { return };
    match context.store.active_since(*mark).await {
        Ok((workspaces, next)) => {
            for workspace in workspaces {
                update(context, workspace).await;
            }
            *mark = Some(next);
        }
        Err(error) => tracing::warn!(%error, "cannot index the history of resources"),
    }
}

/// Indexes what the workspace's history lacks, newest first. After an error, the next call continues.
async fn update(context: &Context, workspace: WorkspaceId) {
    loop {
        let _turn = context.upkeep.indexing_history.lock().await;
        match Box::pin(index_batch(context, workspace)).await {
            Ok(true) => {}
            Ok(false) => return,
            Err(error) => return tracing::warn!(%error, %workspace, "cannot index the history of resources"),
        }
    }
}

/// Returns whether there was anything to index.
async fn index_batch(context: &Context, workspace: WorkspaceId) -> Result<bool, store::Error> {
    let store = &context.store;
    let UnindexedChanges { runs, states } = store.unindexed_changes(workspace, BATCH).await?;
    for id in &runs {
        let run = store.run(*id).await?;
        let changes = unless_lost(of_run(context, &run).await)?.unwrap_or_default();
        store.index_changes(ChangeSource::Run(run.id), run.state_changed_at, changes).await?;
    }
    if states.is_empty() {
        return Ok(!runs.is_empty());
    }
    // The key in an address can be a secret.
    let texts = secrets::of_workspace(context, &store.workspace(workspace).await?).await?;
    let mask = secrets::mask_of(texts).await.map(Arc::new);
    let mut last_read = None;
    for (id, previous) in states {
        let after = match last_read.take() {
            Some((other, hashes)) if other == id => hashes,
            _ => hashes(context, id).await?,
        };
        let changes = match previous {
            Some(previous) => {
                let (_, before) = last_read.insert((previous, hashes(context, previous).await?));
                before.as_ref().zip(after.as_ref()).map(|(before, after)| differences(Some(before), after))
            }
            None => after.as_ref().map(|after| differences(None, after)),
        };
        let changes = masked(changes.unwrap_or_default(), mask.clone()).await;
        store
            .index_changes(ChangeSource::State(id), store.state_version(id).await?.created_at, changes)
            .await?;
    }
    Ok(true)
}

/// `None` if the state cannot be read.
async fn hashes(context: &Context, id: StateVersionId) -> Result<Option<Hashes>, store::Error> {
    let digest = context.store.state_version(id).await?.digest;
    let Some(bytes) = unless_lost(context.store.blobs().read(digest).await)? else { return Ok(None) };
    Ok(blocking(move || Some(review::state::State::parse(&bytes).ok()?.hashes())).await)
}

async fn of_run(context: &Context, run: &Run) -> Result<Vec<ResourceChange>, store::Error> {
    let Some((plan, mut review)) =
        run.plan.as_ref().zip(stored_plan::masked_review(&context.store, run).await?)
    else {
        return Ok(Vec::new());
    };
    // Two masked secrets of one length look the same, so only the unmasked plan names every changed attribute.
    if let Some(json) = plan.plan_json.filter(|_| plan.masked_plan_json.is_some()) {
        let unmasked = stored_plan::read(&context.store, json, |json| Review::read(json)).await?.changes;
        review
            .changes
            .iter_mut()
            .zip(unmasked)
            .for_each(|(change, whole)| change.attributes = whole.attributes);
    }
    Ok(planned(review))
}

fn planned(review: Review) -> Vec<ResourceChange> {
    let changes = review.changes.into_iter().filter(|change| change.action != Action::Read);
    let entry = |change: review::Change| ResourceChange {
        address: match change.deposed {
            Some(key) => format!("{} (deposed {key})", change.address),
            None => change.address,
        },
        action: change.action.as_str().to_owned(),
        attributes: change.attributes,
        moved_from: change.previous_address,
    };
    changes.map(entry).collect()
}

/// Without an earlier state, it is unknown where the resources came from.
fn differences(before: Option<&Hashes>, after: &Hashes) -> Vec<ResourceChange> {
    let change = |address: &String| {
        let action = match (before.map(|before| before.get(address)), after.get(address)) {
            (None, _) => "first-stored",
            (Some(old), new) if old == new => return None,
            (Some(None), _) => "added",
            (_, None) => "removed",
            _ => "changed",
        };
        Some(ResourceChange {
            address: address.clone(),
            action: action.to_owned(),
            ..ResourceChange::default()
        })
    };
    let addresses = before.into_iter().flat_map(Hashes::keys).chain(after.keys());
    addresses.collect::<BTreeSet<_>>().into_iter().filter_map(change).collect()
}

async fn masked(changes: Vec<ResourceChange>, mask: Option<Arc<Mask>>) -> Vec<ResourceChange> {
    let Some(mask) = mask else { return changes };
    let masked = move |change: ResourceChange| ResourceChange {
        address: mask.masked_address(change.address),
        ..change
    };
    blocking(move || changes.into_iter().map(masked).collect()).await
}
