//! Tests for plan redaction.

use serde_json::{Value, json};

use super::*;

fn shown(plan: &str) -> String {
    let mut shown = Vec::new();
    redacted(plan.as_bytes(), None, &PlanSecrets::default(), &mut shown).unwrap();
    String::from_utf8(shown).unwrap()
}

#[test]
fn defaults_missing_fields_and_rejects_invalid_plans() {
    let empty = json!({
        "resource_changes": [], "resource_drift": [], "output_changes": {}, "variables": {},
        "plan_format_version": null, "provider_format_version": "1.0", "provider_schemas": {},
    });
    let nulls = r#"{"resource_changes":null,"output_changes":null,"variables":null}"#;
    for plan in ["{}", nulls] {
        assert_eq!(serde_json::from_str::<Value>(&shown(plan)).unwrap(), empty, "{plan}");
    }
    for broken in ["", "[]", "{", r#"{"resource_changes":[{}"#, "{} {}", r#"{"variables":3}"#] {
        assert!(
            redacted(broken.as_bytes(), None, &PlanSecrets::default(), &mut Vec::new()).is_err(),
            "{broken}"
        );
    }
}

fn texts(value: &Value) -> String {
    value.to_string()
}

#[test]
fn redacts_only_sensitive_values() {
    let change = |before: Value, before_sensitive: Value, after: Value, after_sensitive: Value| {
        json!({
            "actions": ["update"], "before": before, "after": after, "after_unknown": {},
            "before_sensitive": before_sensitive, "after_sensitive": after_sensitive,
        })
    };
    let plan = json!({
        "format_version": "1.2",
        "terraform_version": "1.11.4",
        "variables": { "password": { "value": "SECRET-variable" } },
        "configuration": { "root_module": { "variables": { "password": { "default": "SECRET-default" } } } },
        "planned_values": { "outputs": { "password": { "sensitive": true, "value": "SECRET-planned" } } },
        "prior_state": { "values": "SECRET-state" },
        "resource_changes": [{
            "address": "terraform_data.a",
            "change": change(
                json!({ "input": "SECRET-before", "id": "public-id", "list": [{ "a": "SECRET-in-list", "b": "public-b" }] }),
                json!({ "input": true, "list": [{ "a": true }] }),
                json!({ "input": { "deep": "SECRET-deep" }, "id": "public-id" }),
                json!({ "input": { "deep": true } }),
            ),
        }],
        "resource_drift": [{ "change": change(json!({ "input": "SECRET-drift" }), json!(true), json!(null), json!(false)) }],
        "deferred_changes": [{
            "reason": "unknown",
            "resource_change": { "change": change(json!("SECRET-deferred"), json!(true), json!("public"), json!(false)) },
        }],
        "action_invocations": [{
            "address": "action.a_call.b",
            "config_values": { "token": "SECRET-call", "body": "public-call" }, "config_sensitive": { "token": true },
        }],
        "output_changes": {
            "secret": change(json!("SECRET-output"), json!(true), json!("SECRET-output-2"), json!(true)),
            "open": change(json!("public-output"), json!(false), json!("public-output"), json!(false)),
            "unmarked": { "actions": ["create"], "before": null, "after": "SECRET-unmarked" },
        },
    });
    let shown: Value = serde_json::from_str(&shown(&plan.to_string())).unwrap();
    assert!(!texts(&shown).contains("SECRET"), "{shown:#}");
    let after = &shown["resource_changes"][0]["change"];
    assert_eq!(
        after["before"],
        json!({ "input": "(sensitive value)", "id": "public-id", "list": [{ "a": "(sensitive value)", "b": "public-b" }] })
    );
    assert_eq!(after["before_sensitive"]["input"], true);
    assert_eq!(shown["action_invocations"][0]["config_values"]["body"], "public-call");
    assert_eq!(shown["output_changes"]["open"]["after"], "public-output");
    assert_eq!(shown["variables"], json!({ "password": {} }));
    assert_eq!(shown["plan_format_version"], "1.2");
    assert!(shown["provider_schemas"].is_object());
}

#[test]
fn preserves_number_precision() {
    let plan = r#"{"output_changes":{"n":{"after":12345678901234567890123,"after_sensitive":false}}}"#;
    let shown = shown(plan);
    assert!(shown.contains(r#""after":12345678901234567890123"#), "{shown}");
}

/// The redacted change of a resource with this schema block.
fn redacted_change(block: &Value, change: &Value) -> Value {
    let schemas = json!({ "p": { "resource_schemas": { "t": { "block": block } } } }).to_string();
    let plan = json!({ "resource_changes": [{ "provider_name": "p", "type": "t", "change": change }] });
    let mut shown = Vec::new();
    redacted(plan.to_string().as_bytes(), Some(schemas.as_bytes()), &PlanSecrets::default(), &mut shown)
        .unwrap();
    assert!(!String::from_utf8_lossy(&shown).contains("SECRET"), "{}", String::from_utf8_lossy(&shown));
    serde_json::from_slice::<Value>(&shown).unwrap()["resource_changes"][0]["change"].take()
}

#[test]
fn placeholders_preserve_type_and_equality() {
    let (first, second) = ("(sensitive value)", "(sensitive value 2)");
    for (kind, old, new, expected) in [
        (json!("string"), json!("SECRET1"), json!("SECRET2"), json!([first, second])),
        (json!("number"), json!(4711), json!(4712), json!([0, 1])),
        (json!("bool"), json!(true), json!(false), json!([false, true])),
        (json!(["set", "string"]), json!(["SECRET", "b"]), json!([]), json!([[first], [second]])),
        (
            json!(["map", "number"]),
            json!({ "SECRET1": 7 }),
            json!({ "SECRET2": 7 }),
            json!([{ "(sensitive key)": 0 }, { "(sensitive key)": 1 }]),
        ),
        (
            json!(["object", { "a": "string", "b": "string" }]),
            json!({ "a": "SECRET", "b": "SECRET1" }),
            json!({ "a": "SECRET", "b": "SECRET2" }),
            json!([{ "a": first }, { "a": second }]),
        ),
    ] {
        let block = json!({ "attributes": { "x": { "type": kind } } });
        let sides = |new: &Value| {
            let change = json!({
                "before": { "x": old }, "after": { "x": new },
                "before_sensitive": { "x": true }, "after_sensitive": { "x": true },
            });
            let shown = redacted_change(&block, &change);
            json!([shown["before"]["x"], shown["after"]["x"]])
        };
        assert_eq!(sides(&new), expected);
        assert_eq!(sides(&old), json!([expected[0], expected[0]]));
    }
}

#[test]
fn redacts_secrets_marked_on_either_side() {
    let change = json!({
        "before": { "a": "SECRET", "list": ["SECRET-item"], "map": {} },
        "after": { "a": "SECRET", "list": ["open", "SECRET-item"], "map": {} },
        "before_sensitive": { "map": true },
        "after_sensitive": { "a": true, "list": [false, true], "map": true },
        "after_unknown": { "map": { "SECRET-key": true } },
        "replace_paths": [["map", "SECRET-key"]],
    });
    let shown = redacted_change(&json!({}), &change);
    assert_eq!(shown["before"]["a"], shown["after"]["a"]);
    assert_eq!(shown["after"]["list"], json!(["open", shown["before"]["list"][0]]));
    assert_eq!((&shown["after_unknown"]["map"], &shown["replace_paths"]), (&json!(true), &json!([["map"]])));
}

#[test]
fn preserves_sensitive_block_count() {
    let body = json!({ "attributes": { "key": { "type": "string" } } });
    let block = json!({ "block_types": { "auth": { "nesting_mode": "set", "block": body } } });
    let change = json!({
        "before": { "auth": [{ "key": "SECRET1" }] },
        "after": { "auth": [{ "key": "SECRET2" }, { "key": "SECRET1" }] },
        "before_sensitive": { "auth": true }, "after_sensitive": { "auth": true },
    });
    let shown = redacted_change(&block, &change);
    assert_eq!(shown["after"]["auth"][1], shown["before"]["auth"][0]);
    assert_ne!(shown["after"]["auth"][0], shown["before"]["auth"][0]);
}
