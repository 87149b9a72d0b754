//! A commit's origin, and whether it was accepted. Every run of the commit is checked against both.
//!
//! These types are stored as JSON, so later releases must be able to read them.

use serde::{Deserialize, Serialize};

use crate::RunCause;

/// The last push that changed a workspace's code. Later commits that do not affect the workspace have the same revision.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revision {
    /// The pushed commit.
    pub sha: String,
    /// The push covers the commits after this one.
    pub previous: Option<String>,
    /// How the revision became current.
    pub arrival: Arrival,
}

/// The code of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Code {
    /// The hash of the run's revision, or of its commit if the revision is unknown.
    pub revision: String,
    /// The hash of its commit.
    pub commit: String,
}

/// How a revision became current.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Arrival {
    /// The revision existed when the workspace started tracking the repository.
    Initial,
    /// The revision was pushed.
    Push,
    /// The revision replaced newer code.
    Rollback,
}

/// How a commit relates to the one that was applied last, unless it is the same or newer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ancestry {
    /// It is an ancestor of that commit.
    Older,
    /// The repository could not be fetched, so they could not be compared.
    Unknown,
}

/// How a plan's code relates to its workspace's source. This is stored with the plan.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Provenance {
    /// It was current when the run was queued.
    #[default]
    Current,
    /// Newer code had replaced it.
    Older,
    /// It is an upload, although the workspace has a source.
    Uploaded,
    /// It was current once, and may still be.
    Other,
}

/// Why a commit needs a confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Objection {
    #[error("the commit is a rollback to older code")]
    Rollback,
    #[error("the pushed code has not been reviewed or confirmed")]
    Unreviewed,
    #[error("the repository could not be checked when the run was queued")]
    Unverified,
    #[error("a newer commit supersedes it")]
    Superseded,
}

/// A run of a commit that could be auto-applied.
#[derive(Debug, Clone, Copy)]
pub struct Candidate<'a> {
    /// The hash of the run's revision, or of its commit if the revision is unknown.
    pub sha: &'a str,
    /// `None` if the revision is unknown.
    pub arrival: Option<Arrival>,
    /// Whether the workspace watches its repository.
    pub is_watched: bool,
    /// What queued the run.
    pub origin: RunCause,
    /// Whether the workspace auto-applies only reviewed code, and this plan matches no pull request's.
    pub lacks_review: bool,
}

/// The revision that a workspace accepted last.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Verdicts {
    accepted: Option<String>,
}

impl Verdicts {
    /// The revision's hash.
    pub fn accepted(&self) -> Option<&str> {
        self.accepted.as_deref()
    }

    /// Whether this is the revision that was accepted last.
    pub fn is_accepted(&self, sha: &str) -> bool {
        self.accepted.as_deref() == Some(sha)
    }

    /// Records an apply that no cancel has stopped, or an approved plan without changes.
    pub fn accept(&mut self, sha: &str) {
        self.accepted = Some(sha.to_owned());
    }

    /// Why no workspace setting may apply this run, if there is a reason.
    pub fn objection(&self, run: Candidate<'_>) -> Option<Objection> {
        match run.arrival {
            _ if self.is_accepted(run.sha) => None,
            Some(Arrival::Rollback) => Some(Objection::Rollback),
            Some(Arrival::Push) if run.lacks_review => Some(Objection::Unreviewed),
            None if run.is_watched && (run.origin.is_indirect() || run.lacks_review) => {
                Some(Objection::Unverified)
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unreviewed_code_waits_until_it_is_accepted() {
        let mut verdicts = Verdicts::default();
        let run = Candidate {
            sha: "a",
            arrival: Some(Arrival::Push),
            is_watched: true,
            origin: RunCause::Push,
            lacks_review: true,
        };
        assert_eq!(verdicts.objection(run), Some(Objection::Unreviewed));
        assert_eq!(verdicts.objection(Candidate { arrival: None, ..run }), Some(Objection::Unverified));
        verdicts.accept("a");
        assert_eq!(verdicts.objection(run), None);
    }
}
