//! The display interface for a followed run.

use apply_progress::ApplyProgress;
use client::{Run, Stage};
use review::Review;

use super::super::failure::{Exit, Failure};

/// Displays a followed run.
pub(crate) trait View {
    /// Called whenever the run changes, possibly before earlier logs were shown.
    fn update(&mut self, run: &Run) -> Result<(), Failure>;

    /// Shows a new state or wait reason, after all earlier output.
    fn state(&mut self, run: &Run) -> Result<(), Failure>;

    /// Shows a raw log chunk.
    fn log(&mut self, stage: Stage, bytes: &[u8]) -> Result<(), Failure>;

    /// Marks the end of a stage's log.
    fn log_end(&mut self, stage: Stage) -> Result<(), Failure>;

    /// Updates the transient status of a running apply. Called only on a terminal.
    fn progress(&mut self, _: &Run, _: &ApplyProgress) {}

    /// Shows the status of each resource after a failed or canceled apply.
    fn apply_summary(&mut self, progress: &ApplyProgress) -> Result<(), Failure>;

    /// Shows an informational message, which must already be sanitized.
    fn note(&mut self, text: &str);

    /// Shows the plan summary before a decision.
    fn review(&mut self, review: &Review) -> Result<(), Failure>;

    /// Reports that the run needs a decision, without prompting.
    fn waits(&mut self, run: &Run) -> Result<(), Failure>;

    /// Shows a prompt.
    fn ask(&mut self, question: &str);

    /// Shows the final result, after all other output.
    fn end(&mut self, run: &Run, exit: Exit) -> Result<(), Failure>;

    /// Releases the display.
    fn close(&mut self);
}
