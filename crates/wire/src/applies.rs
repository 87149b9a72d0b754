//! The list of what was applied.

use lifecycle::evidence::{Applied, AppliedCounts};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::PlanCounts;

/// A page of applies and state pushes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AppliesPage {
    /// The newest comes first.
    pub applies: Vec<Applied>,
    /// Why the list may be incomplete, as sentences.
    pub gaps: Vec<String>,
    /// The value of `before` for the next page, if there is one.
    pub next: Option<String>,
}

impl From<AppliedCounts> for PlanCounts {
    fn from(AppliedCounts { add, change, destroy, import, forget, r#move }: AppliedCounts) -> Self {
        Self { destroy, forget, change, add, import, r#move, outputs_only: false }
    }
}
