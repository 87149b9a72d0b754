//! The actions of the run page besides the next step, and what a confirmation would destroy.

use client::Run;
use jiff::Timestamp;
use review::{Action, Review};

use crate::plan::addresses;

/// The maximum number of destroyed resources listed in the confirmation dialog.
const MAX_LISTED_DESTROYS: usize = 50;
/// How many of them are named beside the next step.
const MAX_NAMED_IN_STEP: usize = 4;

/// The run actions currently available to the user.
pub(crate) struct AvailableActions {
    pub(crate) withdraw: bool,
    pub(crate) discard: bool,
    pub(crate) replan: bool,
    pub(crate) cancel: bool,
    pub(crate) force_cancel: bool,
    /// When force-cancel becomes available, if that is in the future.
    pub(crate) force_cancel_from: Option<Timestamp>,
    /// A one-line plan summary.
    pub(crate) plan: String,
    pub(crate) destroyed: Vec<String>,
    pub(crate) more_destroyed: usize,
    pub(crate) forgotten: Vec<String>,
    pub(crate) more_forgotten: usize,
}

impl AvailableActions {
    /// `has_confirmed` is whether the user's own confirmation is recorded.
    pub(crate) fn of(run: &Run, review: Option<&Review>, has_confirmed: bool, now: Timestamp) -> Self {
        let (can, may) = (run.actions, run.permissions);
        let listed =
            |has| review.map(|review| addresses(review, has, MAX_LISTED_DESTROYS)).unwrap_or_default();
        let ((destroyed, more_destroyed), (forgotten, more_forgotten)) =
            (listed(Action::destroys), listed(Action::forgets));
        // Without a review, the plan's own count still warns of destructions.
        let counted =
            run.plan.as_ref().filter(|_| review.is_none()).and_then(|plan| plan.resources.destructions);
        let more_destroyed = counted.and_then(|count| usize::try_from(count).ok()).unwrap_or(more_destroyed);
        let can_kill = run.is_canceling() && may.can_force_cancel;
        let later = run.force_cancel_available_at.filter(|at| can_kill && *at > now);
        Self {
            withdraw: can.is_confirmable && has_confirmed,
            discard: can.is_discardable && may.can_discard,
            // The permission to comment is that to queue runs.
            replan: can.is_discardable && may.can_discard && may.can_comment && !run.plan_only,
            cancel: can.is_cancelable && may.can_cancel,
            force_cancel: can_kill && later.is_none(),
            force_cancel_from: later,
            plan: review.map(Review::in_one_line).unwrap_or_default(),
            destroyed,
            more_destroyed,
            forgotten,
            more_forgotten,
        }
    }

    /// What the plan destroys and what it forgets: each with a phrase, the first addresses, and the number of the others.
    pub(crate) fn losses(&self) -> Vec<(String, &[String], usize)> {
        let destroys = format!("It destroys {}", text::count(self.destroys(), "resource"));
        let all_forgotten = self.forgotten.len() + self.more_forgotten;
        let forgets = format!("It removes {} from the state", text::count(all_forgotten, "resource"));
        [(destroys, &self.destroyed, self.destroys()), (forgets, &self.forgotten, all_forgotten)]
            .into_iter()
            .filter(|(.., count)| *count > 0)
            .map(|(phrase, addresses, count)| {
                let named = &addresses[..addresses.len().min(MAX_NAMED_IN_STEP)];
                (phrase, named, count - named.len())
            })
            .collect()
    }

    /// The number of resources that the plan destroys.
    pub(crate) fn destroys(&self) -> usize {
        self.destroyed.len() + self.more_destroyed
    }
}
