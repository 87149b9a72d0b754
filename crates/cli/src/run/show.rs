//! `signalbox run show`.

use std::fmt::Write as _;

use apply_progress::ApplyProgress;
use client::{Client, ClientError, LogPosition, Planned, PolicyCheck, Run, RunEvent, Stage, TaskStage};
use jiff::Timestamp;
use review::Review;
use review::edits::Edits;
use wire::{NextStep, Offer, RunApprovals, RunOrigin, RunOverride, Turn, UnappliedCommits};

use super::super::context::Context;
use super::super::failure::{Exit, Failure};
use super::super::json_output::{RunDetails, WithUrl};
use super::super::next_steps::{self, Step, next_steps};
use super::super::paint::{self, Paint};
use super::super::review::{self as reviewing, View};
use super::super::{progress, terminal, time};
use super::obstacles::{self, shipped};
use super::show_fields::{failed_policies, fields};

const UNREVIEWABLE: &str = "Signalbox cannot build a review of this plan";

/// A run with the related records that `run show` displays.
pub(crate) struct RunReport {
    pub(crate) run: Run,
    checks: Vec<PolicyCheck>,
    tasks: Vec<TaskStage>,
    events: Vec<RunEvent>,
    pub(crate) review: Option<Review>,
    edits: Option<Edits>,
    /// The plan's log, if the daemon cannot build its review.
    plan_log: Option<String>,
    view: View,
    overrides: Vec<RunOverride>,
    /// What an override of the order would ship.
    commits: UnappliedCommits,
    /// Fetched only for a plan that waits for more than the usual confirmation.
    approvals: Option<RunApprovals>,
    progress: Option<ApplyProgress>,
    origin: RunOrigin,
    /// `None` if the run moved on while it was read, and had no reason to wait.
    step: Option<NextStep>,
    url: String,
}

pub(super) async fn run(id: &str, view: View, verbose: bool, context: &Context) -> Result<Exit, Failure> {
    let shown = RunReport::fetch(id, view, context).await?;
    let output = context.output;
    if output.json {
        let RunReport { run, checks, tasks, events, review, edits, progress, overrides, approvals, .. } =
            &shown;
        let details =
            RunDetails::new(run, review.as_ref(), edits.as_ref(), progress.as_ref(), checks, tasks, events);
        let details = details.with_controls(overrides, approvals.as_ref(), &shown.origin);
        let details = details.with_next_step(shown.step.as_ref());
        let details = details.with_review_error(shown.plan_log.as_ref().map(|_| UNREVIEWABLE));
        output.document(&WithUrl { document: details, url: &shown.url }, false)?;
    } else {
        output.print(&shown.render(verbose, Timestamp::now(), output.paint))?;
    }
    Ok(Exit::Success)
}

impl RunReport {
    pub(crate) async fn fetch(id: &str, view: View, context: &Context) -> Result<Self, Failure> {
        let client = &context.client;
        let (run, checks, events, planned) = tokio::try_join!(
            client.run(id),
            client.policy_checks(id),
            client.run_events(id),
            client.planned(id, &view.filter)
        )?;
        // Skip the request for runs without run tasks.
        let tasks = match run.relationships.task_stages.to_many() {
            [] => Vec::new(),
            _ => client.task_stages(id).await?,
        };
        let progress = progress::fetch(client, &run).await;
        let plan_log =
            if planned == Planned::Unreviewable { Some(plan_log(client, id).await?) } else { None };
        let (review, edits) = planned.into_parts();
        let overrides = obstacles::fetch(&run, context).await?;
        let ships = run.signalbox.is_releasable || overrides.iter().any(|one| one.ships);
        // The run must stay readable while its repository is not.
        let commits = if ships { client.unapplied_commits(id).await.ok() } else { None };
        let is_controlled = run.has_changes && !run.is_final() && !run.wait_reasons().is_empty();
        let approvals = if is_controlled { client.approvals(id).await.ok() } else { None };
        Ok(Self {
            // The run may have moved on since it was read.
            step: Some(client.next_step(id).await?)
                .filter(|step| step.status == run.status_label())
                .or_else(|| run.next_step().cloned()),
            origin: client.run_origin(id).await?,
            url: client.run_page(run.workspace_name.as_deref().unwrap_or_default(), &run.id).await?.into(),
            run,
            overrides,
            approvals,
            checks,
            tasks,
            events,
            review,
            edits,
            plan_log,
            view,
            commits: commits.unwrap_or_default(),
            progress,
        })
    }

    /// Renders the summary, apply progress, error, timeline and next steps.
    fn render(&self, verbose: bool, now: Timestamp, paint: Paint) -> String {
        let Self { run, events, .. } = self;
        let mut text = self.render_plan(now, paint);
        text.extend(self.progress.as_ref().map(|apply| progress::section(apply, &run.id, paint)));
        let heading = |text: &str| paint.with(paint::HEADING, text);
        if let Some(why) = run.error() {
            let heading = if run.is_errored() { paint.with(paint::BAD, "Error") } else { heading("Reason") };
            let _ = writeln!(text, "\n{heading}\n  {}", terminal::text(why).trim().replace('\n', "\n  "));
        }
        if !events.is_empty() {
            let _ = writeln!(text, "\n{}", heading("Timeline"));
            timeline(events, run.created_at, paint, &mut text);
        }
        if verbose {
            text += &self.render_reasons(paint);
        }
        let mut steps = next_steps(run, self.step.as_ref());
        if !verbose && (!run.wait_reasons().is_empty() || !self.overrides.is_empty()) {
            steps.push(Step {
                command: format!("signalbox run show {} --verbose", run.id),
                description: "see why, and the overrides",
            });
        }
        // The status and the error already say how a run ended.
        let step = self
            .step
            .as_ref()
            .filter(|step| !run.is_final() || !matches!(step.turn, Turn::Done | Turn::Problem));
        let mut lines = step.map(|step| next_steps::sentences(step, paint)).unwrap_or_default();
        lines.extend(next_steps::commands(&steps, paint));
        if !lines.is_empty() {
            let _ = writeln!(text, "\n{}\n  {}", heading("Next"), lines.join("\n  "));
        }
        text
    }

    /// Renders every reason why the run waits, and its overrides.
    fn render_reasons(&self, paint: Paint) -> String {
        let mut text = String::new();
        if !self.run.signalbox.wait_reasons.is_empty() {
            let _ = writeln!(text, "\n{}", paint.with(paint::HEADING, "Why it waits"));
            for reason in &self.run.signalbox.wait_reasons {
                let remedy = paint.with(paint::FAINT, &terminal::line(&reason.remedy));
                let wait = terminal::line(&format!("{} [{}]", reason.message, reason.code));
                let _ = writeln!(text, "  Waiting for {wait}\n    {remedy}");
            }
        }
        if !self.overrides.is_empty() {
            let _ = write!(text, "\n{}", obstacles::section(&self.overrides, paint));
        }
        text
    }

    /// Renders what precedes a prompt: the plan, and the next step unless a confirmation simply applies it. The prompt has the
    /// warnings.
    pub(crate) fn render_summary(&self, now: Timestamp, paint: Paint) -> String {
        let step = self.step.iter().filter(|step| step.offer != Some(Offer::Apply) || !step.notes.is_empty());
        step.fold(self.render_plan(now, paint), |text, step| {
            format!("{text}\n{}\n", terminal::line(&step.with_notes()))
        })
    }

    /// Renders the run's details, and every planned change.
    fn render_plan(&self, now: Timestamp, paint: Paint) -> String {
        let Self { run, checks, tasks, review, origin, .. } = self;
        let mut text = String::new();
        let canceling = if run.is_canceling() { ", canceling" } else { "" };
        let id = paint.with(paint::HEADING, &terminal::line(&run.id));
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "{id}  {}{canceling}", paint.state(run));
        let authors =
            self.approvals.iter().map(|approvals| &approvals.authors).find(|authors| !authors.is_empty());
        let others = [
            ("Authors", authors.unwrap_or(&origin.authors).join(", ")),
            ("Approvals", self.approvals.as_ref().map(RunApprovals::progress).unwrap_or_default()),
            ("Approvers", origin.approval()),
            ("URL", self.url.clone()),
        ];
        let others = others.map(|(name, value)| (name, terminal::line(&value)));
        for (name, value) in fields(run, origin, checks, review.as_ref(), now).into_iter().chain(others) {
            if !value.is_empty() {
                let _ = writeln!(text, "{} {value}", paint.with(paint::FAINT, &format!("{name:<11}")));
            }
        }
        if !self.commits.commits.is_empty() {
            let action = if run.signalbox.is_releasable { "An override" } else { "The plan" };
            let _ = write!(text, "\n{}", shipped(action, &self.commits, paint));
        }
        let failed = failed_policies(checks);
        if !failed.is_empty() {
            let _ = writeln!(text, "\n{}", paint.with(paint::HEADING, "Failed policies"));
            let width = failed.iter().map(|(policy, ..)| policy.chars().count()).max().unwrap_or(0);
            for (policy, how, description) in failed {
                let line = format!("  {policy:width$}  {how}  {}", paint.with(paint::FAINT, &description));
                let _ = writeln!(text, "{}", line.trim_end());
            }
        }
        let results: Vec<_> = tasks.iter().flat_map(|stage| &stage.results).collect();
        if !results.is_empty() {
            let _ = writeln!(text, "\n{}", paint.with(paint::HEADING, "Run tasks"));
            let width = results.iter().map(|task| task.task_name.chars().count()).max().unwrap_or(0);
            for task in results {
                let message = task.message.lines().next().unwrap_or_default();
                let how = format!("{} ({})", task.status, task.workspace_task_enforcement_level);
                let (name, how) = (terminal::line(&task.task_name), terminal::line(&how));
                let line =
                    format!("  {name:width$}  {how}  {}", paint.with(paint::FAINT, &terminal::line(message)));
                let _ = writeln!(text, "{}", line.trim_end());
            }
        }
        if let Some(edits) = &self.edits {
            // Here, the empty line goes before each part.
            let lines = reviewing::edits(edits, &[], &self.view, paint);
            text.extend((!lines.is_empty()).then(|| format!("\n{}", lines.join("\n"))));
        }
        if let Some(log) = &self.plan_log {
            let heading = paint.with(paint::BAD, &format!("{UNREVIEWABLE}. This is the plan's log:"));
            let _ = writeln!(text, "\n{heading}\n\n{}", terminal::text(log).trim_end());
        }
        text
    }
}

async fn plan_log(client: &Client, id: &str) -> Result<String, ClientError> {
    let mut log = Vec::new();
    loop {
        let part = client.log_part(id, Stage::Plan, LogPosition::At(log.len() as u64)).await?;
        if part.chunk.bytes.is_empty() {
            return Ok(String::from_utf8_lossy(&log).into_owned());
        }
        log.extend(part.chunk.bytes);
    }
}

/// Appends the events, each with its offset from the time the run was queued.
fn timeline(events: &[RunEvent], start: Timestamp, paint: Paint, text: &mut String) {
    for event in events {
        let since = format!("+{}", time::took(time::between(start, event.created_at)));
        let what: &str = if event.description.is_empty() { &event.action } else { &event.description };
        let when = paint.with(paint::FAINT, &format!("{}  {since:<8}", time::exact(event.created_at)));
        let _ = writeln!(text, "  {when} {}", terminal::line(what));
        if let Some(comment) = &event.comment {
            let _ = writeln!(text, "  {:33} “{}”", "", terminal::line(comment));
        }
    }
}

#[cfg(test)]
mod tests {
    use client::{CheckedPolicy, CheckedSet, PlanOptions};
    use lifecycle::State;
    use serde_json::json;
    use wire::{NullIfEmpty, RunEventAttributes, ShownVariable};

    use client::ResourceCounts;

    use super::super::show_fields::with_counts;
    use super::*;
    use crate::sample;

    #[test]
    fn status_includes_counts_when_known() {
        let words = ["imported", "added", "changed", "destroyed"];
        let shown = |imports, rest| {
            let counts = ResourceCounts { imports, additions: rest, changes: rest, destructions: rest };
            with_counts("finished", words, counts)
        };
        assert_eq!(shown(Some(0), Some(2)), "finished: 2 added, 2 changed, 2 destroyed");
        assert_eq!(shown(Some(3), Some(0)), "finished: 3 imported, 0 added, 0 changed, 0 destroyed");
        assert_eq!(shown(None, Some(0)), "finished: 0 added, 0 changed, 0 destroyed");
        assert_eq!(shown(None, None), "finished");
    }

    #[test]
    fn renders_timeline_and_next_steps() {
        let run = sample::run(State::PolicyOverride, |run| {
            run.message = "more berths\u{1b}[2J".into();
            run.is_destroy = true;
            run.options = NullIfEmpty(PlanOptions {
                target_addrs: vec!["a.b".into(), "c.d".into()],
                ..PlanOptions::default()
            });
            run.terraform_version = Some("1.11.4".into());
            run.variables = vec![
                ShownVariable { key: "size".into(), value: Some("\"large\"".into()) },
                ShownVariable { key: "password".into(), value: None },
            ];
            run.permissions.can_override_policy_check = true;
            run.permissions.can_discard = true;
        });
        let at = |text: &str| text.parse::<Timestamp>().unwrap();
        let event = |action: &'static str, description: &str, created_at, comment: Option<&str>| {
            let description = description.to_owned();
            let attributes = RunEventAttributes { action: action.into(), description, created_at };
            let resource = wire::RunEvent::new("re-1", attributes);
            RunEvent { resource, actor: None, comment: comment.map(str::to_owned) }
        };
        let events = [
            event("queued", "Queued by operator", at("2026-01-01T00:00:00Z"), None),
            event("overridden", "", at("2026-01-01T00:01:05Z"), Some("known")),
        ];
        let policy = |name: &str, result: &str, description: &str| CheckedPolicy {
            name: name.into(),
            level: "soft-mandatory".into(),
            result: result.into(),
            description: (!description.is_empty()).then(|| description.to_owned()),
            ..CheckedPolicy::default()
        };
        let policies = vec![
            policy("berths", "failed", "Four berths at most.\nMore cost too much."),
            policy("names", "passed", ""),
            policy("tags-of-everything", "errored", ""),
        ];
        let sets = [
            CheckedSet { name: "harbour".into(), policies, ..CheckedSet::default() },
            CheckedSet { name: "broken".into(), error: Some(json!([])), ..CheckedSet::default() },
        ];
        let attributes = json!({
            "status": "soft_failed", "status-timestamps": {}, "scope": "organization",
            "actions": { "is-overridable": true }, "permissions": { "can-override": true },
            "result": {
                "result": false, "passed": 0, "total-failed": 0, "hard-failed": 0, "soft-failed": 0,
                "advisory-failed": 0, "duration": 1, "duration-ms": 1, "sentinel": { "sets": sets },
            },
        });
        let check = PolicyCheck::new("polchk-1", serde_json::from_value(attributes).unwrap());
        let json = r#"{"terraform_version":"1.11.4","resource_changes":[
            {"address":"a.b","change":{"actions":["delete"]}},{"address":"c.d","change":{"actions":["create"]}}]}"#;
        let review = Review::read(json.as_bytes()).ok();
        let shown = RunReport {
            run,
            checks: vec![check],
            tasks: Vec::new(),
            events: events.into(),
            review,
            edits: None,
            plan_log: None,
            view: View::default(),
            overrides: vec![
                serde_json::from_value(json!({ "code": "policy-failed", "effect": "It continues." }))
                    .unwrap(),
            ],
            commits: Default::default(),
            approvals: None,
            progress: None,
            origin: RunOrigin::default(),
            step: serde_json::from_value(
                json!({ "turn": "you", "sentence": "A policy failed. You can override it." }),
            )
            .ok(),
            url: String::new(),
        };
        insta::assert_snapshot!("show", shown.render(true, at("2026-01-01T00:03:00Z"), Paint::new(false)));
    }
}
