//! A next step, as the API has it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::access::{Action, WorkspacePermissionSet};
use crate::id::RunId;

/// The status of a stage that waits for a slot or an agent.
pub const QUEUED: &str = "Queued";

/// What happens next to a run, as one reader should be told.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct NextStep {
    /// Who acts next.
    pub turn: Turn,
    /// The run's status for display, such as `Queued` or `Needs Approval`.
    pub status: String,
    /// The step, as a sentence.
    pub sentence: String,
    /// What the reader can do about it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offer: Option<Offer>,
    /// The ID of the run that this one waits for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub other_run: Option<String>,
    /// Sentences that explain the step.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// Each warning about the plan, as a sentence.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// Who acts next on a run.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Turn {
    /// The reader can act.
    You,
    /// The run failed, or cannot continue until something is repaired.
    Problem,
    /// Another person must act.
    Others,
    /// The run has ended, and needs nothing.
    Done,
    /// The run continues by itself.
    #[default]
    #[serde(other)]
    Daemon,
}

/// The one thing that a reader is offered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Offer {
    /// Confirm the plan, which starts the apply.
    Apply,
    /// Confirm the plan. The apply then waits for the end of a freeze, or for the repository.
    ApplyLater,
    /// Give the last approval, which starts the apply.
    ApproveAndApply,
    /// Give an approval, after which the plan still waits.
    Approve,
    /// Override the failed policies.
    OverridePolicies,
    /// Release the workspace's lock.
    Unlock,
    /// Repeat the failed run.
    Retry,
    /// Look at the run that this one waits for.
    OpenRun,
    /// An offer of a newer release.
    #[serde(other)]
    Unknown,
}

impl Offer {
    /// The words on its button.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Apply => "Apply",
            Self::ApplyLater => "Apply when possible",
            Self::ApproveAndApply => "Approve and apply",
            Self::Approve => "Approve",
            Self::OverridePolicies => "Override",
            Self::Unlock => "Unlock",
            Self::Retry => "Retry",
            Self::OpenRun => "Open that run",
            Self::Unknown => "Open",
        }
    }

    /// Whether it is taken by confirming the plan.
    pub const fn confirms(self) -> bool {
        matches!(self, Self::Apply | Self::ApplyLater | Self::ApproveAndApply | Self::Approve)
    }
}

/// Who is told about a run.
#[derive(Clone, Copy)]
pub struct Audience<'a> {
    /// The reader's name. It is empty for a message to a whole team.
    pub name: &'a str,
    /// The reader's permissions in the run's workspace.
    pub access: WorkspacePermissionSet,
    /// Finds the users who have a permission there. Without any, the sentence names the permission.
    pub permitted: &'a dyn Fn(Action) -> Vec<String>,
}

impl NextStep {
    /// The sentence, followed by the notes.
    pub fn with_notes(&self) -> String {
        self.notes.iter().fold(self.sentence.clone(), |text, note| format!("{text} {note}"))
    }

    /// Whether the run waits for a slot or an agent.
    pub fn is_queued(&self) -> bool {
        self.status == QUEUED
    }

    pub(super) fn new(turn: Turn, sentence: impl Into<String>) -> Self {
        Self { turn, sentence: sentence.into(), ..Self::default() }
    }

    pub(super) fn offering(self, offer: Offer) -> Self {
        Self { offer: Some(offer), ..self }
    }

    pub(super) fn behind(self, run: RunId) -> Self {
        Self { other_run: Some(run.to_string()), ..self }
    }

    /// Adds a clause as a note, unless it is empty.
    pub(super) fn noting(mut self, clause: impl ToString) -> Self {
        let clause = clause.to_string();
        self.notes.extend((!clause.is_empty()).then(|| text::sentence(&clause)));
        self
    }
}
