//! A plan as a flat list of steps, in a form that can be compared with other workspaces' plans.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::seen::SENSITIVE;
use crate::{Action, Change, Error, OutputAction, Review, Seen, ValueChange, Values};

/// The mask of the shortest secret.
const STARS: &str = "****";

/// The kind of a plan step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StepKind {
    /// A planned change of a resource.
    Resource,
    /// A change outside of Terraform, which an apply records in the state.
    Drift,
    /// A change of an output.
    Output,
    /// A provider's action.
    Invocation,
    /// A failed check.
    Check,
}

/// One line of a plan, without values.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PlanStep")]
pub struct Step {
    /// The kind of step.
    pub kind: StepKind,
    /// The action.
    pub action: Action,
    /// The address, such as `aws_instance.web` or `output.url`.
    pub address: String,
    /// The reason, or the names of the changed attributes.
    pub note: String,
}

impl Step {
    /// Whether an apply destroys or forgets a resource.
    #[must_use]
    pub fn is_destructive(&self) -> bool {
        self.kind == StepKind::Resource && self.action.is_destructive()
    }

    /// Describes the step as a singular or plural verb phrase, such as `replaces aws_db_instance.main`.
    #[must_use]
    pub fn phrase(&self, is_plural: bool) -> String {
        let (verb, rest) = match (self.kind, &self.action) {
            (StepKind::Drift, _) => ("record", " drift in"),
            (StepKind::Output, Action::Destroy) => ("remove", ""),
            (_, Action::CreateThenDestroy | Action::CreateThenForget) => ("replace", ""),
            (_, action) => (action.as_str(), ""),
        };
        format!("{verb}{}{rest} {}", if is_plural { "" } else { "s" }, self.address)
    }
}

impl Review {
    /// Returns the steps by which plans are grouped. If `is_masked`, runs of asterisks in the plan are masked secrets.
    #[must_use]
    pub fn steps(&self, is_masked: bool) -> Vec<Step> {
        let text = |text: &str| if is_masked { without_stars(text) } else { text.to_owned() };
        let step = |kind, action, address: &str, note: &str| Step {
            kind,
            action,
            address: text(address),
            note: text(note),
        };
        let of_change =
            |kind, change: &Change| step(kind, change.action.clone(), &change.address, &change.note());
        let mut steps: Vec<_> =
            self.changes.iter().map(|change| of_change(StepKind::Resource, change)).collect();
        steps.extend(self.drift.iter().map(|change| of_change(StepKind::Drift, change)));
        steps.extend(self.outputs.iter().map(|output| {
            let action = match output.action {
                OutputAction::Create => Action::Create,
                OutputAction::Update => Action::Update,
                OutputAction::Destroy => Action::Destroy,
            };
            step(StepKind::Output, action, &format!("output.{}", output.name), "")
        }));
        steps.extend(self.invocations.iter().map(|invoked| {
            let when = invoked.when.as_deref().unwrap_or_default();
            step(StepKind::Invocation, Action::Other("invoke".to_owned()), &invoked.address, when)
        }));
        steps.extend(self.failed_checks.iter().map(|check| {
            step(
                StepKind::Check,
                Action::Other("fail".to_owned()),
                &check.address,
                &check.messages.join("; "),
            )
        }));
        steps
    }
}

/// The steps of one plan, each with its changed values.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct PlanSteps(pub Vec<(Step, Vec<ValueChange>)>);

impl PlanSteps {
    /// Reads `terraform show -json`. `None` if the JSON of its changes exceeds `max_bytes`. See [`Review::steps`] for
    /// `is_masked`.
    ///
    /// # Errors
    /// If the input is not a plan.
    pub fn read(json: &[u8], is_masked: bool, max_bytes: usize) -> Result<Option<Self>, Error> {
        let json = &only_changes(json)?[..];
        if json.len() > max_bytes {
            return Ok(None);
        }
        let review = Review::read(json)?;
        let mut values = Values::read(json, &review.changes, false)?;
        if !review.drift.is_empty() {
            values.extend(Values::read(json, &review.drift, true)?);
        }
        if !review.outputs.is_empty() {
            values.extend(Values::read_outputs(json, &review.outputs)?);
        }
        if is_masked {
            values.iter_mut().flat_map(|values| &mut values.changes).for_each(hide_masks);
        }
        let values = values.into_iter().map(|values| values.changes).chain(std::iter::repeat(Vec::new()));
        Ok(Some(Self(review.steps(is_masked).into_iter().zip(values).collect())))
    }
}

/// Drops the states, the configuration and the unchanged resources, which are most of a plan.
fn only_changes(json: &[u8]) -> serde_json::Result<Vec<u8>> {
    #[derive(Deserialize)]
    struct Resource {
        previous_address: Option<IgnoredAny>,
        change: Planned,
    }
    #[derive(Deserialize)]
    struct Planned {
        actions: Vec<String>,
        importing: Option<IgnoredAny>,
    }
    let is_unchanged = |raw: &RawValue| {
        serde_json::from_str(raw.get()).is_ok_and(|Resource { previous_address, change }| {
            change.actions == ["no-op"] && previous_address.is_none() && change.importing.is_none()
        })
    };
    let mut plan: BTreeMap<&str, &RawValue> = serde_json::from_slice(json)?;
    plan.retain(|name, _| !["prior_state", "planned_values", "configuration", "variables"].contains(name));
    let resources: Option<Vec<&RawValue>> =
        serde_json::from_str(plan.get("resource_changes").map_or("null", |raw| raw.get()))?;
    let changed: Vec<_> = resources.into_iter().flatten().filter(|raw| !is_unchanged(raw)).collect();
    let changed = serde_json::value::to_raw_value(&changed)?;
    plan.insert("resource_changes", &changed);
    serde_json::to_vec(&plan)
}

fn hide_masks(change: &mut ValueChange) {
    fn hide(value: &mut Value) {
        match value {
            Value::String(text) => *text = without_stars(text),
            Value::Array(items) => items.iter_mut().for_each(hide),
            Value::Object(members) if members.keys().any(|key| key.contains(STARS)) => {
                *value = SENSITIVE.into()
            }
            Value::Object(members) => members.values_mut().for_each(hide),
            _ => {}
        }
    }
    change.path = without_stars(&change.path);
    for side in [&mut change.before, &mut change.after] {
        if let Seen::Known(value) = side {
            hide(value);
            if value == SENSITIVE {
                *side = Seen::Sensitive;
            }
        }
    }
}

/// Replaces each mask of a [`MaskedPlan`](crate::MaskedPlan), whose length and number would show that two secrets differ.
fn without_stars(mut text: &str) -> String {
    let mut plain = String::new();
    while let Some((before, after)) = text.split_once(STARS) {
        plain.extend([before, SENSITIVE]);
        text = after.trim_start_matches('*');
        if let Some((number, rest)) = text.strip_prefix('(').and_then(|rest| rest.split_once(')'))
            && number.parse::<usize>().is_ok()
        {
            text = rest;
        }
    }
    plain + text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(before: &str, after: &str, max_bytes: usize) -> Option<PlanSteps> {
        let change = json!({ "actions": ["update"], "before": { "url": before }, "after": { "url": after } });
        let plan = json!({ "terraform_version": "1.11.4", "resource_changes": [
{ "address": "a.kept", "change": { "actions": ["no-op"], "after": "x".repeat(2000) } },
{ "address": "a.new", "previous_address": "a.old", "change": { "actions": ["no-op"] } },
{ "address": "a.db", "change": change },
] });
        PlanSteps::read(plan.to_string().as_bytes(), true, max_bytes).unwrap()
    }

    #[test]
    fn masks_of_any_length_look_same() {
        let plan = read("****@a", "****(2)@b", 1000).unwrap();
        assert_eq!(Some(&plan), read("*********@a", "******@b", 1000).as_ref());
        assert_ne!(Some(&plan), read("****@a", "****@c", 1000).as_ref());
        assert!(plan.0[0].1[0].has_sensitive_part());
    }

    #[test]
    fn only_changes_count_towards_limit() {
        let phrases: Vec<_> =
            read("a", "b", 1000).unwrap().0.iter().map(|(step, _)| step.phrase(false)).collect();
        assert_eq!(phrases, ["updates a.db", "moves a.new"]);
        assert_eq!(read("a", &"b".repeat(1000), 1000), None);
    }
}
