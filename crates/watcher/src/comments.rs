//! The text of a pull request's comment.

use std::collections::{BTreeMap, HashMap, HashSet};

use config::Commenting;
use engine::repositories::Repository;
use lifecycle::State;
use lifecycle::id::{RunId, WorkspaceId};
use store::Run;
use watcher_rules::comment::{Comment, Details, Row};
use watcher_rules::{Entry, Offer, PullRequest};

use crate::comment_details::{self, Extent};
use crate::pull_requests::PullRequests;

/// How many plans are read for one comment.
const MAX_PLANS: usize = 500;
/// Beyond this many, only the details of the last comment are kept.
const MAX_CACHED: usize = 300;

/// A run, how much of it is shown, and whether with values.
type Key = (RunId, Extent, bool);

/// Renders comments, and remembers the plans that it has read.
#[derive(Default)]
pub(crate) struct Comments {
    /// The state of each run, and its details in that state.
    details: HashMap<Key, (State, Details)>,
    /// The listing after which the forge was last asked, and whether it called the repository private.
    visibility: Option<(Option<u64>, bool)>,
}

type Entries<'a> = Vec<(&'a WorkspaceId, &'a Entry)>;

/// The plans and the runs after the merge that the comment lists. A workspace that plans no pull requests appears only beside
/// one that does.
pub(crate) fn shown<'a>(repository: &Repository, record: &'a PullRequest) -> (Entries<'a>, Entries<'a>) {
    let select = |entries: &'a BTreeMap<WorkspaceId, Entry>, others| -> Entries<'a> {
        entries
            .iter()
            .filter(|(id, entry)| entry.is_affected() && allows_comment(repository, **id).unwrap_or(others))
            .collect()
    };
    let plans = select(&record.plans, false);
    let applies = select(&record.applies, !plans.is_empty());
    (plans, applies)
}

/// Whether a pull request without a comment needs one, for its runs or its notes about root modules.
pub(crate) fn needs_comment(repository: &Repository, record: &PullRequest) -> bool {
    let shows_notes = || {
        record.roots.has_notes() && repository.pull_request_settings().any(|config| config.comment.is_on())
    };
    !record.dormant && (shown(repository, record) != (Vec::new(), Vec::new()) || shows_notes())
}

/// `None` if the workspace does not plan the repository's pull requests.
fn allows_comment(repository: &Repository, id: WorkspaceId) -> Option<bool> {
    repository.planning_workspace(id).map(|(_, config)| config.comment.is_on())
}

/// Why a comment lists no plan.
fn absence(record: &PullRequest) -> &'static str {
    if record.plans.values().any(Entry::is_affected) {
        "The affected workspaces are not shown here; see the statuses"
    } else {
        record.lack_of_effect()
    }
}

fn wants_values(repository: &Repository, id: WorkspaceId) -> bool {
    repository.planning_workspace(id).is_some_and(|(_, config)| config.comment == Commenting::Values)
}

impl Comments {
    /// Asks once for each listing whether the repository is private, if a workspace has chosen values.
    pub(crate) async fn read_visibility(
        &mut self,
        of: &PullRequests<'_>,
        listing: Option<u64>,
    ) -> Result<(), engine::repositories::Error> {
        if !of.repository.pull_request_settings().any(|config| config.comment == Commenting::Values) {
            self.visibility = None;
        } else if self.visibility.is_none_or(|(asked, _)| asked != listing) {
            of.link.check_reach().await?;
            let is_private = match of.forge.is_private().await {
                // A guess would rewrite every comment twice, so none is written until the forge answers.
                Err(error) if !error.is_permanent() => return Err(error.into()),
                answer => answer.unwrap_or(false),
            };
            self.visibility = Some((listing, is_private));
        }
        Ok(())
    }

    fn is_private(&self) -> bool {
        self.visibility.is_some_and(|(_, is_private)| is_private)
    }

    /// The workspaces of a comment that have chosen values, if any, and whether they get them.
    pub(crate) fn choices_of_values(
        &self,
        repository: &Repository,
        record: &PullRequest,
    ) -> Option<(Vec<WorkspaceId>, bool)> {
        let ids = record.plans.keys().chain(record.applies.keys()).copied();
        let ids = Vec::from_iter(ids.filter(|id| wants_values(repository, *id)));
        (!ids.is_empty()).then(|| (ids, self.is_private()))
    }

    /// Returns the text, and the plans that it offers to confirm.
    pub(crate) async fn render<'a>(
        &mut self,
        of: &PullRequests<'_>,
        record: &'a PullRequest,
        lacks_statuses: bool,
    ) -> Result<(String, Offer), store::Error> {
        let (repository, pages, number) = (of.repository, of.pages(), record.link.number);
        let (plans, applies) = shown(repository, record);
        let entries = || plans.iter().chain(&applies);
        let runs = of
            .context
            .store()
            .runs_with(&Vec::from_iter(entries().filter_map(|(_, entry)| entry.progress.run())))
            .await?;
        let is_private = self.is_private();
        let has_values = |id: WorkspaceId| is_private && wants_values(repository, id);
        // Only a workspace that has chosen comments has its addresses published.
        let detailed = |id: WorkspaceId, entry: &Entry| {
            let run = runs.get(&entry.progress.run()?).filter(|run| comment_details::exist(run))?;
            allows_comment(repository, id)?;
            Some((run, (run.id, Extent::of(entry, number), has_values(id))))
        };
        self.read_details(of, entries().filter_map(|(id, entry)| detailed(**id, entry)).collect()).await?;
        let withholds_values = !is_private && entries().any(|(id, _)| wants_values(repository, **id));
        let rows = |entries: Entries<'a>| {
            let rows = entries.into_iter().map(|(id, entry)| {
                let run = entry.progress.run().and_then(|run| runs.get(&run));
                let details = detailed(*id, entry).map(|(run, key)| self.current(run, key));
                let takes_commands = repository.takes_commands_for(*id);
                Row {
                    entry,
                    url: entry.progress.run().map(|run| pages.of(*id, &entry.workspace, Some(run))),
                    outcome: entry.outcome(),
                    details: details.flatten(),
                    is_unread: matches!(details, Some(None)),
                    counts: run.and_then(|run| Some(run.plan_facts()?.counts)),
                    names_people: takes_commands || has_values(*id),
                    takes_commands,
                }
            });
            rows.collect()
        };
        // The run of a later commit belongs to another change.
        let own = applies.iter().filter(|(_, entry)| entry.commit.is_none());
        let first = own.filter_map(|(_, entry)| runs.get(&entry.progress.run()?)).min_by_key(|run| run.seq);
        let rollout = first.and_then(|run| run.options.change).map(|change| pages.review(Some(change)));
        let obstacle = watcher_rules::comment::obstacle(record)
            .or_else(|| plans.is_empty().then(|| absence(record).to_owned()));
        let PullRequest { head, base, starts, .. } = record;
        let starts = starts.iter().filter(|(id, _)| allows_comment(repository, **id) != Some(false));
        let mut starts: Vec<_> =
            starts.map(|(_, start)| (start.workspace.as_str(), start.is_triggered)).collect();
        starts.sort_unstable();
        Ok(Comment {
            head,
            base,
            obstacle: obstacle.as_deref(),
            lacks_statuses,
            withholds_values,
            review: record.review().map(|change| pages.review(Some(change))),
            rollout,
            number,
            is_open: record.closed.is_none(),
            plans: if obstacle.is_some() { Vec::new() } else { rows(plans) },
            starts,
            notes: record
                .roots
                .errors
                .iter()
                .chain(&record.roots.warnings)
                .map(|note| (&*note.directory, &*note.text))
                .collect(),
            applies: rows(applies),
        }
        .render())
    }

    fn current(&self, run: &Run, key: Key) -> Option<&Details> {
        self.details.get(&key).filter(|(state, _)| *state == run.state).map(|(_, details)| details)
    }

    /// Reads the plans that need a decision, and then the most destructive ones.
    async fn read_details(
        &mut self,
        of: &PullRequests<'_>,
        mut runs: Vec<(&Run, Key)>,
    ) -> Result<(), store::Error> {
        runs.sort_by_key(|(run, (_, extent, _))| {
            let impact = run
                .plan_facts()
                .map(|facts| (facts.counts.destructions, facts.counts.forgets, facts.has_changes));
            (*extent != Extent::Whole, std::cmp::Reverse(impact), run.seq)
        });
        runs.truncate(MAX_PLANS);
        if self.details.len() > MAX_CACHED {
            let wanted = HashSet::<Key>::from_iter(runs.iter().map(|(_, key)| *key));
            self.details.retain(|key, _| wanted.contains(key));
        }
        for (run, key @ (_, extent, has_values)) in runs {
            if self.current(run, key).is_none() {
                let details = comment_details::read(of, run, extent, has_values).await?;
                self.details.insert(key, (run.state, details));
            }
        }
        Ok(())
    }
}
