//! Renders the policy log in the format of Terraform Enterprise.
//!
//! The log is streamed during the check, so the summary comes last. If the check is canceled or runs out of memory, the
//! log ends with the heading of the first unfinished policy.

use std::fmt::Write;

use text::{escaped, without_colours};

use crate::{EnforcementLevel, EngineKind, PolicyOutcome, PolicyReport, PolicyResult, SetReport, Verdict};

/// Renders a report as the run's policy log, ending with a newline. Terminal control characters in text from policies
/// and plans are removed or escaped.
pub fn render_text(report: &PolicyReport) -> String {
    let mut parts = Vec::new();
    for set in &report.sets {
        parts.push(Part::Set(set));
        for (index, policy) in set.policies.iter().enumerate() {
            parts.extend([
                Part::Heading { index, name: &policy.name, level: policy.level },
                Part::Result(policy),
            ]);
        }
    }
    parts.into_iter().chain([Part::Summary(report)]).map(Part::text).collect()
}

/// A part of the log.
#[derive(Clone, Copy)]
pub(crate) enum Part<'a> {
    /// A set's header, with its warnings and load errors.
    Set(&'a SetReport),
    /// A policy's heading, written before its result is known.
    Heading {
        index: usize,
        name: &'a str,
        level: EnforcementLevel,
    },
    Result(&'a PolicyResult),
    Summary(&'a PolicyReport),
}

impl Part<'_> {
    pub(crate) fn text(self) -> String {
        let mut log = Log { text: String::new() };
        match self {
            Self::Set(set) => log.set(set),
            Self::Heading { index, name, level } => {
                log.line(0, &format!("## Policy {}: {} ({level})", index + 1, escaped(name)))
            }
            Self::Result(policy) => log.policy(policy),
            Self::Summary(report) => log.summary(report),
        }
        if !matches!(self, Self::Summary(_)) {
            log.blank();
        }
        log.text
    }
}

fn sentence(report: &PolicyReport) -> &'static str {
    match report.outcome {
        PolicyOutcome::Passed if report.counts.total_failed == 0 => {
            "Every policy passed: the run may continue."
        }
        PolicyOutcome::Passed => "Only advisory policies failed: the run may continue.",
        PolicyOutcome::SoftFailed => {
            "A soft-mandatory policy failed: the plan can be applied only after an override."
        }
        PolicyOutcome::HardFailed => {
            "A hard-mandatory policy failed: the run ends here, and it cannot be overridden."
        }
    }
}

/// Returns the summary's label. Scripts expect Terraform Enterprise's "Sentinel Result" if all sets use Sentinel.
fn subject(report: &PolicyReport) -> &'static str {
    let mut engines = report.sets.iter().filter_map(|set| set.engine).peekable();
    match engines.peek().is_some() && engines.all(|engine| engine == EngineKind::Sentinel) {
        true => "Sentinel",
        false => "Policy",
    }
}

struct Log {
    text: String,
}

impl Log {
    fn summary(&mut self, report: &PolicyReport) {
        let counts = report.counts;
        self.line(0, &format!("{} Result: {}", subject(report), report.outcome == PolicyOutcome::Passed));
        self.blank();
        self.line(0, sentence(report));
        self.blank();
        let evaluated: usize = report.sets.iter().map(|set| set.policies.len()).sum();
        let noun = if evaluated == 1 { "policy" } else { "policies" };
        self.line(0, &format!("{evaluated} {noun} evaluated."));
        if counts.total_failed > 0 {
            let failures = [
                ("hard-mandatory", counts.hard_failed),
                ("soft-mandatory", counts.soft_failed),
                ("advisory", counts.advisory_failed),
            ];
            let failed: Vec<_> =
                failures.iter().filter(|(_, n)| *n > 0).map(|(level, n)| format!("{n} {level}")).collect();
            self.line(0, &format!("{} passed, failed: {}.", counts.passed, failed.join(", ")));
        }
    }

    fn set(&mut self, set: &SetReport) {
        let engine = set.engine.map(|engine| format!(" ({})", engine.title())).unwrap_or_default();
        self.line(0, &format!("# Policy Set: {}{engine}", set.name));
        if !set.warnings.is_empty() {
            self.blank();
            set.warnings.iter().for_each(|warning| self.line(0, &format!("Warning: {warning}")));
        }
        if let Some(error) = &set.error {
            self.blank();
            self.line(0, "Result: error");
            self.blank();
            self.line(0, "The set cannot be loaded, which counts as a hard-mandatory failure:");
            for diagnostic in error.diagnostics() {
                self.line(2, &diagnostic.to_string());
            }
        }
    }

    fn policy(&mut self, policy: &PolicyResult) {
        self.line(0, &format!("Result: {}", policy.verdict.label()));
        if let Some(description) = &policy.description {
            self.blank();
            self.line(0, "Description:");
            self.line(2, description.trim());
        }
        match &policy.verdict {
            Verdict::Passed => {}
            Verdict::Failed { messages } => self.items("Messages:", messages),
            Verdict::Errored { error } => {
                self.blank();
                self.line(0, "Error:");
                self.line(2, error);
            }
        }
        if !policy.prints.is_empty() {
            self.blank();
            self.line(0, "Print messages:");
            for print in &policy.prints {
                self.line(2, print);
            }
        }
        if !policy.trace.is_empty() {
            self.blank();
            self.line(0, "Trace:");
            self.line(2, &policy.trace);
        }
        if !policy.rules.is_empty() {
            self.blank();
            self.line(0, ::sentinel::rules_text(&policy.rules).trim_end());
        }
    }

    fn items(&mut self, title: &str, items: &[String]) {
        if items.is_empty() {
            return;
        }
        self.blank();
        self.line(0, title);
        for item in items {
            let mut lines = item.lines();
            self.line(2, &format!("- {}", lines.next().unwrap_or_default()));
            lines.for_each(|line| self.line(4, line));
        }
    }

    fn blank(&mut self) {
        self.text.push('\n');
    }

    /// Writes text, each of its lines indented. Colours are removed, so that a policy cannot disguise its result.
    fn line(&mut self, indent: usize, text: &str) {
        for line in text.lines() {
            let start = self.text.len();
            let _ = write!(self.text, "{:indent$}", "");
            let columns: Vec<_> = without_colours(line).split('\t').map(escaped).collect();
            self.text.push_str(&columns.join("\t"));
            let shown = self.text[start..].trim_end().len();
            self.text.truncate(start + shown);
            self.text.push('\n');
        }
    }
}
