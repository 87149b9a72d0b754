//! What a confirmation does to a waiting plan, and when recorded confirmations start its apply.

use crate::approvals::{Approvals, Change};
use crate::controls::Freeze;
use crate::obstacle::Obstacle;
use crate::readiness::{Blocker, Readiness};
use crate::{Consent, Event, Facts, Illegal, State, step};

/// A run's plan, with everything that a decision about it depends on.
#[derive(Debug, Clone, Copy)]
pub struct UnappliedPlan<'a> {
    /// The run's state.
    pub state: State,
    /// The run's facts.
    pub facts: Facts,
    /// What users have decided so far.
    pub approvals: &'a Approvals,
    /// What the run waits for.
    pub readiness: &'a Readiness,
}

/// The result of a user's confirmation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Confirmed {
    /// The changes of the plan's record.
    pub changes: Vec<Change>,
    /// What the user overrode, such as "the freeze weekend".
    pub overridden: Vec<String>,
    /// What happens to the run.
    pub effect: Effect,
}

/// What a confirmation does to its run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// The apply is queued.
    Applies,
    /// The run still waits for a rule, a freeze or its repository.
    Recorded {
        /// False if rules match the plan, and none of them counts this confirmation.
        counts: bool,
    },
    /// The apply was queued before, so only the overrides are new.
    AlreadyQueued,
}

/// Why a plan cannot be confirmed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Unconfirmable {
    /// The run has no plan that waits for a confirmation.
    #[error(transparent)]
    Illegal(#[from] Illegal),
    /// A confirmation would add nothing.
    #[error("the apply is queued already, and waits for the end of {0}")]
    Frozen(Box<Freeze>),
}

impl UnappliedPlan<'_> {
    /// Confirms the plan with exactly its current warnings, and overrides the freezes, rules or fetch among `lifted`. The
    /// caller checks permissions.
    ///
    /// # Errors
    /// [`Unconfirmable`] unless the plan waits for a person, or its apply is queued and something is overridden.
    pub fn confirm(self, by: &str, lifted: &[Obstacle]) -> Result<Confirmed, Unconfirmable> {
        let controls = &self.readiness.controls;
        let (mut changes, overridden) = self.overrides(by, lifted);
        if self.state.is_apply_queued() {
            if !changes.is_empty() {
                return Ok(Confirmed { changes, overridden, effect: Effect::AlreadyQueued });
            }
            if let Some(freeze) = controls.freezes.last() {
                return Err(Unconfirmable::Frozen(Box::new(freeze.clone())));
            }
        }
        let _ = step(self.state, self.facts, Event::Confirm)?;
        let confirmation = self.readiness.confirmation_by(by);
        let counts = confirmation.rules.is_empty() || confirmation.rules.values().any(|counts| *counts);
        changes.push(Change::Confirm(confirmation));
        let after = self.approvals.after(&changes).unwrap_or_default();
        let is_frozen = controls.holding(&after).next().is_some();
        let awaits_fetch =
            self.readiness.blockers.contains(&Blocker::Fetch) && after.fetch_overridden_by.is_none();
        let is_held = is_frozen || awaits_fetch || controls.unmet(&after).next().is_some();
        changes.extend(is_frozen.then(|| Change::Frozen(controls.holding_terms(&after))));
        let effect = if is_held { Effect::Recorded { counts } } else { Effect::Applies };
        Ok(Confirmed { changes, overridden, effect })
    }

    /// Whether this user's confirmation would start the apply, with these obstacles overridden.
    pub fn would_apply(self, by: &str, lifted: &[Obstacle]) -> bool {
        self.confirm(by, lifted).is_ok_and(|confirmed| !matches!(confirmed.effect, Effect::Recorded { .. }))
    }

    /// The changes that lift these obstacles, and what they name.
    fn overrides(self, by: &str, lifted: &[Obstacle]) -> (Vec<Change>, Vec<String>) {
        let freezes = self.readiness.controls.freezes.iter().filter(|_| lifted.contains(&Obstacle::Freezes));
        let freezes = Vec::from_iter(freezes.map(|freeze| freeze.name.clone()));
        let rules = self.readiness.unmet().filter(|_| lifted.contains(&Obstacle::Rules));
        let rules = Vec::from_iter(rules.map(|tally| tally.rule.clone()));
        let named =
            [("freeze", &freezes), ("rule", &rules)].into_iter().filter(|(_, names)| !names.is_empty());
        let mut named = Vec::from_iter(named.map(|(kind, names)| format!("the {kind} {}", names.join(", "))));
        let mut changes = Vec::new();
        if !named.is_empty() {
            changes.push(Change::Override { by: by.to_owned(), freezes, rules });
        }
        if lifted.contains(&Obstacle::Fetch) {
            named.push("the check for newer commits".to_owned());
            changes.push(Change::OverrideFetch(by.to_owned()));
        }
        (changes, named)
    }

    /// The changes that bring the plan's record up to date with its rules and freezes. Empty if it is.
    pub fn unrecorded(self) -> Vec<Change> {
        let mut changes = vec![Change::Bind(self.readiness.controls.requirements.clone())];
        if self.readiness.needs_approval() && self.facts.consent != Consent::None {
            changes.push(Change::Unapproved);
        }
        let has_consent = self.state.is_apply_queued() || !self.approvals.confirmations.is_empty();
        if self.readiness.is_frozen() && has_consent {
            changes.push(Change::Frozen(self.readiness.controls.holding_terms(self.approvals)));
        }
        if self.approvals.after(&changes).as_ref() == Some(self.approvals) {
            changes.clear();
        }
        changes
    }

    /// The user whose recorded confirmation starts the apply, if nothing holds it any longer.
    pub fn released_by(&self) -> Option<&str> {
        let readiness = self.readiness;
        let is_free = readiness.blockers.is_empty() && readiness.ending.is_none();
        readiness
            .confirmer
            .as_deref()
            .filter(|_| self.state.waits_for_person() && readiness.is_confirmed && is_free)
    }
}
