//! Checks a run's commit against its workspace's verdicts and newer pushes.

use super::snapshot::{RunSnapshot, WorkspaceSnapshot};
use crate::revision::{Candidate, Objection};
use crate::{Consent, RunCause};

/// The commit that changed the workspace's code after the run's commit, if one has.
pub(super) fn newer(workspace: &WorkspaceSnapshot, run: &RunSnapshot) -> Option<String> {
    // Older code is what an undo is for, and a repair applies none.
    let commit = run.commit.as_ref().filter(|_| run.facts.cause != RunCause::Undo && !run.entry.is_repair);
    let commit = commit.filter(|commit| commit.pinned.is_some() || run.facts.fetches)?;
    let current = workspace
        .tracking
        .revision
        .as_ref()
        .filter(|_| !run.facts.plan_only && !run.entry.state.is_final())?;
    // Without a revision, only the order of the runs shows which commit is newer.
    let is_behind = commit.arrival.is_some() || commit.was_outdated || commit.precedes_newest_push;
    let is_own = current.sha == commit.key
        || commit.pinned.as_ref() == Some(&current.sha)
        || commit.arrival.is_none() && workspace.tracking.tip.as_ref() == Some(&commit.key);
    (is_behind && !is_own).then(|| current.sha.clone())
}

/// The newer commit, unless it makes no difference to the plan, or the run's creator chose older code and confirmed that.
pub(super) fn replacement(workspace: &WorkspaceSnapshot, run: &RunSnapshot) -> Option<String> {
    let commit = run.commit.as_ref()?;
    let was_known =
        run.facts.consent == Consent::Creator && commit.was_outdated && !commit.precedes_newest_push;
    newer(workspace, run).filter(|_| !run.facts.destroy && !was_known)
}

/// Why no workspace setting may apply the run's commit. See [`Candidate::lacks_review`].
pub(super) fn objection(
    workspace: &WorkspaceSnapshot,
    run: &RunSnapshot,
    lacks_review: bool,
) -> Option<Objection> {
    let (commit, tracking, verdicts) =
        (run.commit.as_ref()?, &workspace.tracking, &workspace.baseline.verdicts);
    if commit.was_outdated {
        return Some(Objection::Superseded);
    }
    if verdicts.is_accepted(&commit.key) {
        // The retry of a run that fetched its own commit has no record of being outdated.
        let is_unplaced = commit.pinned.is_none() && !run.facts.fetches;
        let is_behind = tracking.revision.as_ref().is_some_and(|current| current.sha != commit.key)
            && tracking.tip.as_ref() != Some(&commit.key);
        return (is_unplaced && is_behind).then_some(Objection::Superseded);
    }
    let candidate = Candidate {
        sha: &commit.key,
        arrival: commit.arrival,
        is_watched: tracking.is_watched,
        origin: run.origin,
        lacks_review,
    };
    let objection = verdicts.objection(candidate);
    if objection.is_some() || commit.arrival.is_some() || !tracking.is_watched {
        return objection;
    }
    // The run fetched its own commit. Only the workspace's position can show that this is no rollback.
    match tracking.revision.as_ref().filter(|_| tracking.tip.as_ref() == Some(&commit.key)) {
        Some(revision) => {
            verdicts.objection(Candidate { sha: &revision.sha, arrival: Some(revision.arrival), ..candidate })
        }
        None => Some(Objection::Unverified),
    }
}
