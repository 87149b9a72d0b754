//! The problems of an overview that belong to no run.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

use lifecycle::access::Action;
use lifecycle::id::OrganizationId;
use lifecycle::pause::PauseReason;
use lifecycle::status::{Finding, Status, Summary};
use store::Workspace;
use wire::{DriftStatus, OverviewItem, Turn};

use super::super::{interruptions, pauses};
use super::items::MAX_NAMED;
use crate::document::assessment;
use crate::jsonapi::Result;
use crate::reader::Reader;

fn problem(status: &str, title: String, detail: String, workspace: &str) -> OverviewItem {
    OverviewItem {
        turn: Turn::Problem,
        status: status.to_owned(),
        title,
        cause: String::new(),
        detail,
        workspaces: vec![workspace.to_owned()],
        workspace_count: 1,
        change: None,
        run: None,
        counts: None,
        since: None,
        is_drift: false,
        runs_done: 0,
        runs: 0,
    }
}

pub(super) async fn interruptions(
    reader: &Reader,
    organization: OrganizationId,
) -> Result<Vec<OverviewItem>> {
    let mut items = Vec::new();
    for one in interruptions::visible(reader, organization).await? {
        let title = match one.only_statuses {
            true => format!("Statuses and comments are not reaching {}", one.repository),
            false => format!("Pushes to {} are not arriving", one.repository),
        };
        let named =
            reader.visible_of(one.workspaces.iter().take(MAX_NAMED).filter_map(|id| id.parse().ok())).await?;
        let mut item = problem(Summary::Unknown.label(), title, one.reason, "");
        item.workspaces = named.into_values().map(|workspace| workspace.name).collect();
        item.workspaces.sort();
        item.workspace_count = one.workspaces.len();
        item.since = Some(one.since);
        items.push(item);
    }
    Ok(items)
}

/// The workspaces that have a conflict in the config file, or were removed from it and still have resources.
pub(super) async fn orphans(reader: &Reader, organization: OrganizationId) -> Result<Vec<OverviewItem>> {
    let mut items = Vec::new();
    for workspace in reader.api.store().held_or_orphaned().await? {
        if workspace.organization != organization || !reader.user.access(&workspace).allows(Action::Read) {
            continue;
        }
        let title = match workspace.hold_reason() {
            Some(_) => "The config file has a conflict",
            None => "A removed workspace still has resources",
        };
        let notice = workspace.notice().unwrap_or_default().to_string();
        items.push(problem(Summary::Blocked.label(), title.to_owned(), notice, &workspace.name));
    }
    Ok(items)
}

fn naming(mut item: OverviewItem, workspaces: &[&Workspace]) -> OverviewItem {
    item.workspaces = workspaces.iter().take(MAX_NAMED).map(|workspace| workspace.name.clone()).collect();
    item.workspace_count = workspaces.len();
    item
}

/// One item for each act that has paused workspaces, newest first. A pause is easy to forget, because no run need wait for it.
pub(super) fn pauses(statuses: &[(Workspace, Status)]) -> Vec<OverviewItem> {
    let mut groups = HashMap::<_, (&PauseReason, Vec<&Workspace>)>::new();
    for (workspace, status) in statuses {
        for finding in &status.findings {
            let Finding::Paused { reason, needs_attention: true } = finding else { continue };
            let act = (&reason.by, reason.change.ok_or(&reason.key));
            let (first, members) = groups.entry(act).or_insert((reason, Vec::new()));
            // A copy says less than its original.
            if first.origin.is_some() {
                *first = reason;
            }
            if members.last().is_none_or(|last| last.id != workspace.id) {
                members.push(workspace);
            }
        }
    }
    let mut groups = Vec::from_iter(groups.into_values());
    groups.sort_by_key(|(reason, _)| Reverse((reason.at, &reason.key)));
    let item = |(reason, members): (&PauseReason, Vec<&Workspace>)| {
        let names = Vec::from_iter(members.iter().map(|one| one.name.as_str()));
        let names = if names.len() > MAX_NAMED { "PATTERN".to_owned() } else { names.join(" ") };
        let item = problem(Summary::Paused.label(), reason.to_string(), pauses::advice(&names), "");
        OverviewItem { since: Some(reason.at), ..naming(item, &members) }
    };
    groups.into_iter().map(item).collect()
}

/// One item for each commit that no run is about to apply, unless another item says why.
pub(super) fn unapplied_commits(statuses: &[(Workspace, Status)]) -> Vec<OverviewItem> {
    let mut commits = BTreeMap::<_, Vec<_>>::new();
    for (workspace, status) in statuses {
        let mut findings = status.findings.iter().filter(|finding| finding.needs_attention(status.is_busy));
        if let (Some(Finding::Behind(commit)), None) = (findings.next(), findings.next()) {
            commits.entry(commit).or_default().push(workspace);
        }
    }
    let item = |(commit, members): (&String, Vec<&Workspace>)| {
        let title = format!("Commit {commit:.10} is not applied");
        naming(problem(Summary::Behind.label(), title, "Start a run to apply it.".to_owned(), ""), &members)
    };
    commits.into_iter().map(item).collect()
}

/// One item for the workspaces that have the same findings, newest first.
pub(super) async fn drift(reader: &Reader, organization: OrganizationId) -> Result<Vec<OverviewItem>> {
    let mut checks = reader.api.watcher().assessments(None).await?;
    checks.retain(|_, check| assessment::drift(Some(check)).status != DriftStatus::Clean);
    let workspaces = reader.visible_of(checks.keys().copied()).await?;
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (id, check) in checks {
        let Some(workspace) = workspaces.get(&id).filter(|one| one.organization == organization) else {
            continue;
        };
        let (title, detail) = match &check.result {
            Ok(found) if found.drifted > 0 => {
                let addresses =
                    Vec::from_iter(found.proposed_changes.iter().map(|change| change.address.clone()));
                (
                    format!("Drift in {}", text::count(found.drifted, "resource")),
                    text::some_listed(&addresses, MAX_NAMED, "and"),
                )
            }
            Ok(found) => (
                text::count(found.checks_failed, "failed check"),
                text::some_listed(&found.failed_checks, MAX_NAMED, "and"),
            ),
            Err(error) => {
                ("The drift check failed".to_owned(), error.lines().next().unwrap_or_default().to_owned())
            }
        };
        let status = if check.result.is_ok() { Summary::Drifted } else { Summary::Unknown };
        groups.entry((status.label(), title, detail)).or_default().push((workspace, check));
    }
    let mut items = Vec::new();
    for ((status, title, detail), mut members) in groups {
        members.sort_by_key(|(workspace, _)| &workspace.name);
        let only = if let [(_, check)] = &members[..] { check.checked_by() } else { None };
        let item = OverviewItem {
            run: only.map(|run| run.to_string()),
            since: members.iter().map(|(_, check)| check.at).max(),
            is_drift: true,
            ..problem(status, title, detail, "")
        };
        items.push(naming(item, &Vec::from_iter(members.iter().map(|(workspace, _)| *workspace))));
    }
    items.sort_by_key(|item| Reverse(item.since));
    Ok(items)
}
