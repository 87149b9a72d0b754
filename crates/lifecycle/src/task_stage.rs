//! The stages at which run tasks are called.

use serde::{Deserialize, Serialize};

/// A point in a run at which run tasks are called.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TaskStage {
    /// Before anything is planned.
    PrePlan,
    /// After a plan with changes, before its policies.
    PostPlan,
    /// After the plan was approved, before it is applied.
    PreApply,
    /// After the apply. The results cannot change the run's outcome.
    PostApply,
}

impl TaskStage {
    /// Every task stage, in run order.
    pub const ALL: [Self; 4] = [Self::PrePlan, Self::PostPlan, Self::PreApply, Self::PostApply];

    /// The name used in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::PrePlan => "pre_plan",
            Self::PostPlan => "post_plan",
            Self::PreApply => "pre_apply",
            Self::PostApply => "post_apply",
        }
    }
}

/// A set of task stages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct TaskStages(u8);

impl TaskStages {
    /// The empty set.
    pub const NONE: Self = Self(0);
    /// The set of all stages.
    pub const ALL: Self = Self(0b1111);

    const fn bit(stage: TaskStage) -> u8 {
        1 << stage as u8
    }

    /// Whether the set contains `stage`.
    pub const fn has(self, stage: TaskStage) -> bool {
        self.0 & Self::bit(stage) != 0
    }
}

impl FromIterator<TaskStage> for TaskStages {
    fn from_iter<I: IntoIterator<Item = TaskStage>>(stages: I) -> Self {
        Self(stages.into_iter().fold(0, |all, stage| all | Self::bit(stage)))
    }
}
