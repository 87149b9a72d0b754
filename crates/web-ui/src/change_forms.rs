//! What the forms of a change's page offer, and the fields by which they name their runs.

use wire::{ChangeReview, ChangeRun, Offer, SelectedRun};

/// The beginning of the name of each field that selects a run. The names differ, so that a browser restores the right boxes.
pub(crate) const RUN_FIELD: &str = "run.";

/// The runs that each form can act on.
#[derive(Default)]
pub(crate) struct ChangeForms<'c> {
    pub(crate) confirm: Vec<&'c ChangeRun>,
    pub(crate) overridable: Vec<&'c ChangeRun>,
    pub(crate) retry: Vec<&'c ChangeRun>,
    pub(crate) cancel: Vec<&'c ChangeRun>,
    pub(crate) discard: Vec<&'c ChangeRun>,
}

impl<'c> ChangeForms<'c> {
    pub(crate) fn of(change: &'c ChangeReview) -> Self {
        let with = |has: fn(&ChangeRun) -> bool| Vec::from_iter(change.runs.iter().filter(|run| has(run)));
        // A discard stops any other run.
        let is_working = change.runs.iter().any(|run| {
            run.can_cancel
                && run.state.known().is_some_and(|state| !state.is_final() && !state.waits_for_person())
        });
        Self {
            confirm: with(is_confirmable),
            overridable: with(|run| run.policy_override.is_some()),
            retry: change.runs_to_retry().into_iter().filter(|run| run.can_queue).collect(),
            cancel: if is_working { with(|run| run.can_cancel) } else { Vec::new() },
            discard: with(|run| run.can_discard),
        }
    }

    /// The words on the button that confirms the selected plans.
    pub(crate) fn verb(&self) -> &'static str {
        let offers = || self.confirm.iter().filter_map(|run| run.offer_to_confirm());
        let approves = offers().any(|offer| matches!(offer, Offer::Approve | Offer::ApproveAndApply));
        match (approves, self.confirm.iter().any(|run| run.standing.confirmation_applies)) {
            (true, true) => Offer::ApproveAndApply.label(),
            (true, false) => Offer::Approve.label(),
            (false, true) => Offer::Apply.label(),
            (false, false) if offers().next().is_some() => Offer::ApplyLater.label(),
            // The user may apply, but is no approver.
            (false, false) => "Confirm",
        }
    }

    pub(crate) fn override_button(&self) -> &'static str {
        crate::overrides::button(self.overridable.iter().filter_map(|run| run.policy_override.as_ref()))
    }
}

/// Without an offer, a confirmation that would start the apply is refused, as under a lock.
pub(crate) fn is_confirmable(run: &ChangeRun) -> bool {
    run.can_confirm && (run.offer_to_confirm().is_some() || !run.standing.confirmation_applies)
}

/// The value of a field that selects a run as it is shown, for a confirmation or with the token of another decision.
pub(crate) fn field(run: &ChangeRun, token: &str) -> String {
    format!("{} {token} {} {}", run.id, run.standing.confirmation_applies, run.needs_explicit_selection())
}

/// A field with only an ID selects a run in any condition.
pub(crate) fn parse_field(field: &str) -> Option<SelectedRun> {
    match field.split(' ').collect::<Vec<_>>()[..] {
        [id] => Some(SelectedRun { id: id.to_owned(), ..SelectedRun::default() }),
        [id, token, applies, explicit] => Some(SelectedRun {
            id: id.to_owned(),
            token: token.to_owned(),
            applies: Some(applies.parse().ok()?),
            explicit: explicit.parse().ok()?,
        }),
        _ => None,
    }
}
