//! The override form of the run page.

use wire::RunOverride;

/// What can be overridden in a run.
pub(crate) struct OverrideForm {
    /// What the user can override.
    pub(crate) choices: Vec<RunOverride>,
    /// What only other users can.
    pub(crate) of_others: Vec<RunOverride>,
}

impl OverrideForm {
    pub(crate) fn of(all: &[RunOverride]) -> Self {
        let (choices, mut of_others): (_, Vec<_>) =
            all.iter().cloned().partition(|one| one.refusal.is_none());
        of_others.retain(|one| !one.permitted.is_empty());
        Self { choices, of_others }
    }

    /// Whether a choice confirms or applies the plan.
    pub(crate) fn confirms(&self) -> bool {
        self.choices.iter().any(|one| one.confirms || one.applies)
    }

    pub(crate) fn button(&self) -> &'static str {
        button(self.choices.iter())
    }
}

/// The words on the button that makes any of these overrides.
pub(crate) fn button<'o>(mut overrides: impl Iterator<Item = &'o RunOverride> + Clone) -> &'static str {
    if overrides.clone().all(|one| one.applies) {
        "Override and apply"
    } else if overrides.clone().any(|one| one.applies) {
        "Override, and apply where stated"
    } else if overrides.any(|one| one.confirms) {
        "Override, and apply when possible"
    } else {
        "Override"
    }
}
