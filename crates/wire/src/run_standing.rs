//! The label and next step of a run, which its document and a change's summary share.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{NextStep, ShownPlan, Tone};

/// Where a run stands, for one reader.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct RunStanding {
    /// The status for display: the state's name, or for example `Needs Approval`.
    pub label: String,
    /// The label's colour.
    pub tone: Tone,
    /// Whether the plan needs no further confirmation, and waits for something else.
    pub is_confirmed: bool,
    /// What happens next. Lists name no users who merely have a permission.
    pub next_step: NextStep,
    /// Identifies the waiting plan and its warnings. Empty unless the run waits for a user.
    pub token: String,
    /// Whether the caller's confirmation would start the apply.
    pub confirmation_applies: bool,
}

impl RunStanding {
    /// What a confirmation sends back, so that it has the effect that was shown or none.
    pub fn shown(&self) -> ShownPlan {
        ShownPlan { token: self.token.clone(), applies: self.confirmation_applies }
    }
}
