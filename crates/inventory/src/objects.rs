//! Gives each real object a key, which is the same in every state and plan that has the object.

use std::collections::BTreeSet;
use std::io::{BufReader, Read};

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use serde_json::value::RawValue;
use sha2::{Digest as _, Sha256};

/// The resources of these providers exist only in a state, or on the machine of a run.
const WITHOUT_OBJECTS: [&str; 7] = ["terraform", "null", "random", "time", "tls", "local", "archive"];
/// An ID that starts with one of these names its account or server.
const QUALIFIED: [&str; 4] = ["arn:", "/subscriptions/", "projects/", "https://"];
/// An ID with this many hexadecimal digits in a row, as in a UUID, was generated.
const GENERATED_DIGITS: usize = 16;
const UNIQUE: char = 'u';

/// The attributes that identify an object.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Identity {
    id: Value,
    arn: Value,
    self_link: Value,
    node_id: Value,
    uid: Value,
    /// Kubernetes has its `uid` here.
    metadata: Value,
}

fn text(value: &Value) -> Option<&str> {
    value.as_str().filter(|text| !text.is_empty())
}

impl Identity {
    /// `None` unless the resource stands for a real object. Keys of different `scope`s never match.
    pub(crate) fn key(&self, scope: &str, mode: &str, kind: &str) -> Option<String> {
        if mode != "managed" || WITHOUT_OBJECTS.contains(&kind.split('_').next()?) {
            return None;
        }
        let global = [&self.arn, &self.self_link, &self.node_id, &self.uid, &self.metadata[0]["uid"]];
        let global = global.into_iter().find_map(text);
        let id = text(&self.id).or(global)?;
        let mut numbers = id.split(|char: char| !char.is_ascii_hexdigit() && char != '-');
        let is_unique = global.is_some()
            || QUALIFIED.iter().any(|start| id.starts_with(start))
            || numbers.any(|number| number.replace('-', "").len() >= GENERATED_DIGITS);
        // Azure's IDs ignore case.
        let id = if id.starts_with("/subscriptions/") { id.to_lowercase() } else { id.to_owned() };
        let digest = Sha256::digest([scope, kind, &id, global.unwrap_or_default()].join("\0"));
        let digest = u64::from_be_bytes(std::array::from_fn(|index| digest[index]));
        Some(format!("{}{digest:016x}", if is_unique { UNIQUE } else { 'n' }))
    }
}

/// Whether no other object has this key. Otherwise it stands for a name, which another account may have too.
pub fn is_unique(key: &str) -> bool {
    key.starts_with(UNIQUE)
}

/// The keys of the objects in a state file.
///
/// # Errors
/// If the input is not a state.
pub fn objects_in_state(json: &mut dyn Read, scope: &str) -> serde_json::Result<BTreeSet<String>> {
    #[derive(Deserialize)]
    struct State {
        resources: Option<Vec<Resource>>,
    }
    #[derive(Deserialize)]
    struct Resource {
        mode: Option<String>,
        r#type: Option<String>,
        instances: Option<Vec<Instance>>,
    }
    #[derive(Deserialize)]
    struct Instance {
        attributes: Option<Identity>,
    }
    let state: State = serde_json::from_reader(BufReader::new(json))?;
    let mut keys = BTreeSet::new();
    for Resource { mode, r#type, instances } in state.resources.into_iter().flatten() {
        let key = |one: Instance| one.attributes?.key(scope, mode.as_deref()?, r#type.as_deref()?);
        keys.extend(instances.into_iter().flatten().filter_map(key));
    }
    Ok(keys)
}

/// A real object that a plan destroys or replaces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Destroyed {
    /// Its key.
    pub key: String,
    /// Its address, which may contain a secret.
    pub address: String,
    pub(crate) kind: String,
    pub(crate) is_replaced: bool,
    pub(crate) id: Option<String>,
    /// Its attributes that are text, of which the ID of an import may consist.
    pub(crate) texts: Vec<String>,
}

/// The real objects that enter or leave with a plan.
#[derive(Debug, Default)]
pub struct PlannedObjects {
    /// Those that it destroys or replaces.
    pub destroyed: Vec<Destroyed>,
    /// The keys of those that it imports.
    pub imported: BTreeSet<String>,
}

impl PlannedObjects {
    /// Reads the JSON of a plan.
    ///
    /// # Errors
    /// If the input is not a plan.
    pub fn read(json: &mut dyn Read, scope: &str) -> serde_json::Result<Self> {
        #[derive(Deserialize)]
        struct Plan {
            resource_changes: Option<Vec<Resource>>,
        }
        #[derive(Default, Deserialize)]
        #[serde(default)]
        struct Resource {
            address: String,
            mode: String,
            r#type: String,
            change: Change,
        }
        #[derive(Default, Deserialize)]
        #[serde(default)]
        struct Change {
            actions: Vec<String>,
            importing: Option<IgnoredAny>,
            before: Option<Box<RawValue>>,
        }
        let plan: Plan = serde_json::from_reader(BufReader::new(json))?;
        let mut found = Self::default();
        for Resource { address, mode, r#type: kind, change } in plan.resource_changes.into_iter().flatten() {
            let destroys = change.actions.iter().any(|action| action == "delete");
            let Some(before) = change.before.filter(|_| destroys || change.importing.is_some()) else {
                continue;
            };
            let identity: Identity = serde_json::from_str(before.get())?;
            let Some(key) = identity.key(scope, &mode, &kind) else { continue };
            found.imported.extend(change.importing.map(|_| key.clone()));
            if destroys {
                let attributes: std::collections::BTreeMap<String, &RawValue> =
                    serde_json::from_str(before.get())?;
                let texts =
                    attributes.values().filter_map(|value| serde_json::from_str(value.get()).ok()).collect();
                let id = text(&identity.id).map(str::to_owned);
                found.destroyed.push(Destroyed {
                    key,
                    address,
                    kind,
                    is_replaced: change.actions.len() > 1,
                    id,
                    texts,
                });
            }
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn key(kind: &str, attributes: Value) -> Option<String> {
        serde_json::from_value::<Identity>(attributes).unwrap().key("acme", "managed", kind)
    }

    #[test]
    fn equal_names_in_two_accounts_differ_or_are_not_unique() {
        let role = |account| {
            key("aws_iam_role", json!({ "id": "app", "arn": format!("arn:aws:iam::{account}:role/app") }))
        };
        assert_ne!(role(1), role(2));
        for (attributes, expected) in [
            (json!({ "id": "app" }), false),
            (json!({ "id": "app/arn:aws:iam::aws:policy/ReadOnly", "arn": "", "metadata": {} }), false),
            (json!({ "id": "app", "metadata": [{ "uid": "1" }] }), true),
            (json!({ "id": "rtbassoc-0123456789abcdef0" }), true),
            (json!({ "id": "3fa85f64-5717-4562-b3fc-2c963f66afa6" }), true),
            (json!({ "id": "projects/prod/topics/app" }), true),
            (json!({ "arn": "arn:aws:x" }), true),
        ] {
            assert_eq!(
                key("cloud_thing", attributes.clone()).map(|key| is_unique(&key)),
                Some(expected),
                "{attributes}"
            );
        }
    }

    #[test]
    fn resources_that_exist_only_in_a_state_have_no_key() {
        for kind in ["terraform_data", "null_resource", "random_pet"] {
            assert_eq!(key(kind, json!({ "id": "3fa85f64-5717-4562-b3fc-2c963f66afa6" })), None);
        }
    }

    #[test]
    fn plans_and_states_of_one_scope_agree() {
        let change = |id: &str, actions: &[&str], importing: Value| {
            let change = json!({ "actions": actions, "importing": importing, "before": { "id": id } });
            json!({ "address": id, "mode": "managed", "type": "bucket", "change": change })
        };
        let plan = json!({ "resource_changes": [
            change("gone", &["delete"], Value::Null),
            change("replaced", &["create", "delete"], Value::Null),
            change("forgotten", &["forget"], Value::Null),
            change("imported", &["update"], json!({ "id": "another spelling" })),
        ]});
        let planned = PlannedObjects::read(&mut plan.to_string().as_bytes(), "acme").unwrap();
        assert_eq!(
            Vec::from_iter(planned.destroyed.iter().map(|one| one.address.as_str())),
            ["gone", "replaced"]
        );
        let resource = |mode, id| json!({ "mode": mode, "type": "bucket", "instances": [{ "attributes": { "id": id } }, {}] });
        let state =
            json!({ "resources": [resource("managed", "imported"), resource("data", "read")] }).to_string();
        assert_eq!(objects_in_state(&mut state.as_bytes(), "acme").unwrap(), planned.imported);
        assert!(objects_in_state(&mut state.as_bytes(), "other").unwrap().is_disjoint(&planned.imported));
    }
}
