//! Compares two Terraform states, without revealing the values that either marks as sensitive.

use review::ValueChange;
use review::state::State;
use serde::Serialize;

/// A resource instance or an output that differs between two states.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct StateChange {
    /// The address; `output.NAME` for an output.
    pub address: String,
    /// `added`, `removed` or `changed`.
    pub action: &'static str,
    /// The attributes that differ.
    pub values: Vec<ValueChange>,
}

/// The differences, by address. Without an earlier state, everything is added.
pub(crate) fn compare(before: Option<&[u8]>, after: &[u8]) -> Result<Vec<StateChange>, String> {
    let unreadable =
        |_| "a state is encrypted or invalid, so it cannot be compared; download it instead".to_owned();
    let before = before.map(State::parse).transpose().map_err(unreadable)?.unwrap_or_default();
    let changes = State::parse(after).map_err(unreadable)?.changes_since(&before);
    Ok(changes.into_iter().map(|(address, action, values)| StateChange { address, action, values }).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn state(instances: &Value) -> Vec<u8> {
        let resource = json!({ "module": "module.m", "mode": "managed", "type": "t", "name": "n", "instances": instances });
        json!({ "version": 4, "resources": [resource] }).to_string().into_bytes()
    }

    #[test]
    fn instances_are_matched_by_address() {
        let instance = |key: Value, size: u32| json!({ "index_key": key, "attributes": { "size": size } });
        let before = state(&json!([instance(json!("a"), 1), instance(json!("b"), 1), instance(json!(0), 1)]));
        let after = state(&json!([instance(json!("c"), 1), instance(json!("b"), 2), instance(json!(0), 1)]));
        let changes = compare(Some(&before), &after).unwrap();
        let found: Vec<_> =
            changes.iter().map(|change| format!("{} {}", change.action, change.address)).collect();
        assert_eq!(
            found,
            [r#"removed module.m.t.n["a"]"#, r#"changed module.m.t.n["b"]"#, r#"added module.m.t.n["c"]"#]
        );
        assert_eq!(changes[1].values[0].after, review::Seen::Known(json!(2)));
    }

    #[test]
    fn marked_copied_and_suspect_values_are_hidden() {
        let attribute = |name: &str| json!({ "type": "get_attr", "value": name });
        let index = json!({ "type": "index", "value": { "value": 1, "type": "number" } });
        let after = state(&json!([
            {
                "index_key": 0,
                "attributes": {
                    "dynamic": { "value": ["visible", "hidden\"1"], "type": ["list", "string"] },
                    "misfit": { "a": "hidden-2" },
                    "pin": 987_654,
                    "admin_password": "hidden-3",
                },
                "sensitive_attributes": [
                    [attribute("dynamic"), index], [attribute("misfit"), index], [attribute("pin")],
                ],
            },
            { "index_key": 1, "attributes": { "copy": r#"{"a":"hidden\"1"}"#, "map": { "hidden-2": 1 } } },
        ]));
        let empty = state(&json!([]));
        for changes in [compare(None, &after), compare(Some(&after), &empty)] {
            let shown = serde_json::to_string(&changes.unwrap()).unwrap();
            assert!(
                shown.contains("visible") && !shown.contains("hidden") && !shown.contains("987654"),
                "{shown}"
            );
        }
    }

    #[test]
    fn encrypted_state_is_refused() {
        assert!(
            compare(None, br#"{"serial": 1, "encrypted_data": "AA=="}"#).unwrap_err().contains("encrypted")
        );
    }
}
