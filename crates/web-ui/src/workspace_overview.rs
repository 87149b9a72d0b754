//! A workspace's overview, and the form that starts a run.

use askama::Template;
use axum::extract::{Form, Path};
use axum::response::{Html, Redirect};
use client::{Client, ClientError, Run, RunFilter, RunSearch};
use lifecycle::State;
use wire::Governance;

use crate::fields::Submitted;
use crate::layout::{Layout, page};
use crate::problem::{Result, unless_hidden};
use crate::session::CurrentUser;
use crate::start_form;
use crate::state::{Output, unless_invalid};
use crate::workspace_head::{WorkspaceHeader, WorkspacePath};

const RECENT_RUNS: u32 = 5;
pub(crate) const MAX_OUTPUTS: usize = 10;

#[derive(Template)]
#[template(path = "workspace_overview.html")]
struct OverviewPage {
    layout: Layout,
    organization: String,
    head: WorkspaceHeader,
    /// The current run, if it is unfinished or has failed.
    current: Option<Run>,
    recent: Vec<Run>,
    applied: Option<Run>,
    /// `None` if there is no state, or the user may not read it.
    resources: Option<usize>,
    outputs: Vec<Output>,
    governance: Governance,
}

pub(crate) async fn show(user: CurrentUser, Path(path): Path<WorkspacePath>) -> Result<Html<String>> {
    let (client, layout, head) = WorkspaceHeader::of(&user, &path, "").await?;
    let id = &head.workspace.id;
    let search = RunSearch { drift_checks: Some(false), ..RunSearch::default() };
    let all = RunFilter { workspace_id: Some(id.clone()), statuses: Vec::new(), search };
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
        head.workspace.current_run.as_deref().filter(|run| !run.is_final() || run.is_errored()).cloned();
    page(&OverviewPage {
        layout,
        organization: path.organization.clone(),
        head,
        current,
        recent: recent.items,
        applied: applied.items.pop(),
        resources,
        outputs: outputs.unwrap_or_default().into_iter().map(Output::from).collect(),
        governance,
    })
}

async fn count_resources(client: &Client, head: &WorkspaceHeader) -> Result<Option<usize>, ClientError> {
    let id = &head.workspace.id;
    let addresses = match head.workspace.backend() {
        Some(_) => unless_hidden(client.known_addresses(id).await)?,
        None => unless_invalid(client.current_addresses(id).await, &mut None)?,
    };
    Ok(addresses.map(|addresses| addresses.len()))
}

impl OverviewPage {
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

pub(crate) async fn start(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Form(submitted): Form<Submitted>,
) -> Result<Redirect> {
    let client = user.client.in_organization(&path.organization);
    let workspace = client.workspace(&path.workspace).await?;
    let run = client.create_run(&workspace.id, &start_form::run(&submitted)).await?;
    Ok(Redirect::to(&format!("{}/runs/{}", path.address(), run.id)))
}
