//! A lightweight plan summary for lifecycle decisions.

use std::collections::{BTreeMap, BTreeSet};

use lifecycle::{Counts, PlanFacts};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use crate::Error;
use crate::json::Json;
use crate::remote_state::RemoteState;

/// The mode of resources that OpenTofu lists in a plan, although they exist only during a run.
const EPHEMERAL: &str = "ephemeral";

/// The parts of a plan that determine how its run proceeds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Summary {
    /// What its JSON shows. Only the run knows `has_changes`, `refresh` and `engine`.
    pub facts: PlanFacts,
    /// Whether planning failed partway. Available even if the exit status was lost.
    pub errored: bool,
    /// Whether the prior state has managed resources.
    pub had_resources: bool,
    /// The other states that the plan has read.
    pub remote_states: Vec<RemoteState>,
    /// The local state files that the plan has read, or that its apply will read.
    pub state_files: Vec<std::path::PathBuf>,
    /// The resources that the plan destroys, replaces or imports.
    pub transfers: Vec<Transfer>,
    /// The unmasked address of each object that it deletes or replaces.
    pub deletions: Vec<String>,
    /// The variables that its root module declares, if it has its configuration.
    pub variables: Option<BTreeSet<String>>,
}

/// An existing object that enters or leaves a state with a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transfer {
    /// Its address, unmasked.
    pub address: String,
    /// Its resource type.
    pub kind: String,
    /// The plan's actions on it.
    pub actions: Vec<String>,
    /// Whether the plan imports it.
    pub is_imported: bool,
    /// The JSON of its attributes before the plan, unmasked.
    pub before: String,
}

impl Transfer {
    fn of(Resource { address, kind, change, .. }: &Resource<'_>) -> Option<Self> {
        let is_imported = change.importing.is_some();
        let before =
            change.before.filter(|_| is_imported || change.actions.iter().any(|one| one == "delete"))?;
        Some(Self {
            address: address.clone(),
            kind: kind.clone(),
            actions: change.actions.clone(),
            is_imported,
            before: before.get().to_owned(),
        })
    }
}

#[derive(Deserialize)]
struct Plan<'a> {
    terraform_version: String,
    #[serde(default)]
    errored: bool,
    #[serde(default, borrow)]
    resource_changes: Vec<Resource<'a>>,
    #[serde(default)]
    resource_drift: Vec<Drifted>,
    #[serde(default, borrow)]
    output_changes: BTreeMap<String, Change<'a>>,
    #[serde(borrow)]
    prior_state: Option<Node<'a>>,
    configuration: Option<Configuration>,
}

#[derive(Deserialize)]
struct Configuration {
    root_module: Option<RootModule>,
}

#[derive(Deserialize)]
struct RootModule {
    #[serde(default)]
    variables: BTreeMap<String, IgnoredAny>,
}

/// Any level of `prior_state`, down to a module.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Node<'a> {
    #[serde(alias = "root_module")]
    values: Option<Box<Node<'a>>>,
    child_modules: Vec<Node<'a>>,
    #[serde(borrow)]
    resources: Vec<PriorResource<'a>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PriorResource<'a> {
    address: String,
    mode: String,
    #[serde(rename = "type")]
    kind: String,
    #[serde(borrow)]
    values: Option<&'a RawValue>,
}

impl<'a> Node<'a> {
    fn flatten_into(self, all: &mut Vec<PriorResource<'a>>) {
        all.extend(self.resources);
        for child in self.values.map(|values| *values).into_iter().chain(self.child_modules) {
            child.flatten_into(all);
        }
    }
}

#[derive(Deserialize)]
struct Resource<'a> {
    #[serde(default)]
    address: String,
    previous_address: Option<String>,
    #[serde(default)]
    mode: String,
    #[serde(default, rename = "type")]
    kind: String,
    #[serde(borrow)]
    change: Change<'a>,
}

#[derive(Deserialize)]
struct Drifted {
    #[serde(default)]
    mode: String,
}

#[derive(Deserialize)]
struct Change<'a> {
    #[serde(default)]
    actions: Vec<String>,
    importing: Option<IgnoredAny>,
    #[serde(borrow)]
    before: Option<&'a RawValue>,
    #[serde(borrow)]
    after: Option<&'a RawValue>,
}

impl RemoteState {
    /// Those that a plan has read. `None` if the JSON is no plan.
    #[must_use]
    pub fn all_in(plan: &[u8]) -> Option<Vec<Self>> {
        // Most plans have none, and are not worth parsing.
        let mentions = |kind: &&str| memchr::memmem::find(plan, kind.as_bytes()).is_some();
        if plan.starts_with(b"{") && !Self::TYPES.iter().any(mentions) {
            return Some(Vec::new());
        }
        Some(Summary::of(plan).ok()?.remote_states)
    }
}

impl Summary {
    /// Parses `terraform show -json` output for a saved plan, skipping resource values.
    ///
    /// # Errors
    /// [`Error`] if the input is not a plan.
    pub fn of(json: &[u8]) -> Result<Self, Error> {
        let Plan {
            terraform_version,
            errored,
            mut resource_changes,
            resource_drift,
            output_changes,
            prior_state,
            configuration,
        } = serde_json::from_slice(json)?;
        resource_changes.retain(|resource| resource.mode != EPHEMERAL);
        let mut counts = Counts::default();
        for Resource { address, previous_address, change, .. } in &resource_changes {
            let is_move = previous_address.as_ref().is_some_and(|previous| previous != address);
            counts.count(&change.actions, change.importing.is_some(), is_move);
        }
        // Unchanged resources are listed too, as no-ops.
        let mut existing = resource_changes.iter().filter(|resource| {
            resource.mode != "data"
                && resource.change.actions != ["create"]
                && resource.change.importing.is_none()
        });
        let destroys_all =
            counts.destructions > 0 && existing.all(|resource| resource.change.actions == ["delete"]);
        // The prior state includes what the plan imports, and lacks what the refresh found deleted.
        let mut resources = Vec::new();
        prior_state.unwrap_or_default().flatten_into(&mut resources);
        let prior = resources.iter().filter(|resource| resource.mode == "managed").count();
        let had_resources =
            prior as u64 > counts.imports || resource_drift.iter().any(|resource| resource.mode != EPHEMERAL);
        let changed = output_changes.into_iter().filter(|(_, change)| change.actions != ["no-op"]);
        let remote_states = resources
            .iter()
            .filter(|resource| {
                resource.mode == "data" && RemoteState::TYPES.contains(&resource.kind.as_str())
            })
            .filter_map(|resource| Some(RemoteState::of(&resource.address, &Json::of(resource.values?))));
        let deferred = resource_changes
            .iter()
            .filter(|resource| resource.mode == "data" && resource.kind == RemoteState::TYPES[0]);
        let deferred = deferred.filter_map(|resource| {
            RemoteState::of(&resource.address, &Json::of(resource.change.after?)).file
        });
        let remote_states = Vec::from_iter(remote_states);
        let state_files =
            remote_states.iter().filter_map(|state| state.file.clone()).chain(deferred).collect();
        let managed = resource_changes.iter().filter(|resource| resource.mode == "managed");
        let deleted = resource_changes
            .iter()
            .filter(|resource| resource.change.actions.iter().any(|one| one == "delete"));
        let root_module = configuration.and_then(|configuration| configuration.root_module);
        Ok(Self {
            deletions: deleted.map(|resource| resource.address.clone()).collect(),
            variables: root_module.map(|module| module.variables.into_keys().collect()),
            transfers: managed.filter_map(Transfer::of).collect(),
            state_files,
            facts: PlanFacts {
                counts,
                destroys_all,
                changed_outputs: Some(changed.map(|(name, _)| name).collect()),
                terraform_version,
                ..PlanFacts::default()
            },
            errored,
            had_resources,
            remote_states,
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn summary(mut plan: Value) -> Summary {
        plan["terraform_version"] = json!("1.11.0");
        Summary::of(plan.to_string().as_bytes()).unwrap()
    }

    fn resource(mode: &str, action: &str) -> Value {
        json!({ "address": "a.b", "mode": mode, "change": { "actions": [action] } })
    }

    #[test]
    fn moves_and_forgets_are_counted() {
        let from = |previous: &str, action| {
            let mut moved = resource("managed", action);
            moved["previous_address"] = json!(previous);
            moved
        };
        let changes = [from("a.c", "no-op"), from("a.d", "update"), from("a.b", "forget")];
        assert_eq!(
            summary(json!({ "resource_changes": changes })).facts.counts.to_string(),
            "0 to add, 1 to change, 0 to destroy, 1 to forget, 2 to move"
        );
    }

    #[test]
    fn new_resource_does_not_hide_that_all_others_go() {
        let destroys_all = |other| {
            summary(
                json!({ "resource_changes": [resource("managed", "delete"), resource("managed", other)] }),
            )
            .facts
            .destroys_all
        };
        assert_eq!(["create", "no-op", "update"].map(destroys_all), [true, false, false]);
    }

    #[test]
    fn ephemeral_resources_do_not_count() {
        let only = summary(json!({
            "resource_changes": [resource(EPHEMERAL, "delete")],
            "resource_drift": [resource(EPHEMERAL, "delete")],
            "prior_state": { "values": { "root_module": { "resources": [{ "mode": EPHEMERAL }] } } },
        }));
        assert_eq!(
            (only.facts.counts, only.facts.destroys_all, only.had_resources),
            (Counts::default(), false, false)
        );
        let changes = [resource(EPHEMERAL, "open"), resource("managed", "delete")];
        assert!(summary(json!({ "resource_changes": changes })).facts.destroys_all);
        assert!(summary(json!({ "resource_drift": [resource("managed", "delete")] })).had_resources);
    }
}
