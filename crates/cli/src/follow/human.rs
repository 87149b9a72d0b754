//! Text output for a followed run.

use std::time::Duration;

use apply_progress::{ApplyProgress, Outcome};
use client::{Run, Stage};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};
use jiff::Timestamp;
use review::Review;
use wire::Turn;

use super::super::failure::{Exit, Failure};
use super::super::next_steps::{self, next_steps};
use super::super::output::Output;
use super::super::paint::Paint;
use super::super::review as reviewing;
use super::super::{paint, progress, terminal, time};
use super::View;

/// The maximum number of bytes buffered for an incomplete line.
const LINE_LIMIT: usize = 64 * 1024;

/// The text view: logs on stdout, everything else on stderr, and a spinner on terminals.
pub(super) struct Human {
    id: String,
    output: Output,
    filter: terminal::Filter,
    /// An incomplete line, buffered because the spinner would overwrite it.
    held: String,
    /// Whether the last output ended with a newline.
    at_line_start: bool,
    spinner: Option<ProgressBar>,
    /// The progress of a running apply, for the spinner's line.
    status: String,
}

impl Human {
    pub(super) fn new(run_id: &str, output: Output) -> Self {
        Self {
            id: terminal::line(run_id),
            output,
            filter: terminal::Filter::new(output.paint.colour()),
            held: String::new(),
            at_line_start: true,
            spinner: None,
            status: String::new(),
        }
    }

    /// Runs `show` with the spinner hidden.
    fn suspend_spinner<T>(&self, show: impl FnOnce() -> T) -> T {
        match &self.spinner {
            Some(spinner) => spinner.suspend(show),
            None => show(),
        }
    }

    fn show(&mut self, text: &str) -> Result<(), Failure> {
        if text.is_empty() {
            return Ok(());
        }
        self.at_line_start = text.ends_with('\n');
        let output = self.output;
        self.suspend_spinner(|| output.print(text))
    }

    fn spin(&mut self, run: &Run) {
        if !self.output.is_interactive || run.is_final() {
            self.clear();
            return;
        }
        let spinner = self.spinner.get_or_insert_with(spinner);
        let canceling = if run.is_canceling() { ", canceling" } else { "" };
        spinner.set_message(format!("{}{canceling}{}", status(run, Paint::new(false)), self.status));
        spinner.set_elapsed(time::between(run.state_since(), Timestamp::now()));
    }

    /// Prints the commands that act on a run. Its log is being followed already.
    fn note_commands(&mut self, run: &Run) {
        let mut steps = next_steps(run);
        steps.retain(|step| !step.shows_log);
        for line in next_steps::commands(&steps, self.output.notes) {
            self.note(&format!("  {line}"));
        }
    }

    fn clear(&mut self) {
        if let Some(spinner) = self.spinner.take() {
            spinner.finish_and_clear();
        }
    }
}

/// A run's status, and what it waits for. The step of a plan that needs a decision follows its summary instead.
fn status(run: &Run, paint: Paint) -> String {
    let sentence =
        run.wait_sentence().filter(|_| !run.awaits_user()).map(|sentence| terminal::line(&sentence));
    match sentence {
        Some(sentence) if run.next_step().is_queued() => sentence,
        Some(sentence) => format!("{}. {sentence}", paint.state(run)),
        None => paint.state(run),
    }
}

/// The message comes last, so that a narrow terminal truncates it instead of wrapping.
const TEMPLATE: &str = "{spinner} {took} {wide_msg}";

fn spinner() -> ProgressBar {
    // A test checks that the template is valid.
    let style = ProgressStyle::with_template(TEMPLATE).unwrap_or_else(|_| ProgressStyle::default_spinner());
    let style = style.with_key("took", |state: &ProgressState, out: &mut dyn std::fmt::Write| {
        let _ = out.write_str(&time::took(state.elapsed()));
    });
    let spinner = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr()).with_style(style);
    spinner.enable_steady_tick(Duration::from_millis(120));
    spinner
}

impl View for Human {
    fn update(&mut self, run: &Run) -> Result<(), Failure> {
        // Restarting the spinner would overwrite an open prompt.
        if self.spinner.is_some() {
            self.spin(run);
        }
        Ok(())
    }

    fn state(&mut self, run: &Run) -> Result<(), Failure> {
        self.note(&format!("{}: {}", self.id, status(run, self.output.notes)));
        if !run.is_final() && !run.awaits_user() && run.next_step().turn != Turn::Daemon {
            self.note_commands(run);
        }
        self.spin(run);
        Ok(())
    }

    fn log(&mut self, _: Stage, bytes: &[u8]) -> Result<(), Failure> {
        let text = self.filter.push(bytes);
        if self.spinner.is_none() {
            let held = std::mem::take(&mut self.held);
            return self.show(&(held + &text));
        }
        self.held.push_str(&text);
        let complete = self.held.rfind('\n').map_or(0, |end| end + 1);
        let complete = if self.held.len() - complete > LINE_LIMIT { self.held.len() } else { complete };
        let rest = self.held.split_off(complete);
        let lines = std::mem::replace(&mut self.held, rest);
        self.show(&lines)
    }

    fn log_end(&mut self, _: Stage) -> Result<(), Failure> {
        self.status.clear();
        let rest = std::mem::take(&mut self.held) + &self.filter.finish();
        self.show(&rest)?;
        if self.at_line_start { Ok(()) } else { self.show("\n") }
    }

    fn progress(&mut self, run: &Run, apply: &ApplyProgress) {
        if self.spinner.is_some() && apply.outcome == Outcome::Running && apply.total > 0 {
            self.status = format!(" {}", progress::status_line(apply));
            self.spin(run);
        }
    }

    fn apply_summary(&mut self, apply: &ApplyProgress) -> Result<(), Failure> {
        let text = progress::section(apply, &self.id, self.output.notes);
        if !text.is_empty() {
            self.note(&text);
        }
        Ok(())
    }

    fn note(&mut self, text: &str) {
        let output = self.output;
        self.suspend_spinner(|| output.note(text));
    }

    fn review(&mut self, review: &Review) -> Result<(), Failure> {
        let all = format!("signalbox run show {}", self.id);
        let max = reviewing::MAX_CHANGES_AT_PROMPT;
        let text = reviewing::sections(review, max, &all, self.output.notes);
        self.note(text.trim_end());
        Ok(())
    }

    fn waits(&mut self, run: &Run) -> Result<(), Failure> {
        let sentences = next_steps::sentences(run.next_step(), self.output.notes);
        self.note(&format!("{}: {}", self.id, sentences.join("\n  ")));
        self.note_commands(run);
        Ok(())
    }

    fn ask(&mut self, question: &str) {
        self.clear();
        self.output.prompt(&format!("\n{question}"));
    }

    fn end(&mut self, run: &Run, _: Exit) -> Result<(), Failure> {
        self.clear();
        if let Some(why) = run.error() {
            let name = if run.is_errored() {
                self.output.notes.with(paint::BAD, "error:")
            } else {
                format!("{}:", self.id)
            };
            self.output.note(&format!("{name} {}", terminal::text(why).trim_end()));
        }
        Ok(())
    }

    fn close(&mut self) {
        self.clear();
    }
}

impl Drop for Human {
    fn drop(&mut self) {
        self.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spinner_template_is_valid() {
        assert!(ProgressStyle::with_template(TEMPLATE).is_ok());
    }
}
