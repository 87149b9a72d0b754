//! Finds the runs that can never continue.

use super::commits;
use super::snapshot::{RunSnapshot, WorkspaceSnapshot};
use super::standing::Standing;
use crate::id::RunId;
use crate::{Event, RunCause, State, rollout};

/// After this many plans that were outdated at once, as by a token that rotates faster than a plan takes, a person decides.
const MAX_SHORT_LIVED: u8 = 3;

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
    #[error("the repair {0} of the state goes first")]
    Repair(RunId),
    #[error("the freeze has ended, and the plan is over a day old; it must be repeated")]
    Stale,
    #[error("{} changed after the plan was made", listed(.0))]
    Changed(Vec<String>),
    #[error("its consent has lapsed, because {cause}")]
    Lapsed { cause: String, is_repeatable: bool },
    #[error("the workspace was removed from the configuration")]
    Removed,
    #[error("the workspace was removed from the configuration, so no user can confirm or discard the run")]
    NoApprover,
}

impl Ending {
    /// The event that ends the run. Discarding a queued apply cancels it.
    pub const fn event(&self) -> Event {
        match self {
            Self::Removed | Self::NoApprover => Event::Cancel,
            _ => Event::Discard,
        }
    }

    /// Why a new plan would help, phrased to follow "because". The daemon repeats only its own runs.
    pub fn cause_to_repeat(&self) -> Option<String> {
        match self {
            Self::Stale => Some("its plan has waited for a freeze for over a day".to_owned()),
            Self::Repair(run) => Some(format!("the repair {run} of the state went first")),
            Self::Changed(names) => Some(format!("{} changed", listed(names))),
            Self::Lapsed { cause, is_repeatable: true } => Some(cause.clone()),
            _ => None,
        }
    }
}

fn listed(names: &[String]) -> String {
    text::escaped(&text::listed(names, "and"))
}

pub(super) fn of(workspace: &WorkspaceSnapshot, run: &RunSnapshot, standing: &Standing) -> Option<Ending> {
    let state = run.entry.state;
    let (is_pending, is_waiting) = (state == State::Pending, state.has_waiting_plan());
    let tracking = &workspace.tracking;
    let can_be_superseded = match run.facts.cause {
        _ if matches!(standing, Standing::Lapsed { .. }) && is_covered_by_newer_push(workspace, run) => true,
        RunCause::Push => is_pending || state.waits_for_person() && tracking.supersedes_plans,
        RunCause::Trigger | RunCause::Schedule => {
            (is_pending || state.waits_for_person() && tracking.supersedes_plans)
                && is_covered_by_newer_push(workspace, run)
        }
        RunCause::User
        | RunCause::Command
        | RunCause::PullRequest
        | RunCause::WorkingTree
        | RunCause::DriftCheck
        | RunCause::Undo => false,
    };
    if let Some(newest) = tracking.newest_run.filter(|newest| can_be_superseded && *newest != run.entry.run) {
        return Some(Ending::Superseded(newest));
    }
    if is_waiting && run.is_outdated {
        return Some(Ending::Outdated);
    }
    if let Some(name) = run.relations.changed_input.as_ref().filter(|_| is_waiting) {
        return Some(Ending::InputChanged(name.clone()));
    }
    // The repair would outdate the plan, which may destroy what the repair is about to save.
    let repair = workspace.queue.iter().find(|entry| entry.is_repair && entry.state == State::Pending);
    if let Some(repair) = repair.filter(|_| is_waiting && !(run.entry.is_repair || run.entry.bypasses_queue))
    {
        return Some(Ending::Repair(repair.run));
    }
    if is_waiting && run.controls.is_stale(&run.approvals, run.plan_age) {
        return Some(Ending::Stale);
    }
    let is_own = run.facts.cause.is_automatic() && !(run.facts.destroy || run.is_partial);
    // A user decides whether their plan is still of use with an old variable.
    let is_repeated = (is_own || run.is_of_deleted_root) && run.short_lived < MAX_SHORT_LIVED;
    let ends_on_change = is_repeated || run.stamp.is_binding;
    if is_waiting && ends_on_change && !run.stamp.names.is_empty() {
        return Some(Ending::Changed(run.stamp.names.clone()));
    }
    // A run cannot go back to what the override has let it pass.
    if let Some(by) = run.lapsed_override.as_ref().filter(|_| is_waiting) {
        let cause = format!("the override of {} no longer counts", text::escaped(by));
        return Some(Ending::Lapsed { cause, is_repeatable: is_own });
    }
    if let Standing::Lapsed { by, cause } = standing {
        // A newer push has had a run of its own.
        let is_repeatable =
            is_own && !(run.origin == RunCause::Push && commits::newer(workspace, run).is_some());
        // Any other plan waits for a new confirmation, which a queued apply cannot.
        if state.is_apply_queued() || by.is_none() && is_repeatable && !run.is_repeat {
            return Some(Ending::Lapsed { cause: cause.clone(), is_repeatable });
        }
    }
    match (workspace.removal, run.relations.blockers.first()) {
        (Some(removal), _)
            if is_pending && !(run.facts.may_follow_removal() && run.created_at > removal.at) =>
        {
            Some(Ending::Removed)
        }
        (Some(removal), _) if state.waits_for_person() && !removal.has_approver => Some(Ending::NoApprover),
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
