//! Derives the addresses in a state that the daemon cannot read.

use std::collections::BTreeSet;
use std::io::Read;

use serde::Deserialize;
use serde::de::IgnoredAny;

/// How much of a plan was applied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Applied {
    /// No changes were applied.
    Nothing,
    /// The apply did not succeed.
    Partly {
        /// The addresses that its log reports as created.
        created: BTreeSet<String>,
        /// The addresses that its log reports as destroyed.
        destroyed: BTreeSet<String>,
    },
    /// All changes were applied.
    Completely,
}

/// A plan, or any level of its prior state.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Node {
    #[serde(alias = "prior_state", alias = "root_module")]
    values: Option<Box<Node>>,
    child_modules: Vec<Node>,
    resources: Vec<Resource>,
    resource_changes: Vec<Resource>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Resource {
    address: String,
    mode: String,
    previous_address: Option<String>,
    deposed: Option<IgnoredAny>,
    change: Change,
}

impl Resource {
    /// OpenTofu lists ephemeral resources in a plan, although they exist only during a run.
    fn is_stored(&self) -> bool {
        self.mode != "ephemeral"
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Change {
    actions: Vec<String>,
    importing: Option<IgnoredAny>,
}

/// The addresses in the state after a run, from the JSON of its plan.
///
/// # Errors
/// If the input is not a plan.
pub fn resources_after(json: &mut dyn Read, applied: &Applied) -> serde_json::Result<BTreeSet<String>> {
    let plan: Node = serde_json::from_reader(std::io::BufReader::new(json))?;
    let (mut addresses, mut nodes) = (BTreeSet::new(), Vec::from_iter(plan.values.map(|state| *state)));
    while let Some(node) = nodes.pop() {
        addresses
            .extend(node.resources.into_iter().filter(Resource::is_stored).map(|resource| resource.address));
        nodes.extend(node.values.map(|inner| *inner).into_iter().chain(node.child_modules));
    }
    for Resource { address, previous_address, deposed, change, .. } in
        plan.resource_changes.into_iter().filter(Resource::is_stored)
    {
        let is_removed = change.actions == ["delete"] || change.actions == ["forget"];
        match applied {
            _ if deposed.is_some() => {}
            // The prior state already has the plan's moves and imports.
            Applied::Nothing if previous_address.is_some() || change.importing.is_some() => {
                addresses.remove(&address);
                addresses.extend(previous_address);
            }
            Applied::Nothing => {}
            Applied::Completely if is_removed => drop(addresses.remove(&address)),
            Applied::Completely => drop(addresses.insert(address)),
            Applied::Partly { created, .. } if created.contains(&address) => drop(addresses.insert(address)),
            Applied::Partly { destroyed, .. } if destroyed.contains(&address) => {
                addresses.remove(&address);
            }
            Applied::Partly { .. } => {}
        }
    }
    Ok(addresses)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_applied_changes_count() {
        let plan = r#"{
            "prior_state": {"values": {"root_module": {"resources": [{"address": "gone"}, {"address": "e", "mode": "ephemeral"}],
                "child_modules": [{"resources": [{"address": "to"}]}]}}},
            "resource_changes": [
                {"address": "gone", "change": {"actions": ["delete"]}},
                {"address": "e", "mode": "ephemeral", "change": {"actions": ["open"]}},
                {"address": "new", "change": {"actions": ["create"]}},
                {"address": "to", "previous_address": "from", "change": {"actions": ["no-op"]}},
                {"address": "to", "deposed": "1", "change": {"actions": ["delete"]}}]}"#;
        let after = |applied| Vec::from_iter(resources_after(&mut plan.as_bytes(), &applied).unwrap());
        assert_eq!(after(Applied::Nothing), ["from", "gone"]);
        let set = |addresses: &[&str]| addresses.iter().map(|&one| one.to_owned()).collect();
        let partly =
            |created, destroyed| Applied::Partly { created: set(created), destroyed: set(destroyed) };
        assert_eq!(after(partly(&[], &[])), ["gone", "to"]);
        assert_eq!(after(partly(&["new"], &["gone"])), ["new", "to"]);
        assert_eq!(after(Applied::Completely), ["new", "to"]);
    }
}
