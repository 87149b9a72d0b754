//! Records when the forge had each plan of a pull request, so that a later review can be bound to it.

use std::collections::{BTreeMap, HashMap, HashSet};

use lifecycle::id::RunId;
use store::{Digest, Tracked as _};
use vcs_types::StatusState;
use watcher_rules::reviews::Sightings;
use watcher_rules::{PostedComment, PostedStatus, PullRequest};

use crate::pull_requests::PullRequests;
use crate::stamps::Stamps;

/// A plan is posted once the comment is up to date, or its status if the workspace has no comment. `digest` identifies the
/// comment that a record should have.
pub(crate) async fn note(
    of: &PullRequests<'_>,
    records: &[PullRequest],
    statuses: &BTreeMap<String, PostedStatus>,
    digest: impl Fn(&PullRequest) -> Digest,
) -> Result<(), store::Error> {
    let takes_reviews = of.context.config().approvals.values().any(|rule| rule.forge_reviews);
    let Some(now) = of.forge.time().filter(|_| takes_reviews) else { return Ok(()) };
    let store = of.context.store();
    let key = &of.repository.key;
    let comments = store.tracked::<PostedComment>(key).await?;
    let comments: HashMap<_, _> = comments.iter().filter_map(|one| Some((one.number, one.digest?))).collect();
    let results =
        statuses.values().filter(|one| one.state().is_some_and(|state| state != StatusState::Pending));
    let results: HashSet<(&str, RunId)> = results
        .filter_map(|one| Some((one.commit.as_str(), one.url.rsplit('/').next()?.parse().ok()?)))
        .collect();
    let known = store.tracked::<Sightings>(key).await?;
    let mut known: HashMap<_, _> = known.into_iter().map(|one| (one.number, one)).collect();
    let mut writes = Vec::new();
    let mut stamps = Stamps::default();
    for record in records {
        let old = known.remove(&record.link.number);
        if record.closed.is_some() {
            continue;
        }
        let has_comment =
            record.obstacle().is_none() && comments.get(&record.link.number) == Some(&digest(record));
        let is_posted = |id, run| match of.repository.planning_workspace(id) {
            Some((_, config)) if config.comment.is_on() => has_comment,
            _ => results.contains(&(record.head.as_str(), run)),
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
