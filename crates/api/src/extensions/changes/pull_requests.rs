//! Finds the changes of a pull request.

use std::collections::BTreeMap;

use lifecycle::id::{ChangeId, OrganizationId, RunId, WorkspaceId};
use watcher::FoundPullRequest;
use watcher_rules::Entry;
use wire::{PullRequestChanges, PullRequestState};

use crate::document::commit::pull_request;
use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::{AuthorizedRequest, InOrganization, Plain};
use crate::reader::Reader;
use crate::selection::{MAX_LISTED, Selection};

pub(super) const PARAMETERS: [Parameter; 1] = [Parameter::required("number", "The pull request's number.")];

pub(super) async fn find(
    InOrganization { reader, id, .. }: InOrganization,
    ask: AuthorizedRequest,
) -> Result<Plain<Vec<PullRequestChanges>>> {
    let number = ask.query.get("number").and_then(|number| number.parse().ok());
    let number = number
        .ok_or_else(|| ApiError::bad_parameter("number", "number must be a whole number, such as 42"))?;
    // A repository has several records if workspaces reach it in different ways.
    let mut by_url = BTreeMap::<_, Vec<_>>::new();
    for found in reader.api.watcher().pull_requests_numbered(number).await? {
        by_url.entry(found.record.link.url.clone()).or_default().push(found);
    }
    let mut all = Vec::new();
    for records in by_url.into_values() {
        all.extend(changes(&reader, id, records).await?);
    }
    Ok(Plain(all))
}

/// `None` if the caller may not know of the pull request.
async fn changes(
    reader: &Reader,
    organization: OrganizationId,
    mut found: Vec<FoundPullRequest>,
) -> Result<Option<PullRequestChanges>> {
    let mut visible =
        reader.visible_of(Vec::from_iter(found.iter().flat_map(|one| &one.workspaces).copied())).await?;
    visible.retain(|_, workspace| workspace.organization == organization);
    found.retain(|one| one.workspaces.iter().any(|workspace| visible.contains_key(workspace)));
    let Some(FoundPullRequest { record, .. }) = found.first() else { return Ok(None) };
    let visible_runs = |entries: &BTreeMap<WorkspaceId, Entry>| {
        let entries = entries.iter().filter(|(workspace, _)| visible.contains_key(workspace));
        Vec::from_iter(entries.filter_map(|(_, entry)| entry.progress.run()))
    };
    let planned = Vec::from_iter(found.iter().flat_map(|one| visible_runs(&one.record.plans)));
    let applied = Vec::from_iter(found.iter().flat_map(|one| visible_runs(&one.record.applies)));
    let runs = reader.api.store().runs_with(&[&planned[..], &applied].concat()).await?;
    let applied = Vec::from_iter(applied.iter().filter_map(|id| Some((*id, runs.get(id)?.options.change))));
    let (rollout, omitted_runs) = selection(&applied).unzip();
    Ok(Some(PullRequestChanges {
        pull_request: pull_request(&record.link),
        state: match &record.closed {
            None => PullRequestState::Open,
            Some(closed) if closed.merged_as.is_some() => PullRequestState::Merged,
            Some(_) => PullRequestState::Closed,
        },
        head: record.head.clone(),
        plans: planned.iter().any(|id| runs.contains_key(id)).then(|| record.change().to_string()),
        rollout: rollout.map(|selection| selection.to_string()),
        omitted_runs: omitted_runs.unwrap_or_default(),
    }))
}

/// Names the runs, which are given with their changes, and says how many of them the name leaves out.
fn selection(runs: &[(RunId, Option<ChangeId>)]) -> Option<(Selection, usize)> {
    let mut sizes = BTreeMap::new();
    for change in runs.iter().filter_map(|(_, change)| *change) {
        *sizes.entry(change).or_insert(0) += 1;
    }
    match sizes.into_iter().max_by_key(|(_, size)| *size) {
        Some((change, size)) if size == runs.len() || runs.len() > MAX_LISTED => {
            Some((Selection::Change(change), runs.len() - size))
        }
        _ if runs.is_empty() || runs.len() > MAX_LISTED => None,
        _ => Some((Selection::Runs(runs.iter().map(|(run, _)| *run).collect()), 0)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rollout_is_its_change_or_else_its_runs() {
        let [merge, later] = [1, 2].map(|number| ChangeId::from_entropy([number; 16]));
        let mut runs = Vec::from_iter((0..=MAX_LISTED).map(|_| (RunId::generate(), Some(merge))));
        assert_eq!(selection(&[]), None);
        assert_eq!(selection(&runs), Some((Selection::Change(merge), 0)));
        runs[0].1 = Some(later);
        assert_eq!(selection(&runs[..2]), Some((Selection::Runs(vec![runs[0].0, runs[1].0]), 0)));
        assert_eq!(selection(&runs), Some((Selection::Change(merge), 1)));
    }
}
