//! A workspace's overview, and the form that starts a run.

use askama::Template;
use axum::extract::{Form, Path};
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use client::{Client, ClientError, Run, RunFilter};
use lifecycle::State;
use wire::{Drift, DriftStatus, Governance, NextStep, StatusSummary};

use crate::frame::{Layout, page};
use crate::problem::{Result, unless_hidden};
use crate::session::CurrentUser;
use crate::start_form::StartForm;
use crate::state::{Output, unless_invalid};
use crate::workspace_head::{WorkspaceHeader, WorkspacePath};

const RECENT_RUNS: u32 = 5;
pub(crate) const MAX_OUTPUTS: usize = 10;

#[derive(Template)]
#[template(path = "workspace_overview.html")]
struct OverviewPage {
    frame: Layout,
    organization: String,
    head: WorkspaceHeader,
    /// The current run, if it is unfinished or has failed.
    current: Option<(Run, NextStep)>,
    recent: Vec<Run>,
    applied: Option<Run>,
    /// `None` if there is no state, or the user may not read it.
    resources: Option<usize>,
    outputs: Vec<Output>,
    governance: Governance,
    start: StartForm,
}

pub(crate) async fn show(visitor: CurrentUser, Path(place): Path<WorkspacePath>) -> Result<Html<String>> {
    render(&visitor, &place, StartForm::default()).await
}

async fn render(visitor: &CurrentUser, place: &WorkspacePath, start: StartForm) -> Result<Html<String>> {
    let (client, frame, head) = WorkspaceHeader::of(visitor, place, "").await?;
    let id = &head.workspace.id;
    let all = RunFilter { workspace_id: Some(id.clone()), ..RunFilter::default() };
    let applies =
        RunFilter { statuses: vec![lifecycle::wire::run_status(State::Applied).to_owned()], ..all.clone() };
    let (recent, mut applied, governance, resources) = futures::try_join!(
        client.runs(&all, 1, RECENT_RUNS),
        client.runs(&applies, 1, 1),
        client.governance(id),
        count_resources(&client, &head)
    )?;
    let outputs = unless_invalid(client.current_outputs(id).await, &mut None)?;
    let current =
        match head.workspace.current_run.as_deref().filter(|run| !run.is_final() || run.is_errored()) {
            Some(run) => Some((run.clone(), client.next_step(&run.id).await?)),
            None => None,
        };
    page(&OverviewPage {
        frame,
        organization: place.organization.clone(),
        head,
        current,
        recent: recent.items,
        applied: applied.items.pop(),
        resources,
        outputs: outputs.unwrap_or_default().into_iter().map(Output::from).collect(),
        governance,
        start,
    })
}

async fn count_resources(client: &Client, head: &WorkspaceHeader) -> Result<Option<usize>, ClientError> {
    let id = &head.workspace.id;
    let addresses = match head.backend() {
        Some(_) => unless_hidden(client.known_addresses(id).await)?,
        None => unless_invalid(client.current_addresses(id).await, &mut None)?,
    };
    Ok(addresses.map(|addresses| addresses.len()))
}

impl OverviewPage {
    /// The CSS class of the status.
    const fn tone(&self) -> &'static str {
        match self.head.status.summary {
            StatusSummary::UpToDate => "good",
            StatusSummary::Behind | StatusSummary::Flagged | StatusSummary::Drifted => "waits",
            StatusSummary::PartlyApplied | StatusSummary::HookFailed | StatusSummary::Blocked => "bad",
            StatusSummary::Destroyed | StatusSummary::Unknown => "",
        }
    }

    /// What an apply needs.
    fn consent(&self) -> String {
        let rules = self.governance.approval_rules.iter().map(|rule| rule.requirement());
        let own = if self.head.workspace.auto_apply { "Automatically" } else { "After a confirmation" };
        rules.fold(own.to_owned(), |text, rule| format!("{text}; needs {rule}"))
    }

    /// The engine's version in the newest plan, or else in the settings.
    fn version(&self) -> Option<&str> {
        let planned = self.recent.iter().find_map(|run| run.terraform_version.as_deref());
        planned
            .or(Some(self.head.workspace.terraform_version_in_use()).filter(|version| *version != "latest"))
    }
}

/// The CSS class and the words for a drift check's result.
const fn drift(drift: &Drift) -> (&'static str, &'static str) {
    match drift.status {
        DriftStatus::Clean => ("good", "No drift"),
        DriftStatus::Drifted => ("waits", "Drifted"),
        DriftStatus::ChecksFailed => ("waits", "Checks failed"),
        DriftStatus::Unknown => ("", "Drift unknown"),
    }
}

pub(crate) async fn start(
    visitor: CurrentUser,
    Path(place): Path<WorkspacePath>,
    Form(start): Form<StartForm>,
) -> Result<Response> {
    let client = visitor.client.in_organization(&place.organization);
    let workspace = client.workspace(&place.workspace).await?;
    match client.create_run(&workspace.id, &start.run()).await {
        Ok(run) => Ok(Redirect::to(&format!("{}/runs/{}", place.address(), run.id)).into_response()),
        Err(error @ (ClientError::Invalid(_) | ClientError::Conflict(_) | ClientError::Server { .. })) => {
            let start = StartForm { refusal: Some(error.to_string()), ..start };
            let status = if matches!(error, ClientError::Conflict(_)) {
                StatusCode::CONFLICT
            } else {
                StatusCode::UNPROCESSABLE_ENTITY
            };
            Ok((status, render(&visitor, &place, start).await?).into_response())
        }
        Err(error) => Err(error.into()),
    }
}
