//! Describes the difference between a state and its edited copy, in the format of `terraform show -json`.
//!
//! The description has addresses and no attributes, because a state does not always say which of those are sensitive. Its actions
//! are `forget`, `move` and `untaint`, so that no policy takes the edit for an update that removes every attribute.

use std::collections::HashMap;

use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Deserialize)]
pub(super) struct State {
    pub(super) lineage: String,
    pub(super) serial: u64,
    terraform_version: String,
    #[serde(default)]
    resources: Vec<Resource>,
}

#[derive(Deserialize)]
struct Resource {
    module: Option<String>,
    mode: String,
    r#type: String,
    name: String,
    #[serde(default)]
    provider: String,
    #[serde(default)]
    instances: Vec<Object>,
}

#[derive(Deserialize)]
struct Object {
    index_key: Option<Value>,
    status: Option<String>,
    deposed: Option<String>,
}

struct Instance<'s> {
    address: String,
    resource: &'s Resource,
    object: &'s Object,
}

pub(super) struct Effect {
    /// For the log.
    pub(super) lines: Vec<String>,
    pub(super) json: Value,
}

impl State {
    fn instances(&self) -> Vec<Instance<'_>> {
        let all = self
            .resources
            .iter()
            .flat_map(|resource| resource.instances.iter().map(move |object| (resource, object)));
        let instance = |(resource, object): (_, _)| Instance::new(resource, object);
        all.map(instance).collect()
    }
}

impl<'s> Instance<'s> {
    fn new(resource: &'s Resource, object: &'s Object) -> Self {
        let module = resource.module.as_ref().map(|module| format!("{module}.")).unwrap_or_default();
        let mode = if resource.mode == "data" { "data." } else { "" };
        let key = object.index_key.as_ref().map(hcl_reader::literal_of);
        let index = key.map(|key| format!("[{key}]")).unwrap_or_default();
        Self {
            address: format!("{module}{mode}{}.{}{index}", resource.r#type, resource.name),
            resource,
            object,
        }
    }

    fn key(&self) -> (&str, Option<&str>) {
        (&self.address, self.object.deposed.as_deref())
    }

    /// The members that a plan has for every resource, and `extra`.
    fn json(&self, extra: Value) -> Value {
        let Resource { module, mode, r#type, name, provider, .. } = self.resource;
        let provider = provider.split_once("provider[\"").and_then(|(_, rest)| rest.split('"').next());
        let own = json!({
            "address": self.address, "module_address": module, "mode": mode, "type": r#type, "name": name,
            "index": self.object.index_key, "provider_name": provider, "deposed": self.object.deposed,
        });
        let members = [own, extra]
            .into_iter()
            .filter_map(|part| if let Value::Object(map) = part { Some(map) } else { None });
        members.flatten().filter(|(_, value)| !value.is_null()).collect()
    }

    fn change(&self, action: &str, before: Value, after: Value, previous: Option<&str>) -> Value {
        let change = json!({
            "actions": [action], "before": before, "after": after, "after_unknown": {}, "before_sensitive": {}, "after_sensitive": {},
        });
        self.json(json!({ "previous_address": previous, "change": change }))
    }
}

/// `None` if the edit has changed nothing.
pub(super) fn between(before: &State, after: &State) -> Option<Effect> {
    let (old, new) = (before.instances(), after.instances());
    let old_by_key = HashMap::<_, _>::from_iter(old.iter().map(|one| (one.key(), one)));
    let new_by_key = HashMap::<_, _>::from_iter(new.iter().map(|one| (one.key(), one)));
    // A move replaces the start of its addresses, which leaves their order as it is.
    let mut arrived = new.iter().filter(|one| !old_by_key.contains_key(&one.key()));
    let (mut lines, mut changes, mut prior) = (Vec::new(), Vec::new(), Vec::new());
    for one in &old {
        let kept = new_by_key.get(&one.key());
        let moved = if kept.is_none() { arrived.next() } else { None };
        // As in Terraform's plans, the prior state already has the moves.
        prior.push(moved.unwrap_or(one).json(json!({ "values": {} })));
        let (line, change) = match (kept, moved) {
            (Some(kept), _) if kept.object.status == one.object.status => continue,
            (Some(_), _) => (
                format!("{} will no longer be tainted", one.address),
                one.change("untaint", json!({ "tainted": true }), json!({ "tainted": false }), None),
            ),
            (None, Some(moved)) => (
                format!("{} will move to {}", one.address, moved.address),
                moved.change("move", json!({}), json!({}), Some(&one.address)),
            ),
            (None, None) => (
                format!("{} will be forgotten, and not destroyed", one.address),
                one.change("forget", json!({}), Value::Null, None),
            ),
        };
        lines.push(text::escaped(&line));
        changes.push(change);
    }
    let json = json!({
        "format_version": "1.2",
        // The engine has just written this state.
        "terraform_version": after.terraform_version,
        "planned_values": { "root_module": {} },
        "resource_changes": changes,
        "prior_state": {
            "format_version": "1.0", "terraform_version": after.terraform_version, "values": { "root_module": { "resources": prior } },
        },
        "configuration": { "root_module": {} },
    });
    (!lines.is_empty()).then_some(Effect { lines, json })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state(module: &str, instances: Value) -> State {
        let resource = json!({
            "module": module, "mode": "managed", "type": "t", "name": "n", "instances": instances,
            "provider": "provider[\"registry.terraform.io/hashicorp/t\"].alias",
        });
        serde_json::from_value(
            json!({ "lineage": "l", "serial": 1, "terraform_version": "1.11.4", "resources": [resource] }),
        )
        .unwrap()
    }

    #[test]
    fn each_edit_is_described_by_address_and_without_attributes() {
        let both = json!([{ "index_key": 0, "status": "tainted", "attributes": { "password": "hunter2" } }, { "index_key": "a" }]);
        let before = state("module.a", both.clone());
        let lines = |after| between(&before, &after).map(|effect| effect.lines);

        assert_eq!(lines(state("module.a", both.clone())), None);
        assert_eq!(
            lines(state("module.a", json!([{ "index_key": 0 }, { "index_key": "a" }]))).unwrap(),
            ["module.a.t.n[0] will no longer be tainted"]
        );
        assert_eq!(
            lines(state("module.a", json!([{ "index_key": 0, "status": "tainted" }]))).unwrap(),
            ["module.a.t.n[\"a\"] will be forgotten, and not destroyed"]
        );
        let moved = between(&before, &state("module.b", both)).unwrap();
        assert_eq!(moved.lines[1], "module.a.t.n[\"a\"] will move to module.b.t.n[\"a\"]");
        assert_eq!(moved.json["resource_changes"][0]["previous_address"], "module.a.t.n[0]");
        assert_eq!(moved.json["resource_changes"][0]["provider_name"], "registry.terraform.io/hashicorp/t");
        assert!(!moved.json.to_string().contains("hunter2"));
    }
}
