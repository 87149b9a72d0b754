//! A lightweight plan summary for lifecycle decisions.

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::Error;
use crate::counts::Counts;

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
}

#[derive(Deserialize)]
struct Plan {
    terraform_version: String,
    #[serde(default)]
    errored: bool,
    #[serde(default)]
    resource_changes: Vec<Resource>,
    #[serde(default)]
    resource_drift: Vec<IgnoredAny>,
    prior_state: Option<Node>,
}

/// Any level of `prior_state`, down to a module.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Node {
    #[serde(alias = "root_module")]
    values: Option<Box<Node>>,
    child_modules: Vec<Node>,
    resources: Vec<PriorResource>,
}

#[derive(Deserialize)]
struct PriorResource {
    #[serde(default)]
    mode: String,
}

impl Node {
    fn managed_resources(&self) -> usize {
        let children = self.values.as_deref().into_iter().chain(&self.child_modules);
        let own = self.resources.iter().filter(|resource| resource.mode == "managed").count();
        own + children.map(Self::managed_resources).sum::<usize>()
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
        let Plan { terraform_version, errored, resource_changes, resource_drift, prior_state } =
            serde_json::from_slice(json)?;
        let mut counts = Counts::default();
        for Resource { change, .. } in &resource_changes {
            counts.count(&change.actions, change.importing.is_some());
        }
        // Unchanged resources are listed too, as no-ops.
        let mut managed = resource_changes.iter().filter(|resource| resource.mode != "data");
        let destroys_all =
            counts.destructions > 0 && managed.all(|resource| resource.change.actions == ["delete"]);
        // The prior state includes what the plan imports, and lacks what the refresh found deleted.
        let prior = prior_state.map_or(0, |state| state.managed_resources());
        let had_resources = prior as u64 > counts.imports || !resource_drift.is_empty();
        Ok(Self { terraform_version, errored, counts, destroys_all, had_resources })
    }
}
