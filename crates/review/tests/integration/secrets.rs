//! A credential is hidden wherever the plan repeats it.

use review::edits::Printer;
use review::state::{NotShown, State};
use review::{Maskable, PlanDiff, Review, Seen, Values};
use serde_json::{Value, json};

use crate::reading::plan;
use crate::recorded::grouped;

const SECRET: &str = "x7Kq-29fLm";

/// Everything that a reviewer can get of the plan.
fn shown(plan: &Value) -> String {
    let json = plan.to_string();
    let review = Review::read(json.as_bytes()).unwrap();
    let diff = PlanDiff::read(json.as_bytes(), usize::MAX).unwrap();
    let values = Values::read(json.as_bytes(), &review.changes, false).unwrap();
    json!([diff, values, Values::read_outputs(json.as_bytes(), &review.outputs).unwrap()]).to_string()
}

fn with_copy() -> Value {
    let side =
        |replicas: u8| json!({ "metadata": json!({ "pin": SECRET, "replicas": replicas }).to_string() });
    let change = json!({ "actions": ["delete", "create"], "before": side(1), "after": side(2) });
    let mut plan = plan(vec![json!({ "address": "a.copy", "change": change })]);
    plan["output_changes"] =
        json!({ "url": { "actions": ["create"], "after": format!("db://{SECRET}@host") } });
    plan["checks"] =
        json!([{ "address": {}, "status": "fail", "instances": [{ "problems": [{ "message": SECRET }] }] }]);
    plan
}

#[test]
fn secret_of_any_part_of_the_plan_is_hidden_in_other_resources() {
    let unchanged = |value: Value| json!({ "actions": ["no-op"], "after": { "result": value }, "after_sensitive": { "result": true } });
    let many = Vec::from_iter((0..40).map(|n| format!("z9Qw-Xk{n}")).chain([SECRET.to_owned()]));
    let data = json!({ "values": { "value": SECRET }, "sensitive_values": { "value": true } });
    let sources: [&dyn Fn(&mut Value); 5] = [
        &|plan| {
            plan["resource_changes"].as_array_mut().unwrap().push(json!({ "change": unchanged(json!(many)) }))
        },
        &|plan| {
            plan["resource_drift"] =
                json!([{ "change": unchanged(json!(format!("db:\n  password: '{SECRET}'\n"))) }])
        },
        &|plan| {
            plan["prior_state"] =
                json!({ "values": { "root_module": { "child_modules": [{ "resources": [data] }] } } })
        },
        &|plan| {
            plan["output_changes"]["key"] =
                json!({ "actions": ["no-op"], "after": SECRET, "after_sensitive": true })
        },
        &|plan| {
            plan["variables"] = json!({ "key": { "value": SECRET } });
            plan["configuration"] =
                json!({ "root_module": { "variables": { "key": { "sensitive": true } } } });
        },
    ];
    assert!(shown(&with_copy()).contains(SECRET));

    for (index, add) in sources.iter().enumerate() {
        let mut plan = with_copy();
        add(&mut plan);

        let shown = shown(&plan);
        assert!(!shown.contains(SECRET) && shown.contains("replicas = 1 -> 2"), "{index}: {shown}");
        assert!(Maskable::of(plan.to_string().as_bytes(), b"").all.contains(&SECRET.to_owned()));
    }
}

#[test]
fn encoded_copies_and_numbers_are_hidden_but_edits_beside_them_are_not() {
    let encoded =
        |prefix: &str| base64::Engine::encode(&base64::prelude::BASE64_STANDARD, format!("{prefix}{SECRET}"));
    let side = |host: &str| {
        let manifest = format!(
            "a: {}\nb: {}\nc: {}\ndsn: Gen3rated99\nhost: {host}\n",
            encoded(""),
            encoded("u"),
            encoded("u:")
        );
        json!({ "manifest": manifest, "url": format!("db://{SECRET}@{host}"), "rule": [{ "pin": 73_914_628, "host": host }] })
    };
    let marked = json!({ "actions": ["no-op"], "after": [SECRET, { "pin": 73_914_628 }, "dsn: Gen3rated99\n"], "after_sensitive": true });
    let update = json!({ "actions": ["update"], "before": side("db-a"), "after": side("db-b") });

    let shown =
        shown(&plan(vec![json!({ "address": "a.b", "change": update }), json!({ "change": marked })]));

    let leaks =
        [SECRET, "73914628", "Gen3rated99", &encoded("")[2..10], &encoded("u")[4..12], &encoded("u:")[4..12]];
    assert!(!leaks.iter().any(|leak| shown.contains(leak)), "{shown}");
    assert!(shown.contains(r#"@db-a\" -> \"db://(sensitive value 5)@db-b"#), "{shown}");
}

#[test]
fn mask_has_former_credentials_and_no_part_of_an_address() {
    let marks =
        json!([[{ "type": "get_attr", "value": "tokens" }], [{ "type": "get_attr", "value": "stage" }]]);
    let attributes = json!({ "tokens": [SECRET, "app_user"], "stage": "production" });
    let instance = json!({ "attributes": attributes, "sensitive_attributes": marks });
    let resource = json!({ "mode": "data", "type": "t", "name": "app_user", "instances": [instance] });

    let found = Maskable::of(b"", json!({ "version": 4, "resources": [resource] }).to_string().as_bytes());

    assert_eq!([found.all, found.former], [[SECRET], [SECRET]]);
}

#[test]
fn values_of_a_sensitive_document_are_hidden_in_its_resource() {
    let before = json!({
        "chart": "postgresql", "values": [format!("\"image\": \"postgresql\"\n\"pin\": \"{SECRET}\"\n")],
        "metadata": [{ "values": json!({ "image": "postgresql", "pin": SECRET }).to_string() }],
    });
    let change = json!({ "actions": ["delete"], "before": before, "before_sensitive": { "values": [true] } });

    let shown = shown(&plan(vec![json!({ "change": change })]));

    assert!(!shown.contains(SECRET) && shown.contains(r#"chart = \"postgresql\""#), "{shown}");
}

#[test]
fn sensitive_output_of_a_whole_resource_hides_only_its_secrets() {
    let mut plan = with_copy();
    plan["output_changes"]["size"] = json!({ "actions": ["create"], "after": "db.t3.micro" });
    let database = json!({ "password": SECRET, "size": "db.t3.micro" });
    plan["output_changes"]["db"] =
        json!({ "actions": ["no-op"], "after": database, "after_sensitive": true });

    let shown = shown(&plan);

    assert!(!shown.contains(SECRET) && shown.contains("db.t3.micro"), "{shown}");
}

#[test]
fn resource_of_a_state_has_no_secret() {
    let marked = json!({ "attributes": { "result": SECRET }, "sensitive_attributes": [[{ "type": "get_attr", "value": "result" }]] });
    let copy = json!({ "index_key": "a", "status": "tainted", "attributes": {
        "url": format!("db://{SECRET}"), "http_tokens": "required", "code": 471_100, "size": 3, "unset": null,
    } });
    let resource = |name: &str, instance| json!({ "mode": "managed", "type": "t", "name": name, "instances": [instance] });
    let resources = [resource("marked", marked), resource("copy", copy)];
    let state = json!({ "version": 4, "terraform_version": "1.11.4", "resources": resources }).to_string();
    let secrets = ["471100".to_owned()].into();

    let shown = State::parse(state.as_bytes()).unwrap().resource("t.copy[\"a\"]", &secrets).unwrap();

    let expected = json!({ "code": "(sensitive value)", "http_tokens": "required", "size": 3, "url": "db://(sensitive value)" });
    assert_eq!(shown.values, expected);
    assert_eq!((shown.lines[2].text.as_str(), shown.status.as_deref()), ("size = 3", Some("tainted")));
    let why_not = |state: &str, address| {
        State::parse(state.as_bytes()).unwrap().resource(address, &secrets).unwrap_err()
    };
    assert_eq!(why_not(&state, "t.copy"), NotShown::Absent);
    assert_eq!(why_not(&state.replace("1.11.4", "1.5.7"), "t.marked"), NotShown::Unmarked);
}

#[test]
fn masking_never_makes_two_edits_look_equal() {
    let printed = |edits: [(&str, &str); 2]| {
        let plans = edits.map(|(before, after)| {
            let update = json!({ "actions": ["update"], "before": { "key": before }, "after": { "key": after } });
            let marked = json!({ "actions": ["no-op"], "after": { "tokens": [SECRET, "hunter2", "hunter3"] }, "after_sensitive": true });
            let plan = plan(vec![json!({ "address": "a.b", "change": update }), json!({ "change": marked })]);
            PlanDiff::read(plan.to_string().as_bytes(), usize::MAX).unwrap()
        });
        let printer = Printer { names: &["dev", "prod"], expands: false, paint: &|_, text| text.to_owned() };
        Vec::from_iter(printer.lines(&grouped(plans)).into_iter().filter(|line| line.contains("key = ")))
    };

    let to_plain = printed([(SECRET, "10.0.0.0/8"), (SECRET, "0.0.0.0/0")]);
    assert_eq!(printed([("hunter2", "none"), ("hunter3", "none")]).len(), 2);
    let to_secrets = printed([(SECRET, "hunter2"), (SECRET, "hunter3")]);

    assert!(
        to_plain.len() == 2 && to_plain[1].contains(r#"(sensitive value) -> "0.0.0.0/0""#),
        "{to_plain:?}"
    );
    let is_rotation = |line: &String| line.contains("(sensitive value) -> (sensitive value 2)");
    assert!(to_secrets.len() == 2 && to_secrets.iter().all(is_rotation), "{to_secrets:?}");
}

/// A plan in which `a.copy` changes from `before` to `after`, and has these sensitive variables.
fn with_variables(variables: &Value, before: &str, after: &str) -> Value {
    let change = json!({ "actions": ["update"], "before": { "copy": before }, "after": { "copy": after } });
    let mut plan = plan(vec![json!({ "address": "a.copy", "change": change })]);
    for (name, value) in variables.as_object().unwrap() {
        plan["variables"][name] = json!({ "value": value });
        plan["configuration"]["root_module"]["variables"][name] = json!({ "sensitive": true });
    }
    plan
}

#[test]
fn credential_is_found_in_maps_urls_and_lines_and_hidden_in_urls() {
    let token = "0123456789abcdef0123456789abcdef01234567";
    for (variables, copy) in [
        (json!({ "db_passwords": { "app": "summer-garden" } }), "summer-garden"),
        (json!({ "webhook_url": format!("https://example.com/ingest/{token}") }), token),
        (json!({ "repo_url": format!("https://{token}@example.com/a.git") }), token),
        (json!({ "token": "first-half\nsecond-half" }), "second-half"),
        (json!({ "password": "a#b&c d/e" }), "a%23b%26c+d%2Fe"),
    ] {
        let shown = shown(&with_variables(&variables, "", &format!("x:{copy}@host")));
        assert!(!shown.contains(copy) && shown.contains("@host"), "{shown}");
    }
}

#[test]
fn value_that_a_credential_replaces_is_one_too() {
    let mut plan = with_variables(&json!({ "db_password": "garden-v2" }), "x:garden-v1", "");
    let side = |input: &str| json!({ "input": input });
    let marks = json!({ "input": true });
    let change = json!({ "actions": ["update"], "before": side("garden-v1"), "after": side("garden-v2"), "before_sensitive": marks, "after_sensitive": marks });
    plan["resource_changes"].as_array_mut().unwrap().push(json!({ "address": "a.db", "change": change }));

    assert!(!shown(&plan).contains("garden"));
    assert_eq!(Maskable::of(plan.to_string().as_bytes(), b"").all, ["garden-v1", "garden-v2"]);
}

#[test]
fn secret_has_one_number_in_the_whole_plan() {
    let mut plan = with_variables(&json!({ "tokens": ["hunter2", "hunter3"] }), "", "*hunter2*");
    for (address, after) in [("b.admin", "*hunter3*"), ("c.same", "*hunter2*")] {
        let change = json!({ "actions": ["update"], "before": { "copy": "" }, "after": { "copy": after } });
        plan["resource_changes"]
            .as_array_mut()
            .unwrap()
            .push(json!({ "address": address, "change": change }));
    }

    let steps = PlanDiff::read(plan.to_string().as_bytes(), usize::MAX).unwrap().steps();

    let after = Vec::from_iter(steps.0.into_iter().map(|(_, mut values)| values.remove(0).after));
    assert_eq!(
        after,
        ["*(sensitive value)*", "*(sensitive value 2)*", "*(sensitive value)*"]
            .map(|text| Seen::Known(text.into()))
    );
}
