//! The text of a pull request's comment.

use std::collections::{BTreeMap, HashMap};

use lifecycle::State;
use lifecycle::id::{RunId, WorkspaceId};
use policy::PolicyReport;
use store::Run;
use watcher_rules::comment::{Comment, Details, Line, Row};
use watcher_rules::{Entry, Offer, PullRequest};

use crate::pull_requests::PullRequests;
use engine::repositories::Repository;
use engine::{WatcherPort, stored_plan};

/// The maximum number of failures per workspace.
const MAX_LINES: usize = 100;
/// The maximum number of steps per workspace, before repeated edits are folded.
const MAX_STEPS: usize = 500;
/// How many plans are read for one comment.
const MAX_PLANS: usize = 100;
const MAX_CACHED: usize = 300;

/// Renders comments, and remembers the plans that it has read.
#[derive(Default)]
pub(crate) struct Comments {
    /// For each run and extent: its state, and its details in that state.
    details: HashMap<(RunId, Extent), (State, Details)>,
}

/// How much a comment shows of a plan that was compared with a review.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Extent {
    Differences,
    /// Someone must decide on the plan, and the pull request's own plan does not tell them what it does.
    Whole,
}

impl Extent {
    fn of(entry: &Entry, number: u64) -> Self {
        if entry.decision().is_some() && !entry.waits_as_reviewed_in(number) {
            Self::Whole
        } else {
            Self::Differences
        }
    }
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

/// Whether a pull request without a comment needs one for its notes about root modules.
pub(crate) fn shows_notes(repository: &Repository, record: &PullRequest) -> bool {
    record.roots.has_notes() && repository.pull_request_settings().any(|config| config.comment.is_on())
}

/// `None` if the workspace does not plan the repository's pull requests.
fn allows_comment(repository: &Repository, id: WorkspaceId) -> Option<bool> {
    repository.planning_workspace(id).map(|(_, config)| config.comment.is_on())
}

impl Comments {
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
        // Only a workspace that has chosen comments has its addresses published.
        let detailed = entries().filter(|(id, _)| allows_comment(repository, **id).is_some());
        let detailed = detailed
            .filter_map(|(_, entry)| Some((runs.get(&entry.progress.run()?)?, Extent::of(entry, number))));
        self.read_details(of.context, detailed.collect()).await?;
        let rows = |entries: Entries<'a>| {
            let rows = entries.into_iter().map(|(id, entry)| {
                let run = entry.progress.run();
                let details = run.and_then(|run| self.details.get(&(run, Extent::of(entry, number))));
                Row {
                    entry,
                    url: run.map(|run| pages.of(*id, &entry.workspace, Some(run))),
                    outcome: entry.outcome(),
                    details: details.map(|(_, details)| details),
                    change: run.and_then(|run| runs.get(&run)?.options.change),
                    takes_commands: repository.takes_commands_for(*id),
                }
            });
            rows.collect()
        };
        let obstacle = watcher_rules::comment::obstacle(record)
            .or_else(|| plans.is_empty().then(|| record.lack_of_effect().to_owned()));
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

    /// Reads the plans that need a decision, and then the most destructive ones.
    async fn read_details(
        &mut self,
        context: &WatcherPort,
        mut runs: Vec<(&Run, Extent)>,
    ) -> Result<(), store::Error> {
        if self.details.len() > MAX_CACHED {
            self.details.clear();
        }
        runs.retain(|(run, _)| run.plan.is_some() || run.error.is_some());
        runs.sort_by_key(|(run, extent)| {
            let impact = run.plan.as_ref().map(|plan| (plan.destructions, plan.forgets, plan.has_changes));
            (*extent != Extent::Whole, std::cmp::Reverse(impact), run.seq)
        });
        for (run, extent) in runs.into_iter().take(MAX_PLANS) {
            if self.details.get(&(run.id, extent)).is_none_or(|(state, ..)| *state != run.state) {
                let mut details = details(context, run, extent).await?;
                details.lines.splice(..0, failures(context, run).await?);
                context.mask_for_forge(run, details.addresses_mut().collect()).await?;
                for address in details.addresses_mut() {
                    // A mask's length would tell secrets apart.
                    while address.contains("*****") {
                        *address = address.replace("*****", "****");
                    }
                }
                self.details.insert((run.id, extent), (run.state, details));
            }
        }
        Ok(())
    }
}

/// Where the run failed, and the names of its failed policies. Messages are left out, because they can quote values.
async fn failures(context: &WatcherPort, run: &Run) -> Result<Vec<Line>, store::Error> {
    let line = |action, address| Line::new('!', action, address);
    let location = run.error.as_deref().and_then(watcher_rules::failure::location);
    let mut lines: Vec<Line> = location.map(|location| line("error", location)).into_iter().collect();
    let Some(check) = &run.policy else { return Ok(lines) };
    let report: PolicyReport =
        match stored_plan::read(context.store(), check.report, |json| serde_json::from_reader(json)).await {
            Ok(report) => report,
            Err(error) if error.is_transient() => return Err(error),
            Err(_) => return Ok(lines),
        };
    let has_passed_check =
        run.state == State::PolicyChecked || run.state.is_apply_queued() || run.has_launched_apply();
    for set in report.sets {
        lines.extend(set.error.map(|_| line("policy", format!("{} could not be loaded", set.name))));
        let failed = set.policies.iter().filter(|policy| !policy.verdict.is_passed());
        lines.extend(failed.map(|policy| {
            let overridden = if has_passed_check && policy.level == policy::EnforcementLevel::SoftMandatory {
                ", overridden"
            } else {
                ""
            };
            line("policy", format!("{}/{} failed ({}{overridden})", set.name, policy.name, policy.level))
        }));
    }
    lines.truncate(MAX_LINES);
    Ok(lines)
}

/// The planned actions of a run, or how a run after the merge differs from the reviewed ones, or both.
async fn details(context: &WatcherPort, run: &Run, extent: Extent) -> Result<Details, store::Error> {
    let mut details = Details::default();
    let Some(summary) = &run.plan else { return Ok(details) };
    if let Some(reviewed) = summary.reviewed.as_deref() {
        let line =
            |one: &review::Difference| Line::new('!', "differs", format!("{}: {}", one.address, one.detail));
        details.lines.extend(reviewed.differences.iter().map(line));
        details.more = reviewed.difference_count.saturating_sub(reviewed.differences.len());
        if extent == Extent::Differences {
            return Ok(details);
        }
    }
    match stored_plan::masked_diff(context.store(), run).await {
        Ok(mut plan) => {
            details.more += plan.remove_values(MAX_STEPS);
            details.plan = plan;
        }
        Err(error) if error.is_transient() => return Err(error),
        Err(_) => details.lines.push(Line::new(
            '!',
            "review",
            "cannot be built; open the run to read the plan's log".to_owned(),
        )),
    }
    Ok(details)
}
