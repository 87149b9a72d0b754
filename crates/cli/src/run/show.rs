//! `signalbox run show`.

use std::fmt::Write as _;

use apply_progress::ApplyProgress;
use client::{
    Client, ClientError, LogPosition, Planned, PolicyCheck, ResourceCounts, Run, RunEvent, Stage, TaskStage,
};
use jiff::Timestamp;
use review::Review;
use review::edits::Edits;
use wire::{PolicyResult, RunApprovals, RunOrigin, RunOverride, UnappliedCommits};

use super::super::context::{Context, if_supported};
use super::super::failure::{Exit, Failure};
use super::super::json_output::{RunDetails, WithUrl};
use super::super::next_steps::{confirm_command, next_steps};
use super::super::paint::{self, Paint};
use super::super::review::{self as reviewing, View};
use super::super::{progress, terminal, time};
use super::obstacles::{self, SHORT_SHA, shipped};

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
    /// An older daemon has none.
    origin: Option<RunOrigin>,
    url: String,
}

pub(super) async fn run(id: &str, view: View, context: &Context) -> Result<Exit, Failure> {
    let shown = RunReport::fetch(id, view, context).await?;
    let output = context.output;
    if output.json {
        let RunReport { run, checks, tasks, events, review, edits, progress, overrides, approvals, .. } =
            &shown;
        let details =
            RunDetails::new(run, review.as_ref(), edits.as_ref(), progress.as_ref(), checks, tasks, events);
        let details = details.with_controls(overrides, approvals.as_ref(), shown.origin.as_ref());
        let details = details.with_review_error(shown.plan_log.as_ref().map(|_| UNREVIEWABLE));
        output.document(&WithUrl { document: details, url: &shown.url }, false)?;
    } else {
        output.print(&shown.render(Timestamp::now(), output.paint))?;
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
            origin: if_supported(client.run_origin(id).await)?,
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
    fn render(&self, now: Timestamp, paint: Paint) -> String {
        let Self { run, events, .. } = self;
        let mut text = self.render_summary(now, paint);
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
        let mut steps = next_steps(run);
        if self.approvals.as_ref().is_some_and(|approvals| !approvals.is_for_caller()) {
            steps.retain(|step| step.command != confirm_command(&run.id));
        }
        if !steps.is_empty() {
            let _ = writeln!(text, "\n{}", heading("Next"));
            let width = steps.iter().map(|step| step.command.len()).max().unwrap_or(0);
            for step in steps {
                let does = paint.with(paint::FAINT, step.description);
                let _ = writeln!(text, "  {:width$}  {does}", terminal::line(&step.command));
            }
        }
        if let Some(whom) = run.waits_for_others() {
            let _ = writeln!(text, "  {whom}");
        }
        text
    }

    /// Renders the details needed to confirm the run, including every planned change.
    pub(crate) fn render_summary(&self, now: Timestamp, paint: Paint) -> String {
        let Self { run, checks, tasks, review, .. } = self;
        let mut text = String::new();
        let canceling = if run.is_canceling() { ", canceling" } else { "" };
        let id = paint.with(paint::HEADING, &terminal::line(&run.id));
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "{id}  {}{canceling}", paint.state(run));
        let origin = self.origin.clone().unwrap_or_default();
        let authors =
            self.approvals.iter().map(|approvals| &approvals.authors).find(|authors| !authors.is_empty());
        let others = [
            ("Authors", authors.unwrap_or(&origin.authors).join(", ")),
            ("Approvals", self.approvals.as_ref().map(RunApprovals::progress).unwrap_or_default()),
            ("Approvers", origin.approval()),
            ("URL", self.url.clone()),
        ];
        let others = others.map(|(name, value)| (name, terminal::line(&value)));
        for (name, value) in fields(run, &origin, checks, review.as_ref(), now).into_iter().chain(others) {
            if !value.is_empty() {
                let _ = writeln!(text, "{} {value}", paint.with(paint::FAINT, &format!("{name:<11}")));
            }
        }
        if !run.wait_reasons().is_empty() {
            let _ = writeln!(text, "\n{}", paint.with(paint::HEADING, "Why it waits"));
            for reason in run.wait_reasons() {
                let remedy = paint.with(paint::FAINT, &terminal::line(&reason.remedy));
                let wait = terminal::line(&format!("{} [{}]", reason.message, reason.code));
                let _ = writeln!(text, "  Waiting for {wait}\n    {remedy}");
            }
        }
        if !self.overrides.is_empty() {
            let _ = write!(text, "\n{}", obstacles::section(&self.overrides, paint));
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
        match (&self.edits, review) {
            (Some(edits), _) => {
                // Here, the empty line goes before each part.
                let lines = reviewing::edits(edits, &[], &self.view, paint);
                text.extend((!lines.is_empty()).then(|| format!("\n{}", lines.join("\n"))));
            }
            // An older daemon has no edits.
            (None, Some(review)) => text += &reviewing::sections(review, usize::MAX, "", paint),
            (None, None) => {}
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

fn fields<'o>(
    run: &Run,
    origin: &'o RunOrigin,
    checks: &[PolicyCheck],
    review: Option<&Review>,
    now: Timestamp,
) -> Vec<(&'o str, String)> {
    let engine = if origin.engine.is_empty() { "Terraform" } else { &origin.engine };
    let is_automatic =
        run.created_by.as_deref() == Some(lifecycle::access::DAEMON) && !origin.cause.is_empty();
    let queued = match run.created_by.as_ref().filter(|_| !is_automatic) {
        Some(name) => format!("{} by {}", time::exact_and_ago(run.created_at, now), terminal::line(name)),
        None => time::exact_and_ago(run.created_at, now),
    };
    let plan = run.plan.as_ref().map(|plan| {
        let words = ["to import", "to add", "to change", "to destroy"];
        match review {
            // The review also counts output changes, forgets and moves.
            Some(review) if !review.outputs.is_empty() || review.counts.forgets + review.counts.moves > 0 => {
                format!("{}: {}", terminal::line(&plan.status), review.in_one_line())
            }
            _ => with_counts(&plan.status, words, plan.resources),
        }
    });
    let apply = run.apply.as_ref().map(|apply| {
        let words = ["imported", "added", "changed", "destroyed"];
        let planned =
            review.filter(|_| apply.status == "finished").map(|review| review.counts).unwrap_or_default();
        let others = [(planned.forgets, "forgotten"), (planned.moves, "moved")]
            .into_iter()
            .filter(|(count, _)| *count > 0);
        others.fold(with_counts(&apply.status, words, apply.resources), |text, (count, word)| {
            format!("{text}, {count} {word}")
        })
    });
    let wait = match run.force_cancel_available_at {
        Some(at) if run.is_canceling() && at > now => {
            format!("can be killed in {}", time::took(time::between(now, at)))
        }
        _ => String::new(),
    };
    let pinned = run.signalbox.commit.as_deref();
    let warnings = Vec::from_iter(run.notable_warnings().iter().map(|warning| terminal::line(warning)));
    vec![
        ("Waits for", terminal::line(run.waits_for().unwrap_or_default())),
        ("Workspace", terminal::line(run.workspace_name.as_deref().unwrap_or_default())),
        ("Message", terminal::line(&run.message)),
        ("Change", terminal::line(run.signalbox.change.as_deref().unwrap_or_default())),
        ("Cause", if is_automatic { terminal::line(&origin.cause) } else { String::new() }),
        ("Queued", queued),
        ("Commit", commit(run)),
        (
            "Base",
            terminal::line(
                pinned.and_then(|commit| commit.merged_with.as_ref()?.get(..SHORT_SHA)).unwrap_or_default(),
            ),
        ),
        ("Warning", warnings.join(&format!("\n{:12}", ""))),
        (
            "Link",
            terminal::line(
                pinned
                    .and_then(|commit| {
                        commit.pull_request.as_ref().map(|link| &link.url).or(commit.url.as_ref())
                    })
                    .map_or("", String::as_str),
            ),
        ),
        ("Review", pinned.and_then(|commit| commit.reviewed.as_ref()).map(reviewed).unwrap_or_default()),
        ("Kind", kind(run)),
        ("Variables", variables(run)),
        ("Targets", terminal::line(&run.options.target_addrs.join(", "))),
        ("Excludes", terminal::line(&run.signalbox.exclude_addrs.join(", "))),
        ("Replaces", terminal::line(&run.options.replace_addrs.join(", "))),
        (engine, terminal::line(run.terraform_version.as_deref().unwrap_or_default())),
        ("Plan", plan.unwrap_or_default()),
        ("Policies", checks.iter().map(policy_check).collect::<Vec<_>>().join("; ")),
        ("Apply", apply.unwrap_or_default()),
        ("Cancel", wait),
    ]
}

/// Formats the commit as `1a2b3c4 Widen the quay, by Ada (main of https://git.example/infra.git)`.
fn commit(run: &Run) -> String {
    let Some(commit) = &run.commit else {
        let pinned = run
            .signalbox
            .commit
            .as_ref()
            .map(|commit| format!("{:.SHORT_SHA$} ({})", commit.sha, commit.reference));
        return terminal::line(&pinned.unwrap_or_default());
    };
    let sha: String = commit.commit_sha.chars().take(SHORT_SHA).collect();
    let subject = commit.commit_message.as_deref().and_then(|message| message.lines().next());
    let subject = subject.map(|subject| format!(" {subject}")).unwrap_or_default();
    let author = commit.sender_username.as_ref().map(|author| format!(", by {author}")).unwrap_or_default();
    terminal::line(&format!("{sha}{subject}{author} ({} of {})", commit.branch, commit.clone_url))
}

/// How the plan compares with the merged pull request's, with one line for each difference.
fn reviewed(plan: &wire::ReviewedPlan) -> String {
    let verb = if plan.matches { "matches" } else { "differs from" };
    let head =
        format!("{verb} the plan of pull request #{} ({})", plan.pull_request.number, plan.pull_request.url);
    let head = plan.other_pull_requests.iter().fold(head, |head, number| format!("{head} and #{number}"));
    let differences = plan.differences.iter().map(|one| format!("{}: {}", one.address, one.detail));
    let more = plan
        .difference_count
        .checked_sub(plan.differences.len())
        .filter(|more| *more > 0)
        .map(|more| format!("and {more} more"));
    let lines: Vec<String> =
        std::iter::once(head).chain(differences).chain(more).map(|line| terminal::line(&line)).collect();
    lines.join(&format!("\n{:14}", ""))
}

/// Formats the run-specific variables.
fn variables(run: &Run) -> String {
    let shown = run
        .variables
        .iter()
        .map(|variable| format!("{} = {}", variable.key, variable.value.as_deref().unwrap_or("(hidden)")));
    terminal::line(&shown.collect::<Vec<_>>().join(", "))
}

/// Formats a plan or apply status with its resource counts, if known. Zero imports are omitted.
fn with_counts(status: &str, words: [&str; 4], resources: ResourceCounts) -> String {
    let status = terminal::line(status);
    let ResourceCounts { additions, changes, destructions, imports } = resources;
    let counts = [additions, changes, destructions];
    if counts.contains(&None) {
        return status;
    }
    let all = std::iter::once(imports.filter(|imports| *imports > 0)).chain(counts).zip(words);
    let counted: Vec<_> = all.filter_map(|(count, word)| Some(format!("{} {word}", count?))).collect();
    format!("{status}: {}", counted.join(", "))
}

fn kind(run: &Run) -> String {
    let facts = [(run.plan_only, "plan-only"), (run.is_destroy, "destroy")];
    let facts = facts.into_iter().filter(|(is, _)| *is).map(|(_, name)| name);
    let auto_apply = run.auto_apply.then_some("auto-apply");
    facts.chain(run.options.modes()).chain(auto_apply).collect::<Vec<_>>().join(", ")
}

fn policy_check(check: &PolicyCheck) -> String {
    let status = terminal::line(&check.status.replace('_', " "));
    let Some(result) = &check.result else { return status };
    let counts = [
        (result.passed, "passed"),
        (result.hard_failed, "hard-mandatory failed"),
        (result.soft_failed, "soft-mandatory failed"),
        (result.advisory_failed, "advisory failed"),
    ];
    let counts: Vec<_> = counts
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, what)| format!("{count} {what}"))
        .collect();
    if counts.is_empty() { status } else { format!("{status}: {}", counts.join(", ")) }
}

/// Returns the name, result and first description line of each failed policy, and of each set that failed to load.
fn failed_policies(checks: &[PolicyCheck]) -> Vec<(String, String, String)> {
    let mut failed = Vec::new();
    let sets = checks.iter().filter_map(|check| check.result.as_ref()).flat_map(PolicyResult::sets);
    for set in sets {
        if set.error.is_some() {
            failed.push((terminal::line(&set.name), "can't be loaded".to_owned(), String::new()));
        }
        for policy in set.policies.iter().filter(|policy| policy.result != "passed") {
            let description = policy.description.as_deref().and_then(|text| text.trim().lines().next());
            failed.push((
                terminal::line(&format!("{}/{}", set.name, policy.name)),
                terminal::line(&format!("{} ({})", policy.result, policy.level)),
                terminal::line(description.unwrap_or_default()),
            ));
        }
    }
    failed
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
            origin: None,
            url: String::new(),
        };
        insta::assert_snapshot!("show", shown.render(at("2026-01-01T00:03:00Z"), Paint::new(false)));
    }
}
