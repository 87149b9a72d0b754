//! What a plan would do, as the person reads it who is about to say yes.
//!
//! [`Review::read`] takes the JSON of `terraform show -json` for a saved plan and keeps what a decision needs: which
//! resources are destroyed, replaced, changed, created, moved, imported or forgotten, and why; which outputs change; what changed
//! outside of terraform; which checks fail. A review names attributes, and holds nothing of what is in them. [`Values::read`] goes
//! through the plan again for the values of a few resources.
//!
//! Invariants:
//! - the gravest comes first: [`Action`] is ordered by how much it takes away;
//! - [`Review::counts`] counts as terraform does in `Plan: 1 to add, …`;
//! - at most one resource of the plan is in memory at a time, whatever its size, and those whose values are asked for;
//! - a value that terraform marks as sensitive is never among [`Values`], nor is a copy of it in the same resource;
//! - every difference is among [`Values`], and a [`Diff`] folds only unchanged lines.
//!
//! It fails on what is not the JSON of a plan ([`Error`]). What a newer terraform says beyond this is passed over, but for actions:
//! one that is not known is shown by its name ([`Action::Other`]), since silence would read as "nothing happens".

mod change;
mod compare;
mod counts;
mod diff;
mod drift;
mod fingerprint;
pub mod group;
mod ignore;
mod invocation;
mod json;
mod masked;
mod read;
mod seen;
mod sensitive;
mod steps;
mod summary;
mod values;

use std::io::Read;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use change::{Action, Change, OutputAction, OutputChange};
pub use counts::Counts;
pub use diff::{Diff, Line, LineKind, Section};
pub use drift::{Finding, Findings};
pub use fingerprint::{Difference, Fingerprint};
pub use invocation::Invocation;
pub use json::Json;
pub use masked::MaskedPlan;
pub use seen::{Seen, ValueChange};
pub use sensitive::complete_marks;
pub use steps::{PlanSteps, Step, StepKind};
pub use summary::Summary;
pub use values::Values;

/// Why a text is no plan.
#[derive(Debug, thiserror::Error)]
#[error("terraform show -json wrote something that is not a plan: {0}")]
pub struct Error(#[from] serde_json::Error);

impl Error {
    /// Whether it could not be read to its end, whatever it is.
    #[must_use]
    pub fn is_io(&self) -> bool {
        self.0.is_io()
    }
}

/// What a plan would do.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct Review {
    /// The terraform that made the plan.
    pub terraform_version: String,
    /// Planning failed half-way: it can't be applied.
    pub errored: bool,
    /// How many resources it touches.
    pub counts: Counts,
    /// What it would do to resources, the gravest first.
    pub changes: Vec<Change>,
    /// What happened to resources outside of terraform since the last apply.
    pub drift: Vec<Change>,
    /// What it would have providers do beside that.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub invocations: Vec<Invocation>,
    /// The outputs that it would change.
    pub outputs: Vec<OutputChange>,
    /// The checks and conditions that fail, or can't be worked out for an error.
    pub failed_checks: Vec<FailedCheck>,
}

/// A check block or a condition that does not hold.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct FailedCheck {
    /// Whose it is: `check.health`, `output.url`, an address of a resource.
    pub address: String,
    /// What it says.
    pub messages: Vec<String>,
}

impl Review {
    /// Reads `terraform show -json` of a saved plan.
    ///
    /// # Errors
    /// [`Error`] when that is no plan, or can't be read.
    pub fn read(json: impl Read) -> Result<Self, Error> {
        let read::Plan { terraform_version, errored, changes, drift, outputs, checks, invoked, deferred } =
            serde_json::from_reader(json)?;
        let counts = changes.counts;
        Ok(Self {
            terraform_version,
            errored,
            counts,
            changes: changes.sorted(),
            drift: drift.sorted(),
            invocations: invoked
                .into_iter()
                .map(Into::into)
                .chain(deferred.into_iter().map(Into::into))
                .collect(),
            outputs: outputs.0,
            failed_checks: checks.into_iter().filter_map(read::Check::failed).collect(),
        })
    }

    /// Whether it would do nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty() && self.outputs.is_empty() && self.invocations.is_empty()
    }

    /// What it would do in one line: `1 to add, 0 to change, 2 to destroy, 1 action to invoke, and 1 output change`.
    #[must_use]
    pub fn in_one_line(&self) -> String {
        let mut line = match (self.changes.is_empty(), self.outputs.is_empty()) {
            (true, false) => "no resource changes".to_owned(),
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

    /// How many resources meet this end.
    #[must_use]
    pub fn count(&self, action: &Action) -> usize {
        self.changes.iter().filter(|change| change.action == *action).count()
    }
}
