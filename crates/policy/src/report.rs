//! The policy check report, which the daemon stores and the API serves.

use std::{io::Write, path::Path, time::Duration};

use files::Replacement;
use serde::{Deserialize, Serialize};

use crate::{EnforcementLevel, EngineKind, LoadError, PolicyOutcome, PolicyResult, outcome, result::millis};

/// The report format version. No other version can be read.
pub const REPORT_FORMAT: u32 = 1;

/// Policy counts by result. Each policy counts as passed or as exactly one kind of failure. A set that failed to load
/// counts once in `hard_failed`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Counts {
    /// Policies that passed.
    pub passed: u64,
    /// Hard-mandatory policies that failed or errored, and sets that failed to load.
    pub hard_failed: u64,
    /// Soft-mandatory policies that failed or errored.
    pub soft_failed: u64,
    /// Advisory policies that failed or errored.
    pub advisory_failed: u64,
    /// The total number of failures.
    pub total_failed: u64,
}

impl Counts {
    fn of(sets: &[SetReport]) -> Self {
        let mut counts = Self::default();
        for set in sets {
            counts.hard_failed += u64::from(set.error.is_some());
            for policy in &set.policies {
                *match (policy.verdict.is_passed(), policy.level) {
                    (true, _) => &mut counts.passed,
                    (false, EnforcementLevel::HardMandatory) => &mut counts.hard_failed,
                    (false, EnforcementLevel::SoftMandatory) => &mut counts.soft_failed,
                    (false, EnforcementLevel::Advisory) => &mut counts.advisory_failed,
                } += 1;
            }
        }
        counts.total_failed = counts.hard_failed + counts.soft_failed + counts.advisory_failed;
        counts
    }
}

/// The results of one policy set.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetReport {
    /// The set's name in the configuration.
    pub name: String,
    /// The set's engine, or `None` if it has no manifest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engine: Option<EngineKind>,
    /// The load error. If set, `policies` is empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<LoadError>,
    /// Warnings about files and settings that have no effect.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The policy results, in evaluation order.
    pub policies: Vec<PolicyResult>,
}

impl SetReport {
    /// Returns the outcome of this set alone.
    pub fn outcome(&self) -> PolicyOutcome {
        // Fail closed, because the set's policies are unknown.
        if self.error.is_some() { PolicyOutcome::HardFailed } else { outcome(&self.policies) }
    }
}

/// The report of a check over all policy sets of a workspace.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PolicyReport {
    /// The report's format, [`REPORT_FORMAT`].
    pub format: u32,
    /// The overall outcome.
    pub outcome: PolicyOutcome,
    /// The sets in the order of the request.
    pub sets: Vec<SetReport>,
    /// Policy counts by result.
    pub counts: Counts,
    /// Wall time of the whole check in milliseconds.
    pub duration_ms: u64,
}

/// An error from reading or writing a report.
#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    /// The file could not be read or written.
    #[error("policy report {path}: {source}")]
    Io {
        /// The report's path.
        path: String,
        /// The underlying I/O error.
        source: std::io::Error,
    },
    /// The file is not a valid report.
    #[error("policy report {path} is damaged: {source}")]
    Corrupt {
        /// The report's path.
        path: String,
        /// The underlying JSON error.
        source: serde_json::Error,
    },
    /// The report has an unsupported format version.
    #[error("policy report {path} has format {found}, this build reads format {REPORT_FORMAT}")]
    Format {
        /// The report's path.
        path: String,
        /// The format that was found.
        found: u32,
    },
}

impl PolicyReport {
    /// Builds a report from the results of `sets`.
    pub fn new(sets: Vec<SetReport>, duration: Duration) -> Self {
        Self {
            format: REPORT_FORMAT,
            outcome: sets.iter().map(SetReport::outcome).max().unwrap_or(PolicyOutcome::Passed),
            counts: Counts::of(&sets),
            sets,
            duration_ms: millis(duration),
        }
    }

    /// Reads a report that [`PolicyReport::write`] wrote.
    ///
    /// # Errors
    ///
    /// If the file cannot be read, is damaged or has another format.
    pub fn read(path: &Path) -> Result<Self, ReportError> {
        #[derive(Deserialize)]
        struct Head {
            format: u32,
        }
        let shown = || path.display().to_string();
        let bytes = std::fs::read(path).map_err(|source| ReportError::Io { path: shown(), source })?;
        let damaged = |source| ReportError::Corrupt { path: shown(), source };
        let Head { format } = serde_json::from_slice(&bytes).map_err(damaged)?;
        if format != REPORT_FORMAT {
            return Err(ReportError::Format { path: shown(), found: format });
        }
        serde_json::from_slice(&bytes).map_err(damaged)
    }

    /// Writes the report atomically and durably, with mode 0600.
    pub fn write(&self, path: &Path) -> Result<(), ReportError> {
        let bytes = serde_json::to_vec(self)
            .map_err(|source| ReportError::Corrupt { path: path.display().to_string(), source })?;
        let write = || {
            let mut new = Replacement::begin(path)?;
            new.file().write_all(&bytes)?;
            new.commit_durably()
        };
        write().map_err(|source| ReportError::Io { path: path.display().to_string(), source })
    }
}
