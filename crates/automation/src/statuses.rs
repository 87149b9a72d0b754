//! The commit statuses that a repository should have.

use std::collections::BTreeMap;

use lifecycle::id::{RunId, WorkspaceId};
use store::Tracked as _;
use vcs::{Outcome, StatusState};

use crate::posted::PostedStatus;
use crate::records::{Entry, PullRequest, Pushed};

/// How many workspaces get a status of their own on one commit. The summary covers all.
const MAX_PER_COMMIT: usize = 50;

/// Builds the web UI URL of a workspace, or of one of its runs.
pub type Pages<'a> = dyn Fn(WorkspaceId, &str, Option<RunId>) -> String + Sync + 'a;

/// Computes the desired statuses, keyed by record name. `context` names the summary status, which links to `home` if it
/// covers several workspaces.
pub fn wanted(
    context: &str,
    home: &str,
    pages: &Pages<'_>,
    pull_requests: &[PullRequest],
    pushes: &[Pushed],
) -> BTreeMap<String, PostedStatus> {
    let mut ranked: BTreeMap<String, (_, PostedStatus)> = BTreeMap::new();
    let mut queued = Vec::new();
    for record in pull_requests.iter().filter(|record| !record.dormant) {
        let status = |context: String, url: String, outcome: Outcome| PostedStatus {
            commit: record.head.clone(),
            reference: record.head_branch.clone(),
            context,
            url,
            pipeline: None,
            outcome: Some(outcome),
        };
        let own = record.plans.iter().map(|(id, entry)| {
            status(
                format!("{context}/{}", entry.workspace),
                pages(*id, &entry.workspace, entry.progress.run()),
                record.obstacle().filter(|_| entry.is_affected()).unwrap_or_else(|| entry.outcome()),
            )
        });
        let mut statuses: Vec<PostedStatus> = own.collect();
        let outcomes: Vec<_> =
            record.plans.values().filter(|entry| entry.is_affected()).map(Entry::outcome).collect();
        let mut summary =
            record.obstacle().unwrap_or_else(|| Outcome::summary(&outcomes.iter().collect::<Vec<_>>()));
        if summary.state == StatusState::Success && !outcomes.is_empty() && !record.starts.is_empty() {
            summary.description += &format!("; the merge starts runs in {} more", record.starts.len());
        }
        match (&record.roots.errors[..], record.roots.warnings.len()) {
            ([], 0) => {}
            ([], count) => summary.description += &format!("; {}", text::count(count, "warning")),
            ([first, ..], _) => {
                summary = Outcome::new(
                    StatusState::Failure,
                    format!("Not planned: {:.80}; see the comment", first.directory),
                )
            }
        }
        let url = if let [only] = statuses.as_slice() { only.url.clone() } else { home.to_owned() };
        statuses.sort_by(|one, other| one.context.cmp(&other.context));
        statuses.truncate(MAX_PER_COMMIT);
        let summary = status(context.to_owned(), url, summary);
        queued.extend(record.merge_queue.iter().map(|(branch, commit)| PostedStatus {
            commit: commit.clone(),
            reference: branch.clone(),
            ..summary.clone()
        }));
        statuses.push(summary);
        // Pull requests can share a head commit. One that affects no workspace must not turn another's status green,
        // and an untrusted copy of a branch must not block the original.
        let is_open = record.closed.is_none();
        for status in statuses {
            let state = status.outcome.as_ref().map_or(StatusState::Pending, |outcome| outcome.state);
            let rank = (
                is_open,
                record.trusted
                    && (!outcomes.is_empty() || record.obstacle().is_some() || record.roots.has_notes()),
                state,
            );
            if ranked.get(&status.name()).is_none_or(|(other, _)| *other < rank) {
                ranked.insert(status.name(), (rank, status));
            }
        }
    }
    let mut all: BTreeMap<_, _> = ranked.into_iter().map(|(name, (_, status))| (name, status)).collect();
    // A branch that imitates a merge queue branch must not turn another pull request's status green.
    for status in
        queued.into_iter().filter(|status| pull_requests.iter().all(|record| record.head != status.commit))
    {
        all.entry(status.name()).or_insert(status);
    }
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for push in pushes {
        let status = PostedStatus {
            commit: push.tip.sha.clone(),
            context: format!("{context}/{} (apply)", push.name),
            reference: push.tip.name.as_str().to_owned(),
            url: pages(push.workspace, &push.name, Some(push.followed.run)),
            pipeline: None,
            outcome: Some(push.followed.outcome.clone()),
        };
        let count = counts.entry(&push.tip.sha).or_default();
        let earlier = all.get(&status.name()).and_then(|status| status.outcome.as_ref());
        *count += usize::from(earlier.is_none());
        if earlier.map_or(*count <= MAX_PER_COMMIT, |earlier| push.replaces(earlier)) {
            all.insert(status.name(), status);
        }
    }
    all
}
