//! Checks a run's commit against its workspace's verdicts and newer pushes.

use super::snapshot::{RunSnapshot, WorkspaceSnapshot};
use crate::RunCause;
use crate::queue::is_in_apply_phase;
use crate::revision::{Candidate, Objection};

/// The commit that changed the workspace's code after the run's commit, if one has.
pub(super) fn newer(workspace: &WorkspaceSnapshot, run: &RunSnapshot) -> Option<String> {
    let commit = run.commit.as_ref().filter(|commit| commit.pinned.is_some() || run.facts.fetches)?;
    let current = workspace
        .tracking
        .revision
        .as_ref()
        .filter(|_| !run.facts.plan_only && !run.entry.state.is_final())?;
    // Without a revision, only the order of the runs shows which commit is newer.
    let is_behind = commit.arrival.is_some() || commit.was_outdated || commit.precedes_newest_push;
    let is_own = current.sha == commit.key || commit.pinned.as_ref() == Some(&current.sha);
    (is_behind && !is_own).then(|| current.sha.clone())
}

/// Why no workspace setting may apply the run's commit. See [`Candidate::lacks_review`].
pub(super) fn objection(
    workspace: &WorkspaceSnapshot,
    run: &RunSnapshot,
    lacks_review: bool,
) -> Option<Objection> {
    let (commit, tracking, verdicts) =
        (run.commit.as_ref()?, &workspace.tracking, &workspace.baseline.verdicts);
    let is_replaceable =
        tracking.supersedes_plans && run.facts.cause == RunCause::Push && !is_in_apply_phase(run.entry.state);
    if commit.was_outdated || is_replaceable && newer(workspace, run).is_some() {
        return Some(Objection::Superseded);
    }
    if verdicts.is_accepted(&commit.key) {
        return None;
    }
    // A run that fetched its own commit may have applied newer code from an earlier place in the queue.
    let is_accepted = |sha: &String| verdicts.is_accepted(sha);
    if newer(workspace, run).is_some_and(|sha| is_accepted(&sha) || tracking.tip.iter().any(is_accepted)) {
        return Some(Objection::Superseded);
    }
    // A run without a revision was rejected under its commit.
    if commit.pinned.as_ref().is_some_and(|sha| verdicts.is_rejected(sha)) {
        return Some(Objection::Rejected);
    }
    let candidate = Candidate {
        sha: &commit.key,
        arrival: commit.arrival,
        is_watched: tracking.is_watched,
        is_indirect: run.facts.cause.is_indirect(),
        lacks_review,
    };
    let objection = verdicts.objection(candidate);
    if objection.is_some() || commit.arrival.is_some() || !tracking.is_watched {
        return objection;
    }
    // The run fetched its own commit. Only the workspace's position can show that this is neither rejected code nor a rollback.
    match tracking.revision.as_ref().filter(|_| tracking.tip.as_ref() == Some(&commit.key)) {
        Some(revision) => {
            verdicts.objection(Candidate { sha: &revision.sha, arrival: Some(revision.arrival), ..candidate })
        }
        None => Some(Objection::Unverified),
    }
}
