//! The results of drift checks.

use jiff::Timestamp;
use review::Findings;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, Relationship, Relationships, Resource};

/// The result of a drift check.
pub type Assessment = Resource<AssessmentAttributes>;

impl Attributes for AssessmentAttributes {
    const TYPE: &'static str = "assessment-results";
    type Relationships = AssessmentRelationships;
}

/// The result of a drift check. If the check failed, its findings are `null`, meaning unknown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct AssessmentAttributes {
    /// Whether the check's plan succeeded.
    pub succeeded: bool,
    /// The error message, if the plan failed.
    pub error_msg: Option<String>,
    /// Whether an apply of the last applied configuration would change resources.
    pub drifted: Option<bool>,
    /// The number of drifted resources.
    pub resources_drifted: Option<usize>,
    /// Whether all checks and conditions passed.
    pub all_checks_succeeded: Option<bool>,
    /// The number of failed checks and conditions.
    pub checks_failed: Option<usize>,
    /// When the check ended.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// The affected addresses and their actions. A Signalbox extension.
    pub findings: Option<Findings>,
}

/// The relationships of an assessment result.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct AssessmentRelationships {
    /// The workspace.
    pub workspace: Relationship,
    /// The run that performed the check.
    pub source: Relationship,
}

impl Relationships for AssessmentRelationships {}

/// A summary of a workspace's drift.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct Drift {
    /// The result of the last check.
    pub status: DriftStatus,
    /// When the last check finished.
    #[schemars(with = "Option<DateTime>")]
    pub checked_at: Option<Timestamp>,
    /// The ID of the check's run.
    pub run: Option<String>,
}

/// The result of a workspace's last drift check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DriftStatus {
    /// Nothing has drifted, and all checks passed.
    Clean,
    /// An apply would change resources.
    Drifted,
    /// Nothing has drifted, but a check block or condition fails.
    ChecksFailed,
    /// The check failed, or there has been none.
    #[serde(other)]
    Unknown,
}

impl DriftStatus {
    /// Every variant.
    pub const ALL: [Self; 4] = [Self::Clean, Self::Drifted, Self::ChecksFailed, Self::Unknown];

    /// The status of these findings; `None` stands for a check that failed.
    pub const fn of(findings: Option<&Findings>) -> Self {
        match findings {
            None => Self::Unknown,
            Some(Findings { drifted: 1.., .. }) => Self::Drifted,
            Some(Findings { checks_failed: 1.., .. }) => Self::ChecksFailed,
            Some(_) => Self::Clean,
        }
    }

    /// Returns the display label.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Clean => "clean",
            Self::Drifted => "drifted",
            Self::ChecksFailed => "checks failed",
            Self::Unknown => "unknown",
        }
    }
}
