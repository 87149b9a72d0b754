//! Finds the values of a workspace that its code has stopped or started to declare. Stored as JSON, without the values.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::team_values::Shift;

/// The variables that are set for one workspace alone, each with whether a plan's code declares it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnValues(pub BTreeMap<String, bool>);

impl OwnValues {
    /// The shifts since an earlier plan. A value that is new or gone was edited. Without a record, each may have been in use.
    pub fn shifts_since(&self, known: Option<&Self>) -> Vec<(String, Shift)> {
        let mut shifts = Vec::new();
        for (name, is_used) in &self.0 {
            let was_used = known.map_or(Some(&true), |known| known.0.get(name));
            if was_used.is_some_and(|was_used| was_used != is_used) {
                shifts.push((name.clone(), if *is_used { Shift::Declared } else { Shift::Undeclared }));
            }
        }
        shifts
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::baseline::{Baseline, Basis, Hazard, StateIdentity};

    fn plan(values: &[(&str, bool)]) -> Basis {
        let values = values.iter().map(|(name, is_used)| ((*name).to_owned(), *is_used));
        let state = StateIdentity { has_resources: true, ..StateIdentity::default() };
        Basis { own_values: Some(OwnValues(values.collect())), state, ..Basis::default() }
    }

    #[test]
    fn only_a_value_that_stays_set_can_shift_and_only_an_apply_accepts_that() {
        for (before, after, is_shift) in [
            (plan(&[("size", true)]), plan(&[("size", false)]), true),
            (plan(&[("size", false)]), plan(&[("size", true)]), true),
            (plan(&[("size", false)]), plan(&[("size", false)]), false),
            (plan(&[("size", true)]), plan(&[("tier", true)]), false),
            (plan(&[]), plan(&[("size", false)]), false),
        ] {
            let mut baseline = Baseline::default();
            baseline.initialize(&before);
            assert_eq!(baseline.hazard(Some(&before)), None);
            baseline.accept_empty(Some(&after));
            assert_eq!(baseline.hazard(Some(&after)), is_shift.then_some(Hazard::TeamValuesChanged));
            baseline.accept(Some(&after));
            assert_eq!(baseline.hazard(Some(&after)), None);
        }
    }

    #[test]
    fn after_an_upgrade_each_unused_value_is_a_shift() {
        let first = plan(&[("size", false), ("tier", true)]);
        let mut old = Baseline { state: first.state.clone(), ..Baseline::default() };
        old.initialize(&first);
        assert_eq!(
            old.changes(Hazard::TeamValuesChanged, &first),
            ["size is set, but the code no longer declares it"]
        );
    }
}
