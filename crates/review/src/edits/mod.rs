//! Plans grouped by edit, across resources and workspaces.
//!
//! Each edit of each resource is in exactly one [`Block`]. An update is divided into its edits, and an edit is shared
//! with other addresses only where they make the same change. Every other action stays whole under its own address.

mod display;
mod grouper;
mod merge;
mod outliers;
mod print;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use display::{Listed, Row};
pub use grouper::Grouper;
pub use outliers::Outlier;
pub use print::{Printer, Tone};

use crate::{Action, Line, StepKind, Warning};

/// The distinct edits of one or more plans. Plans are referred to by index.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PlanEdits")]
pub struct Edits {
    /// Failed checks, and then Terraform's warnings.
    pub warnings: Vec<SharedWarning>,
    /// The edits by the plans that make them: destructive ones first, and then the rarest.
    pub sections: Vec<Section>,
    /// The changes outside Terraform that may have affected the plans.
    pub drift: Vec<Block>,
}

/// A warning, and the plans that have it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SharedWarning {
    /// The warning.
    #[serde(flatten)]
    pub warning: Warning,
    /// The plans.
    pub plans: Vec<usize>,
}

/// The edits that exactly these plans make.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "EditSection")]
pub struct Section {
    /// Such as `1 workspace also replaces aws_db_instance.main`.
    pub summary: String,
    /// Whether a block destroys or forgets a resource.
    pub destructive: bool,
    /// The plans.
    pub plans: Vec<usize>,
    /// The most destructive first, and unique edits before repeated ones.
    pub blocks: Vec<Block>,
}

/// One action on one address, or the edits that the same resources share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "EditBlock")]
pub struct Block {
    /// What the targets are.
    pub kind: StepKind,
    /// The action.
    pub action: Action,
    /// The reason for the action, or what the edits change.
    pub note: String,
    /// The resources or outputs.
    pub targets: Vec<Target>,
    /// The diff; `null` if the plan is too large to include it.
    pub lines: Option<Vec<SharedLine>>,
}

/// A resource or an output in one plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "EditTarget")]
pub struct Target {
    /// The plan.
    pub plan: usize,
    /// The address.
    pub address: String,
    /// The index in the changes, the drift or the outputs of the plan's review.
    pub place: usize,
    /// The resource's unchanged `id`, `name` and `tags`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub identity: String,
}

/// A line, and the targets that have it. Sensitive parts are never compared.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "SharedDiffLine")]
pub struct SharedLine {
    /// The line.
    pub line: Line,
    /// Indexes into the block's targets; absent for all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub targets: Option<Vec<usize>>,
    /// Whether these are all the targets that have none of the variants before this line.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_rest: bool,
}

impl Edits {
    /// Further warnings are folded, so that they do not push the edits out of view.
    pub const VISIBLE_WARNINGS: usize = 5;

    /// Every planned block, in order.
    pub fn blocks(&self) -> impl Iterator<Item = &Block> {
        self.sections.iter().flat_map(|section| &section.blocks)
    }
}

impl Block {
    /// Whether an apply destroys or forgets the targets.
    #[must_use]
    pub fn is_destructive(&self) -> bool {
        self.kind == StepKind::Resource && self.action.is_destructive()
    }

    /// The address of the targets, unless they have several.
    #[must_use]
    pub fn address(&self) -> Option<&str> {
        let first = &self.targets.first()?.address;
        self.targets.iter().all(|target| target.address == *first).then_some(first)
    }

    /// The plans of the targets, in ascending order.
    #[must_use]
    pub fn plans(&self) -> Vec<usize> {
        let mut plans: Vec<_> = self.targets.iter().map(|target| target.plan).collect();
        plans.sort_unstable();
        plans.dedup();
        plans
    }
}
