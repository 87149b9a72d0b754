//! The text of a pull request's comment.

use std::collections::{BTreeMap, HashMap, hash_map};

use automation::statuses::Pages;
use automation::{Entry, PullRequest};
use lifecycle::id::{RunId, WorkspaceId};
use review::{Action, OutputAction, Review};
use store::Run;
use vcs::comment::{Comment, Line, Row};

use super::watched::Repository;
use crate::context::Context;

/// For each workspace.
const MAX_LINES: usize = 100;
/// How many plans are read for one comment.
const MAX_PLANS: usize = 100;
const MAX_CACHED: usize = 500;

/// Renders comments, and remembers the plans that it has read.
#[derive(Default)]
pub(super) struct Comments {
    /// The first lines of each run, and how many more there are.
    lines: HashMap<RunId, (Vec<Line>, usize)>,
}

/// The entries whose workspaces allow comments.
pub(super) fn shown<'a>(
    repository: &'a Repository,
    entries: &'a BTreeMap<WorkspaceId, Entry>,
) -> impl Iterator<Item = (&'a WorkspaceId, &'a Entry)> {
    entries.iter().filter(|(id, _)| repository.reviewer(**id).is_some_and(|(_, config)| config.comment))
}

impl Comments {
    pub(super) async fn render(
        &mut self,
        context: &Context,
        repository: &Repository,
        record: &PullRequest,
        pages: &Pages<'_>,
    ) -> Result<String, store::Error> {
        if self.lines.len() > MAX_CACHED {
            self.lines.clear();
        }
        let ids: Vec<RunId> = shown(repository, &record.plans)
            .chain(shown(repository, &record.applies))
            .filter_map(|(_, entry)| entry.progress.run())
            .collect();
        let mut runs: Vec<Run> =
            context.store.runs_with(&ids).await?.into_values().filter(|run| run.plan.is_some()).collect();
        runs.sort_by_key(|run| {
            (std::cmp::Reverse(run.plan.as_ref().map(|plan| (plan.destructions, plan.has_changes))), run.seq)
        });
        for run in runs.iter().take(MAX_PLANS) {
            if let hash_map::Entry::Vacant(unread) = self.lines.entry(run.id) {
                unread.insert(lines(context, run).await?);
            }
        }
        let rows = |entries| {
            let rows = shown(repository, entries).map(|(id, entry)| {
                let run = entry.progress.run();
                let (lines, more) = run
                    .and_then(|run| self.lines.get(&run))
                    .map_or((&[][..], 0), |(lines, more)| (lines, *more));
                let url = run.map(|run| pages(*id, &entry.workspace, Some(run)));
                Row {
                    workspace: &entry.workspace,
                    url,
                    outcome: entry.progress.outcome(),
                    lines,
                    more,
                    command: entry.progress.command(),
                }
            });
            rows.collect()
        };
        let PullRequest { head, base, behind, link, plans, applies, .. } = record;
        Ok(Comment {
            head,
            base,
            behind: *behind,
            number: link.number,
            plans: rows(plans),
            applies: rows(applies),
        }
        .render())
    }
}

/// The planned actions of a pull request's run, or how a later run differs from them.
async fn lines(context: &Context, run: &Run) -> Result<(Vec<Line>, usize), store::Error> {
    let line = |mark, action: &str, address| Line { mark, action: action.to_owned(), address };
    if let Some(reviewed) = run.plan.as_ref().and_then(|plan| plan.reviewed.as_deref()) {
        let lines = reviewed
            .differences
            .iter()
            .map(|one| line('!', "differs", format!("{}: {}", one.address, one.detail)));
        return Ok((lines.collect(), reviewed.difference_count.saturating_sub(reviewed.differences.len())));
    }
    let Review { changes, outputs, invocations, .. } = match context.masked_review(run).await {
        Err(error) if error.can_pass() => return Err(error),
        review => review.ok().flatten().unwrap_or_default(),
    };
    let mark = |action: &Action| match action {
        Action::Create => '+',
        action if action.destroys() => '-',
        _ => '!',
    };
    let changes =
        changes.into_iter().map(|change| line(mark(&change.action), change.action.as_str(), change.address));
    let outputs = outputs.into_iter().map(|output| {
        let address = format!("output.{}", output.name);
        match output.action {
            OutputAction::Create => line('+', "create", address),
            OutputAction::Update => line('!', "update", address),
            OutputAction::Destroy => line('!', "remove", address),
        }
    });
    let mut all = changes
        .chain(invocations.into_iter().map(|invoked| line('!', "invoke", invoked.address)))
        .chain(outputs);
    Ok((all.by_ref().take(MAX_LINES).collect(), all.count()))
}
