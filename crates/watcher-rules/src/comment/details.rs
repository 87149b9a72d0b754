//! What a comment knows about one run.

use checks::Check;
use lifecycle::Failure;
use review::PlanDiff;

use crate::failure::{fatal_hook, location};

/// The most lines of an error message.
const MAX_ERROR_LINES: usize = 10;

/// What a comment says about a run.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Details {
    /// Whether values and messages may be posted. Otherwise `plan` is [without them](PlanDiff::remove_values).
    pub has_values: bool,
    /// The run's error, or differences from the reviewed plan.
    pub lines: Vec<Line>,
    /// The plan.
    pub plan: PlanDiff,
    /// How many further lines and steps there are.
    pub more: usize,
    /// Its hooks, run tasks and policies.
    pub checks: Vec<Check>,
    /// The forge's directory of the run's files.
    pub files: Option<String>,
}

impl Details {
    /// The texts that contain addresses.
    pub fn addresses_mut(&mut self) -> impl Iterator<Item = &mut String> {
        self.lines.iter_mut().map(|line| &mut line.address).chain(self.plan.addresses_mut())
    }

    pub(super) fn has_failed_check(&self) -> bool {
        self.checks.iter().any(|check| check.result.is_failure())
    }

    /// Adds the run's error, masked. A message can quote values, so without those only its place is shown.
    pub fn add_error(&mut self, failure: &Failure, mask: impl Fn(String) -> String) {
        let location = location(failure, &mask);
        let error = mask(failure.to_string());
        // The table of checks says as much, unless the error has a place or advice.
        if fatal_hook(&self.checks).is_some() && location.is_none() && !error.contains('\n') {
            return;
        }
        let lines = if self.has_values {
            Vec::from_iter(error.lines().take(MAX_ERROR_LINES).map(str::to_owned))
        } else {
            Vec::from_iter(location)
        };
        let line = |(index, text)| Line::new('!', if index == 0 { "error" } else { "" }, text);
        self.lines.splice(..0, lines.into_iter().enumerate().map(line));
    }
}

/// A planned action, a failure, or a difference from the reviewed plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    /// `-` for an action that destroys something, `+` for one that only creates, `#` for a remark, and otherwise `!`.
    pub mark: char,
    /// Such as `replace`.
    pub action: String,
    /// The address of the resource or output.
    pub address: String,
}

impl Line {
    /// Creates a line.
    pub fn new(mark: char, action: &str, address: String) -> Self {
        Self { mark, action: action.to_owned(), address }
    }
}
