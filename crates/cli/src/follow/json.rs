//! JSON Lines output for a followed run.

use apply_progress::ApplyProgress;
use client::{Run, Stage};
use review::Review;
use serde::Serialize;

use super::super::failure::{Exit, Failure};
use super::super::json_output::{ReviewJson, RunJson, SnakeCase};
use super::super::output::{self, Output};
use super::super::terminal;
use super::View;

/// The maximum number of bytes buffered for an incomplete line.
const LINE_LIMIT: usize = 64 * 1024;

/// The JSON Lines view.
pub(super) struct Json {
    output: Output,
    filter: terminal::Filter,
    held: String,
}

/// One output line, tagged by `event`.
#[derive(Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
enum Line<'a> {
    /// The current run. Sent first, and on every change.
    Run { run: RunJson<'a> },
    /// A line of a log, without its colours.
    Log { stage: &'a str, line: &'a str },
    /// A log is complete.
    LogEnd { stage: &'a str },
    /// The plan summary, sent before a decision is needed.
    Review { review: ReviewJson<'a> },
    /// The run needs a user's decision.
    Waiting { run: RunJson<'a> },
    /// The status of each resource, sent after a failed or canceled apply.
    ApplySummary { apply_progress: SnakeCase<'a, ApplyProgress> },
    /// An informational message.
    Note { text: &'a str },
    /// The final result. Always the last line.
    End { exit_status: u8, run: RunJson<'a> },
}

impl Json {
    pub(super) const fn new(output: Output) -> Self {
        Self { output, filter: terminal::Filter::new(false), held: String::new() }
    }

    fn line(&self, line: &Line<'_>) -> Result<(), Failure> {
        self.output.document(line, true)
    }

    fn lines(&mut self, stage: Stage, text: &str) -> Result<(), Failure> {
        self.held.push_str(text);
        let stage = stage.as_str();
        let end = self.held.rfind('\n').map_or(0, |last| last + 1);
        let mut events = String::new();
        for line in self.held[..end].split_terminator('\n') {
            events.push_str(&output::json(&Line::Log { stage, line }, true)?);
            events.push('\n');
        }
        self.held.drain(..end);
        self.output.print(&events)?;
        if self.held.len() > LINE_LIMIT {
            let line = std::mem::take(&mut self.held);
            self.line(&Line::Log { stage, line: &line })?;
        }
        Ok(())
    }
}

impl View for Json {
    fn update(&mut self, run: &Run) -> Result<(), Failure> {
        self.line(&Line::Run { run: RunJson::new(run) })
    }

    fn state(&mut self, _: &Run) -> Result<(), Failure> {
        Ok(())
    }

    fn log(&mut self, stage: Stage, bytes: &[u8]) -> Result<(), Failure> {
        let text = self.filter.push(bytes);
        self.lines(stage, &text)
    }

    fn log_end(&mut self, stage: Stage) -> Result<(), Failure> {
        let rest = self.filter.finish();
        self.lines(stage, &rest)?;
        if !self.held.is_empty() {
            let line = std::mem::take(&mut self.held);
            self.line(&Line::Log { stage: stage.as_str(), line: &line })?;
        }
        self.line(&Line::LogEnd { stage: stage.as_str() })
    }

    fn note(&mut self, text: &str) {
        // Notes are best effort.
        let _ = self.line(&Line::Note { text: text.trim() });
    }

    fn review(&mut self, review: &Review) -> Result<(), Failure> {
        self.line(&Line::Review { review: ReviewJson(review) })
    }

    fn apply_summary(&mut self, progress: &ApplyProgress) -> Result<(), Failure> {
        self.line(&Line::ApplySummary { apply_progress: SnakeCase(progress) })
    }

    fn waits(&mut self, run: &Run) -> Result<(), Failure> {
        self.line(&Line::Waiting { run: RunJson::new(run) })
    }

    /// JSON output never prompts.
    fn ask(&mut self, _: &str) {}

    fn end(&mut self, run: &Run, exit: Exit) -> Result<(), Failure> {
        self.line(&Line::End { exit_status: exit.status(), run: RunJson::new(run) })
    }

    fn close(&mut self) {}
}
