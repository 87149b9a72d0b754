//! Renders plans: their edits, and the summary that follows a log.

mod check_results;

use std::fmt::Write as _;

use anstyle::{AnsiColor, Style};
use review::edits::{Edits, Printer, Tone};
use review::{Action, Change, Filter, OutputAction, Review, Seen};

use super::args::change::ViewArgs;
use super::failure::Failure;
use super::paint::{self, Paint};
use super::terminal;

/// How many changes the summary after a followed log lists. Destructive changes may use ten times this limit.
pub(crate) const MAX_CHANGES_AT_PROMPT: usize = 20;

/// Which parts of a plan to print.
#[derive(Default)]
pub struct View {
    pub(crate) filter: Filter,
    expands: bool,
}

impl View {
    pub(crate) fn of(args: &ViewArgs) -> Result<Self, Failure> {
        let filter = Filter::new(args.resource.as_deref().unwrap_or_default(), &args.action.join(","));
        let filter = filter.map_err(|error| Failure::usage(error.to_string(), "see --help"))?;
        Ok(Self { filter, expands: args.expand })
    }
}

/// Renders edits. `names` are the workspaces of a change, or empty for a run.
pub(crate) fn edits(edits: &Edits, names: &[&str], view: &View, paint: Paint) -> Vec<String> {
    let paint = |tone, text: &str| {
        let style = match tone {
            Tone::Heading => paint::HEADING,
            Tone::Removed => paint::BAD,
            Tone::Added => paint::GOOD,
            Tone::Changed => paint::ATTENTION,
            Tone::Faint => paint::FAINT,
        };
        paint.with(style, text)
    };
    let mut lines = Printer { names, expands: view.expands, paint: &paint }.lines(edits);
    if !view.filter.is_empty() && edits.sections.is_empty() && edits.drift.is_empty() {
        lines.extend(["Nothing matches the filter.".to_owned(), String::new()]);
    }
    lines
}

/// Renders the results of hooks, run tasks and policies. `names` has the workspace of each run.
pub(crate) fn checks(groups: &[checks::Group], names: &[&str], view: &View, paint: Paint) -> Vec<String> {
    check_results::Printer { names, expands: view.expands, paint }.lines(groups)
}

/// Renders a plan's resource changes, actions, outputs, drift and failed checks. `max` limits the listed changes, and
/// `all` is the command that shows the rest.
pub(crate) fn sections(review: &Review, max: usize, all: &str, paint: Paint) -> String {
    let mut text = String::new();
    changes("Changes", &review.changes, max, all, paint, &mut text);
    if !review.invocations.is_empty() {
        heading("Actions to invoke", paint, &mut text);
        for invocation in &review.invocations {
            let when = terminal::line(invocation.when.as_deref().unwrap_or_default());
            let note = if when.is_empty() { when } else { format!("  {}", paint.with(paint::FAINT, &when)) };
            let _ = writeln!(text, "      {}{note}", terminal::line(&invocation.address));
        }
    }
    if !review.outputs.is_empty() {
        heading("Outputs", paint, &mut text);
        for output in &review.outputs {
            let mark = paint.with(output_style(output.action), &format!("{:>3}", output.action.mark()));
            let _ = writeln!(text, "  {mark} {}", terminal::line(&output.name));
        }
    }
    let drift: Vec<_> = review.relevant_drift().map(|(_, change)| change.clone()).collect();
    changes("Changed outside Terraform", &drift, max, all, paint, &mut text);
    if !review.failed_checks.is_empty() {
        heading("Failed checks", paint, &mut text);
        for check in &review.failed_checks {
            let messages: Vec<_> = check.messages.iter().map(|message| terminal::line(message)).collect();
            let line = format!("  {}  {}", terminal::line(&check.address), messages.join("; "));
            let _ = writeln!(text, "{}", paint.with(paint::ATTENTION, line.trim_end()));
        }
    }
    text
}

/// One side of a changed value.
pub(crate) fn side(value: &Seen) -> String {
    match value {
        Seen::Known(value) => value.to_string(),
        Seen::Unset => "(not set)".to_owned(),
        Seen::Sensitive => "(sensitive value)".to_owned(),
        Seen::Unknown => "(known after apply)".to_owned(),
    }
}

fn heading(name: &str, paint: Paint, text: &mut String) {
    let _ = writeln!(text, "\n{}", paint.with(paint::HEADING, name));
}

fn changes(name: &str, changes: &[Change], max: usize, all: &str, paint: Paint, text: &mut String) {
    if changes.is_empty() {
        return;
    }
    heading(name, paint, text);
    let destroying = changes.iter().take_while(|change| change.action.destroys()).count();
    let named = max.max(destroying.min(max.saturating_mul(10)));
    for change in changes.iter().take(named) {
        let mark = paint.with(style(&change.action), &format!("{:>3}", change.action.mark()));
        let note = terminal::line(&change.note());
        let note = if note.is_empty() { note } else { format!("  {}", paint.with(paint::FAINT, &note)) };
        let _ = writeln!(text, "  {mark} {}{note}", terminal::line(&change.address));
    }
    if let Some(rest) = changes.len().checked_sub(named).filter(|rest| *rest > 0) {
        let more = format!("      … and {rest} more: {all}");
        let _ = writeln!(text, "{}", paint.with(paint::FAINT, &more));
    }
}

const fn style(action: &Action) -> Style {
    match action {
        Action::Destroy | Action::Replace | Action::CreateThenDestroy | Action::Other(_) => paint::BAD,
        Action::Forget | Action::CreateThenForget | Action::Update => paint::ATTENTION,
        Action::Create => paint::GOOD,
        Action::Import | Action::Move | Action::Read => AnsiColor::Cyan.on_default(),
    }
}

const fn output_style(action: OutputAction) -> Style {
    match action {
        OutputAction::Create => paint::GOOD,
        OutputAction::Update => paint::ATTENTION,
        OutputAction::Destroy => paint::BAD,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn review() -> Review {
        let change = |action, actions: &str, more: &str| {
            format!(r#"{{"address":"{action}","change":{{"actions":[{actions}]{more}}}}}"#)
        };
        let resources = [
            change("aws_instance.new", r#""create""#, ""),
            change(
                "aws_security_group.web",
                r#""update""#,
                r#","before":{"ingress":1,"tags":{},"a":1},"after":{"ingress":2,"tags":{"x":"y"},"a":1}"#,
            ),
            r#"{"address":"aws_db.main","action_reason":"replace_because_cannot_update","change":{"actions":["delete","create"],
                "replace_paths":[["engine"],["network",0,"id"]]}}"#
                .to_owned(),
            r#"{"address":"aws_instance.old\u001b[2J","action_reason":"delete_because_no_resource_config","change":{"actions":["delete"]}}"#
                .to_owned(),
            r#"{"address":"module.a.x","previous_address":"module.b.x","change":{"actions":["no-op"]}}"#.to_owned(),
            r#"{"address":"aws_vpc.main","change":{"actions":["no-op"],"importing":{"id":"vpc-1"}}}"#.to_owned(),
            change("data.aws_ami.quiet", r#""no-op""#, ""),
        ];
        let json = format!(
            r#"{{"terraform_version":"1.11.4","resource_changes":[{}],
                "resource_drift":[{}],"relevant_attributes":[{{"resource":"aws_security_group.web","attribute":["tags"]}}],
                "action_invocations":[{{"address":"action.aws_lambda_invoke.warm_up","lifecycle_action_trigger":
                  {{"triggering_resource_address":"aws_db.main","action_trigger_event":"AfterCreate"}}}}],
                "output_changes":{{"url":{{"actions":["update"]}},"same":{{"actions":["no-op"]}},"gone":{{"actions":["delete"]}}}},
                "checks":[{{"address":{{"kind":"check","to_display":"check.health","name":"health"}},"status":"fail",
                  "instances":[{{"address":{{"to_display":"check.health"}},"status":"fail","problems":[{{"message":"it does not answer"}}]}}]}},
                  {{"address":{{"to_display":"check.fine"}},"status":"pass"}}]}}"#,
            resources.join(","),
            change("aws_security_group.web", r#""update""#, r#","before":{"tags":1},"after":{"tags":2}"#)
        );
        Review::read(json.as_bytes()).unwrap()
    }

    #[test]
    fn summary_is_sanitized_and_sorted_by_severity() {
        let shown = sections(&review(), 100, "", Paint::new(false));
        assert!(!shown.contains('\u{1b}'));
        insta::assert_snapshot!("review", shown);
        assert_eq!(
            review().in_one_line(),
            "1 to import, 2 to add, 1 to change, 2 to destroy, 1 to move, 1 action to invoke, and 2 output changes"
        );
    }

    #[test]
    fn truncated_summary_lists_destructive_changes() {
        let shown = sections(&review(), 1, "signalbox run show run-1", Paint::new(false));
        assert!(shown.contains("aws_instance.old") && shown.contains("aws_db.main"), "{shown}");
        assert!(!shown.contains("aws_instance.new"), "{shown}");
        assert!(shown.contains("… and 4 more: signalbox run show run-1"), "{shown}");
    }

    #[test]
    fn output_only_plan_is_summarized() {
        let json = r#"{"terraform_version":"1.11.4","output_changes":{"url":{"actions":["create"]}}}"#;
        assert_eq!(
            Review::read(json.as_bytes()).unwrap().in_one_line(),
            "no resource changes, 1 output change"
        );
    }
}
