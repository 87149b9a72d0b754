//! Queues the runs of several workspaces in the order of their dependencies.

use std::collections::{BTreeMap, HashSet};

use futures::StreamExt as _;
use futures::future::BoxFuture;
use lifecycle::id::WorkspaceId;
use watcher_rules::Dependencies;

/// Runs that are queued concurrently share disk syncs.
pub(crate) const QUEUED_AT_ONCE: usize = 16;

/// The workspaces whose runs come before a run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum After {
    Upstream,
    /// For a destroy run.
    Downstream,
    /// For a plan-only run, which no other run waits for either.
    Nothing,
}

/// Records no run before those that it must wait for, so that a crash cannot let it start without them.
///
/// `queue` is told whether one of those could not be queued, and returns whether its own run is in the queue.
pub(crate) async fn queue_in_order<'a, T, E>(
    dependencies: &Dependencies,
    due: Vec<(WorkspaceId, After, T)>,
    queue: impl Fn(T, bool) -> BoxFuture<'a, Result<bool, E>>,
) -> Result<(), E> {
    let (mut levels, mut refused) = (BTreeMap::<_, Vec<_>>::new(), HashSet::new());
    for (id, after, run) in due {
        let depth = dependencies.depth(id);
        let level = if after == After::Downstream { usize::MAX - depth } else { depth };
        levels.entry(level).or_default().push((id, after, run));
    }
    for level in levels.into_values() {
        let (mut places, mut queued) = (Vec::new(), Vec::new());
        for (id, after, run) in level {
            let preceding = match after {
                After::Upstream if !refused.is_empty() => dependencies.ancestors(id),
                After::Downstream if !refused.is_empty() => dependencies.descendants(id),
                _ => Vec::new(),
            };
            places.push((id, after));
            queued.push(queue(run, preceding.iter().any(|id| refused.contains(id))));
        }
        let results: Vec<_> = futures::stream::iter(queued).buffered(QUEUED_AT_ONCE).collect().await;
        for ((id, after), is_queued) in places.into_iter().zip(results) {
            refused.extend((!is_queued? && after != After::Nothing).then_some(id));
        }
    }
    Ok(())
}
