//! Finds the values that only the provider sets, and that merely become unknown. A diff folds them.

use std::collections::HashMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::Json;
use crate::layout::{Edit, is_unknown};
use crate::tree::{Leaf, Node};

/// The attributes that a plan's configuration sets.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Configured {
    /// The plan has the configuration, which has the root module, and a call has the module that it calls.
    #[serde(alias = "configuration", alias = "root_module")]
    module: Option<Box<Configured>>,
    module_calls: HashMap<String, Configured>,
    resources: Vec<Resource>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Resource {
    address: String,
    expressions: HashMap<String, IgnoredAny>,
}

impl Configured {
    /// Reads the JSON of a plan. If its configuration cannot be read, every attribute counts as configured.
    pub(crate) fn read(plan: &[u8]) -> Self {
        serde_json::from_slice(plan).unwrap_or_default()
    }

    /// Whether the configuration is known to have this resource, and not to set the attribute.
    pub(crate) fn omits(&self, address: &str, attribute: &str) -> bool {
        self.resource(&without_keys(address))
            .is_some_and(|resource| !resource.expressions.contains_key(attribute))
    }

    fn resource(&self, mut address: &str) -> Option<&Resource> {
        let mut module = self.module.as_ref()?.module.as_ref()?;
        while let Some((name, rest)) = address.strip_prefix("module.").and_then(|rest| rest.split_once('.')) {
            module = module.module_calls.get(name)?.module.as_ref()?;
            address = rest;
        }
        module.resources.iter().find(|resource| resource.address == address)
    }
}

/// Removes the instance keys from an address. A key can contain brackets and escaped quotes.
fn without_keys(address: &str) -> String {
    let mut plain = String::new();
    let mut chars = address.chars();
    while let Some(char) = chars.next() {
        if char != '[' {
            plain.push(char);
            continue;
        }
        let mut is_quoted = false;
        while let Some(char) = chars.next().filter(|char| is_quoted || *char != ']') {
            is_quoted ^= char == '"';
            if char == '\\' {
                chars.next();
            }
        }
    }
    plain
}

/// Marks the edits of a resource that show a computed value. Only single values qualify, because the configuration does not list
/// what a `dynamic` block sets.
pub(crate) fn mark(edits: &mut [Edit], resource: &Node, is_unset: &dyn Fn(&str) -> bool) {
    let Node::Object(_, members) = resource else { return };
    for (name, node) in members {
        let Node::Leaf(Leaf {
            before: Some(Json::Text(_) | Json::Number(_) | Json::Bool(_)),
            after: Some(after),
            ..
        }) = node
        else {
            continue;
        };
        let own = edits.iter_mut().find(|edit| is_unknown(after) && edit.path == *name);
        if let Some([line]) = own.map(|edit| &mut edit.lines[..])
            && line.note.is_empty()
            && is_unset(name)
        {
            line.is_computed = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::PlanDiff;
    use crate::edits::Grouper;

    #[test]
    fn folds_only_what_is_not_configured_and_forces_nothing() {
        let change = json!({
            "actions": ["delete", "create"],
            "before": { "arn": "a", "id": "i", "zone": "z", "vpc": "v", "rules": [1] },
            "after": {},
            "after_unknown": { "arn": true, "id": true, "zone": true, "vpc": true, "rules": true },
            "replace_paths": [["zone"]],
        });
        let rows = |configuration: serde_json::Value| {
            let plan = json!({
                "terraform_version": "1.11.4",
                "resource_changes": [{ "address": r#"module.net["a\"].b"].subnet.main[0]"#, "change": change }],
                "configuration": configuration,
            });
            let mut grouper = Grouper::default();
            grouper.add(0, PlanDiff::read(plan.to_string().as_bytes(), usize::MAX).unwrap());
            let rows = grouper.finish().blocks().next().unwrap().rows(&[]);
            let name = |row: &crate::edits::Row| match row.line.kind {
                crate::LineKind::Folded => row.line.note.clone(),
                _ => row.line.text.split(' ').next().unwrap().to_owned(),
            };
            Vec::from_iter(rows.iter().map(name))
        };
        let subnet = json!({ "address": "subnet.main", "expressions": { "vpc": {} } });

        let known = rows(
            json!({ "root_module": { "module_calls": { "net": { "module": { "resources": [subnet] } } } } }),
        );

        assert_eq!(known, ["zone", "rules", "vpc", "2 values known after apply"]);
        assert_eq!(rows(json!({})), ["zone", "arn", "id", "rules", "vpc"]);
    }
}
