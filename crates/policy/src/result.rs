//! The result of one policy.

use std::time::Duration;

use std::{fmt, str::FromStr};

use ::sentinel::RuleTrace;
use serde::{Deserialize, Serialize};

/// How strictly a policy is enforced, weakest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EnforcementLevel {
    /// A failure is reported, but does not block the run.
    #[default]
    Advisory,
    /// A failure stops the run until a member of the owners team overrides it.
    SoftMandatory,
    /// A failure ends the run.
    HardMandatory,
}

impl EnforcementLevel {
    /// Every level, weakest first.
    pub const ALL: [Self; 3] = [Self::Advisory, Self::SoftMandatory, Self::HardMandatory];

    /// Returns the name used in manifests, logs and the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Advisory => "advisory",
            Self::SoftMandatory => "soft-mandatory",
            Self::HardMandatory => "hard-mandatory",
        }
    }
}

impl fmt::Display for EnforcementLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// An error from parsing an unknown enforcement level.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown enforcement level \"{0}\"; write \"advisory\", \"soft-mandatory\" or \"hard-mandatory\"")]
pub struct UnknownLevel(String);

impl FromStr for EnforcementLevel {
    type Err = UnknownLevel;

    /// Parses a level. `mandatory`, which Terraform Enterprise uses for overridable OPA policies, means soft-mandatory.
    fn from_str(word: &str) -> Result<Self, Self::Err> {
        match word {
            "advisory" => Ok(Self::Advisory),
            "soft-mandatory" | "mandatory" => Ok(Self::SoftMandatory),
            "hard-mandatory" => Ok(Self::HardMandatory),
            other => Err(UnknownLevel(other.to_owned())),
        }
    }
}

/// A policy's verdict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "result", rename_all = "lowercase")]
pub enum Verdict {
    /// The policy found no violations.
    Passed,
    /// The policy failed. There may be no messages, as when Sentinel's `main` is `false`.
    Failed {
        /// One message per violation.
        messages: Vec<String>,
    },
    /// The policy could not be evaluated. Counts as a failure at its enforcement level.
    Errored {
        /// The error message, with its location if known.
        error: String,
    },
}

impl Verdict {
    /// Whether the policy passed; everything else is a failure.
    pub const fn is_passed(&self) -> bool {
        matches!(self, Self::Passed)
    }

    /// Returns the result as shown in the log: `true`, `false` or `error`.
    pub const fn label(&self) -> &'static str {
        match self {
            Self::Passed => "true",
            Self::Failed { .. } => "false",
            Self::Errored { .. } => "error",
        }
    }

    /// The policy's messages; empty unless it failed.
    pub fn messages(&self) -> &[String] {
        match self {
            Self::Failed { messages } => messages,
            Self::Passed | Self::Errored { .. } => &[],
        }
    }
}

/// The result of one policy in one check.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PolicyResult {
    /// The policy's name, unique in its set.
    pub name: String,
    /// The effective enforcement level.
    pub level: EnforcementLevel,
    /// The set's description of the policy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// The query of a Rego policy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub query: Option<String>,
    /// The policy's verdict.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// Printed lines. Rego prefixes each with its source location.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prints: Vec<String>,
    /// The notes from Rego's `trace` function, one per line.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub trace: String,
    /// The evaluated rules with their locations and values, `main` first. Sentinel only.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<RuleTrace>,
    /// Wall time of the evaluation in milliseconds.
    pub duration_ms: u64,
}

/// Whole milliseconds of a duration.
pub(crate) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_round_trip_and_mandatory_is_soft() {
        for level in EnforcementLevel::ALL {
            assert_eq!(level.as_str().parse(), Ok(level));
            assert_eq!(serde_json::to_value(level).unwrap(), level.as_str());
        }
        assert_eq!("mandatory".parse(), Ok(EnforcementLevel::SoftMandatory));
        assert!("Advisory".parse::<EnforcementLevel>().is_err());
    }
}
