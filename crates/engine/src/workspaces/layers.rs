//! Variable precedence (docs/guides/variables.md).

use std::cmp::Reverse;
use std::collections::BTreeSet;

use store::{AppliedSet, Object, Variable, VariableCategory, VariableSetScope};

/// The variables that a workspace inherits from variable sets, lowest precedence first.
#[derive(Debug, PartialEq)]
pub struct Layers<'a> {
    /// Variables that the workspace's own override.
    pub below: Vec<&'a Object<Variable>>,
    /// Variables of priority sets, which override workspace and run variables.
    pub above: Vec<&'a Object<Variable>>,
}

impl<'a> Layers<'a> {
    /// Returns the inherited variables and the workspace's `own`, lowest precedence first.
    pub fn around(&self, own: &'a [Object<Variable>]) -> Vec<&'a Object<Variable>> {
        self.below.iter().copied().chain(own).chain(self.above.iter().copied()).collect()
    }

    /// The Terraform variables that a run cannot override.
    pub fn fixed_keys(&self) -> BTreeSet<String> {
        let fixed = self.above.iter().filter(|above| above.data.category == VariableCategory::Terraform);
        fixed.map(|above| above.data.key.clone()).collect()
    }
}

/// Orders variable sets by precedence. The narrowest scope wins, except among priority sets, where the widest does.
/// Ties go to the name that sorts first.
pub fn layers(sets: &[AppliedSet]) -> Layers<'_> {
    let (mut above, mut below): (Vec<_>, Vec<_>) = sets.iter().partition(|applied| applied.set.data.priority);
    below.sort_by_key(|applied| (Reverse(distance(applied)), Reverse(applied.set.name().to_owned())));
    above.sort_by_key(|applied| (distance(applied), Reverse(applied.set.name().to_owned())));
    Layers { below: variables(&below), above: variables(&above) }
}

fn variables<'a>(sets: &[&'a AppliedSet]) -> Vec<&'a Object<Variable>> {
    sets.iter().flat_map(|applied| &applied.variables).collect()
}

/// Ranks a set's scope, with 0 as the narrowest.
fn distance(applied: &AppliedSet) -> u8 {
    match (applied.is_project_owned(), applied.reach) {
        (true, VariableSetScope::Workspace) => 0,
        (true, VariableSetScope::Project) => 1,
        (false, VariableSetScope::Workspace) => 2,
        (false, VariableSetScope::Project) => 3,
        (_, VariableSetScope::Organization) => 4,
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use lifecycle::id::OrganizationId;
    use store::{VariableCategory, VariableSet, VariableValue};

    use super::*;

    /// A set with one variable whose value is the name of the set.
    fn applied(name: &str, of_project: bool, reach: VariableSetScope, priority: bool) -> AppliedSet {
        let (organization, now) = (OrganizationId::CONFIG_FILE, Timestamp::UNIX_EPOCH);
        let parent =
            if of_project { organization.default_project().to_string() } else { organization.to_string() };
        let data = VariableSet {
            priority,
            global: reach == VariableSetScope::Organization,
            ..VariableSet::default()
        };
        let set = Object::new(organization, parent, Some(name.to_owned()), data, now);
        let variable = Variable {
            key: "x".to_owned(),
            category: VariableCategory::Terraform,
            description: String::new(),
            hcl: false,
            value: VariableValue::Clear(name.to_owned()),
            project: None,
        };
        let variables = vec![Object::new(organization, set.id, Some(variable.object_name()), variable, now)];
        AppliedSet { set, reach, variables }
    }

    fn values(variables: &[&Object<Variable>]) -> Vec<String> {
        let value = |one: &&Object<Variable>| match &one.data.value {
            VariableValue::Clear(value) => value.clone(),
            _ => unreachable!("all are clear"),
        };
        variables.iter().map(value).collect()
    }

    #[test]
    fn narrowest_scope_wins_unless_priority() {
        let places = [
            ("global", false, VariableSetScope::Organization),
            ("project", false, VariableSetScope::Project),
            ("workspace", false, VariableSetScope::Workspace),
            ("own project", true, VariableSetScope::Project),
            ("own workspace", true, VariableSetScope::Workspace),
        ];
        let sets = |priority| places.map(|(name, own, reach)| applied(name, own, reach, priority));
        let all: Vec<_> = sets(true).into_iter().chain(sets(false)).collect();
        let layers = layers(&all);
        let wider_first = places.map(|(name, ..)| name.to_owned());
        assert_eq!(values(&layers.below), wider_first);
        let nearer_first: Vec<_> = wider_first.into_iter().rev().collect();
        assert_eq!(values(&layers.above), nearer_first);
    }

    #[test]
    fn set_name_breaks_precedence_ties() {
        for priority in [true, false] {
            let all = ["b", "a", "c"].map(|name| applied(name, false, VariableSetScope::Project, priority));
            let layers = layers(&all);
            let laid = if priority { layers.above } else { layers.below };
            assert_eq!(values(&laid), ["c", "b", "a"]);
        }
    }
}
