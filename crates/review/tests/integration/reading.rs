//! Parsing plans into reviews and value changes.

use proptest::prelude::*;
use review::{Action, OutputAction, Review, Seen, Summary, ValueChange, Values};
use serde_json::{Value, json};

pub(crate) fn read(plan: &Value) -> Review {
    Review::read(plan.to_string().as_bytes()).unwrap()
}

pub(crate) fn plan(resources: Vec<Value>) -> Value {
    json!({ "format_version": "1.2", "terraform_version": "1.11.4", "resource_changes": resources })
}

fn resource(address: &str, actions: &[&str]) -> Value {
    json!({ "address": address, "change": { "actions": actions } })
}

#[test]
fn actions_sort_most_destructive_first() {
    let mut moved = resource("a.moved", &["no-op"]);
    moved["previous_address"] = json!("a.before");
    let mut imported = resource("a.imported", &["no-op"]);
    imported["change"]["importing"] = json!({ "id": "x-1" });
    let review = read(&plan(vec![
        resource("a.created", &["create"]),
        resource("data.a.read", &["read"]),
        moved,
        imported,
        resource("a.same", &["no-op"]),
        resource("a.updated", &["update"]),
        resource("a.forgotten", &["forget"]),
        resource("a.after", &["create", "delete"]),
        resource("a.left", &["create", "forget"]),
        resource("a.left_by_tofu", &["forget", "create"]),
        resource("a.replaced", &["delete", "create"]),
        resource("a.destroyed", &["delete"]),
        resource("a.new", &["transmute"]),
    ]));
    let told: Vec<_> =
        review.changes.iter().map(|change| (change.action.as_str(), change.address.as_str())).collect();
    assert_eq!(
        told,
        [
            ("destroy", "a.destroyed"),
            ("replace", "a.replaced"),
            ("create-then-destroy", "a.after"),
            ("create-then-forget", "a.left"),
            ("create-then-forget", "a.left_by_tofu"),
            // An unknown action may be destructive.
            ("transmute", "a.new"),
            ("forget", "a.forgotten"),
            ("update", "a.updated"),
            ("create", "a.created"),
            ("import", "a.imported"),
            ("move", "a.moved"),
            ("read", "data.a.read"),
        ]
    );
    assert_eq!(
        review.counts.to_string(),
        "1 to import, 5 to add, 1 to change, 3 to destroy, 3 to forget, 1 to move"
    );
    assert_eq!(review.count(&Action::Import), 1);
    let by = |address: &str| review.changes.iter().find(|change| change.address == address).unwrap();
    assert_eq!(by("a.moved").previous_address.as_deref(), Some("a.before"));
    assert_eq!(by("a.imported").import_id.as_deref(), Some("x-1"));
}

#[test]
fn review_lists_attributes_without_values() {
    let mut changed = resource("a.b", &["delete", "create"]);
    changed["action_reason"] = json!("replace_because_cannot_update");
    changed["change"] = json!({
        "actions": ["delete", "create"],
        "before": { "id": "i-1", "name": "hush", "same": [1], "tags": { "x": 1 } },
        "after": { "name": "other", "same": [1], "tags": { "x": 1 }, "more": null },
        "after_unknown": { "id": true, "tags": { "x": false }, "same": [false], "arn": [{ "x": true }] },
        "replace_paths": [["network", 0, "id"], ["name"]],
    });
    let review = read(&plan(vec![changed]));
    let change = &review.changes[0];
    assert_eq!(change.attributes, ["id", "name", "arn"]);
    assert_eq!(change.replaced_by, ["network[0].id", "name"]);
    assert_eq!(change.reason.as_deref(), Some("can't be updated in place"));
    assert!(!format!("{review:?}").contains("hush"));
    // A create or destroy lists no changed attributes.
    let mut created = resource("a.c", &["create"]);
    created["change"]["before"] = Value::Null;
    created["change"]["after"] = json!({ "name": "x" });
    assert!(read(&plan(vec![created])).changes[0].attributes.is_empty());
}

#[test]
fn reports_outputs_drift_and_failed_checks() {
    let mut plan = plan(vec![]);
    plan["output_changes"] = json!({
        "new": { "actions": ["create"] }, "same": { "actions": ["no-op"] },
        "changed": { "actions": ["update"] }, "gone": { "actions": ["delete"] },
    });
    plan["resource_drift"] = json!([resource("a.b", &["delete"])]);
    plan["checks"] = json!([
        { "address": { "kind": "check", "to_display": "check.one" }, "status": "fail", "instances": [
            { "address": {}, "status": "fail", "problems": [{ "message": "no" }, {}] }, { "status": "pass" }] },
        { "address": { "to_display": "check.two" }, "status": "unknown" },
        { "address": { "to_display": "output.x" }, "status": "error" },
    ]);
    let review = read(&plan);
    let mut outputs: Vec<_> =
        review.outputs.iter().map(|output| (output.name.as_str(), output.action)).collect();
    outputs.sort_by_key(|(name, _)| *name);
    let expected =
        [("changed", OutputAction::Update), ("gone", OutputAction::Destroy), ("new", OutputAction::Create)];
    assert_eq!(outputs, expected);
    assert_eq!(review.drift[0].address, "a.b");
    let checks: Vec<_> =
        review.failed_checks.iter().map(|check| (check.address.as_str(), check.messages.len())).collect();
    assert_eq!(checks, [("check.one", 1), ("output.x", 0)]);
    assert!(!review.is_empty() && review.changes.is_empty());
}

#[test]
fn reports_action_invocations_without_arguments() {
    let mut plan = plan(vec![resource("a.b", &["create"])]);
    let trigger = json!({ "triggering_resource_address": "a.b", "action_trigger_event": "AfterCreate" });
    plan["action_invocations"] = json!([
        { "address": "action.a_call.asked", "config_values": { "body": "hush" }, "invoke_action_trigger": {} },
        { "address": "action.a_call.then", "lifecycle_action_trigger": trigger },
    ]);
    plan["deferred_action_invocations"] =
        json!([{ "reason": "unknown", "action_invocation": { "address": "action.a_call.later" } }]);
    let review = read(&plan);
    let told: Vec<_> = review.invocations.iter().map(|one| (&*one.address, one.when.as_deref())).collect();
    let then = ("action.a_call.then", Some("after a.b is created"));
    assert_eq!(told, [("action.a_call.asked", None), then, ("action.a_call.later", None)]);
    assert!(!format!("{review:?}").contains("hush"));
    assert_eq!(review.in_one_line(), "1 to add, 0 to change, 0 to destroy, 3 actions to invoke");
}

#[test]
fn missing_or_null_sections_are_empty() {
    let min = json!({ "terraform_version": "1.0.0" });
    let nulls = json!({ "terraform_version": "1.0.0", "resource_changes": null, "output_changes": null,
        "resource_drift": null });
    for plan in [min, nulls] {
        let review = read(&plan);
        assert!(review.is_empty() && !review.errored, "{plan}");
    }
    for broken in
        ["", "[]", "{}", r#"{"terraform_version":1}"#, r#"{"terraform_version":"1","resource_changes":{}}"#]
    {
        assert!(Review::read(broken.as_bytes()).is_err(), "{broken}");
    }
}

#[test]
fn review_round_trips() {
    let mut moved = resource("a.moved", &["no-op"]);
    moved["previous_address"] = json!("a.before");
    let review = read(&plan(vec![moved, resource("a.new", &["transmute"]), resource("a.b", &["delete"])]));
    let sent = serde_json::to_string(&review).unwrap();
    assert_eq!(serde_json::from_str::<Review>(&sent).unwrap(), review);
}

proptest! {
    #[test]
    fn review_and_summary_counts_agree(
        actions in proptest::collection::vec(proptest::sample::select(vec![
            vec!["no-op"], vec!["create"], vec!["update"], vec!["delete"], vec!["delete", "create"],
            vec!["create", "delete"], vec!["forget"], vec!["read"], vec!["open"],
        ]), 0..20)
    ) {
        let resources =
            actions.iter().enumerate().map(|(n, actions)| resource(&format!("a.n{n}"), actions)).collect();
        let text = plan(resources).to_string();
        let review = Review::read(text.as_bytes()).unwrap();
        prop_assert_eq!(review.counts, Summary::of(text.as_bytes()).unwrap().facts.counts);
        let happening = actions.iter().filter(|actions| **actions != ["no-op"]).count();
        prop_assert_eq!(review.changes.len(), happening);
        prop_assert!(review.changes.is_sorted_by(|a, b| a.action <= b.action));
    }
}

/// The values of the one resource of a plan, as `path: before -> after`.
pub(crate) fn values(change: Value) -> Vec<String> {
    let mut resource = resource("a.b", &["update"]);
    resource["change"] = change;
    resource["change"]["actions"] = json!(["update"]);
    let plan = plan(vec![resource]).to_string();
    let review = Review::read(plan.as_bytes()).unwrap();
    let read = Values::read(plan.as_bytes(), &review.changes, false).unwrap();
    assert_eq!(read.len(), 1);
    let seen = |seen: &Seen| match seen {
        Seen::Unset => "-".to_owned(),
        Seen::Known(value) => value.to_string(),
        Seen::Sensitive => "***".to_owned(),
        Seen::Unknown => "?".to_owned(),
    };
    let shown = |change: &ValueChange| {
        let forces = if change.forces_replacement { " !" } else { "" };
        format!("{}: {} -> {}{forces}", change.path, seen(&change.before), seen(&change.after))
    };
    read[0].changes.iter().map(shown).collect()
}

#[test]
fn lists_each_changed_value() {
    let changed = values(json!({
        "before": { "name": "x", "size": 1, "tags": { "a": "1", "b": "2" }, "gone": true, "same": [1, 2] },
        "after": { "name": "x", "size": 2, "tags": { "a": "1", "c": "3" }, "gone": null, "same": [1, 2] },
        "after_unknown": { "id": true, "tags": {} },
        "replace_paths": [["size"]],
    }));
    assert_eq!(
        changed,
        ["gone: true -> -", "size: 1 -> 2 !", "tags.b: \"2\" -> -", "tags.c: - -> \"3\"", "id: - -> ?"]
    );
    // A new resource lists every attribute that is set.
    let created = values(
        json!({ "before": null, "after": { "a": { "b": [{ "c": 1 }] }, "d": null, "e": [] }, "after_unknown": { "f": true } }),
    );
    assert_eq!(created, ["a.b[0].c: - -> 1", "e: - -> []", "f: - -> ?"]);
}

#[test]
fn list_diff_aligns_unchanged_items() {
    let of =
        |before: Value, after: Value| values(json!({ "before": { "l": before }, "after": { "l": after } }));
    assert_eq!(of(json!(["a", "b", "c"]), json!(["b", "c"])), ["l[0]: \"a\" -> -"]);
    assert_eq!(of(json!(["a", "c"]), json!(["a", "b", "c"])), ["l[1]: - -> \"b\""]);
    assert_eq!(of(json!(["a", "x", "c"]), json!(["a", "y", "c"])), ["l[1]: \"x\" -> \"y\""]);
    assert_eq!(of(json!(["a"]), json!("a")), ["l: [\"a\"] -> \"a\""]);
}

#[test]
fn sensitive_values_are_redacted() {
    let changed = values(json!({
        "before": { "password": "hunter1", "env": { "TOKEN": "hunter2", "HOST": "a" }, "all": { "x": "hunter3" } },
        "after": { "password": "hunter4", "env": { "TOKEN": "hunter5", "HOST": "b" }, "all": { "x": "hunter6" } },
        "before_sensitive": { "password": true, "env": { "TOKEN": true }, "all": true },
        "after_sensitive": { "password": true, "env": { "TOKEN": true }, "all": true },
    }));
    assert_eq!(
        changed,
        ["all: *** -> ***", "env.HOST: \"a\" -> \"b\"", "env.TOKEN: *** -> ***", "password: *** -> ***"]
    );
    // Providers copy secrets into unmarked attributes.
    let derived = values(json!({
        "before": { "password": "hunter2", "url": "db://u:hunter2@x", "port": 1 },
        "after": { "password": "hunter2", "url": null, "port": 2 },
        "before_sensitive": { "password": true }, "after_sensitive": { "password": true, "absent": true },
    }));
    assert_eq!(derived, ["port: 1 -> 2", r#"url: "db://u:(sensitive value)@x" -> -"#]);
    // If only one side is sensitive, the other may be nearly identical.
    let revealed = values(json!({
        "before": { "a": "hunter2" }, "after": { "a": "hunter2x" }, "before_sensitive": { "a": true },
    }));
    assert_eq!(revealed, ["a: *** -> ***"]);
}
