//! The commit statuses that a repository should have.

use std::collections::{BTreeMap, HashMap, HashSet};

use lifecycle::id::{ChangeId, RunId, WorkspaceId};
use store::Tracked as _;
use vcs_types::Outcome;
use vcs_types::StatusState::{Canceled, Failure, Pending, Success};

use crate::outcome::refresh_label;
use crate::posted::{PUSH_SUFFIX, PostedStatus};
use crate::records::{Entry, Forecast, PullRequest, Pushed};

/// How many workspaces get a status of their own on one commit. As many more get one if they fail. The summary covers all.
const MAX_PER_COMMIT: usize = 50;

/// Statuses keyed by record name.
pub type Statuses = BTreeMap<String, PostedStatus>;

/// Builds the web UI URL of a workspace, or of one of its runs.
pub type Pages<'a> = dyn Fn(WorkspaceId, &str, Option<RunId>) -> String + Sync + 'a;

/// How a repository's statuses are named and linked.
#[derive(Clone, Copy)]
pub struct Naming<'a> {
    /// The context of a pull request's summary, with which all others begin.
    pub context: &'a str,
    /// The link of a summary that covers several workspaces: the page of their change, or else the list of workspaces.
    pub reviews: &'a (dyn Fn(Option<ChangeId>) -> String + Sync),
    /// The links of all others.
    pub pages: &'a Pages<'a>,
}

/// Computes the desired statuses.
pub fn wanted(
    naming: Naming<'_>,
    pull_requests: &[PullRequest],
    pushes: &[Pushed],
    posted: &Statuses,
) -> Statuses {
    let mut all = of_pull_requests(naming, pull_requests);
    all.extend(of_pushes(naming, pushes));
    within_limit(all, posted)
}

fn of_pull_requests(
    Naming { context, reviews, pages }: Naming<'_>,
    pull_requests: &[PullRequest],
) -> Statuses {
    let mut ranked: BTreeMap<String, (_, PostedStatus)> = BTreeMap::new();
    let mut queued = Vec::new();
    let open: HashSet<_> =
        pull_requests.iter().filter(|record| record.closed.is_none()).map(|record| &record.head).collect();
    // The statuses of a commit describe its open pull requests, if it has any.
    let is_shown =
        |record: &&PullRequest| record.closed.is_none() || !(record.dormant || open.contains(&record.head));
    for record in pull_requests.iter().filter(is_shown) {
        let status = |context: String, url: String, outcome: Outcome| PostedStatus {
            commit: record.head.clone(),
            reference: record.head_branch.clone(),
            context,
            url,
            pipeline: None,
            job_of: None,
            outcome: Some(outcome),
        };
        let own = record.plans.iter().filter(|_| !record.dormant).map(|(id, entry)| {
            status(
                format!("{context}/{}", entry.workspace),
                pages(*id, &entry.workspace, entry.progress.run()),
                record.obstacle().filter(|_| entry.is_affected()).unwrap_or_else(|| entry.outcome()),
            )
        });
        let mut statuses: Vec<PostedStatus> = own.collect();
        let url = if let [only] = statuses.as_slice() { only.url.clone() } else { reviews(record.review()) };
        let summary = status(context.to_owned(), url, record.summary());
        queued.extend(record.merge_queue.iter().map(|(branch, commit)| PostedStatus {
            commit: commit.clone(),
            reference: branch.clone(),
            ..summary.clone()
        }));
        statuses.push(summary);
        // Pull requests can share a head commit. One that affects no workspace must not turn another's status green,
        // and an untrusted copy of a branch must not block the original.
        let has_effect = record.plans.values().any(Entry::is_affected)
            || record.obstacle().is_some()
            || record.roots.has_notes();
        for status in statuses {
            let rank = (record.trusted && has_effect, status.state());
            if ranked.get(&status.name()).is_none_or(|(other, _)| *other < rank) {
                ranked.insert(status.name(), (rank, status));
            }
        }
    }
    let mut all: Statuses = ranked.into_iter().map(|(name, (_, status))| (name, status)).collect();
    // A branch that imitates a merge queue branch must not turn another pull request's status green.
    for status in
        queued.into_iter().filter(|status| pull_requests.iter().all(|record| record.head != status.commit))
    {
        all.entry(status.name()).or_insert(status);
    }
    all
}

impl PullRequest {
    /// The change of the plans for its head.
    pub fn change(&self) -> ChangeId {
        store::change_id(&["pull request", &self.link.url, &self.head])
    }

    /// That change, if it has a run to show.
    pub fn review(&self) -> Option<ChangeId> {
        self.plans.values().any(|entry| entry.progress.run().is_some()).then(|| self.change())
    }

    /// The outcome that decides whether it can be merged.
    fn summary(&self) -> Outcome {
        if let Some(first) = self.roots.errors.first() {
            let remedy = if self.dormant { "push a commit for details" } else { "see the comment" };
            return Outcome::new(Failure, format!("Not planned: {:.80}; {remedy}", first.directory));
        }
        let affected = Vec::from_iter(self.plans.values().filter(|entry| entry.is_affected()));
        let (count, starts) = (text::count(affected.len(), "workspace"), self.starts.len());
        let worst =
            affected.iter().map(|entry| (entry.outcome(), entry)).max_by_key(|(outcome, _)| outcome.state);
        let mut summary = self.obstacle().unwrap_or_else(|| match worst {
            None if starts > 0 => Outcome::new(
                Success,
                format!("Not planned: the merge starts runs in {}", text::count(starts, "workspace")),
            ),
            None => Outcome::new(Success, self.lack_of_effect()),
            // It has no comment that could name the command.
            Some((outcome, entry)) if self.dormant => Outcome::new(
                outcome.state,
                format!(
                    "Not planned yet: push a commit, or run `signalbox vcs plan {} {}`",
                    entry.workspace, self.link.number
                ),
            ),
            Some((Outcome { state: Success, .. }, _)) if starts > 0 => {
                Outcome::new(Success, format!("Planned {count}; the merge starts runs in {starts} more"))
            }
            Some((Outcome { state: Success, .. }, _)) => Outcome::new(Success, format!("Planned {count}")),
            Some((Outcome { state, description }, _)) => {
                Outcome::new(state, format!("{description} ({count} affected)"))
            }
        });
        if summary.state == Success {
            summary.description +=
                &refresh_label(affected.iter().map(|entry| entry.refresh()).min().unwrap_or_default());
        }
        let changing = affected.iter().filter(|entry| entry.has_changes());
        let forecast = changing.fold(Forecast::default(), |all, entry| Forecast {
            needs_approval: all.needs_approval || entry.forecast.needs_approval,
            is_frozen: all.is_frozen || entry.forecast.is_frozen,
            is_paused: all.is_paused || entry.forecast.is_paused,
        });
        if let Some(words) = forecast.words().filter(|_| summary.state == Success) {
            summary.description += &format!("; {words}");
        }
        if !self.roots.warnings.is_empty() {
            summary.description += &format!("; {}", text::count(self.roots.warnings.len(), "warning"));
        }
        summary
    }
}

/// For each commit and workspace, the push whose run the status shows. `pushes` are oldest first.
fn shown(pushes: &[Pushed]) -> BTreeMap<&str, BTreeMap<&str, &Pushed>> {
    let mut all: BTreeMap<&str, BTreeMap<&str, &Pushed>> = BTreeMap::new();
    for push in pushes {
        let earlier = all.entry(&push.tip.sha).or_default().entry(&push.name).or_insert(push);
        if push.replaces(&earlier.followed) {
            *earlier = push;
        }
    }
    all
}

fn of_pushes(Naming { context, reviews, pages }: Naming<'_>, pushes: &[Pushed]) -> Statuses {
    let mut all = Vec::new();
    for workspaces in shown(pushes).into_values() {
        // A repeat can belong to a later command.
        let by_push =
            workspaces.values().filter_map(|push| Some((push.is_repeat, push.at, push.followed.change?)));
        let change = by_push.min_by_key(|(is_repeat, at, _)| (*is_repeat, *at)).map(|(.., change)| change);
        let own = Vec::from_iter(workspaces.into_values().map(|push| PostedStatus {
            commit: push.tip.sha.clone(),
            context: format!("{context}/{}{PUSH_SUFFIX}", push.name),
            reference: push.tip.name.as_str().to_owned(),
            url: pages(push.workspace, &push.name, push.run()),
            pipeline: None,
            job_of: None,
            outcome: Some(push.followed.outcome.clone()),
        }));
        let (Some(first), Some(state)) = (own.first(), own.iter().filter_map(PostedStatus::state).max())
        else {
            continue;
        };
        let worst = Vec::from_iter(own.iter().filter(|status| status.state() == Some(state)));
        let count = text::count(worst.len(), "workspace");
        // A pending description stays the same, which saves forge requests.
        let (description, subject) = match state {
            Success => (format!("Succeeded in {count}"), &worst[..]),
            Pending => ("Not all runs have finished".to_owned(), &worst[..usize::from(own.len() == 1)]),
            Canceled => (format!("Discarded or canceled in {count}"), &worst[..]),
            Failure => (format!("Failed in {count}"), &worst[..]),
        };
        all.push(PostedStatus {
            context: format!("{context}{PUSH_SUFFIX}"),
            url: if let [only] = subject { only.url.clone() } else { reviews(change) },
            outcome: Some(Outcome::new(state, description)),
            ..first.clone()
        });
        all.extend(own);
    }
    all.into_iter().map(|status| (status.name(), status)).collect()
}

/// The workspaces whose newest push has not succeeded, each with that commit. A retry can still change its summary, so these
/// records must stay.
pub fn unresolved(pushes: &[Pushed]) -> HashSet<(WorkspaceId, &str)> {
    let newest: HashMap<_, _> = pushes.iter().map(|push| (push.workspace, push.tip.sha.as_str())).collect();
    let all = shown(pushes).into_values().flat_map(BTreeMap::into_values);
    all.filter(|push| push.followed.outcome.state != Success)
        .map(|push| (push.workspace, push.tip.sha.as_str()))
        .filter(|(id, commit)| newest.get(id) == Some(commit))
        .collect()
}

/// Leaves out the statuses of single workspaces beyond the limit. One that has been posted is always kept up to date.
fn within_limit(wanted: Statuses, posted: &Statuses) -> Statuses {
    let posted: HashSet<_> =
        posted.values().map(|status| (status.commit.clone(), status.context.clone())).collect();
    let limit = |status: &PostedStatus| match status.state() {
        _ if status.is_summary() || posted.contains(&(status.commit.clone(), status.context.clone())) => {
            usize::MAX
        }
        Some(Failure) => 2 * MAX_PER_COMMIT,
        _ => MAX_PER_COMMIT,
    };
    let mut all = Vec::from_iter(wanted.into_iter().map(|(name, status)| (limit(&status), name, status)));
    all.sort_by_key(|(limit, ..)| std::cmp::Reverse(*limit));
    let mut counts: HashMap<String, usize> = HashMap::new();
    all.retain(|(limit, _, status)| {
        let count = counts.entry(status.name_of_summary()).or_default();
        *count += usize::from(!status.is_summary());
        *count <= *limit
    });
    all.into_iter().map(|(_, name, status)| (name, status)).collect()
}

#[cfg(test)]
mod tests {
    use vcs_types::{GitName, StatusState, Tip};

    use super::*;
    use crate::records::{Followed, Hold, Progress};

    fn push(number: usize, commit: &str, state: StatusState) -> Pushed {
        Pushed {
            workspace: WorkspaceId::generate(),
            name: format!("w{number:03}"),
            tip: Tip { name: GitName::Branch("main".to_owned()), sha: commit.to_owned() },
            previous: None,
            at: jiff::Timestamp::UNIX_EPOCH,
            followed: Followed { outcome: Outcome::new(state, ""), ..Followed::queued(RunId::generate()) },
            is_repeat: false,
            is_triggered: false,
        }
    }

    fn statuses(pushes: &[Pushed], posted: &Statuses) -> Statuses {
        wanted(
            Naming {
                context: "s",
                reviews: &|change| change.map(|id| id.to_string()).unwrap_or_default(),
                pages: &|_, _, _| String::new(),
            },
            &[],
            pushes,
            posted,
        )
    }

    #[test]
    fn failure_beyond_the_limit_is_reported_and_cleared() {
        let mut pushes = Vec::from_iter((0..60).map(|number| push(number, "c", Pending)));
        let queued = statuses(&pushes, &Statuses::new());
        assert_eq!(queued.len(), MAX_PER_COMMIT + 1);
        pushes.iter_mut().for_each(|push| push.followed.outcome.state = Success);
        pushes[59].followed.outcome.state = Failure;
        let failed = statuses(&pushes, &queued);
        pushes.push(Pushed { is_repeat: true, ..push(59, "c", Success) });
        let retried = statuses(&pushes, &failed);
        for (all, state) in [(failed, Failure), (retried, Success)] {
            assert_eq!(all.len(), MAX_PER_COMMIT + 2);
            assert_eq!(["c s (apply)", "c s/w059 (apply)"].map(|name| all[name].state()), [Some(state); 2]);
        }
    }

    #[test]
    fn summary_of_several_runs_links_to_their_change() {
        let change = ChangeId::generate();
        let mut pushes = [push(0, "c", Pending), push(1, "c", Pending)];
        pushes.iter_mut().for_each(|push| push.followed.change = Some(change));
        assert_eq!(statuses(&pushes, &Statuses::new())["c s (apply)"].url, change.to_string());
    }

    #[test]
    fn only_an_apply_clears_a_failed_hook() {
        let after_repeat = |is_applied| {
            let mut pushes = [push(0, "c", Failure), Pushed { is_repeat: true, ..push(0, "c", Success) }];
            (pushes[0].followed.is_applied, pushes[1].followed.is_applied) = (true, is_applied);
            statuses(&pushes, &Statuses::new())["c s (apply)"].state()
        };

        assert_eq!([false, true].map(after_repeat), [Some(Failure), Some(Success)]);
    }

    #[test]
    fn closed_pull_request_leaves_no_status_on_an_open_one() {
        let record = |closed: serde_json::Value| -> PullRequest {
            let link = serde_json::json!({ "number": 1, "title": "", "author": "", "url": "" });
            let json = serde_json::json!({
                "link": link, "head": "c", "head_branch": "topic", "base": "main", "draft": false, "trusted": true,
                "dormant": false, "closed": closed, "plans": {}, "applies": {}, "outdated": [],
            });
            serde_json::from_value(json).unwrap()
        };
        let mut closed =
            record(serde_json::json!({ "at": "2020-01-01T00:00:00Z", "head_was_planned": false }));
        closed.plans.insert(WorkspaceId::generate(), Entry::new("w", Progress::Held(Hold::Refused)));
        let naming = Naming {
            context: "s",
            reviews: &|change| change.map(|id| id.to_string()).unwrap_or_default(),
            pages: &|_, _, _| String::new(),
        };
        let names = |all: &[PullRequest]| Vec::from_iter(of_pull_requests(naming, all).into_keys());
        assert_eq!(names(std::slice::from_ref(&closed)), ["c s", "c s/w"]);
        assert_eq!(names(&[closed, record(serde_json::Value::Null)]), ["c s"]);
    }

    #[test]
    fn only_the_newest_push_of_a_workspace_is_unresolved() {
        let (fixed, failed) = (push(1, "c", Failure), push(2, "c", Failure));
        let fix = Pushed { workspace: fixed.workspace, ..push(1, "d", Success) };
        let id = failed.workspace;
        assert_eq!(unresolved(&[fixed, failed, push(3, "c", Success), fix]), [(id, "c")].into());
    }
}
