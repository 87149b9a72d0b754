//! Records when the forge had each plan of a pull request, so that a later review can be bound to it.

use std::collections::{BTreeMap, HashMap, HashSet};

use store::Tracked as _;
use vcs_types::StatusState;
use watcher_rules::reviews::Sightings;
use watcher_rules::{PostedStatus, PullRequest};

use crate::pull_requests::PullRequests;
use crate::stamps::Stamps;

/// A plan is posted once the comment is up to date, or its status if the workspace has no comment. `current` has the pull
/// requests with such a comment.
pub(crate) async fn note(
    of: &PullRequests<'_>,
    records: &[PullRequest],
    statuses: &BTreeMap<String, PostedStatus>,
    current: &HashSet<u64>,
) -> Result<(), store::Error> {
    let takes_reviews = of.context.config().approvals.values().any(|rule| rule.forge_reviews);
    let Some(now) = of.forge.time().filter(|_| takes_reviews) else { return Ok(()) };
    let store = of.context.store();
    let key = &of.repository.key;
    let pages = of.pages();
    let results =
        statuses.values().filter(|one| one.state().is_some_and(|state| state != StatusState::Pending));
    let results: HashSet<_> = results.map(|one| (&one.commit, one.url.clone())).collect();
    let known = store.tracked::<Sightings>(key).await?;
    let mut known: HashMap<_, _> = known.into_iter().map(|one| (one.number, one)).collect();
    let mut writes = Vec::new();
    let mut stamps = Stamps::default();
    for record in records {
        let old = known.remove(&record.link.number);
        if record.closed.is_some() {
            continue;
        }
        let has_comment = record.obstacle().is_none() && current.contains(&record.link.number);
        let is_posted = |id, run| match of.repository.planning_workspace(id) {
            Some((_, config)) if config.comment.is_on() => has_comment,
            _ => record.plans.get(&id).is_some_and(|entry| {
                results.contains(&(&record.head, pages.of(id, &entry.workspace, Some(run))))
            }),
        };
        let mut new = Sightings::of(record, old.as_ref(), is_posted, now);
        for (id, run) in new.without_inputs() {
            let stamp =
                record.plans.get(&id).filter(|entry| !entry.has_old_settings).and_then(|entry| entry.stamp);
            let is_current = stamp.is_some() && stamps.of(of, id).await? == stamp;
            new.inputs.insert(run, of.context.inputs_of_new_run(id).await?.filter(|_| is_current));
        }
        writes.extend((old.as_ref() != Some(&new)).then(|| new.saved(key)));
    }
    writes.extend(known.values().map(|gone| gone.removed(key)));
    store.track(writes).await
}
