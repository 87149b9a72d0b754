//! Compares two Terraform states, without revealing the values that either marks as sensitive.

use review::state::State;
use review::{PlanMarks, ValueChange};
use serde::Serialize;

/// A resource instance or an output that differs between two states.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct StateChange {
    /// The address; `output.NAME` for an output.
    pub address: String,
    /// `added`, `removed` or `changed`.
    pub action: &'static str,
    /// The attributes that differ.
    pub values: Vec<ValueChange>,
}

/// The differences between two states.
pub(crate) struct Comparison {
    /// By address. Without an earlier state, everything is added.
    pub(crate) changes: Vec<StateChange>,
    /// Whether an instance has neither the marks of its provider's schema nor those of a plan.
    pub(crate) lacks_marks: bool,
}

/// `plans` are JSON plans, whose marks complete those of the states.
pub(crate) fn compare(
    before: Option<&[u8]>,
    after: &[u8],
    plans: &[Vec<u8>],
    show_unmarked: bool,
) -> Result<Comparison, String> {
    let unreadable =
        |_| "a state is encrypted or invalid, so it cannot be compared; download it instead".to_owned();
    let mut before = before.map(State::parse).transpose().map_err(unreadable)?.unwrap_or_default();
    let (mut after, mut marks) = (State::parse(after).map_err(unreadable)?, PlanMarks::default());
    // Without the marks of an unreadable plan, the values stay hidden.
    plans.iter().for_each(|plan| drop(marks.add(plan.as_slice())));
    before.add_marks(&marks);
    after.add_marks(&marks);
    let lacks_marks = before.lacks_marks() || after.lacks_marks();
    if show_unmarked {
        before.show_unmarked();
        after.show_unmarked();
    }
    let changes = after.changes_since(&before).into_iter();
    let changes = changes.map(|(address, action, values)| StateChange { address, action, values }).collect();
    Ok(Comparison { changes, lacks_marks })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn state(instances: &Value) -> Vec<u8> {
        let resource = json!({ "module": "module.m", "mode": "managed", "type": "t", "name": "n", "instances": instances });
        json!({ "version": 4, "terraform_version": "1.11.4", "resources": [resource] })
            .to_string()
            .into_bytes()
    }

    fn compare(before: Option<&[u8]>, after: &[u8]) -> Result<Vec<StateChange>, String> {
        Ok(super::compare(before, after, &[], false)?.changes)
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
    fn marked_values_and_copies_of_credentials_are_hidden() {
        let attribute = |name: &str| json!({ "type": "get_attr", "value": name });
        let index = json!({ "type": "index", "value": { "value": 1, "type": "number" } });
        let after = state(&json!([
            {
                "index_key": 0,
                "attributes": {
                    "tokens": { "value": ["visible", "hidden\"1"], "type": ["list", "string"] },
                    "misfit": { "password": "hidden-2" },
                    "pin": 987_654,
                },
                "sensitive_attributes": [
                    [attribute("tokens"), index], [attribute("misfit"), index], [attribute("pin")],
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
    fn state_without_marks_gets_those_of_a_plan() {
        let old = state(&json!([{ "attributes": { "result": "hidden", "keeper": "visible" } }]));
        let old = String::from_utf8(old).unwrap().replace("1.11.4", "1.5.7");
        let change =
            json!({ "address": "module.m.t.n", "change": { "after_sensitive": { "result": true } } });
        let plans = [json!({ "resource_changes": [change] }).to_string().into_bytes()];
        let shown = |plans, show_unmarked| {
            let found = super::compare(None, old.as_bytes(), plans, show_unmarked).unwrap();
            let text = serde_json::to_string(&found.changes).unwrap();
            [text.contains("hidden"), text.contains("visible"), found.lacks_marks]
        };
        assert_eq!(shown(&[], false), [false, false, true]);
        assert_eq!(shown(&[], true), [true, true, true]);
        assert_eq!(shown(&plans, false), [false, true, false]);
    }

    #[test]
    fn encrypted_state_is_refused() {
        assert!(
            compare(None, br#"{"serial": 1, "encrypted_data": "AA=="}"#).unwrap_err().contains("encrypted")
        );
    }
}
