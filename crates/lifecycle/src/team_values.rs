//! Finds the values of a project's team that have stopped or started to apply, although no one has edited them.
//!
//! These types are stored as JSON, so later releases must be able to read them. They hold no values.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::id::{ProjectId, VariableId};

/// The team's variables that reach a run of a config file workspace. A run can take its two groups at different times.
/// Releases up to format 7 recorded neither.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TeamValues {
    /// The Terraform variables.
    pub inputs: Option<Group>,
    /// The environment variables.
    pub environment: Option<Group>,
    /// Whether this only stands in for the record of a plan that has none.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_inferred: bool,
}

/// The variables of one category.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    /// The project that the workspace was in.
    pub project: ProjectId,
    /// The variables, including the ignored ones.
    pub variables: BTreeMap<VariableId, TeamVariable>,
}

/// One of a team's variables.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TeamVariable {
    /// Its key.
    pub name: String,
    /// Whether it belongs to a variable set, and not to the workspace.
    pub is_of_set: bool,
    /// What the run does with it.
    pub effect: Effect,
}

/// What a run does with a team's variable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Effect {
    /// Only another of the team's variables, or the run's own, can replace it.
    Applies,
    /// It applies, unless one of the workspace's variable files sets it.
    BeneathFiles,
    /// It applies, but the workspace's hooks do not get it.
    HiddenFromHooks,
    /// The config file, a variable file or an organization's set has a value that wins.
    Overridden,
    /// It was set in a project that the workspace has left.
    Withheld,
}

impl Effect {
    const fn applies(self) -> bool {
        !matches!(self, Self::Overridden | Self::Withheld)
    }
}

/// How a value has changed its effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shift {
    /// See [`Effect::Overridden`].
    Overridden,
    /// The workspace has left the project of the variable or of its set.
    LeftBehind,
    /// It was ignored, and applies again.
    Returned,
    /// The workspace has joined the project of its set.
    Joined,
    /// See [`Effect::BeneathFiles`].
    BeneathFiles,
    /// See [`Effect::HiddenFromHooks`].
    HiddenFromHooks,
    /// It is the [workspace's own](crate::own_values), and the code has lost its variable.
    Undeclared,
    /// The same, and the code has gained its variable.
    Declared,
}

impl Shift {
    /// Whether the plan puts a value into effect that may have been set long ago.
    pub const fn adds_value(self) -> bool {
        matches!(self, Self::Returned | Self::Joined)
    }

    /// Describes the shift of the variable with this name.
    pub fn of(self, name: &str) -> String {
        let what = match self {
            Self::Overridden => "is overridden by the config file, a variable file or an organization's set",
            Self::LeftBehind => "stays with the workspace's former project",
            Self::Returned => "was ignored and now applies",
            Self::Joined => "now applies, from a set of the workspace's new project",
            Self::BeneathFiles => "now yields to var_files",
            Self::HiddenFromHooks => "no longer reaches hooks",
            Self::Undeclared => "is set, but the code no longer declares it",
            Self::Declared => "was unused, and the code now declares it",
        };
        format!("{} {what}", text::escaped(name))
    }
}

impl TeamValues {
    /// Whether nothing is recorded.
    pub const fn is_unknown(&self) -> bool {
        self.inputs.is_none() && self.environment.is_none()
    }

    /// The shifts since an earlier plan, each with the variable's name.
    pub fn shifts_since(&self, known: &Self) -> BTreeSet<(String, Shift)> {
        let groups = [(&self.inputs, &known.inputs), (&self.environment, &known.environment)];
        let shifts = groups.into_iter().flat_map(|groups| match groups {
            (Some(found), Some(old)) if known.is_inferred => {
                [found.restrictions(), found.shifts_since(old)].concat()
            }
            (Some(found), Some(known)) => found.shifts_since(known),
            (Some(found), None) => found.restrictions(),
            (None, _) => Vec::new(),
        });
        shifts.map(|(variable, shift)| (variable.name.clone(), shift)).collect()
    }
}

impl Group {
    /// Within one project, only an edit makes a variable appear or disappear.
    fn shifts_since<'a>(&'a self, known: &'a Self) -> Vec<(&'a TeamVariable, Shift)> {
        let has_moved = self.project != known.project;
        let present = self.variables.iter().filter_map(|(id, variable)| {
            let before = known.variables.get(id).map(|old| old.effect.applies());
            let shift = match (before, variable.effect) {
                (Some(true), Effect::Overridden) => Shift::Overridden,
                (Some(true) | None, Effect::Withheld) => Shift::LeftBehind,
                (Some(false), effect) if effect.applies() && !self.is_set_again(known, id) => Shift::Returned,
                (None, effect) if effect.applies() && has_moved && variable.is_of_set => Shift::Joined,
                _ => return None,
            };
            Some((variable, shift))
        });
        let gone = known.variables.iter().filter(|(id, old)| {
            has_moved && old.effect.applies() && !self.variables.contains_key(id) && !self.has_own(&old.name)
        });
        present.chain(gone.map(|(_, old)| (old, Shift::LeftBehind))).collect()
    }

    /// Without a move, only a new value ends the withholding of a variable.
    fn is_set_again(&self, known: &Self, id: &VariableId) -> bool {
        self.project == known.project
            && known.variables.get(id).is_some_and(|old| old.effect == Effect::Withheld)
    }

    fn has_own(&self, name: &str) -> bool {
        self.variables.values().any(|one| one.name == name && !one.is_of_set && one.effect.applies())
    }

    /// Without a record, each value may have applied in full.
    fn restrictions(&self) -> Vec<(&TeamVariable, Shift)> {
        let shift = |effect| match effect {
            Effect::Applies => None,
            Effect::BeneathFiles => Some(Shift::BeneathFiles),
            Effect::HiddenFromHooks => Some(Shift::HiddenFromHooks),
            Effect::Overridden => Some(Shift::Overridden),
            Effect::Withheld => Some(Shift::LeftBehind),
        };
        self.variables.values().filter_map(|one| Some((one, shift(one.effect)?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::Effect::{Applies, BeneathFiles, HiddenFromHooks, Overridden, Withheld};
    use super::*;
    use crate::baseline::{Baseline, Basis, Hazard, StateIdentity};

    /// A plan in a project, with the workspace's own variable `key` and a set's.
    fn plan(project: u8, own: Option<Effect>, of_set: Option<Effect>) -> Basis {
        let variables = [(0, own), (project, of_set)].into_iter().filter_map(|(id, effect)| {
            let variable = TeamVariable { name: "key".into(), is_of_set: id > 0, effect: effect? };
            Some((VariableId::from_entropy([id; 16]), variable))
        });
        let group = Group { project: ProjectId::from_entropy([project; 16]), variables: variables.collect() };
        Basis {
            team_values: TeamValues { inputs: Some(group), ..TeamValues::default() },
            state: StateIdentity { has_resources: true, ..StateIdentity::default() },
            ..Basis::default()
        }
    }

    fn shifts(baseline: &Baseline, plan: &Basis) -> Vec<Shift> {
        baseline.team_shifts(&plan.team_values).into_iter().map(|(_, shift)| shift).collect()
    }

    #[test]
    fn only_a_change_without_an_edit_is_a_shift() {
        let own = |project, effect| plan(project, Some(effect), None);
        let of_set = |project, effect| plan(project, None, Some(effect));
        let none = |project| plan(project, None, None);
        for (before, after, expected) in [
            (none(1), none(2), None),
            (none(1), plan(1, Some(Applies), Some(Overridden)), None),
            (plan(1, Some(Applies), Some(Applies)), none(1), None),
            (own(1, Applies), own(1, BeneathFiles), None),
            (own(1, Applies), own(2, Applies), None),
            (own(2, Withheld), own(2, Applies), None),
            (of_set(1, Applies), own(2, Applies), None),
            (of_set(1, Overridden), none(2), None),
            (own(1, Applies), own(2, Withheld), Some(Shift::LeftBehind)),
            (none(1), own(2, Withheld), Some(Shift::LeftBehind)),
            (of_set(1, HiddenFromHooks), none(2), Some(Shift::LeftBehind)),
            (none(1), of_set(2, Applies), Some(Shift::Joined)),
            (own(1, BeneathFiles), own(1, Overridden), Some(Shift::Overridden)),
            (own(1, Overridden), own(1, Applies), Some(Shift::Returned)),
            (own(2, Withheld), own(1, Applies), Some(Shift::Returned)),
        ] {
            let mut baseline = Baseline::default();
            assert_eq!(baseline.hazard(Some(&after)), None);
            baseline.accept(Some(&before));
            assert_eq!(shifts(&baseline, &after), Vec::from_iter(expected), "{before:?} {after:?}");
            baseline.initialize(&after);
            baseline.accept_empty(Some(&after));
            assert_eq!(baseline.hazard(Some(&after)), expected.map(|_| Hazard::TeamValuesChanged));
            baseline.accept(Some(&after));
            assert_eq!(baseline.hazard(Some(&after)), None);
        }
    }

    #[test]
    fn move_before_the_first_plan_after_an_upgrade_is_a_shift() {
        let inferred = plan(1, None, Some(HiddenFromHooks));
        let mut old = Baseline { state: inferred.state.clone(), ..Baseline::default() };
        old.initialize(&inferred);
        old.accept(Some(&Basis::default()));
        assert_eq!(shifts(&old, &plan(2, None, None)), [Shift::LeftBehind]);
        old.accept(Some(&inferred));
        assert_eq!(shifts(&old, &inferred), []);
    }

    #[test]
    fn after_an_upgrade_each_restricted_value_is_a_shift() {
        for (effect, expected) in [
            (None, None),
            (Some(Applies), None),
            (Some(Overridden), Some("key is overridden")),
            (Some(BeneathFiles), Some("key now yields to var_files")),
            (Some(HiddenFromHooks), Some("key no longer reaches hooks")),
        ] {
            let first = plan(1, None, effect);
            let mut old = Baseline { state: first.state.clone(), ..Baseline::default() };
            let mut new = Baseline::default();
            for baseline in [&mut old, &mut new] {
                baseline.initialize(&first);
                baseline.accept_empty(Some(&first));
            }
            assert_eq!(new.hazard(Some(&first)), None);
            let changes = old.changes(Hazard::TeamValuesChanged, &first);
            assert_eq!(changes.len(), usize::from(expected.is_some()));
            assert!(changes.concat().starts_with(expected.unwrap_or_default()), "{changes:?}");
        }
    }
}
