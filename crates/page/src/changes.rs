//! The change list and the change review page.
//!
//! Only the progress section updates live. The form identifies the plans that were rendered, so it never confirms a
//! newer one.

use askama::Template;
use axum::extract::{Form, Path, Query};
use axum::http::StatusCode;
use axum::response::Html;
use client::Decision;
use review::group::{Group, GroupStep};
use review::{Action, StepKind};
use serde::Deserialize;
use wire::{ChangeReview, ChangeRun, ChangeSummary, SelectedRun};

use crate::frame::{Layout, page};
use crate::graph::Graph;
use crate::parts::PageLinks;
use crate::problem::{Problem, Result};
use crate::session::CurrentUser;
use crate::values::ValueRows;

const PAGE_SIZE: u32 = 25;
/// A step with more values than this is collapsed.
const OPEN_VALUES: usize = 12;

#[derive(Template)]
#[template(path = "change_list.html")]
struct ListPage {
    frame: Layout,
    changes: Vec<ChangeSummary>,
    pages: PageLinks,
}

#[derive(Deserialize)]
pub(crate) struct ListQuery {
    #[serde(default)]
    page: String,
}

pub(crate) async fn list(
    visitor: CurrentUser,
    Path(organization): Path<String>,
    Query(query): Query<ListQuery>,
) -> Result<Html<String>> {
    let number: u32 = query.page.parse().unwrap_or(1).max(1);
    let found = visitor.client.in_organization(&organization).list_changes(number, PAGE_SIZE).await?;
    let pages = PageLinks {
        total: None,
        previous: (number > 1).then(|| format!("?page={}", number - 1)),
        next: found.has_more.then(|| format!("?page={}", number + 1)),
    };
    page(&ListPage { frame: Layout::new(&visitor, &organization, "changes"), changes: found.changes, pages })
}

#[derive(Template)]
#[template(path = "change.html")]
struct ChangePage<'a> {
    frame: Layout,
    organization: &'a str,
    change: &'a ChangeReview,
    graph: Graph<'a>,
    /// False when the script polls for progress.
    with_plans: bool,
    /// The results of the submitted decision.
    notices: Vec<Notice>,
}

struct Notice {
    is_error: bool,
    text: String,
}

impl<'a> ChangePage<'a> {
    fn new(visitor: &CurrentUser, organization: &'a str, change: &'a ChangeReview) -> Self {
        let (frame, graph) = (Layout::new(visitor, organization, "changes"), Graph::of(&change.runs));
        Self { frame, organization, change, graph, with_plans: true, notices: Vec::new() }
    }

    fn link(&self, run: &ChangeRun) -> String {
        format!("/app/{}/workspaces/{}/runs/{}", self.organization, run.workspace, run.id)
    }

    /// Returns a group's runs, those with remarks first.
    fn members(&self, group: &Group) -> Vec<&ChangeRun> {
        let mut runs: Vec<_> = group.plans.iter().filter_map(|index| self.change.runs.get(*index)).collect();
        runs.sort_by_key(|run| run.remarks().is_empty());
        runs
    }

    /// Returns the ungrouped runs, either with or without remarks.
    fn ungrouped(&self, with_remarks: bool) -> Vec<&ChangeRun> {
        self.change.ungrouped().into_iter().filter(|run| run.remarks().is_empty() != with_remarks).collect()
    }

    fn values(&self, group: &Group, step: &GroupStep) -> ValueRows {
        ValueRows::of_group(self.change, group, &step.values)
    }

    fn can_confirm(&self) -> bool {
        self.change.runs.iter().any(|run| run.can_confirm)
    }

    fn can_discard(&self) -> bool {
        self.change.runs.iter().any(|run| run.can_discard)
    }

    /// The IDs and tokens of the planned runs, separated by spaces. The script offers a reload when a new one appears.
    fn plan_marks(&self) -> String {
        let planned = self.change.runs.iter().filter(|run| run.counts.is_some() || run.error.is_some());
        planned
            .flat_map(|run| [run.id.as_str(), &run.token])
            .filter(|mark| !mark.is_empty())
            .collect::<Vec<_>>()
            .join(" ")
    }
}

fn is_open(GroupStep { step, values }: &GroupStep) -> bool {
    step.kind == StepKind::Resource
        && step.action != Action::Destroy
        && (1..=OPEN_VALUES).contains(&values.len())
}

/// The paths whose values differ within the group.
fn varying(step: &GroupStep) -> String {
    let mut paths: Vec<_> =
        step.values.iter().filter(|value| value.plans.is_some()).map(|value| &*value.change.path).collect();
    paths.dedup();
    paths.join(", ")
}

/// The value of a run's checkbox.
fn field(run: &ChangeRun) -> String {
    let SelectedRun { id, token, explicit } = run.select();
    format!("{id} {token} {explicit}")
}

fn parse_field(field: &str) -> Option<SelectedRun> {
    let [id, token, explicit] = field.split(' ').collect::<Vec<_>>()[..] else { return None };
    Some(SelectedRun { id: id.to_owned(), token: token.to_owned(), explicit: explicit.parse().ok()? })
}

pub(crate) async fn show(
    visitor: CurrentUser,
    Path((organization, id)): Path<(String, String)>,
) -> Result<Html<String>> {
    let change = visitor.client.in_organization(&organization).change(&id, true).await?;
    page(&ChangePage::new(&visitor, &organization, &change))
}

pub(crate) async fn progress(
    visitor: CurrentUser,
    Path((organization, id)): Path<(String, String)>,
) -> Result<Html<String>> {
    let change = visitor.client.in_organization(&organization).change(&id, false).await?;
    page(&ChangePage { with_plans: false, ..ChangePage::new(&visitor, &organization, &change) })
}

pub(crate) async fn decide(
    visitor: CurrentUser,
    Path((organization, id)): Path<(String, String)>,
    Form(fields): Form<Vec<(String, String)>>,
) -> Result<Html<String>> {
    let all = |wanted: &'static str| {
        fields.iter().filter(move |(name, _)| name == wanted).map(|(_, value)| value.as_str())
    };
    let decision =
        [Decision::Confirm, Decision::Discard].into_iter().find(|one| all("decision").eq([one.as_str()]));
    let (Some(decision), Some(selected)) =
        (decision, all("run").map(parse_field).collect::<Option<Vec<_>>>())
    else {
        return Err(Problem::new(StatusCode::BAD_REQUEST, "The form is invalid. Reload the page."));
    };
    let comment = all(decision.as_str()).map(str::trim).find(|comment| !comment.is_empty());
    let client = visitor.client.in_organization(&organization);
    let results = client.decide_change(&id, decision, &selected, comment).await?;
    let change = client.change(&id, true).await?;

    let (mut notices, mut done, verb) = (Vec::new(), Vec::new(), decision.as_str());
    for result in &results {
        let name =
            change.runs.iter().find(|run| run.id == result.id).map_or(&result.id, |run| &run.workspace);
        match &result.error {
            Some(error) => {
                notices.push(Notice { is_error: true, text: format!("{name} was not {verb}ed: {error}.") })
            }
            None => done.push(name.as_str()),
        }
    }
    if results.is_empty() {
        notices.push(Notice { is_error: true, text: "No run was selected.".to_owned() });
    } else if !done.is_empty() {
        let text = format!("You {verb}ed {}: {}.", text::count(done.len(), "run"), done.join(", "));
        notices.push(Notice { is_error: false, text });
    }
    page(&ChangePage { notices, ..ChangePage::new(&visitor, &organization, &change) })
}
