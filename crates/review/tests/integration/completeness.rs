//! Every difference is shown, and no secret is.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use review::edits::Printer;
use review::{Line, LineKind, PlanDiff, Review, Seen, Values, Warning};
use serde_json::{Value, json};

use crate::reading::{plan, read, values};
use crate::recorded::grouped;

pub(crate) fn lines(mut change: Value) -> Vec<Line> {
    change["actions"] = json!(["update"]);
    let plan = plan(vec![json!({ "change": change })]);
    Values::read(plan.to_string().as_bytes(), &read(&plan).changes, false).unwrap().remove(0).lines
}

pub(crate) fn diff(before: impl Into<Value>, after: impl Into<Value>) -> Vec<Line> {
    lines(json!({ "before": { "x": before.into() }, "after": { "x": after.into() } }))
}

/// The lines that are not folded, with their notes.
pub(crate) fn visible(lines: &[Line]) -> Vec<String> {
    let text = |line: &Line| {
        let note = if line.note.is_empty() { String::new() } else { format!(" # {}", line.note) };
        format!("{}{} {}{note}", " ".repeat(line.depth), line.kind.mark(), line.text)
    };
    lines.iter().filter(|line| line.kind != LineKind::Folded).map(text).collect()
}

fn base64(text: &str) -> String {
    base64::Engine::encode(&base64::prelude::BASE64_STANDARD, text)
}

#[test]
fn json_strings_are_diffed_structurally() {
    let mut actions: Vec<String> = (0..900).map(|n| format!("s3:Get{n}")).collect();
    let before = json!({ "Statement": [{ "Action": actions }] }).to_string();
    actions.push("iam:*".into());
    let after = format!("{:#}", json!({ "Statement": [{ "Action": actions }] }));
    assert_eq!(visible(&diff(before, after)), ["~ x # JSON", " ~ Statement", "  ~ Action", "   + \"iam:*\""]);
}

#[test]
fn effect_of_changed_statement_is_visible() {
    let statement = |last: &str| {
        let resources: Vec<_> = (0..50).map(|n| format!("arn:{n}")).chain([last.to_owned()]).collect();
        json!({ "Action": (0..99).map(|n| format!("s3:{n}")).collect::<Vec<_>>(), "Effect": "Deny", "Resource": resources })
    };
    for wrap in [|one| one, |one| json!([one])] {
        let [before, after] =
            ["a", "b"].map(|last| json!({ "Statement": wrap(statement(last)) }).to_string());
        assert_eq!(visible(&diff(before, after))[1], " ~ Statement  Effect = \"Deny\"");
    }
    let yaml = |last: &str| format!("- Effect: Deny\n  Resource:\n{}  - {last}", "  - arn\n".repeat(20));
    assert!(visible(&diff(yaml("a"), yaml("b"))).contains(&"   - Effect: Deny".to_owned()));
}

#[test]
fn differences_that_parsing_would_lose_are_shown() {
    assert_eq!(
        visible(&diff(r#"{"a":1}"#, r#"{"a": 1}"#)),
        ["~ x # only formatting changes", r#" - {"a":1}"#, r#" + {"a": 1}"#]
    );
    for (before, after) in [
        (json!(r#"{"x":{"a":1,"a":3}}"#), json!(r#"{"x":{"a":2,"a":3}}"#)),
        (json!("[12345678901234567890123]"), json!("[12345678901234567890124]")),
        (json!("[12345678901234567890123]"), json!(r#"["12345678901234567890123"]"#)),
        (json!(r#"{"a":1}"#), json!({ "a": 1 })),
        (json!(r#"{"a":1}"#), json!(r#"{"a":1,"b":null}"#)),
        (json!("a\nb"), json!("a\nb\n")),
        (json!("a\r\nb"), json!("a\nb")),
        (json!("a\nb"), json!(base64("a\nb"))),
    ] {
        let lines = diff(before.clone(), after);
        assert!(lines.iter().all(|line| !line.note.contains("formatting")), "{before}");
        assert!(
            lines
                .iter()
                .any(|line| matches!(line.kind, LineKind::Added | LineKind::Removed)
                    || line.text.contains("->")),
            "{before}"
        );
    }
}

#[test]
fn null_that_becomes_empty_is_never_folded() {
    let rules = |prefix: Value, other: &str| json!([{ "name": "a", "prefix": prefix }, { "name": "b", "prefix": other }]);
    for other in ["p", "q"] {
        let lines = visible(&diff(rules(Value::Null, "p"), rules(json!(""), other)));
        assert_eq!(lines[..2], ["~ x[0]  name = \"a\"", " + prefix = \"\""]);
    }
    assert_eq!(visible(&diff(rules(json!(""), "p"), rules(Value::Null, "p")))[1], " - prefix = \"\"");
}

#[test]
fn long_value_that_becomes_unknown_is_one_change() {
    let change = json!({ "before": { "x": "a\nb" }, "after": {}, "after_unknown": { "x": true } });
    assert_eq!(visible(&lines(change)), ["~ x -> (known after apply)", " - x # old value", "  - a", "  - b"]);
}

#[test]
fn edit_precedes_folded_value_that_becomes_unknown() {
    let metadata = json!([{ "chart": "app", "notes": "a\n".repeat(50), "version": "1.0" }]);
    let change = json!({
        "actions": ["update"],
        "before": { "metadata": metadata, "version": "1.0" }, "after": { "version": "1.1" },
        "after_unknown": { "metadata": true },
    });
    let plan = plan(vec![json!({ "address": "helm_release.app", "change": change })]).to_string();

    let edits = grouped([PlanDiff::read(plan.as_bytes(), usize::MAX).unwrap()]);

    let printed = |expands| Printer { names: &[], expands, paint: &|_, text| text.to_owned() }.lines(&edits);
    let lines = Vec::from_iter(printed(false)[2..].iter().map(|line| line.trim().to_owned()));
    assert_eq!(
        lines,
        ["~ version = \"1.0\" -> \"1.1\"", "~ metadata -> (known after apply)", "… old value, 54 lines", ""]
    );
    assert!(printed(true).iter().any(|line| line.contains("- chart = \"app\"")));
}

#[test]
fn destructions_precede_folded_warnings() {
    let resource =
        |address: &str, action: &str| json!({ "address": address, "change": { "actions": [action] } });
    let plan = plan(vec![resource("a.new", "create"), resource("a.db", "delete")]).to_string();
    let mut diff = PlanDiff::read(plan.as_bytes(), usize::MAX).unwrap();
    diff.warnings = Warning::in_log("│ Warning: Deprecated\n│\n│ Use instead:\n│   b = 1\n");
    let (edits, paint) = (grouped([diff]), &|_, text: &str| text.to_owned());

    let printed = |names, expands| Printer { names, expands, paint }.lines(&edits).join("\n");

    let single =
        "Destructive changes\n    - a.db\n\nWarnings\n  Deprecated\n    … 2 lines\n\nChanges\n    + a.new\n";
    assert_eq!(printed(&[], false), single);
    let change = printed(&["net"], true);
    assert!(
        change.starts_with("Destructive:")
            && change.ends_with("  Deprecated\n    Use instead:\n      b = 1\n"),
        "{change}"
    );
}

#[test]
fn final_line_break_is_shown_only_if_it_changes() {
    assert_eq!(visible(&diff("a\nb\n", "a\nb")), ["~ x", "   a", "   b", " -  # final line break"]);
    assert_eq!(visible(&diff(Value::Null, "a\n")), ["+ x", " + a"]);
}

#[test]
fn deeply_nested_documents_are_compared_as_text() {
    let nested = |core: &str| {
        let wrap = |text: String, _| base64(&format!("{}\"{text}\"{}", "[".repeat(60), "]".repeat(60)));
        (0..25).fold(core.to_owned(), wrap)
    };
    let lines = diff(nested("a"), nested("b"));
    assert_eq!(lines.iter().filter(|line| line.note.contains("JSON")).count(), 3);
    assert!(lines.iter().any(|line| line.kind == LineKind::Added));
}

#[test]
fn long_line_highlights_changed_range() {
    let line = |middle: &str| "ü".repeat(5000) + middle + "end";
    let lines = diff(line("old"), line("new"));
    assert_eq!(lines[1..].iter().map(|line| line.parts()[1].clone()).collect::<Vec<_>>(), ["old", "new"]);
}

#[test]
fn reordered_blocks_are_reported_as_moved() {
    let [a, b, c] = ["/a", "/b", "/c"].map(|path| json!({ "path": path, "ttl": 1 }));
    assert_eq!(
        visible(&diff(json!([a, b, c]), json!([c, a, b]))),
        ["~ x[0]  path = \"/c\" # moved from position 2", "   ttl = 1"]
    );
}

#[test]
fn secrets_are_hidden_inside_base64_and_context() {
    let side = |step: u8| {
        let rule = json!([{ "port": step, "token": "hunter2", "url": "db://hunter2@x", "auth": base64("me:hunter2") }]);
        json!({ "script": base64(&format!("login hunter2\nstep {step}")), "rule": rule })
    };
    let marks = json!({ "rule": [{ "token": true }] });
    let change =
        json!({ "before": side(1), "after": side(2), "before_sensitive": marks, "after_sensitive": marks });
    assert_eq!(
        visible(&lines(change.clone())),
        [
            "~ rule",
            "   auth = (sensitive value 2), token = (sensitive value), url = \"db://(sensitive value)@x\"",
            " ~ port = 1 -> 2",
            "~ script # decoded from base64",
            "   login (sensitive value)",
            " - step 1",
            " + step 2",
        ]
    );
    assert!(values(change)[1].contains(&base64("login (sensitive value)\nstep 2")));
}

#[test]
fn large_numbers_keep_precision() {
    let change = r#"{"actions":["update"],"before":{"n":12345678901234567890123},"after":{"n":12345678901234567890124}}"#;
    let plan = format!(
        r#"{{"terraform_version":"1","resource_changes":[{{"change":{change}}}],"output_changes":{{"o":{change}}}}}"#
    );
    let review = Review::read(plan.as_bytes()).unwrap();
    assert_eq!(review.changes[0].attributes, ["n"]);
    let output = &Values::read_outputs(plan.as_bytes(), &review.outputs).unwrap()[0].changes[0];
    assert_eq!((&*output.path, &output.after), ("o.n", &Seen::Known(json!("12345678901234567890124"))));
}

#[test]
fn sensitivity_and_null_changes_are_shown() {
    let change = json!({
        "actions": ["update"],
        "before": { "a": "same", "list": [null, 1], "map": { "gone": null, "n": 1 } },
        "after": { "a": "same", "list": [1], "map": { "n": 2 } },
        "after_sensitive": { "a": true },
    });
    let expected = ["a: *** -> ***", "list[0]: null -> -", "map.gone: null -> -", "map.n: 1 -> 2"];
    assert_eq!(values(change.clone()), expected);
    assert_eq!(read(&plan(vec![json!({ "change": change })])).changes[0].attributes, ["a", "list", "map"]);
}

#[test]
fn note_names_every_changed_attribute() {
    let side = |value: u8| Value::from_iter("abcdefgh".chars().map(|name| (name, json!(value))));
    let update = json!({ "actions": ["update"], "before": side(1), "after": side(2) });
    let mut replace = update.clone();
    replace["actions"] = json!(["delete", "create"]);
    replace["replace_paths"] = json!([["a"]]);
    let review = read(&plan(vec![json!({ "change": replace }), json!({ "change": update })]));
    assert_eq!(review.changes[0].note(), "replaced for a; also changes b, c, d, e, f, g, h");
    assert_eq!(review.changes[1].note(), "a, b, c, d, e, f, g, h");
}

#[test]
fn redaction_preserves_surrounding_values() {
    let nested = values(json!({
        "before": { "x": { "pin": 4711, "open": 1 } }, "after": {},
        "before_sensitive": { "x": { "pin": true } }, "after_unknown": { "x": true },
    }));
    assert_eq!(nested, [r#"x: {"open":1,"pin":"(sensitive value)"} -> ?"#]);
    let document = values(json!({
        "before": { "token": "hun\"ter", "doc": r#"["hun\"ter","s3"]"# },
        "after": { "token": "hun\"ter", "doc": r#"["hun\"ter","iam"]"# },
        "before_sensitive": { "token": true }, "after_sensitive": { "token": true },
    }));
    assert_eq!(document, [r#"doc: "[\"(sensitive value)\",\"s3\"]" -> "[\"(sensitive value)\",\"iam\"]""#]);
}

fn any_value() -> impl Strategy<Value = Value> {
    let leaf =
        prop_oneof![Just(Value::Null), (0..2).prop_map(Value::from), "[a\n]{0,2}".prop_map(Value::from)];
    leaf.prop_recursive(3, 12, 3, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            prop::collection::btree_map("[ab]", inner, 0..3).prop_map(Value::from_iter),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(5), ..ProptestConfig::default() })]

    #[test]
    fn values_are_listed_exactly_if_they_differ(before in any_value(), after in any_value()) {
        let listed = values(json!({ "before": { "x": before }, "after": { "x": after } }));
        prop_assert_eq!(listed.is_empty(), before == after, "{:?}", listed);
        prop_assert_eq!(diff(before.clone(), after.clone()).is_empty(), before == after);
    }

    #[test]
    fn lists_of_blocks_lose_no_item(
        before in prop::collection::vec([0..2, 0..2, 0..3], 2..6), after in prop::collection::vec([0..2, 0..2, 0..3], 2..6),
    ) {
        let list = |items: &[[i32; 3]]| Value::from_iter(items.iter().map(|[a, b, c]| json!({ "a": a, "b": b, "c": c })));
        // The old values, with the removed ones taken away and the added ones put in, are the new values.
        let mut balance = std::collections::BTreeMap::<String, i32>::new();
        for (items, sign) in [(&before, 1), (&after, -1)] {
            for (name, value) in items.iter().flat_map(|item| "abc".chars().zip(item)) {
                *balance.entry(format!("{name} = {value}")).or_default() += sign;
            }
        }
        let lines = diff(list(&before), list(&after));
        prop_assert_eq!(lines.is_empty(), before == after);
        for line in lines.iter().filter(|line| line.depth == 1 && line.kind.is_change()) {
            let (name, value) = line.text.split_once(" = ").unwrap();
            let (old, new) = value.split_once(" -> ").unwrap_or((value, value));
            *balance.entry(format!("{name} = {old}")).or_default() -= i32::from(line.kind != LineKind::Added);
            *balance.entry(format!("{name} = {new}")).or_default() += i32::from(line.kind != LineKind::Removed);
        }
        prop_assert!(balance.values().all(|count| *count == 0), "{:?}", visible(&lines));
    }

    #[test]
    fn diff_is_lossless_and_never_folds_changes(
        before in "[abü \n]{0,80}\n", after in "[abü \n]{0,80}\n", shared in "( {0,2}x\n){0,12}",
    ) {
        let (before, after) = (format!("{shared}{before}{shared}"), format!("{shared}{after}{shared}"));
        prop_assume!(before != after);
        let lines = diff(before.as_str(), after.as_str());
        for (text, absent) in [(before, LineKind::Added), (after, LineKind::Removed)] {
            let lines = lines[1..].iter().filter(|line| line.kind != absent);
            prop_assert_eq!(lines.map(|line| line.text.as_str()).collect::<Vec<_>>().join("\n") + "\n", text);
        }
    }
}
