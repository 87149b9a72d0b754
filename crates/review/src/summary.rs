//! A lightweight plan summary for lifecycle decisions.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use crate::Error;
use crate::counts::Counts;
use crate::json::Json;
use crate::remote_state::RemoteState;

/// The parts of a plan that determine how its run proceeds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Summary {
    /// The Terraform version that created the plan.
    pub terraform_version: String,
    /// Whether planning failed partway. Available even if the exit status was lost.
    pub errored: bool,
    /// The resource counts.
    pub counts: Counts,
    /// Whether the plan destroys every resource, even if it is not a destroy run.
    pub destroys_all: bool,
    /// Whether the prior state has managed resources.
    pub had_resources: bool,
    /// The names of the outputs that the plan creates, changes or removes.
    pub changed_outputs: Vec<String>,
    /// The other states that the plan has read.
    pub remote_states: Vec<RemoteState>,
}

#[derive(Deserialize)]
struct Plan<'a> {
    terraform_version: String,
    #[serde(default)]
    errored: bool,
    #[serde(default)]
    resource_changes: Vec<Resource>,
    #[serde(default)]
    resource_drift: Vec<IgnoredAny>,
    #[serde(default)]
    output_changes: BTreeMap<String, Change>,
    #[serde(borrow)]
    prior_state: Option<Node<'a>>,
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
struct Resource {
    #[serde(default)]
    mode: String,
    change: Change,
}

#[derive(Deserialize)]
struct Change {
    #[serde(default)]
    actions: Vec<String>,
    importing: Option<IgnoredAny>,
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
            resource_changes,
            resource_drift,
            output_changes,
            prior_state,
        } = serde_json::from_slice(json)?;
        let mut counts = Counts::default();
        for Resource { change, .. } in &resource_changes {
            counts.count(&change.actions, change.importing.is_some());
        }
        // Unchanged resources are listed too, as no-ops.
        let mut managed = resource_changes.iter().filter(|resource| resource.mode != "data");
        let destroys_all =
            counts.destructions > 0 && managed.all(|resource| resource.change.actions == ["delete"]);
        // The prior state includes what the plan imports, and lacks what the refresh found deleted.
        let mut resources = Vec::new();
        prior_state.unwrap_or_default().flatten_into(&mut resources);
        let prior = resources.iter().filter(|resource| resource.mode == "managed").count();
        let had_resources = prior as u64 > counts.imports || !resource_drift.is_empty();
        let changed = output_changes.into_iter().filter(|(_, change)| change.actions != ["no-op"]);
        let remote_states = resources
            .iter()
            .filter(|resource| {
                resource.mode == "data" && RemoteState::TYPES.contains(&resource.kind.as_str())
            })
            .filter_map(|resource| Some(RemoteState::of(&resource.address, &Json::of(resource.values?))));
        Ok(Self {
            terraform_version,
            errored,
            counts,
            destroys_all,
            had_resources,
            changed_outputs: changed.map(|(name, _)| name).collect(),
            remote_states: remote_states.collect(),
        })
    }
}
