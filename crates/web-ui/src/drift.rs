//! What has changed outside Terraform, in all workspaces or in one, and the ways on.

use std::collections::{BTreeMap, HashMap};

use askama::Template;
use axum::extract::{Form, Path};
use axum::http::{HeaderMap, Uri};
use axum::response::{Html, Response};
use client::{Client, NewRun, PlanOptions};
use review::edits::SharedWarning;
use serde::Deserialize;
use wire::{ChangeReview, DriftStatus, WorkspaceDrift};

use crate::fields::Submitted;
use crate::form::invalid;
use crate::layout::{Layout, page};
use crate::outcome::{Notice, Outcome};
use crate::plan::{Blocks, Plans};
use crate::problem::{Result, unless_hidden};
use crate::redirects::page_of_form;
use crate::session::CurrentUser;
use crate::workspace_head::{WorkspaceHeader, WorkspacePath, workspace_path};

const MAX_NAMED: usize = 30;

#[derive(Template)]
#[template(path = "drift.html")]
struct DriftPage<'a> {
    layout: Layout,
    organization: &'a str,
    /// Set on the page of one workspace.
    head: Option<WorkspaceHeader>,
    all: &'a [WorkspaceDrift],
    /// The plans of the last checks.
    checks: Option<&'a ChangeReview>,
    names: Vec<&'a str>,
    warnings: &'a [SharedWarning],
    /// What has changed, and where.
    changed: Blocks,
    /// The workspaces that need the same correction, with that.
    corrections: Vec<(Vec<&'a str>, Blocks)>,
}

fn has_findings(drift: &WorkspaceDrift) -> bool {
    matches!(drift.check.status, DriftStatus::Drifted | DriftStatus::ChecksFailed)
}

const fn has_patterns(drift: &WorkspaceDrift) -> bool {
    !drift.ignore.is_empty()
}

impl<'a> DriftPage<'a> {
    fn new(
        layout: Layout,
        organization: &'a str,
        head: Option<WorkspaceHeader>,
        all: &'a [WorkspaceDrift],
        checks: Option<&'a ChangeReview>,
    ) -> Self {
        let names = checks.map(ChangeReview::workspaces).unwrap_or_default();
        let link = |plan: usize| {
            let run = checks.and_then(|checks| checks.runs.get(plan));
            run.map(|run| format!("{}/runs/{}", workspace_path(organization, &run.workspace), run.id))
                .unwrap_or_default()
        };
        let plans = Plans { names: if head.is_some() { &[] } else { &names }, link: &link };
        let edits = checks.and_then(|checks| checks.edits.as_ref());
        let corrections =
            edits.iter().flat_map(|edits| &edits.sections).enumerate().map(|(index, section)| {
                let workspaces = section.plans.iter().filter_map(|plan| names.get(*plan).copied()).collect();
                (workspaces, plans.blocks(&format!("edit-{index}"), &section.blocks))
            });
        let corrections = corrections.collect();
        let mut changed = edits.map(|edits| plans.blocks("drift", &edits.drift)).unwrap_or_default();
        changed.blocks.iter_mut().take(MAX_NAMED).for_each(|block| block.is_open = block.rows.is_some());
        let warnings = edits.map_or(&[][..], |edits| &edits.warnings);
        Self { layout, organization, head, all, checks, names, warnings, changed, corrections }
    }

    fn drifted(&self) -> Vec<&WorkspaceDrift> {
        self.all.iter().filter(|drift| has_findings(drift)).collect()
    }

    /// The workspaces in which the user can start a run that changes what has drifted.
    fn correctable(&self) -> Vec<&WorkspaceDrift> {
        self.all
            .iter()
            .filter(|drift| {
                drift.can_queue && drift.check.status == DriftStatus::Drifted && drift.open_run.is_none()
            })
            .collect()
    }

    /// The drifted workspaces in which a correction would wait behind another run, each with that run.
    fn busy(&self) -> Vec<(&str, &str)> {
        let drifted = self.all.iter().filter(|drift| drift.check.status == DriftStatus::Drifted);
        drifted.filter_map(|drift| Some((drift.workspace.as_str(), drift.open_run.as_deref()?))).collect()
    }

    /// On the page of all workspaces, a clean one is left to its schedule.
    fn checkable(&self) -> Vec<&WorkspaceDrift> {
        let is_due = |drift: &WorkspaceDrift| {
            self.head.is_some()
                || drift.check.status != DriftStatus::Clean && drift.check.checked_at.is_some()
        };
        self.all.iter().filter(|drift| drift.can_queue && !drift.is_checking && is_due(drift)).collect()
    }

    fn sentence(&self) -> String {
        let unknown = self.all.iter().filter(|drift| drift.check.status == DriftStatus::Unknown).count();
        match (self.all, self.drifted().len()) {
            ([], _) if self.head.is_some() => "This workspace has no drift detection.".to_owned(),
            ([], _) => "No workspace has drift detection.".to_owned(),
            ([one], _) if self.head.is_some() => match (one.check.status, &one.findings) {
                (DriftStatus::Drifted, Some(found)) => {
                    format!("Drift in {}.", text::count(found.drifted, "resource"))
                }
                (DriftStatus::ChecksFailed, _) => "Nothing has drifted, but a check fails.".to_owned(),
                (DriftStatus::Clean, _) => "Nothing has drifted.".to_owned(),
                _ if one.check.checked_at.is_none() => "There has been no check yet.".to_owned(),
                _ => "It is not known whether anything has drifted.".to_owned(),
            },
            (all, 0) if unknown > 0 => format!(
                "No drift was found, but {unknown} of {} could not be checked or had no check yet.",
                text::count(all.len(), "workspace")
            ),
            (all, 0) => format!("No drift in {}.", text::count(all.len(), "workspace")),
            (all, drifted) => format!("Drift in {drifted} of {}.", text::count(all.len(), "workspace")),
        }
    }

    /// The changed addresses that checks ignore, each with its workspaces.
    fn ignored(&self) -> BTreeMap<&str, Vec<&str>> {
        let mut ignored = BTreeMap::<_, Vec<_>>::new();
        for run in self.checks.iter().flat_map(|checks| &checks.runs) {
            run.ignored.iter().for_each(|address| {
                ignored.entry(address.as_str()).or_default().push(run.workspace.as_str())
            });
        }
        ignored
    }

    /// Each outside change, with its workspaces. A plan has values only for those that affect other resources.
    fn outside(&self) -> BTreeMap<String, Vec<&str>> {
        let mut outside = BTreeMap::<_, Vec<_>>::new();
        for drift in self.all.iter().filter(|drift| self.head.is_some() || has_findings(drift)) {
            let Some(found) = &drift.findings else { continue };
            for change in &found.external_changes {
                let what = match change.action {
                    review::Action::Destroy => "deleted".to_owned(),
                    _ if change.attributes.is_empty() => "changed".to_owned(),
                    _ => format!("{} changed", change.attributes.join(", ")),
                };
                let is_corrected = found.proposed_changes.iter().any(|other| other.address == change.address);
                let note = if is_corrected { "" } else { ", with nothing to correct" };
                outside
                    .entry(format!("{}: {what}{note}", change.address))
                    .or_default()
                    .push(&*drift.workspace);
            }
        }
        outside
    }
}

pub(crate) async fn of_organization(
    user: CurrentUser,
    Path(organization): Path<String>,
) -> Result<Html<String>> {
    let client = user.client.in_organization(&organization);
    let mut all = client.drift(None).await?;
    all.sort_by_key(|drift| (!has_findings(drift), drift.check.status == DriftStatus::Clean));
    let checks = client.change_with_edits("drifted", &review::Filter::default(), false).await?;
    page(&DriftPage::new(
        Layout::new(&user, &organization, "drift"),
        &organization,
        None,
        &all,
        Some(&checks),
    ))
}

pub(crate) async fn of_workspace(user: CurrentUser, Path(path): Path<WorkspacePath>) -> Result<Html<String>> {
    let (client, layout, head) = WorkspaceHeader::of(&user, &path, "drift").await?;
    let all = client.drift(Some(&head.workspace.id)).await?;
    let checks = match all
        .first()
        .filter(|drift| drift.findings.is_some())
        .and_then(|drift| drift.check.run.as_ref())
    {
        Some(run) => unless_hidden(client.change_with_edits(run, &review::Filter::default(), false).await)?,
        None => None,
    };
    page(&DriftPage::new(layout, &path.organization, Some(head), &all, checks.as_ref()))
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Action {
    Correct,
    Accept,
    Check,
}

pub(crate) async fn submit(
    user: CurrentUser,
    Path((organization, action)): Path<(String, Action)>,
    headers: HeaderMap,
    address: Uri,
    Form(form): Form<Submitted>,
) -> Result<Response> {
    let client = user.client.in_organization(&organization);
    let named = form.all("workspace.");
    let mut selected = client.drift(None).await?;
    selected.retain(|drift| named.contains(&drift.id.as_str()));
    let is_outdated =
        |drift: &&WorkspaceDrift| drift.open_run.is_some() || drift.check.status != DriftStatus::Drifted;
    if let Some(drift) = selected.iter().find(is_outdated).filter(|_| action != Action::Check) {
        let since = if drift.open_run.is_some() {
            "has an unfinished run"
        } else {
            "is no longer known to have drift"
        };
        return Err(invalid(format!("{} {since}.", drift.workspace)));
    }
    let selected = HashMap::from_iter(selected.into_iter().map(|drift| (drift.workspace, drift.id)));
    if selected.is_empty() {
        return Err(invalid("No workspace with drift detection was selected."));
    }
    let back = page_of_form(&headers, &address);
    if action == Action::Check {
        return Ok(Outcome::of(check(&client, &selected).await).shown_at(&back));
    }
    let refresh_only = action == Action::Accept;
    let new = NewRun {
        message: Some(if refresh_only { "Record drift in the state" } else { "Correct drift" }.to_owned()),
        auto_apply: Some(false),
        options: PlanOptions { refresh_only, ..PlanOptions::default() },
        ..NewRun::default()
    };
    let (change, queued) = client.queue_change(&selected, &new).await?;
    let refused = queued.iter().filter_map(|run| Some((&run.workspace, run.error.clone()?)));
    let page = change.map_or(back, |change| format!("/app/{organization}/changes/{change}"));
    Ok(Outcome::of(refusals("No run was started", refused)).shown_at(&page))
}

async fn check(client: &Client, selected: &HashMap<String, String>) -> Vec<Notice> {
    let mut refused = Vec::new();
    for (name, id) in BTreeMap::from_iter(selected) {
        refused.extend(client.check_for_drift(id).await.err().map(|error| (name, error.to_string())));
    }
    refusals("No check was started", refused.into_iter())
}

fn refusals<'n>(lead: &str, refused: impl Iterator<Item = (&'n String, String)>) -> Vec<Notice> {
    let mut by_error = BTreeMap::<_, Vec<_>>::new();
    refused.for_each(|(name, error)| by_error.entry(error).or_default().push(name.clone()));
    let notice = |(error, names): (String, Vec<String>)| {
        Notice::bad(format!("{lead} in {}: {error}.", text::some_listed(&names, MAX_NAMED, "and")))
    };
    by_error.into_iter().take(MAX_NAMED).map(notice).collect()
}
