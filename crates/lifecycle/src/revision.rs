//! A commit's origin, and whether users accepted or rejected it. Every run of the commit is checked against both.
//!
//! These types are stored as JSON, so later releases must be able to read them.

use serde::{Deserialize, Serialize};

use crate::RunCause;

/// How many rejections a workspace remembers.
const MAX_REJECTED: usize = 100;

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

/// Why a commit needs a confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Objection {
    #[error("an earlier run of this code was discarded or canceled")]
    Rejected,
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

/// A workspace's decisions about revisions, by hash.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Verdicts {
    accepted: Option<String>,
    rejected: Vec<String>,
    /// Whether no other code has succeeded since the last rejection. A later commit may then still contain the rejected code.
    has_open_rejection: bool,
    /// Whether a commit of an unknown revision was rejected since code was last accepted.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    has_unplaced_rejection: bool,
}

impl Verdicts {
    /// The revision that was accepted last.
    pub fn accepted(&self) -> Option<&str> {
        self.accepted.as_deref()
    }

    /// Whether this is the revision that was accepted last.
    pub fn is_accepted(&self, sha: &str) -> bool {
        self.accepted.as_deref() == Some(sha)
    }

    /// Whether a user has rejected the revision, and not accepted it since.
    pub fn is_rejected(&self, sha: &str) -> bool {
        self.rejected.iter().any(|rejected| rejected == sha)
    }

    /// Records an apply that was not canceled.
    pub fn accept(&mut self, sha: &str) {
        self.accepted = Some(sha.to_owned());
        self.rejected.retain(|rejected| rejected != sha);
        self.has_open_rejection = false;
        self.has_unplaced_rejection = false;
    }

    /// Records a user's discard or cancel. For accepted code, that rejects only the plan.
    pub fn reject(&mut self, sha: &str) {
        if self.is_accepted(sha) {
            return;
        }
        self.rejected.retain(|rejected| rejected != sha);
        self.rejected.insert(0, sha.to_owned());
        self.rejected.truncate(MAX_REJECTED);
        self.has_open_rejection = true;
    }

    /// Like [`Self::reject`], for a run whose revision is unknown. Other commits may have the same code.
    pub fn reject_commit(&mut self, sha: &str) {
        self.reject(sha);
        self.has_unplaced_rejection |= self.is_rejected(sha);
    }

    /// Records a plan without changes. That alone accepts nothing, because the code may act once its inputs change.
    pub fn record_no_changes(&mut self, sha: &str, is_approved: bool) {
        if is_approved {
            self.accept(sha);
        } else if !self.is_rejected(sha) {
            self.has_open_rejection = false;
        }
    }

    /// Why no workspace setting may apply this run, if there is a reason.
    pub fn objection(&self, run: Candidate<'_>) -> Option<Objection> {
        let is_indirect = run.origin.is_indirect();
        // Only a push is known to bring other code.
        let may_be_rejected = is_indirect && self.has_open_rejection
            || self.has_unplaced_rejection && run.is_watched && run.origin != RunCause::Push;
        match run.arrival {
            _ if self.is_accepted(run.sha) => None,
            _ if self.is_rejected(run.sha) || may_be_rejected => Some(Objection::Rejected),
            Some(Arrival::Rollback) => Some(Objection::Rollback),
            Some(Arrival::Push) if run.lacks_review => Some(Objection::Unreviewed),
            None if run.is_watched && (is_indirect || run.lacks_review || self.has_open_rejection) => {
                Some(Objection::Unverified)
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pushed(sha: &str) -> Candidate<'_> {
        Candidate {
            sha,
            arrival: Some(Arrival::Push),
            is_watched: true,
            origin: RunCause::Push,
            lacks_review: false,
        }
    }

    #[test]
    fn rejection_lasts_until_that_code_is_accepted() {
        let mut verdicts = Verdicts::default();
        verdicts.reject("a");
        verdicts.record_no_changes("a", false);
        assert_eq!(verdicts.objection(pushed("b")), None);
        assert_eq!(
            verdicts.objection(Candidate { origin: RunCause::Schedule, ..pushed("b") }),
            Some(Objection::Rejected)
        );
        verdicts.accept("b");
        assert_eq!(verdicts.objection(pushed("a")), Some(Objection::Rejected));
        verdicts.accept("a");
        verdicts.reject("a");
        assert_eq!(verdicts.objection(pushed("a")), None);
    }

    #[test]
    fn rejection_without_a_revision_covers_all_but_pushes() {
        let (mut verdicts, run) = (Verdicts::default(), Candidate { origin: RunCause::User, ..pushed("a") });
        verdicts.reject_commit("after a");
        verdicts.record_no_changes("a", false);
        assert_eq!(verdicts.objection(run), Some(Objection::Rejected));
        assert_eq!(verdicts.objection(Candidate { is_watched: false, ..run }), None);
        assert_eq!(verdicts.objection(pushed("b")), None);
        verdicts.accept("b");
        assert_eq!(verdicts.objection(Candidate { sha: "c", ..run }), None);
    }

    #[test]
    fn empty_plan_is_not_review() {
        let (mut verdicts, run) = (Verdicts::default(), Candidate { lacks_review: true, ..pushed("a") });
        verdicts.record_no_changes("a", false);
        assert_eq!(verdicts.objection(run), Some(Objection::Unreviewed));
        assert_eq!(verdicts.objection(Candidate { arrival: None, ..run }), Some(Objection::Unverified));
        verdicts.record_no_changes("a", true);
        assert_eq!(verdicts.objection(run), None);
    }
}
