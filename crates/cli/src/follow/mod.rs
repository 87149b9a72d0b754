//! Follows a run: shows its states and logs in order, and prompts for decisions.
//!
//! `LogOrder` selects the next log, a `View` displays it, and the driver connects the two.

mod closing_warning;
mod driver;
mod human;
mod json;
mod log_order;
pub(crate) mod prompt;
#[cfg(test)]
mod tests;
mod view;

use client::{ClientError, Stage};

use super::context::Context;
use super::failure::{Exit, Failure};
use super::terminal;

pub(crate) use view::View;

/// How to handle a run that needs a decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum PromptMode {
    /// Prompt the user, if there is a terminal.
    #[default]
    Interactive,
    /// Confirm and override without prompting.
    AutoApprove,
    /// Never prompt: report the wait, and keep following until the run is decided elsewhere.
    Never,
}

/// Options for [`follow`].
#[derive(Debug, Clone, Copy)]
pub struct Options {
    /// How a needed decision is made.
    pub answer: PromptMode,
    /// The first stage whose log is shown.
    pub first: Stage,
}

impl Default for Options {
    fn default() -> Self {
        Self { answer: PromptMode::default(), first: Stage::Plan }
    }
}

/// Follows a run until it finishes, and returns the matching exit status.
pub async fn follow(run_id: &str, options: Options, context: &Context) -> Result<Exit, Failure> {
    let mut view = view(run_id, context);
    match driver::Driver::new(run_id, options, context).run(view.as_mut()).await {
        Err(failure) if failure.is_closed_output() => Ok(Exit::OutputClosed),
        other => other,
    }
}

/// Creates the view for the selected output format.
pub(crate) fn view(run_id: &str, context: &Context) -> Box<dyn View> {
    if context.output.json {
        Box::new(json::Json::new(context.output))
    } else {
        Box::new(human::Human::new(run_id, context.output))
    }
}

pub(crate) fn connection_lost_message(why: &ClientError) -> String {
    format!("connection lost, trying again: {}", terminal::line(&why.to_string()))
}
