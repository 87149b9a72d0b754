//! `signalbox run show`.

use std::fmt::Write as _;

use apply_progress::ApplyProgress;
use client::{Client, Planned, Run, Stage};
use jiff::Timestamp;
use review::Review;
use review::edits::Edits;
use wire::{Moment, Offer, RunApprovals, RunDetails, Turn};

use super::super::context::Context;
use super::super::failure::{Exit, Failure};
use super::super::json_output::{RunReportJson, WithUrl};
use super::super::next_steps::{self, Step, next_steps};
use super::super::paint::{self, Paint};
use super::super::review::{self as reviewing, View};
use super::super::{logs, progress, terminal, time};
use super::obstacles::{self, shipped};
use super::show_fields::fields;

const UNREVIEWABLE: &str = "Signalbox cannot build a review of this plan";

/// A run with the related records that `run show` displays.
pub(crate) struct RunReport {
    pub(crate) run: Run,
    pub(crate) details: RunDetails,
    pub(crate) review: Option<Review>,
    edits: Option<Edits>,
    /// Whether the daemon cannot build the review, so that the plan's log takes its place.
    is_unreviewable: bool,
    view: View,
    progress: Option<ApplyProgress>,
    url: String,
}

pub(super) async fn run(id: &str, view: View, verbose: bool, context: &Context) -> Result<Exit, Failure> {
    let shown = RunReport::fetch(id, view, context).await?;
    let output = context.output;
    if output.json {
        let RunReport { run, details, review, edits, progress, .. } = &shown;
        let details = RunReportJson::new(run, details, review.as_ref(), edits.as_ref(), progress.as_ref());
        let details = details.with_review_error(shown.is_unreviewable.then_some(UNREVIEWABLE));
        output.document(&WithUrl { document: details, url: &shown.url }, false)?;
    } else {
        shown.write_plan(&context.client, output.paint, |text| output.print(&text)).await?;
        output.print(&shown.render_rest(verbose, output.paint))?;
    }
    Ok(Exit::Success)
}

impl RunReport {
    pub(crate) async fn fetch(id: &str, view: View, context: &Context) -> Result<Self, Failure> {
        let client = &context.client;
        let (run, details) = client.run_view(id).await?;
        let (planned, progress) =
            tokio::join!(client.planned(&run, &view.filter), progress::fetch(client, &run));
        let planned = planned?;
        let is_unreviewable = planned == Planned::Unreviewable;
        let (review, edits) = planned.into_parts();
        let url = client.run_page(run.workspace_name.as_deref().unwrap_or_default(), &run.id).await?.into();
        Ok(Self { run, details, review, edits, is_unreviewable, view, progress, url })
    }

    /// Renders what follows the plan: apply progress, error, timeline and next steps.
    fn render_rest(&self, verbose: bool, paint: Paint) -> String {
        let run = &self.run;
        let events = &self.details.timeline;
        let mut text = String::new();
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
        let mut steps = next_steps(run);
        if !verbose && (!run.wait_reasons().is_empty() || !self.details.overrides.is_empty()) {
            steps.push(Step::new(
                format!("signalbox run show {} --verbose", run.id),
                "see why, and the overrides",
            ));
        }
        // The status and the error already say how a run ended.
        let step = run.next_step();
        let is_news = !run.is_final() || !matches!(step.turn, Turn::Done | Turn::Problem);
        let mut lines = if is_news { next_steps::sentences(step, paint) } else { Vec::new() };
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
        if !self.details.overrides.is_empty() {
            let _ = write!(text, "\n{}", obstacles::section(&self.details.overrides, paint));
        }
        text
    }

    /// Shows what precedes a prompt: the plan, and the next step unless a confirmation simply applies it. The prompt has the
    /// warnings.
    pub(crate) async fn note_summary(&self, Context { client, output }: &Context) -> Result<(), Failure> {
        let note = |text: String| {
            output.note_part(&text);
            Ok(())
        };
        self.write_plan(client, output.notes, note).await?;
        output.note("");
        let step = self.run.next_step();
        if step.offer != Some(Offer::Apply) || !step.notes.is_empty() {
            output.note(&format!("{}\n", terminal::line(&step.with_notes())));
        }
        Ok(())
    }

    /// Passes the plan to `write` in parts, because its log may be large.
    async fn write_plan(
        &self,
        client: &Client,
        paint: Paint,
        mut write: impl FnMut(String) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        write(self.render_plan(Timestamp::now(), paint))?;
        if self.is_unreviewable {
            let heading = paint.with(paint::BAD, &format!("{UNREVIEWABLE}. This is the plan's log:"));
            write(format!("\n{heading}\n\n"))?;
            logs::write(client, &self.run, Stage::Plan, false, write).await?;
        }
        Ok(())
    }

    /// Renders the run's details, and every planned change.
    fn render_plan(&self, now: Timestamp, paint: Paint) -> String {
        let Self { run, details, review, .. } = self;
        let RunDetails { origin, commits, .. } = details;
        let checks = details.policy_check.as_slice();
        let mut text = String::new();
        let canceling = if run.is_canceling() { ", canceling" } else { "" };
        let id = paint.with(paint::HEADING, &terminal::line(&run.id));
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "{id}  {}{canceling}", paint.state(run));
        let authors =
            details.approvals.iter().map(|approvals| &approvals.authors).find(|authors| !authors.is_empty());
        let others = [
            ("Authors", authors.unwrap_or(&origin.authors).join(", ")),
            ("Approvals", details.approvals.as_ref().map(RunApprovals::progress).unwrap_or_default()),
            ("Approvers", origin.approval()),
            ("Not counted", origin.uncounted_confirmers.join(", ")),
            ("Reviewers", origin.reviews()),
            ("Follows", origin.follows.clone().unwrap_or_default()),
            (
                details.successor.as_ref().map_or("", |later| later.kind.words()),
                details.successor.as_ref().map(|later| later.run.clone()).unwrap_or_default(),
            ),
            ("URL", self.url.clone()),
        ];
        let others = others.map(|(name, value)| (name, terminal::line(&value)));
        for (name, value) in fields(run, origin, checks, review.as_ref(), now).into_iter().chain(others) {
            if !value.is_empty() {
                let _ = writeln!(text, "{} {value}", paint.with(paint::FAINT, &format!("{name:<11}")));
            }
        }
        if !commits.commits.is_empty() {
            let action = if run.signalbox.is_releasable { "An override" } else { "The plan" };
            let _ = write!(text, "\n{}", shipped(action, commits, paint));
        }
        if let Some(edits) = &self.edits {
            // Here, the empty line goes before each part.
            let lines = reviewing::edits(edits, &[], &self.view, paint);
            text.extend((!lines.is_empty()).then(|| format!("\n{}", lines.join("\n"))));
        }
        let lines = reviewing::checks(&checks::group([&details.checks[..]]), &[], &self.view, paint);
        text.extend((!lines.is_empty()).then(|| format!("\n{}", lines.join("\n"))));
        text
    }
}

/// Appends the events, each with its offset from the time the run was queued.
fn timeline(events: &[Moment], start: Timestamp, paint: Paint, text: &mut String) {
    for event in events {
        let since = format!("+{}", time::took(time::between(start, event.at)));
        let what: &str = if event.description.is_empty() { &event.action } else { &event.description };
        let when = paint.with(paint::FAINT, &format!("{}  {since:<8}", time::exact(event.at)));
        let _ = writeln!(text, "  {when} {}", terminal::line(what));
        if let Some(comment) = &event.comment {
            let _ = writeln!(text, "  {:33} “{}”", "", terminal::line(comment));
        }
    }
}

#[cfg(test)]
mod tests {
    use client::{PlanOptions, PolicyCheck};
    use lifecycle::State;
    use serde_json::json;
    use wire::{NullIfEmpty, ShownVariable};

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
        let event = |action: &'static str, description: &str, created_at, comment: Option<&str>| Moment {
            at: created_at,
            action: action.to_owned(),
            description: description.to_owned(),
            by: None,
            comment: comment.map(str::to_owned),
        };
        let events = [
            event("queued", "Queued by operator", at("2026-01-01T00:00:00Z"), None),
            event("overridden", "", at("2026-01-01T00:01:05Z"), Some("known")),
        ];
        let policy = |name: &str, result: &str, level: &str, report| json!({ "source": "policy", "name": name, "result": result, "enforcement": level, "report": report });
        let place = json!({ "path": "net/variables.tf", "line": 12 });
        let unused = json!({ "level": "warning", "place": place, "rule": "unused", "message": "zone\u{1b}[2J", "text": "folded" });
        let berths = json!({ "summary": { "line": "Four berths at most.", "text": "More cost too much." } });
        let checks = json!([
            policy("harbour/berths", "failed", "soft-mandatory", berths),
            policy("harbour/names", "passed", "soft-mandatory", json!({})),
            policy("broken", "not-loaded", "hard-mandatory", json!({})),
            { "source": "hook", "name": "tflint", "when": "after_plan", "result": "warned", "report": { "findings": [unused], "more": 3 } },
        ]);
        let attributes = json!({
            "status": "soft_failed", "status-timestamps": {}, "scope": "organization",
            "actions": { "is-overridable": true }, "permissions": { "can-override": true },
            "result": {
                "result": false, "passed": 0, "total-failed": 0, "hard-failed": 0, "soft-failed": 0,
                "advisory-failed": 0, "duration": 1, "duration-ms": 1, "sentinel": { "sets": [] },
            },
        });
        let check = PolicyCheck::new("polchk-1", serde_json::from_value(attributes).unwrap());
        let json = r#"{"terraform_version":"1.11.4","resource_changes":[
            {"address":"a.b","change":{"actions":["delete"]}},{"address":"c.d","change":{"actions":["create"]}}]}"#;
        let review = Review::read(json.as_bytes()).ok();
        let shown = RunReport {
            run,
            details: RunDetails {
                policy_check: Some(check),
                checks: serde_json::from_value(checks).unwrap(),
                timeline: events.into(),
                overrides: vec![
                    serde_json::from_value(json!({ "code": "policy-failed", "effect": "It continues." }))
                        .unwrap(),
                ],
                ..RunDetails::default()
            },
            review,
            edits: None,
            is_unreviewable: false,
            view: View::default(),
            progress: None,
            url: String::new(),
        };
        let plan = shown.render_plan(at("2026-01-01T00:03:00Z"), Paint::new(false));
        insta::assert_snapshot!("show", plan + &shown.render_rest(true, Paint::new(false)));
    }
}
