//! The run page: plan, checks, logs, timeline and available actions.

use askama::Template;
use axum::extract::{Path, Query};
use axum::response::{Html, Redirect};
use client::{ClientError, LogPosition, Planned, Run, Stage};
use jiff::Timestamp;
use lifecycle::{Progress, State};
use review::Review;
use serde::Deserialize;
use wire::{ExecutedStep, Moment, NextStep, Offer, RunDetails, RunEventAttributes};

use crate::layout::{Layout, page};
use crate::log::Excerpt;
use crate::overrides::OverrideForm;
use crate::plan::{PlanQuery, PlanView};
use crate::problem::{Problem, Result};
use crate::run_actions::AvailableActions;
use crate::run_checks::ChecksSection;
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

#[derive(Template)]
#[template(path = "run.html")]
struct RunPage {
    layout: Layout,
    path: RunPath,
    run: Run,
    spans: Vec<Span>,
    progress: Option<crate::progress::Section>,
    decision: AvailableActions,
    overrides: OverrideForm,
    details: RunDetails,
    next: NextStep,
    review: Option<Review>,
    /// Whether the plan's log stands in for its review.
    is_unreviewable: bool,
    plan: PlanView,
    checks: ChecksSection,
    moments: Vec<TimelineEntry>,
    tabs: Vec<LogTab>,
    log: Option<(Stage, Excerpt)>,
    /// The resource usage of the selected stage's steps.
    steps: Vec<ExecutedStep>,
}

pub(crate) async fn show(
    user: CurrentUser,
    Path(path): Path<RunPath>,
    Query(wanted): Query<RunPageQuery>,
) -> Result<Html<String>> {
    let client = &user.client;
    let (run, details) = client.run_view(&path.run).await?;
    if !run.is_in(&path.organization, &path.workspace) {
        return Err(Problem::not_found(format!("The workspace {} has no run {}.", path.workspace, path.run)));
    }
    let planned = client.planned(&run, &wanted.plan.filter()?).await?;
    let is_unreviewable = planned == Planned::Unreviewable;
    let (review, edits) = planned.into_parts();
    let plan = PlanView::of(edits.unwrap_or_default(), &path.address(), wanted.plan, wanted.changes == "all");
    let wanted_log = wanted.log.as_deref().or(is_unreviewable.then_some(Stage::Plan.as_str()));
    let (tabs, log) = log(&user, &run, wanted_log).await?;
    let steps = match &log {
        Some((stage, _)) => client.execution(&run.id, *stage).await?,
        None => Vec::new(),
    };
    let has_confirmed =
        details.approvals.as_ref().is_some_and(|approvals| approvals.confirmed_by.contains(&user.name));
    let is_automatic = run.created_by.as_deref() == Some(lifecycle::access::DAEMON);
    let page_of = RunPage {
        checks: ChecksSection::of_run(&details),
        // The next step names the freeze that concerns this run.
        layout: Layout { freezes: Vec::new(), ..Layout::new(&user, &path.organization, "workspaces") },
        spans: spans(&run, Timestamp::now()),
        progress: crate::progress::section(client, &run, &path).await,
        decision: AvailableActions::of(&run, review.as_ref(), has_confirmed, Timestamp::now()),
        overrides: OverrideForm::of(&details.overrides),
        moments: moments(&details.timeline, is_automatic.then_some(&details.origin.cause)),
        next: run.next_step().clone(),
        path,
        run,
        details,
        review,
        is_unreviewable,
        plan,
        tabs,
        log,
        steps,
    };
    page(&page_of)
}

/// Redirects from `/app/ORGANIZATION/WORKSPACE/runs/RUN`, the URL that Terraform prints.
pub(crate) async fn redirect_cli_url(Path(path): Path<RunPath>) -> Redirect {
    Redirect::permanent(&path.address())
}

/// Returns the log tabs, and the log tail of the `wanted` stage, by default the latest.
async fn log(
    user: &CurrentUser,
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
    let part = Excerpt::read(&user.client, &run.id, stage, LogPosition::Last(LOG_TAIL_BYTES)).await?;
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
fn moments(events: &[Moment], cause: Option<&String>) -> Vec<TimelineEntry> {
    let moment = |(index, event): (usize, &Moment)| TimelineEntry {
        at: event.at,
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

impl RunPage {
    fn offers(&self, offer: Offer) -> bool {
        self.next.offer == Some(offer)
    }

    fn starts_apply(&self) -> bool {
        self.run.signalbox.standing.confirmation_applies
    }

    fn is_drift_check(&self) -> bool {
        self.run.signalbox.source == "drift-check"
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
        let rules = || self.details.approvals.iter().flat_map(|approvals| &approvals.rules);
        self.details.origin.approvers.iter().all(|user| rules().any(|rule| rule.approved_by.contains(user)))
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
