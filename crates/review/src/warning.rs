//! Reads Terraform's warnings from the log of a plan.

use diagnostics::{Printed, Severity};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The warning about a failed check, which the plan's JSON reports too.
const CHECK_IN_LOG: &str = "Check block assertion failed";
const MAX_WARNINGS: usize = 50;
/// More changed versions share one warning.
const MAX_VERSION_WARNINGS: usize = 3;
const MAX_DETAIL_CHARS: usize = 4000;

/// A warning of Terraform or a provider, or a failed check.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PlanWarning")]
pub struct Warning {
    /// The heading.
    pub summary: String,
    /// The explanation, with its line breaks.
    pub detail: String,
    /// The addresses or source positions that it concerns.
    pub places: Vec<String>,
}

impl Warning {
    pub(crate) const FAILED_CHECK: &str = "Check failed";

    /// Shortens the detail.
    pub(crate) fn new(summary: &str, detail: &str, places: Vec<String>) -> Self {
        let detail = Vec::from_iter(detail.trim().lines().map(str::trim_end)).join("\n");
        let detail = text::shortened(&detail, MAX_DETAIL_CHARS);
        Self { summary: summary.trim().to_owned(), detail, places }
    }

    /// A warning that has only a heading.
    #[must_use]
    pub fn plain(summary: &str) -> Self {
        Self::new(summary, "", Vec::new())
    }

    /// The warnings about what has another version than in the last apply. Each is a name, its old version and its new one.
    #[must_use]
    pub fn of_versions(changed: &[[String; 3]]) -> Vec<Self> {
        let lines = changed.iter().map(|[name, old, new]| format!("The {name} changes from {old} to {new}"));
        if changed.len() <= MAX_VERSION_WARNINGS {
            return lines.map(|line| Self::new(&line, "", Vec::new())).collect();
        }
        let summary = format!("{} providers and modules change their versions", changed.len());
        vec![Self::new(&summary, &Vec::from_iter(lines).join("\n"), Vec::new())]
    }

    /// Whether the detail is shown only on request. That of a failed check is what tells it from others.
    #[must_use]
    pub fn is_folded(&self) -> bool {
        self.summary != Self::FAILED_CHECK
    }

    /// The printable lines of the detail.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        self.detail.lines().map(crate::line::printable)
    }

    /// Finds the warnings in a log, with or without colors.
    #[must_use]
    pub fn in_log(log: &str) -> Vec<Self> {
        let mut printed = diagnostics::read(log);
        printed.retain(|warning| warning.severity == Severity::Warning && warning.summary != CHECK_IN_LOG);
        printed.into_iter().take(MAX_WARNINGS).map(Self::of_printed).collect()
    }

    fn of_printed(warning: Printed) -> Self {
        let mut places =
            Vec::from_iter(warning.address.or(warning.location.map(|location| location.to_string())));
        let mut lines = Vec::new();
        for line in &warning.detail {
            match line.strip_prefix("(and ").and_then(|rest| rest.split_once(" more similar warning")) {
                Some((count, _)) => places.push(format!("{count} similar elsewhere")),
                None => lines.push(line.as_str()),
            }
        }
        Self::new(&warning.summary, &lines.join("\n"), places)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_are_read_with_and_without_frames() {
        let plain = "Warning: Deprecated\n\n  with a.b[\"x\"],\n  on main.tf line 3, in resource \"a\" \"b\":\n   3: c = 1\n\nUse d\ninstead.\n";
        let framed: String = plain.lines().map(|line| format!("\u{1b}[33m│\u{1b}[0m {line}\n")).collect();
        let expected = Warning {
            summary: "Deprecated".into(),
            detail: "Use d\ninstead.".into(),
            places: vec!["a.b[\"x\"]".into()],
        };
        assert_eq!(
            Warning::in_log(&format!(
                "  + text = <<-EOT\n    Warning: no\nWarning: a note\n\n{plain}\nSaved the plan\n"
            )),
            std::slice::from_ref(&expected)
        );
        let more =
            Warning::in_log(&format!("╷\n{framed}│\n│ (and 3 more similar warnings elsewhere)\n╵\nSaved\n"));
        assert_eq!((&more[0].detail, &more[0].places[1][..]), (&expected.detail, "3 similar elsewhere"));
    }
}
