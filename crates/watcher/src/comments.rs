//! The text of a pull request's comment.

use std::collections::{BTreeMap, HashMap};

use lifecycle::State;
use lifecycle::id::{RunId, WorkspaceId};
use policy::PolicyReport;
use store::Run;
use watcher_rules::comment::{Comment, Details, Line, Row};
use watcher_rules::statuses::Pages;
use watcher_rules::{Entry, Provisional, PullRequest};

use engine::WatcherPort;
use engine::repositories::Repository;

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
    /// For each run: its state, and its details in that state.
    details: HashMap<RunId, (State, Details)>,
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
    let of_blocks =
        repository.blocks.iter().filter_map(|block| block.template.vcs.as_ref()?.pull_requests.as_ref());
    record.roots.has_notes()
        && repository
            .planning_workspaces()
            .map(|(_, config)| config)
            .chain(of_blocks)
            .any(|config| config.comment)
}

/// `None` if the workspace does not plan the repository's pull requests.
fn allows_comment(repository: &Repository, id: WorkspaceId) -> Option<bool> {
    repository.reporting_settings(id).map(|config| config.comment)
}

impl Comments {
    pub(crate) async fn render<'a>(
        &mut self,
        context: &WatcherPort,
        repository: &Repository,
        record: &'a PullRequest,
        lacks_statuses: bool,
        pages: &Pages<'_>,
    ) -> Result<String, store::Error> {
        if self.details.len() > MAX_CACHED {
            self.details.clear();
        }
        let (plans, applies) = shown(repository, record);
        // Only a workspace that has chosen comments has its addresses published.
        let detailed =
            plans.iter().chain(&applies).filter(|(id, _)| allows_comment(repository, **id).is_some());
        let ids: Vec<RunId> = detailed.filter_map(|(_, entry)| entry.progress.run()).collect();
        let mut runs: Vec<Run> = context
            .store()
            .runs_with(&ids)
            .await?
            .into_values()
            .filter(|run| run.plan.is_some() || run.error.is_some())
            .collect();
        runs.sort_by_key(|run| {
            (
                std::cmp::Reverse(
                    run.plan.as_ref().map(|plan| (plan.destructions, plan.forgets, plan.has_changes)),
                ),
                run.seq,
            )
        });
        for run in runs.iter().take(MAX_PLANS) {
            if self.details.get(&run.id).is_none_or(|(state, ..)| *state != run.state) {
                let mut details = details(context, run).await?;
                details.lines.splice(..0, failures(context, run).await?);
                context.mask_for_forge(run, details.addresses_mut().collect()).await?;
                for address in details.addresses_mut() {
                    // A mask's length would tell secrets apart.
                    while address.contains("*****") {
                        *address = address.replace("*****", "****");
                    }
                }
                self.details.insert(run.id, (run.state, details));
            }
        }
        let rows = |entries: Entries<'a>, is_merged: bool| {
            let rows = entries.into_iter().map(|(id, entry)| {
                let run = entry.progress.run();
                let details = run.and_then(|run| self.details.get(&run)).map(|(_, details)| details);
                let url = run.map(|run| pages(*id, &entry.workspace, Some(run)));
                let outcome = if is_merged { entry.outcome_after_merge() } else { entry.outcome() };
                Row {
                    workspace: &entry.workspace,
                    url,
                    outcome,
                    has_unapplied_base: entry.has_unapplied_base,
                    details,
                    command: entry.progress.command(),
                    waivable: run
                        .filter(|_| {
                            record.closed.is_none() && entry.provisional == Some(Provisional::Unrelated)
                        })
                        .map(|run| run.to_string()),
                }
            });
            rows.collect()
        };
        let obstacle = watcher_rules::comment::obstacle(record)
            .or_else(|| plans.is_empty().then(|| record.lack_of_effect().to_owned()));
        let PullRequest { head, base, link, starts, .. } = record;
        let starts = starts.iter().filter(|(id, _)| allows_comment(repository, **id) != Some(false));
        let mut starts: Vec<_> =
            starts.map(|(_, start)| (start.workspace.as_str(), start.is_triggered)).collect();
        starts.sort_unstable();
        Ok(Comment {
            head,
            base,
            obstacle: obstacle.as_deref(),
            lacks_statuses,
            number: link.number,
            plans: if obstacle.is_some() { Vec::new() } else { rows(plans, false) },
            starts,
            notes: record
                .roots
                .errors
                .iter()
                .chain(&record.roots.warnings)
                .map(|note| (&*note.directory, &*note.text))
                .collect(),
            applies: rows(applies, true),
        }
        .render())
    }
}

/// Where the run failed, and the names of its failed policies. Messages are left out, because they can quote values.
async fn failures(context: &WatcherPort, run: &Run) -> Result<Vec<Line>, store::Error> {
    let line = |action, address| Line::new('!', action, address);
    let location = run.error.as_deref().and_then(watcher_rules::failure::location);
    let mut lines: Vec<Line> = location.map(|location| line("error", location)).into_iter().collect();
    let Some(check) = &run.policy else { return Ok(lines) };
    let report: PolicyReport =
        match context.read_plan(check.report, |json| serde_json::from_reader(json)).await {
            Ok(report) => report,
            Err(error) if error.is_transient() => return Err(error),
            Err(_) => return Ok(lines),
        };
    for set in report.sets {
        lines.extend(set.error.map(|_| line("policy", format!("{} could not be loaded", set.name))));
        let failed = set.policies.iter().filter(|policy| !policy.verdict.is_passed());
        lines.extend(
            failed.map(|policy| {
                line("policy", format!("{}/{} failed ({})", set.name, policy.name, policy.level))
            }),
        );
    }
    lines.truncate(MAX_LINES);
    Ok(lines)
}

/// The planned actions of a pull request's run, or how a later run differs from them.
async fn details(context: &WatcherPort, run: &Run) -> Result<Details, store::Error> {
    let Some(summary) = &run.plan else { return Ok(Details::default()) };
    if let Some(reviewed) = summary.reviewed.as_deref() {
        let line =
            |one: &review::Difference| Line::new('!', "differs", format!("{}: {}", one.address, one.detail));
        return Ok(Details {
            lines: reviewed.differences.iter().map(line).collect(),
            more: reviewed.difference_count.saturating_sub(reviewed.differences.len()),
            ..Details::default()
        });
    }
    match context.masked_diff(run).await {
        Ok(mut plan) => Ok(Details { more: plan.remove_values(MAX_STEPS), plan, lines: Vec::new() }),
        Err(error) if error.is_transient() => Err(error),
        Err(_) => {
            let line =
                Line::new('!', "review", "cannot be built; open the run to read the plan's log".to_owned());
            Ok(Details { lines: vec![line], ..Details::default() })
        }
    }
}
