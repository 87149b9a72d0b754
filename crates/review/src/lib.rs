//! Summarizes Terraform plans for approvers.
//!
//! [`Review::read`] parses `terraform show -json` output into resource changes with their reasons, output changes,
//! drift and failed checks. A review has attribute names but no values. [`PlanDiff`] adds the diff of each change, as
//! [`Line`]s, and [`edits`] groups the diffs of any number of plans. [`Values::read`] reads the diffs of selected
//! resources from a plan of any size.
//!
//! Invariants:
//! - The most destructive changes come first, following the order of [`Action`].
//! - [`Review::counts`] matches Terraform's `Plan: 1 to add, …` line.
//! - [`Review`] and [`Values`] hold one resource in memory at a time, apart from those whose values were requested.
//! - A diff never contains a value that Terraform marks as sensitive, or a copy of one that is a credential.
//! - A diff contains every difference, including those of order. It folds only unchanged lines, empty values that become
//!   `null` beside another change, and old values that become unknown.
//!
//! Input that is not a plan is an [`Error`]. Unknown fields are ignored, but unknown actions are shown
//! ([`Action::Other`]), because omitting one would suggest that nothing changes.

mod change;
mod check;
mod compare;
mod computed;
mod context;
mod credential;
mod document;
mod drift;
pub mod edits;
mod filter;
mod fingerprint;
pub mod group;
mod ignore;
mod invocation;
mod json;
mod json_parser;
mod layout;
mod line;
mod marked;
mod maskable;
mod masked;
mod notation;
mod pairing;
mod placeholder;
mod plan_diff;
mod plan_marks;
mod plan_secrets;
mod read;
mod relevance;
mod remote_state;
mod resource_diff;
mod secrets;
mod seen;
mod sensitive;
mod side;
pub mod state;
mod state_marks;
mod steps;
pub mod stored_diff;
mod summary;
mod text_diff;
mod tree;
mod unmarked;
mod values;
mod warning;

use std::io::Read;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use change::{Action, Change, OutputAction, OutputChange};
pub use check::{FailedCheck, FailedInstance};
pub use drift::{Finding, Findings};
pub use filter::{Filter, UnknownAction};
pub use fingerprint::{Difference, Fingerprint};
pub use invocation::Invocation;
pub use json::Json;
pub use lifecycle::Counts;
pub use line::{Line, LineKind, printable};
pub use maskable::Maskable;
pub use masked::MaskedPlan;
pub use plan_diff::PlanDiff;
pub use plan_marks::PlanMarks;
pub use plan_secrets::PlanSecrets;
pub use remote_state::RemoteState;
pub use seen::{Seen, ValueChange};
pub use sensitive::complete_marks;
pub use steps::{PlanSteps, Step, StepKind};
pub use summary::{Summary, Transfer};
pub use unmarked::{unmarked_credentials, without_generated_words};
pub use values::Values;
pub use warning::Warning;

/// An error reading a plan's JSON.
#[derive(Debug, thiserror::Error)]
#[error("terraform show -json wrote something that is not a plan: {0}")]
pub struct Error(#[from] serde_json::Error);

impl Error {
    /// Whether this is an I/O error rather than invalid input.
    #[must_use]
    pub fn is_io(&self) -> bool {
        self.0.is_io()
    }
}

/// A summary of a plan's changes.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct Review {
    /// The Terraform version that created the plan.
    pub terraform_version: String,
    /// Whether planning failed partway, so that the plan cannot be applied.
    pub errored: bool,
    /// The resource counts.
    pub counts: Counts,
    /// The planned resource changes, most destructive first.
    pub changes: Vec<Change>,
    /// Resource changes made outside Terraform since the last apply, those that may affect the plan first.
    pub drift: Vec<Change>,
    /// The provider actions that the plan invokes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub invocations: Vec<Invocation>,
    /// The planned output changes.
    pub outputs: Vec<OutputChange>,
    /// The checks and conditions that failed or could not be evaluated.
    pub failed_checks: Vec<FailedCheck>,
}

impl Review {
    /// Parses `terraform show -json` output for a saved plan.
    ///
    /// # Errors
    /// [`Error`] if the input is not a plan, or cannot be read.
    pub fn read(json: impl Read) -> Result<Self, Error> {
        Ok(serde_json::from_reader::<_, read::Plan<false>>(json)?.into_review().0)
    }

    /// The drift that may have affected the plan, each with its index.
    pub fn relevant_drift(&self) -> impl Iterator<Item = (usize, &Change)> {
        self.drift.iter().enumerate().filter(|(_, change)| change.relevant_attributes.is_some())
    }

    /// The import IDs and the messages of failed checks, which may quote a secret.
    pub fn free_texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let messages = self.failed_checks.iter_mut().flat_map(|check| {
            check.messages.iter_mut().chain(check.instances.iter_mut().flat_map(|one| &mut one.messages))
        });
        self.changes.iter_mut().filter_map(|change| change.import_id.as_mut()).chain(messages)
    }

    /// Whether applying the plan would do nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty() && self.outputs.is_empty() && self.invocations.is_empty()
    }

    /// Summarizes the plan: `1 to add, 0 to change, 2 to destroy, 1 action to invoke, and 1 output change`.
    #[must_use]
    pub fn in_one_line(&self) -> String {
        let mut line = match (self.changes.is_empty(), self.outputs.is_empty(), self.relevant_drift().count())
        {
            (true, _, drifted @ 1..) => format!("no resource changes, {drifted} changed outside Terraform"),
            (true, false, _) => "no resource changes".to_owned(),
            _ => self.counts.to_string(),
        };
        match self.invocations.len() {
            0 => {}
            1 => line += ", 1 action to invoke",
            many => line += &format!(", {many} actions to invoke"),
        }
        let and = if self.changes.is_empty() { "," } else { ", and" };
        match self.outputs.len() {
            0 => {}
            1 => line += &format!("{and} 1 output change"),
            many => line += &format!("{and} {many} output changes"),
        }
        line
    }

    /// Counts the resources with this action.
    #[must_use]
    pub fn count(&self, action: &Action) -> usize {
        self.changes.iter().filter(|change| change.action == *action).count()
    }
}
