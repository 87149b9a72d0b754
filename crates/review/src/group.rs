//! Groups plans that have the same steps, and keeps every value that differs between them.

use std::collections::{HashMap, HashSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{PlanSteps, Step, ValueChange};

/// The maximum number of steps listed in a summary.
const MAX_SUMMARY_STEPS: usize = 3;
/// The estimated memory of a step or a value, apart from its text.
const OVERHEAD: usize = 200;

/// Plans with the same steps.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PlanGroup")]
pub struct Group {
    /// Such as `14 workspaces update module.app.image`.
    pub summary: String,
    /// Whether a step destroys or forgets a resource.
    pub destructive: bool,
    /// The indexes of the group's plans.
    pub plans: Vec<usize>,
    /// The steps that all the plans share.
    pub steps: Vec<GroupStep>,
}

/// A step with the values of all plans of a group.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GroupStep {
    /// The step.
    #[serde(flatten)]
    pub step: Step,
    /// The values that vary, rarest first for each path, and then the common ones.
    pub values: Vec<Variant>,
}

/// A changed value, and the plans that have it. Sensitive parts are never compared.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ValueVariant")]
pub struct Variant {
    /// The change.
    #[serde(flatten)]
    pub change: ValueChange,
    /// The indexes of the plans; `null` for all plans of the group.
    pub plans: Option<Vec<usize>>,
}

/// Builds groups from one plan at a time.
#[derive(Debug)]
pub struct Grouper {
    groups: HashMap<Vec<Step>, Members>,
    bytes_left: usize,
}

#[derive(Debug, Default)]
struct Members {
    plans: Vec<usize>,
    /// In order of appearance, each with the index of its step and its plans.
    values: Vec<(usize, ValueChange, Vec<usize>)>,
    /// Indexes into `values`, by step, by text, and by how often the step already had that text.
    positions: HashMap<(usize, String, usize), usize>,
}

impl Grouper {
    /// Creates a grouper that accepts plans until their distinct steps and values use about `max_bytes`.
    #[must_use]
    pub fn new(max_bytes: usize) -> Self {
        Self { groups: HashMap::new(), bytes_left: max_bytes }
    }

    /// Adds the whole plan. Returns false, and adds nothing, if the limit has been reached.
    #[must_use]
    pub fn add(&mut self, plan: usize, PlanSteps(steps): PlanSteps) -> bool {
        if self.bytes_left == 0 {
            return false;
        }
        let (steps, values): (Vec<_>, Vec<_>) = steps.into_iter().unzip();
        let mut bytes = 0;
        let members = self.groups.entry(steps).or_insert_with_key(|steps| {
            bytes = steps.iter().map(|step| OVERHEAD + step.address.len() + step.note.len()).sum();
            Members::default()
        });
        members.plans.push(plan);
        for (step, changes) in values.into_iter().enumerate() {
            let mut repeats = HashMap::new();
            for change in changes {
                let text = format!("{change:?}");
                let repeat = *repeats.entry(text.clone()).and_modify(|count| *count += 1).or_insert(0);
                let position =
                    *members.positions.entry((step, text, repeat)).or_insert_with_key(|(_, text, _)| {
                        bytes += OVERHEAD + text.len();
                        members.values.push((step, change, Vec::new()));
                        members.values.len() - 1
                    });
                members.values[position].2.push(plan);
                bytes += size_of::<usize>();
            }
        }
        self.bytes_left = self.bytes_left.saturating_sub(bytes);
        true
    }

    /// Returns the groups, destructive first and then smallest first.
    #[must_use]
    pub fn finish(self) -> Vec<Group> {
        let mut groups: Vec<_> =
            self.groups.into_iter().map(|(steps, members)| members.into_group(steps)).collect();
        groups.sort_by_key(|group| (!group.destructive, group.plans.len(), group.plans.first().copied()));
        let largest = groups.iter().filter(|group| !group.destructive).max_by_key(|group| group.plans.len());
        let common: HashSet<Step> =
            largest.iter().flat_map(|group| &group.steps).map(|one| one.step.clone()).collect();
        for group in &mut groups {
            group.summary = summary(group, &common);
        }
        groups
    }
}

impl Members {
    fn into_group(self, steps: Vec<Step>) -> Group {
        let destructive = steps.iter().any(Step::is_destructive);
        let mut steps: Vec<_> =
            steps.into_iter().map(|step| GroupStep { step, values: Vec::new() }).collect();
        for (step, change, plans) in self.values {
            steps[step]
                .values
                .push(Variant { change, plans: (plans.len() < self.plans.len()).then_some(plans) });
        }
        for step in &mut steps {
            step.values.sort_by_cached_key(|Variant { change, plans }| {
                (plans.is_none(), plans.as_ref().map(|plans| (change.path.clone(), plans.len())))
            });
        }
        Group { summary: String::new(), destructive, plans: self.plans, steps }
    }
}

/// Summarizes a group. If it includes all `common` steps, only its additional steps are listed.
fn summary(group: &Group, common: &HashSet<Step>) -> String {
    let all: Vec<_> = group.steps.iter().map(|one| &one.step).collect();
    let further: Vec<_> = all.iter().copied().filter(|step| !common.contains(step)).collect();
    let extends = !common.is_empty() && !further.is_empty() && further.len() + common.len() == all.len();
    let (steps, also) = if extends { (further, "also ") } else { (all, "") };
    let (subject, is_plural) = (text::count(group.plans.len(), "workspace"), group.plans.len() > 1);
    if steps.is_empty() {
        return format!("{subject} without changes");
    }
    let named: Vec<_> = steps.iter().take(MAX_SUMMARY_STEPS).map(|step| step.phrase(is_plural)).collect();
    let rest = if steps.len() > MAX_SUMMARY_STEPS {
        format!(", and {} more", steps.len() - MAX_SUMMARY_STEPS)
    } else {
        String::new()
    };
    format!("{subject} {also}{}{rest}", named.join(", "))
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::select;
    use serde_json::json;

    use super::*;
    use crate::{Action, Seen, StepKind};

    fn step(action: Action, address: &str) -> Step {
        Step { kind: StepKind::Resource, action, address: address.into(), note: String::new() }
    }

    fn grouped(plans: &[PlanSteps]) -> Vec<Group> {
        let mut grouper = Grouper::new(usize::MAX);
        assert!(plans.iter().cloned().enumerate().all(|(index, plan)| grouper.add(index, plan)));
        serde_json::from_str(&serde_json::to_string(&grouper.finish()).unwrap()).unwrap()
    }

    fn sorted(mut plan: PlanSteps) -> PlanSteps {
        plan.0.iter_mut().for_each(|(_, values)| values.sort_by_key(|value| json!(value).to_string()));
        plan
    }

    fn plan() -> impl Strategy<Value = PlanSteps> {
        let known = [json!(1), json!(1.0), json!("1"), json!(null)].map(Seen::Known);
        let after = select([&known[..], &[Seen::Unset, Seen::Sensitive, Seen::Unknown]].concat());
        let value = ("[ab]", select(vec![Seen::Unset, Seen::Sensitive]), after, any::<bool>()).prop_map(
            |(path, before, after, forces_replacement)| ValueChange {
                path,
                before,
                after,
                forces_replacement,
                only_sensitivity: false,
            },
        );
        let steps = select(vec![
            step(Action::Update, "a.a"),
            step(Action::Replace, "a.a"),
            step(Action::Update, "a.b"),
        ]);
        vec((steps, vec(value, 0..6)), 0..3).prop_map(PlanSteps)
    }

    proptest! {
        #[test]
        fn grouping_is_lossless(plans in vec(plan(), 0..20)) {
            let groups = grouped(&plans);
            for (index, plan) in plans.into_iter().enumerate() {
                let own = groups.iter().filter(|group| group.plans.contains(&index));
                let expanded: Vec<_> = own.map(|group| sorted(expand(group, index))).collect();
                prop_assert_eq!(expanded, [sorted(plan)]);
            }
        }
    }

    fn expand(group: &Group, plan: usize) -> PlanSteps {
        let is_own = |value: &&Variant| value.plans.as_ref().is_none_or(|plans| plans.contains(&plan));
        let values =
            |step: &GroupStep| step.values.iter().filter(is_own).map(|value| value.change.clone()).collect();
        PlanSteps(group.steps.iter().map(|step| (step.step.clone(), values(step))).collect())
    }

    #[test]
    fn destructive_plans_and_outliers_come_first() {
        let [image, db, dns] =
            [(Action::Update, "app.image"), (Action::Replace, "db.main"), (Action::Create, "dns.www")]
                .map(|(action, address)| (step(action, address), Vec::new()));
        let plans = [vec![image.clone()], vec![dns], vec![image.clone()], vec![db, image]].map(PlanSteps);
        let summaries: Vec<_> = grouped(&plans).into_iter().map(|group| group.summary).collect();
        assert_eq!(
            summaries,
            [
                "1 workspace also replaces db.main",
                "1 workspace creates dns.www",
                "2 workspaces update app.image"
            ]
        );
    }

    #[test]
    fn plan_over_limit_is_skipped() {
        let (mut grouper, plan) =
            (Grouper::new(1), PlanSteps(vec![(step(Action::Create, "a.a"), Vec::new())]));
        assert!(grouper.add(0, plan.clone()) && !grouper.add(1, plan));
        assert_eq!(grouper.finish()[0].plans, [0]);
    }
}
