//! Compares two plans, including their values, without keeping the values.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::change::Action;
use crate::json::Json;
use crate::read::EPHEMERAL;

type Hash = [u8; 32];

/// The members of a change that have one entry per attribute.
const VALUES: [&str; 5] = ["before", "after", "after_unknown", "before_sensitive", "after_sensitive"];

/// Hashes of everything that a plan would do, by address.
#[derive(Debug, PartialEq, Eq)]
pub struct Fingerprint(BTreeMap<String, Planned>);

#[derive(Debug, PartialEq, Eq)]
struct Planned {
    action: String,
    whole: Hash,
    attributes: BTreeMap<String, Hash>,
}

/// How a plan differs from the reviewed one at one address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Difference {
    /// The address of a resource or an output.
    pub address: String,
    /// A description of the difference, with actions and attribute names but no values.
    pub detail: String,
}

impl Difference {
    /// Masks the address from its first string key to its last.
    pub fn hide_keys(&mut self) {
        if let Some((start, end)) = self.address.find('"').zip(self.address.rfind('"')) {
            self.address.replace_range(start..=end, "\"***\"");
        }
    }
}

#[derive(Deserialize)]
struct Plan {
    #[serde(default)]
    resource_changes: Vec<Resource>,
    #[serde(default)]
    output_changes: BTreeMap<String, Json>,
    #[serde(default)]
    action_invocations: Json,
}

/// Reduced as soon as it is read, so that only one resource's values are in memory.
#[derive(Deserialize)]
#[serde(from = "Json")]
struct Resource(Option<(String, Planned)>);

impl From<Json> for Resource {
    fn from(resource: Json) -> Self {
        if resource.member("mode").as_text() == Some(EPHEMERAL) {
            return Self(None);
        }
        let address = match (resource.member("address"), resource.member("deposed")) {
            (Json::Text(address), Json::Text(key)) => format!("{address} (deposed {key})"),
            (Json::Text(address), _) => address.clone(),
            (other, _) => other.to_string(),
        };
        Self(
            Planned::of(resource.member("change"), resource.member("previous_address"))
                .map(|planned| (address, planned)),
        )
    }
}

impl Planned {
    fn of(change: &Json, previous_address: &Json) -> Option<Self> {
        let actions = change.member("actions").items().iter().map(|action| match action {
            Json::Text(name) => name.clone(),
            other => other.to_string(),
        });
        let (moved, imported) = (*previous_address != Json::Null, *change.member("importing") != Json::Null);
        let action = Action::of(&actions.collect::<Vec<_>>(), moved, imported)?;
        let sides = VALUES.map(|side| change.member(side));
        let names: BTreeSet<&String> =
            sides.iter().filter_map(|side| side.as_object()).flat_map(BTreeMap::keys).collect();
        Some(Self {
            action: action.as_str().to_owned(),
            whole: hash(&[change, previous_address]),
            attributes: names
                .into_iter()
                .map(|name| (name.clone(), hash(&sides.map(|side| side.member(name)))))
                .collect(),
        })
    }

    fn difference_from(&self, reviewed: &Self) -> String {
        if self.action != reviewed.action {
            return format!("{} instead of {}", self.action, reviewed.action);
        }
        let names: BTreeSet<&String> = self.attributes.keys().chain(reviewed.attributes.keys()).collect();
        let differing =
            names.into_iter().filter(|name| self.attributes.get(*name) != reviewed.attributes.get(*name));
        match differing.map(String::as_str).collect::<Vec<_>>().join(", ") {
            names if names.is_empty() => format!("{} with other values", self.action),
            names => format!("{} with other values for {names}", self.action),
        }
    }
}

fn hash(values: &[&Json]) -> Hash {
    values
        .iter()
        .fold(Sha256::new(), |hasher, value| hasher.chain_update(format!("{value}\n")))
        .finalize()
        .into()
}

impl Fingerprint {
    /// Reads `terraform show -json` of a saved plan.
    ///
    /// # Errors
    /// If the input is not a plan, or cannot be read.
    pub fn read(json: impl Read) -> Result<Self, serde_json::Error> {
        let plan: Plan = serde_json::from_reader(json)?;
        let outputs = plan.output_changes.iter().filter_map(|(name, change)| {
            // The keys of an output's value are part of the value.
            let planned = Planned { attributes: BTreeMap::new(), ..Planned::of(change, &Json::Null)? };
            Some((format!("output.{name}"), planned))
        });
        let invoked = (!plan.action_invocations.items().is_empty()).then(|| {
            let whole = hash(&[&plan.action_invocations]);
            (
                "actions".to_owned(),
                Planned { action: "invoke".to_owned(), whole, attributes: BTreeMap::new() },
            )
        });
        Ok(Self(
            plan.resource_changes
                .into_iter()
                .filter_map(|resource| resource.0)
                .chain(outputs)
                .chain(invoked)
                .collect(),
        ))
    }

    /// Whether the plan has a change at this address.
    pub fn contains(&self, address: &str) -> bool {
        self.0.contains_key(address)
    }

    /// How this plan differs from the reviewed ones, taken together. Empty if it changes the same addresses, each exactly as one of
    /// them does.
    pub fn differences_from(&self, reviewed: &[Self]) -> Vec<Difference> {
        let addresses: BTreeSet<&String> =
            reviewed.iter().chain([self]).flat_map(|plan| plan.0.keys()).collect();
        let differences = addresses.into_iter().filter_map(|address| {
            let now = self.0.get(address);
            let then =
                reviewed.iter().filter_map(|plan| plan.0.get(address)).max_by_key(|then| Some(*then) == now);
            let detail = match (now, then) {
                (Some(now), Some(then)) if now != then => now.difference_from(then),
                (Some(now), None) => format!("{} was not reviewed", now.action),
                (None, Some(then)) => format!("{} is no longer planned", then.action),
                _ => return None,
            };
            Some(Difference { address: address.clone(), detail })
        });
        differences.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAN: &str = r#"{"timestamp": "then", "output_changes": {"o": {"actions": ["create"], "after": {"key": 1}}}, "resource_changes": [
        {"address": "a.kept", "change": {"actions": ["no-op"], "after": {"x": "same"}}},
        {"address": "a.b", "change": {"actions": ["update"], "before": {"n": 1, "s": "old"},
            "after": {"n": 100000000000000000000001, "s": "secret"}, "after_sensitive": {"s": true}}}]}"#;

    fn differences(from: &str, to: &str) -> Vec<String> {
        let [reviewed, now] =
            [PLAN, &PLAN.replace(from, to)].map(|plan| Fingerprint::read(plan.as_bytes()).unwrap());
        now.differences_from(&[reviewed])
            .into_iter()
            .map(|one| format!("{}: {}", one.address, one.detail))
            .collect()
    }

    #[test]
    fn detects_value_differences_without_revealing_them() {
        assert!(differences("then", "now").is_empty() && differences("same", "other").is_empty());
        assert_eq!(differences("secret", "changed"), ["a.b: update with other values for s"]);
        assert_eq!(differences("old", "drifted"), ["a.b: update with other values for s"]);
        assert_eq!(differences("0001", "0002"), ["a.b: update with other values for n"]);
        assert_eq!(differences("\"update\"", "\"delete\", \"create\""), ["a.b: replace instead of update"]);
        assert_eq!(differences("no-op", "delete"), ["a.kept: destroy was not reviewed"]);
        assert_eq!(differences("update", "no-op"), ["a.b: update is no longer planned"]);
        assert_eq!(differences("\"key\"", "\"token\""), ["output.o: create with other values"]);
        assert_eq!(
            differences("\"a.kept\",", "\"a.kept\", \"previous_address\": \"a.z\","),
            ["a.kept: move was not reviewed"]
        );
    }
}
