//! Finds the runs that can never continue.

use super::commits;
use super::snapshot::{RunSnapshot, WorkspaceSnapshot};
use crate::id::RunId;
use crate::{Event, RunCause, State, Work, rollout};

/// Why the daemon ends a run. The message goes into its timeline.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Ending {
    #[error("superseded by {0}, which has a newer commit")]
    Superseded(RunId),
    #[error("its upstream run {0} was not applied, and has been replaced")]
    UpstreamReplaced(RunId),
    #[error("the downstream destroy {0} was not applied, and has been replaced")]
    DownstreamReplaced(RunId),
    #[error("the outputs of workspace {0} have changed since the plan was made")]
    InputChanged(String),
    #[error("the state has changed since the plan was made")]
    Outdated,
    #[error("the freeze has ended, and the plan is over a day old; it must be repeated")]
    Stale { is_queued: bool },
    #[error("the workspace was removed from the configuration")]
    Removed,
    #[error("the workspace was removed from the configuration, so no user can confirm or discard the run")]
    NoApprover,
}

impl Ending {
    /// The event that ends the run.
    pub const fn event(&self) -> Event {
        match self {
            Self::Superseded(_)
            | Self::UpstreamReplaced(_)
            | Self::DownstreamReplaced(_)
            | Self::InputChanged(_)
            | Self::Stale { is_queued: false }
            | Self::Outdated => Event::Discard,
            Self::Stale { is_queued: true } | Self::Removed | Self::NoApprover => Event::Cancel,
        }
    }
}

pub(super) fn of(workspace: &WorkspaceSnapshot, run: &RunSnapshot) -> Option<Ending> {
    let (is_pending, awaits_user) = (run.entry.state == State::Pending, run.entry.state.waits_for_person());
    let tracking = &workspace.tracking;
    let can_be_superseded = match run.facts.cause {
        RunCause::Push => is_pending || awaits_user && tracking.supersedes_plans,
        RunCause::Trigger | RunCause::Schedule => is_pending && is_covered_by_newer_push(workspace, run),
        RunCause::User | RunCause::Command | RunCause::PullRequest | RunCause::DriftCheck => false,
    };
    if let Some(newest) = tracking.newest_run.filter(|newest| can_be_superseded && *newest != run.entry.run) {
        return Some(Ending::Superseded(newest));
    }
    if awaits_user && run.is_outdated {
        return Some(Ending::Outdated);
    }
    if let Some(name) = run.relations.changed_input.as_ref().filter(|_| awaits_user) {
        return Some(Ending::InputChanged(name.clone()));
    }
    let is_queued = run.entry.state == State::Applying(Work::Queued);
    if (awaits_user || is_queued) && run.controls.is_stale(&run.approvals, run.plan_age) {
        return Some(Ending::Stale { is_queued });
    }
    match (workspace.removal, run.relations.blockers.first()) {
        // A removed workspace accepts destroy runs.
        (Some(removal), _) if is_pending && !(run.facts.destroy && run.created_at > removal.at) => {
            Some(Ending::Removed)
        }
        (Some(removal), _) if awaits_user && !removal.has_approver => Some(Ending::NoApprover),
        (_, Some((_, rollout::Blocker::Abandoned(other)))) if is_pending && run.entry.is_ordered => {
            Some(if run.facts.destroy {
                Ending::DownstreamReplaced(*other)
            } else {
                Ending::UpstreamReplaced(*other)
            })
        }
        _ => None,
    }
}

/// Whether the run of a newer commit is queued behind this one, and does all that it would.
fn is_covered_by_newer_push(workspace: &WorkspaceSnapshot, run: &RunSnapshot) -> bool {
    let mut behind = workspace.queue.iter().skip_while(|entry| entry.run != run.entry.run);
    !(run.facts.destroy || run.is_partial)
        && commits::newer(workspace, run).is_some()
        && behind.any(|entry| Some(entry.run) == workspace.tracking.newest_run)
}
