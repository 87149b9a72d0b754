//! Turns the results of a SARIF 2.1.0 log into findings.

use std::collections::HashMap;

use checks::{Finding, Level, MAX_FINDINGS, Place, Report};
use serde_json::Value;
use serde_sarif::sarif::{
    ArtifactLocation, Notification, ReportingDescriptor as Rule, Result as Outcome, ResultKind, ResultLevel,
    Run, Sarif,
};

use crate::Unreadable;
use crate::paths::{Checkout, Located};

/// A parsed object takes up to two kilobytes, however short it was. A result has about eight.
const MAX_OBJECTS: usize = 40_000;
/// Longer texts are left out, because every result can repeat its rule's.
const MAX_TEXT_BYTES: usize = 16 << 10;
const TOO_LONG: &str = "(too long to show)";

/// The deepest nesting that `serde_json` accepts overflows a thread's usual stack with these types.
const STACK_BYTES: usize = 32 << 20;

pub(crate) fn read(text: &str, checkout: &Checkout<'_>) -> Result<Report, Unreadable> {
    if text.matches('{').count() > MAX_OBJECTS {
        return Err(Unreadable::TooManyResults);
    }
    let log: Sarif = stacker::grow(STACK_BYTES, || serde_json::from_str(text))
        .map_err(|error| Unreadable::NotSarif { line: error.line(), column: error.column() })?;
    let mut reported = Vec::new();
    for run in &log.runs {
        let components = [&run.tool.driver].into_iter().chain(run.tool.extensions.iter().flatten());
        let rules: HashMap<_, _> =
            components.flat_map(|tool| tool.rules.iter().flatten()).map(|rule| (&rule.id, rule)).collect();
        for outcome in run.results.iter().flatten().filter(|outcome| !is_suppressed(outcome)) {
            let by_index = || item(run.tool.driver.rules.as_ref(), outcome.rule_index);
            let rule = rule_id(outcome).and_then(|id| rules.get(id).copied()).or_else(by_index);
            reported.extend(level(outcome, rule).map(|level| (level, run, outcome, rule)));
        }
    }
    reported.sort_by_key(|(level, ..)| *level);
    let more = reported.len().saturating_sub(MAX_FINDINGS);
    let findings = reported.into_iter().take(MAX_FINDINGS);
    let findings = findings.map(|(level, run, outcome, rule)| finding(level, run, outcome, rule, checkout));
    let invocations = log.runs.iter().flat_map(|run| run.invocations.iter().flatten());
    let notifications = invocations.flat_map(|one| one.tool_execution_notifications.iter().flatten());
    let failures = notifications.filter_map(failure).take(MAX_FINDINGS);
    Ok(Report { findings: failures.chain(findings).collect(), more, ..Report::default() })
}

fn item<T>(list: Option<&Vec<T>>, index: Option<i64>) -> Option<&T> {
    list?.get(usize::try_from(index?).ok()?)
}

fn rule_id(outcome: &Outcome) -> Option<&String> {
    outcome.rule_id.as_ref().or_else(|| outcome.rule.as_ref()?.id.as_ref())
}

/// A result that an earlier scan had, and this one has not, counts as suppressed too.
fn is_suppressed(outcome: &Outcome) -> bool {
    let mut suppressions = outcome.suppressions.iter().flatten();
    suppressions.any(|one| one.status.as_ref().is_none_or(|status| status == "accepted"))
        || outcome.baseline_state.as_ref().is_some_and(|state| state == "absent")
}

/// `None` for a result that reports no problem.
fn level(outcome: &Outcome, rule: Option<&Rule>) -> Option<Level> {
    let of_rule = || rule?.default_configuration.as_ref()?.level.as_ref().and_then(Value::as_str);
    match (&outcome.kind, outcome.level) {
        (Some(ResultKind::Pass | ResultKind::NotApplicable), _) => None,
        (_, Some(ResultLevel::Error)) => Some(Level::Error),
        (_, Some(ResultLevel::Warning)) => Some(Level::Warning),
        (None | Some(ResultKind::Fail), None) => Some(match of_rule() {
            Some("error") => Level::Error,
            Some("note" | "none") => Level::Note,
            _ => Level::Warning,
        }),
        _ => Some(Level::Note),
    }
}

fn finding(
    level: Level,
    run: &Run,
    outcome: &Outcome,
    rule: Option<&Rule>,
    checkout: &Checkout<'_>,
) -> Finding {
    let said = message(outcome, rule);
    let title = rule.and_then(|rule| rule.short_description.as_ref()).map(|title| bounded(&title.text));
    // The first of Trivy's lines only names the file.
    let (mut message, text) = match title.filter(|_| said.is_empty() || said.trim().contains('\n')) {
        Some(title) => (title, said),
        None => (said, String::new()),
    };
    let place = match location(run, outcome, checkout) {
        Some((Located::Inside(path), line)) => Some(Place { path, line }),
        Some((Located::Elsewhere(path), line)) => {
            message = format!("{}: {message}", Place { path, line });
            None
        }
        None => None,
    };
    let id = rule_id(outcome).or(rule.map(|rule| &rule.id));
    let url = rule.and_then(|rule| rule.help_uri.as_deref()).map(bounded);
    Finding { level, place, rule: id.map(|id| bounded(id)).unwrap_or_default(), message, text, url }
}

fn message(outcome: &Outcome, rule: Option<&Rule>) -> String {
    let message = &outcome.message;
    let of_rule = || Some(&rule?.message_strings.as_ref()?.get(message.id.as_ref()?)?.text);
    let text = message.text.as_ref().or(message.markdown.as_ref()).or_else(of_rule);
    let mut text = text.map(|text| bounded(text)).unwrap_or_default();
    for (index, argument) in message.arguments.iter().flatten().enumerate().take(10) {
        text = bounded(&text.replacen(&format!("{{{index}}}"), &bounded(argument), 10));
    }
    text
}

fn location(run: &Run, outcome: &Outcome, checkout: &Checkout<'_>) -> Option<(Located, Option<u32>)> {
    let location = outcome.locations.iter().flatten().find_map(|one| one.physical_location.as_ref())?;
    let named = location.artifact_location.as_ref()?;
    let listed = || item(run.artifacts.as_ref(), named.index)?.location.as_ref();
    let ArtifactLocation { uri, uri_base_id, .. } = if named.uri.is_some() { named } else { listed()? };
    let base =
        uri_base_id.as_ref().and_then(|id| run.original_uri_base_ids.as_ref()?.get(id)?.uri.as_deref());
    let line = location.region.as_ref().and_then(|region| u32::try_from(region.start_line?).ok());
    let located = checkout.locate(&bounded(uri.as_ref()?), base.map(bounded).as_deref());
    Some((located, line.filter(|line| *line > 0)))
}

/// An error of the tool itself, which may be why it has no results.
fn failure(notification: &Notification) -> Option<Finding> {
    let text = notification.message.text.as_ref().filter(|_| notification.level == Some("error".into()))?;
    Some(Finding::new(Level::Error, bounded(text)))
}

fn bounded(text: &str) -> String {
    if text.len() > MAX_TEXT_BYTES { TOO_LONG } else { text }.to_owned()
}
