//! Every difference is shown, and no secret is.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use review::{Diff, LineKind, Review, Seen, Values};
use serde_json::{Value, json};

use crate::{plan, read, values};

fn diff(before: impl Into<Value>, after: impl Into<Value>) -> Diff {
    Diff::of(&Seen::Known(before.into()), &Seen::Known(after.into())).unwrap()
}

/// The lines that are not folded, without indentation.
fn visible(diff: &Diff) -> Vec<String> {
    let lines = diff.sections.iter().filter(|section| !section.is_folded).flat_map(|section| &section.lines);
    let sign = |kind| match kind {
        LineKind::Unchanged => "",
        LineKind::Removed => "- ",
        LineKind::Added => "+ ",
    };
    lines.map(|line| format!("{}{}", sign(line.kind), line.text.trim_start())).collect()
}

fn changed(diff: &Diff) -> Vec<String> {
    visible(diff).into_iter().filter(|line| line.starts_with(['+', '-'])).collect()
}

#[test]
fn json_strings_are_diffed_structurally() {
    let mut actions: Vec<String> = (0..900).map(|n| format!("s3:Get{n}")).collect();
    let before = json!({ "Statement": [{ "Action": actions }] }).to_string();
    actions.push("iam:*".into());
    let after = format!("{:#}", json!({ "Statement": [{ "Action": actions }] }));
    let diff = diff(before, after);
    assert_eq!(changed(&diff), ["+ \"iam:*\""]);
    let visible = visible(&diff);
    assert!(visible.len() < 15 && visible.contains(&"\"Action\": [".to_owned()), "{visible:?}");
}

#[test]
fn differences_that_parsing_would_lose_are_shown() {
    let reformatted = diff(r#"{"a":1}"#, r#"{"a": 1}"#);
    assert!(reformatted.only_formatting && changed(&reformatted).len() == 2);
    for (before, after) in [
        (json!(r#"{"x":{"a":1,"a":3}}"#), json!(r#"{"x":{"a":2,"a":3}}"#)),
        (json!("[12345678901234567890123]"), json!("[12345678901234567890124]")),
        (json!(r#"{"a":1}"#), json!({ "a": 1 })),
        (json!("a\nb"), json!("a\nb\n")),
        (json!("a\r\nb"), json!("a\nb")),
    ] {
        let diff = diff(before.clone(), after);
        assert!(!diff.only_formatting && !changed(&diff).is_empty(), "{before}");
    }
}

#[test]
fn long_line_highlights_changed_range() {
    let line = |middle: &str| "ü".repeat(5000) + middle + "end";
    let diff = diff(line("old"), line("new"));
    let parts: Vec<_> = diff.sections[0].lines.iter().map(|line| &line.text[line.emphasis.clone()]).collect();
    assert_eq!(parts, ["old", "new"]);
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
        "before": { "key": "hun\"ter", "doc": r#"["hun\"ter","s3"]"# },
        "after": { "key": "hun\"ter", "doc": r#"["hun\"ter","iam"]"# },
        "before_sensitive": { "key": true }, "after_sensitive": { "key": true },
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
    }

    #[test]
    fn diff_is_lossless_and_never_folds_changes(
        before in "[abü \n]{0,80}\n", after in "[abü \n]{0,80}\n", shared in "( {0,2}x\n){0,12}",
    ) {
        let (before, after) = (format!("{shared}{before}{shared}"), format!("{shared}{after}{shared}"));
        prop_assume!(before != after);
        let sections = diff(before.as_str(), after.as_str()).sections;
        for (text, absent) in [(before, LineKind::Added), (after, LineKind::Removed)] {
            let lines = sections.iter().flat_map(|section| &section.lines).filter(|line| line.kind != absent);
            prop_assert_eq!(lines.map(|line| line.text.as_str()).collect::<Vec<_>>().join("\n"), text);
        }
        let mut folded = sections.iter().filter(|section| section.is_folded).flat_map(|section| &section.lines);
        prop_assert!(folded.all(|line| line.kind == LineKind::Unchanged));
    }
}
