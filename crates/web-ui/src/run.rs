//! The run page: plan, checks, logs, timeline and available actions.

use askama::Template;
use axum::extract::{Path, Query};
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use client::{CheckedPolicy, Client, ClientError, LogPosition, Planned, PolicyCheck, Run, RunEvent, Stage};
use jiff::Timestamp;
use lifecycle::{Progress, State};
use review::Review;
use serde::Deserialize;
use serde_json::Value;
use text::terminal;
use wire::{ExecutedStep, NextStep, Offer, PolicyResult, RunEventAttributes, TaskResult};

use crate::frame::{Layout, page};
use crate::log::Excerpt;
use crate::overrides::OverrideForm;
use crate::plan::{PlanQuery, PlanView};
use crate::problem::{Problem, Result};
use crate::run_actions::AvailableActions;
use crate::run_path::RunPath;
use crate::session::CurrentUser;
use crate::stages::{Span, spans};

/// The size of the log tail on the run page.
const LOG_TAIL_BYTES: u64 = 64 * 1024;

#[derive(Deserialize, Default)]
pub(crate) struct RunPageQuery {
    /// The stage whose log is shown.
    log: Option<String>,
    /// `all` lists every change.
    #[serde(default)]
    changes: String,
    #[serde(flatten)]
    plan: PlanQuery,
}

/// The log tab of a stage that has started.
struct LogTab {
    stage: Stage,
    is_shown: bool,
}

/// An event or comment in the run's timeline.
struct TimelineEntry {
    at: Timestamp,
    what: String,
    /// The badge of an approval, a withdrawal or an override: its class and its text.
    badge: Option<(&'static str, &'static str)>,
    /// The user's comment, if any.
    comment: Option<String>,
}

/// A policy's result.
struct PolicyRow {
    name: String,
    level: String,
    class: &'static str,
    result: String,
    description: String,
    says: Vec<String>,
}

/// A run task's result.
struct TaskRow {
    name: String,
    /// The task's stage and enforcement level.
    level: String,
    class: &'static str,
    result: String,
    message: String,
    /// The URL of the task's details.
    link: Option<String>,
}

#[derive(Template)]
#[template(path = "run.html")]
struct RunPage {
    tasks: Vec<TaskRow>,
    frame: Layout,
    place: RunPath,
    run: Run,
    spans: Vec<Span>,
    progress: Option<crate::progress::Section>,
    decision: AvailableActions,
    overrides: OverrideForm,
    approvals: Option<wire::RunApprovals>,
    origin: wire::RunOrigin,
    next: NextStep,
    can_retry: bool,
    can_undo: bool,
    review: Option<Review>,
    /// Whether the plan's log stands in for its review.
    is_unreviewable: bool,
    plan: PlanView,
    failed_policies: Vec<PolicyRow>,
    /// The advisory policies that failed, which stop nothing.
    advisories: Vec<PolicyRow>,
    passed_policies: Vec<PolicyRow>,
    moments: Vec<TimelineEntry>,
    tabs: Vec<LogTab>,
    log: Option<(Stage, Excerpt)>,
    /// The resource usage of the selected stage's steps.
    steps: Vec<ExecutedStep>,
    /// The error from the user's last action.
    notice: Option<String>,
}

pub(crate) async fn show(
    visitor: CurrentUser,
    Path(place): Path<RunPath>,
    Query(wanted): Query<RunPageQuery>,
) -> Result<Html<String>> {
    render(&visitor, place, wanted, None).await
}

/// Renders the run page with status 409 and an error notice.
pub(crate) async fn with_notice(visitor: &CurrentUser, place: RunPath, notice: String) -> Result<Response> {
    let page = render(visitor, place, RunPageQuery::default(), Some(notice)).await?;
    Ok((StatusCode::CONFLICT, page).into_response())
}

/// Redirects from `/app/ORGANIZATION/WORKSPACE/runs/RUN`, the URL that Terraform prints.
pub(crate) async fn redirect_cli_url(Path(place): Path<RunPath>) -> Redirect {
    Redirect::permanent(&place.address())
}

async fn render(
    visitor: &CurrentUser,
    place: RunPath,
    wanted: RunPageQuery,
    notice: Option<String>,
) -> Result<Html<String>> {
    let client = &visitor.client;
    let id = place.run.as_str();
    let here = client.in_organization(&place.organization);
    let (run, workspace) = futures::try_join!(client.run(id), here.workspace(&place.workspace))?;
    if run.workspace_id() != Some(&workspace.id) {
        return Err(Problem::not_found(format!("The workspace {} has no run {id}.", place.workspace)));
    }
    let filter = wanted.plan.filter()?;
    let (checks, events, planned) =
        futures::try_join!(client.policy_checks(id), client.run_events(id), client.planned(id, &filter))?;
    let is_unreviewable = planned == Planned::Unreviewable;
    let (review, edits) = planned.into_parts();
    let stages = match run.relationships.task_stages.to_many() {
        [] => Vec::new(),
        _ => client.task_stages(id).await?,
    };
    let plan =
        PlanView::of(edits.unwrap_or_default(), &place.address(), wanted.plan, wanted.changes == "all");
    let wanted_log = wanted.log.as_deref().or(is_unreviewable.then_some(Stage::Plan.as_str()));
    let (tabs, log) = log(visitor, &run, wanted_log).await?;
    let steps = match &log {
        Some((stage, _)) => client.execution(id, *stage).await?,
        None => Vec::new(),
    };
    let policies = checks.iter().flat_map(policies);
    let (passed_policies, failed_policies): (_, Vec<_>) = policies.partition(|policy| policy.class == "good");
    let (advisories, failed_policies) =
        failed_policies.into_iter().partition(|policy| policy.class == "waits");
    let has_waiting_plan = run.state().is_some_and(State::has_waiting_plan);
    let approvals = if has_waiting_plan { client.approvals(id).await.ok() } else { None };
    let (overrides, origin, next) =
        futures::try_join!(OverrideForm::of(client, &run), client.run_origin(id), next_step(client, &run))?;
    let has_confirmed =
        approvals.as_ref().is_some_and(|approvals| approvals.confirmed_by.contains(&visitor.name));
    let decision = AvailableActions::of(&run, review.as_ref(), has_confirmed, Timestamp::now());
    let is_automatic = run.created_by.as_deref() == Some(lifecycle::access::DAEMON);
    let moments = moments(&events, is_automatic.then_some(&origin.cause));
    let can_undo = run.progress(Stage::Apply) == client::Progress::Begun
        && client.in_organization(&place.organization).remedies(id).await?.can_undo;
    let page_of = RunPage {
        can_undo,
        next,
        advisories,
        overrides,
        origin,
        tasks: stages.iter().flat_map(|stage| &stage.results).map(task).collect(),
        // The next step names the freeze that concerns this run.
        frame: Layout { freezes: Vec::new(), ..Layout::new(visitor, &place.organization, "workspaces") },
        spans: spans(&run, Timestamp::now()),
        progress: crate::progress::section(client, &run, &place).await,
        decision,
        approvals,
        can_retry: run.is_final() && workspace.permissions.can_queue_run,
        failed_policies,
        passed_policies,
        place,
        run,
        review,
        is_unreviewable,
        plan,
        moments,
        tabs,
        log,
        steps,
        notice,
    };
    page(&page_of)
}

/// The form of a confirmation identifies the warnings of `run`, so it must show those, and not ones that were read later.
async fn next_step(client: &Client, run: &Run) -> Result<NextStep, ClientError> {
    let mut next = client.next_step(&run.id).await?;
    next.warnings = run.next_step().map_or_else(|| run.warnings(), |own| own.warnings.clone());
    if next.offer.is_some_and(Offer::confirms) && !run.can_confirm() {
        // The plan finished between the two requests, so the page does not have it yet.
        next.offer = None;
    }
    Ok(next)
}

/// Returns the log tabs, and the log tail of the `wanted` stage, by default the latest.
async fn log(
    visitor: &CurrentUser,
    run: &Run,
    wanted: Option<&str>,
) -> Result<(Vec<LogTab>, Option<(Stage, Excerpt)>), ClientError> {
    let has_begun = |stage: &Stage| run.progress(*stage) == Progress::Begun;
    let begun: Vec<_> = Stage::EXECUTED.into_iter().filter(has_begun).collect();
    // Do not default to the log of a passed policy check.
    let is_read = |stage: &&Stage| **stage != Stage::PolicyCheck || checks_policies(run);
    let last = begun.iter().rev().find(is_read);
    let chosen = begun.iter().find(|stage| wanted == Some(stage.as_str())).or(last);
    let Some(stage) = chosen.copied() else { return Ok((Vec::new(), None)) };
    let tabs = begun.into_iter().map(|one| LogTab { stage: one, is_shown: one == stage }).collect();
    let part = Excerpt::read(&visitor.client, &run.id, stage, LogPosition::Last(LOG_TAIL_BYTES)).await?;
    Ok((tabs, Some((stage, part))))
}

/// Whether the run is in its policy check, or stopped there.
fn checks_policies(run: &Run) -> bool {
    match run.state() {
        Some(State::PolicyCheck(_) | State::PolicyOverride | State::PolicySoftFailed) => true,
        Some(State::PlanErrored(stage) | State::Canceled(stage)) => stage == Stage::PolicyCheck,
        _ => false,
    }
}

/// Converts run events to timeline entries. `cause` is why the daemon queued the run, if it did.
fn moments(events: &[RunEvent], cause: Option<&String>) -> Vec<TimelineEntry> {
    let moment = |(index, event): (usize, &RunEvent)| TimelineEntry {
        at: event.created_at,
        what: match (cause, event.description.as_str()) {
            (Some(cause), _) if index == 0 => format!("Queued: {cause}"),
            (_, "") => event.action.to_string(),
            (_, text) => text.to_owned(),
        },
        badge: match &*event.action {
            RunEventAttributes::APPROVED => Some(("good", "Approval")),
            RunEventAttributes::WITHDRAWN => Some(("faint", "Withdrawal")),
            RunEventAttributes::OVERRIDDEN => Some(("waits", "Override")),
            _ => None,
        },
        comment: event.comment.clone(),
    };
    events.iter().enumerate().map(moment).collect()
}

fn task(result: &TaskResult) -> TaskRow {
    let said = &result.attributes;
    let is_address = |url: &&String| url.starts_with("https://") || url.starts_with("http://");
    TaskRow {
        name: terminal::line(&said.task_name),
        level: format!("{}, {}", said.stage.replace('_', "-"), said.workspace_task_enforcement_level),
        class: match said.status.as_ref() {
            "passed" => "good",
            "failed" | "errored" => "bad",
            _ => "works",
        },
        result: said.status.to_string(),
        message: terminal::text(&said.message),
        link: said.url.as_ref().filter(is_address).cloned(),
    }
}

fn policies(check: &PolicyCheck) -> Vec<PolicyRow> {
    let mut rows = Vec::new();
    for set in check.result.as_ref().map(PolicyResult::sets).unwrap_or_default() {
        if let Some(error) = &set.error {
            rows.push(PolicyRow {
                name: terminal::line(&set.name),
                level: "hard-mandatory".to_owned(),
                class: "bad",
                result: "can't be loaded".to_owned(),
                description: String::new(),
                says: texts(error),
            });
        }
        rows.extend(set.policies.iter().map(|policy| row(&set.name, policy)));
    }
    rows
}

fn row(set: &str, policy: &CheckedPolicy) -> PolicyRow {
    let class = match (policy.result.as_str(), policy.level.as_str()) {
        ("passed", _) => "good",
        (_, "advisory") => "waits",
        _ => "bad",
    };
    let says = ["messages", "error", "prints"].into_iter().filter_map(|key| policy.more.get(key));
    PolicyRow {
        name: terminal::line(&format!("{set}/{}", policy.name)),
        level: terminal::line(&policy.level),
        class,
        result: terminal::line(&policy.result),
        description: terminal::text(policy.description.as_deref().unwrap_or_default().trim()),
        says: says.flat_map(texts).collect(),
    }
}

/// Recursively collects the messages in a policy result.
fn texts(value: &Value) -> Vec<String> {
    match value {
        Value::String(text) => vec![terminal::text(text.trim())],
        Value::Array(all) => all.iter().flat_map(texts).collect(),
        Value::Object(all) => all
            .get("message")
            .or_else(|| all.get("text"))
            .map(texts)
            .unwrap_or_else(|| all.values().flat_map(texts).collect()),
        _ => Vec::new(),
    }
}

impl RunPage {
    /// Lists the run's non-default modes, such as destroy.
    fn kind(&self) -> String {
        let facts = [(self.run.plan_only, "plan-only"), (self.run.is_destroy, "destroy")];
        let facts = facts.into_iter().filter(|(is, _)| *is).map(|(_, name)| name);
        let auto_apply = self.run.auto_apply.then_some("auto-apply");
        facts.chain(self.run.options.modes()).chain(auto_apply).collect::<Vec<_>>().join(", ")
    }

    fn offers(&self, offer: Offer) -> bool {
        self.next.offer == Some(offer)
    }

    fn starts_apply(&self) -> bool {
        self.offers(Offer::Apply) || self.offers(Offer::ApproveAndApply)
    }

    fn has_waiting_plan(&self) -> bool {
        self.run.state().is_some_and(State::has_waiting_plan)
    }

    /// The stages that the run has yet to reach.
    fn stages_ahead(&self) -> Vec<Stage> {
        [Stage::Plan, Stage::Apply]
            .into_iter()
            .filter(|stage| self.run.progress(*stage) == Progress::Ahead)
            .collect()
    }

    /// Whether a rule counts every confirmation so far.
    fn are_all_approvals(&self) -> bool {
        let rules = || self.approvals.iter().flat_map(|approvals| &approvals.rules);
        self.origin.approvers.iter().all(|user| rules().any(|rule| rule.approved_by.contains(user)))
    }

    /// Whether a run task has not passed, which matters more than the plan.
    fn has_open_task(&self) -> bool {
        self.tasks.iter().any(|task| task.class != "good")
    }

    fn reviewed(&self) -> Option<&wire::ReviewedPlan> {
        self.run.signalbox.commit.as_ref()?.reviewed.as_ref()
    }

    fn retry_obstacle(&self) -> Option<String> {
        self.run.retry_obstacle(&[])
    }

    fn commit_subject(&self) -> &str {
        let message = self.run.commit.as_ref().and_then(|commit| commit.commit_message.as_deref());
        message.and_then(|message| message.lines().next()).unwrap_or_default()
    }
}
