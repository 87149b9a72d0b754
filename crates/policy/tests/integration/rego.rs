//! Rego evaluation: strict errors, and OPA features that regorus lacks.
#![cfg(feature = "rego")]

use crate::common::{error_of, evaluate, failed, result, verdict};
use policy::Verdict;
use serde_json::json;

#[test]
fn failing_function_in_deny_never_passes() {
    let cases = [
        ("to_number", r#"deny contains "x" if to_number("abc") > 1"#),
        ("not", r#"deny contains "x" if { not to_number("abc") }"#),
        ("in a function", "f(x) := to_number(x)\ndeny contains \"x\" if f(\"abc\") > 1"),
        ("in a comprehension", r#"deny contains "x" if count([n | n := to_number("abc")]) > 0"#),
        ("in a head", r#"deny contains to_number("abc")"#),
        ("in another rule", "a := to_number(\"abc\")\ndeny contains \"x\" if a > 1"),
        ("in every", "deny contains \"x\" if { every y in [1] { to_number(\"abc\") > y } }"),
        ("division by zero", "deny contains \"x\" if 1 / count([]) > 1"),
        ("json", r#"deny contains "x" if json.unmarshal("{")"#),
        ("regex", r#"deny contains "x" if regex.match("(", "a")"#),
        ("sprintf", r#"deny contains sprintf("%s", "not an array")"#),
        ("unknown function", r#"deny contains "x" if no.such_function(1)"#),
        ("a variable that nothing sets", "deny contains msg if input.plan"),
        ("a misspelt variable", "deny contains msg if { mgs := \"x\" }"),
        ("two values for one rule", "a := 1\na := 2\ndeny contains \"x\" if a == 3"),
        ("two values of one function", "f(_) := 1\nf(_) := 2\ndeny contains \"x\" if f(1) == 3"),
    ];
    for (what, rego) in cases {
        assert!(matches!(verdict(rego), Verdict::Errored { .. }), "{what}: {:?}", verdict(rego));
    }
}

#[test]
fn invalid_builtin_arguments_error_with_location() {
    for call in [
        r#"units.parse_bytes("10xx")"#,
        r#"units.parse("10xx")"#,
        "units.parse(1)",
        "array.slice([1, 2], 0.5, 1)",
        r#"regex.template_match("}a{", "x", "{", "}")"#,
        "time.add_date(1, 99999999, 1, 1)",
    ] {
        let error = error_of(verdict(&format!("deny contains \"x\" if {call} != 12345")));
        assert!(error.starts_with("p.rego:2:") && error.len() > "p.rego:2:20: ".len(), "{call}: {error}");
    }
    let rego = r#"deny := [
  units.parse_bytes("2KiB"), units.parse("3k"), array.slice([1, 2, 3], 1, 3),
  regex.template_match("urn:{.*}", "urn:a", "{", "}"), time.add_date(0, 0, 0, 1),
]"#;
    assert_eq!(verdict(rego), failed(&["2048", "3000", "[2, 3]", "true", "86400000000000"]));
}

#[test]
fn http_send_is_rejected() {
    for rego in [
        r#"deny contains "x" if http.send({"method": "get", "url": "http://localhost"}).status_code != 200"#,
        r#"deny contains "x" if not http.send({"method": "get", "url": "http://localhost"})"#,
    ] {
        let error = error_of(verdict(rego));
        assert!(error.starts_with("p.rego:2:"), "{error}");
        assert!(error.ends_with("http.send is not supported: policies reach no network here"), "{error}");
    }
}

#[test]
fn sprintf_matches_opa() {
    let rego = r#"deny contains sprintf("%q costs %8.2f (%T), %-6s| %d%%", ["a", 1234.5, 1, "ab", 7])"#;
    assert_eq!(verdict(rego), failed(&[r#""a" costs  1234.50 (int), ab    | 7%"#]));
}

#[test]
fn cidr_builtins_compare_networks() {
    let rego = r#"
deny contains "intersects" if net.cidr_intersects("10.0.0.0/8", "10.1.0.0/16")
deny contains "apart" if not net.cidr_intersects("10.0.0.0/8", "11.0.0.0/8")
deny contains sprintf("%v", [net.cidr_contains_matches({"a": "10.0.0.0/8"}, ["10.1.2.3", "8.8.8.8"])])
deny contains sprintf("%v", [net.cidr_contains_matches("::/0", {"fe80::/10", "10.0.0.0/8"})])
"#;
    let expected = ["apart", "intersects", r#"{["::/0", "fe80::/10"]}"#, r#"{["a", 0]}"#];
    assert_eq!(verdict(rego), failed(&expected));
    let error = error_of(verdict(r#"deny contains "x" if net.cidr_intersects("10.0.0/8", "10.0.0.0/8")"#));
    assert!(error.contains("\"10.0.0/8\" is not a CIDR"), "{error}");
}

#[test]
fn metadata_belongs_to_calling_rule() {
    let rego = r#"
# METADATA
# title: First
# custom:
#   severity: high
deny contains msg if {
  m := rego.metadata.rule()
  msg := sprintf("%s/%s/%s", [m.title, m.custom.severity, m.scope])
}

# METADATA
# title: of the document
# scope: document

# METADATA
# title: Second
deny contains rego.metadata.rule().title

# not metadata
deny contains msg if {
  text := "rego.metadata.rule()"
  rego.metadata.rule() == {}
  msg := text
}
"#;
    assert_eq!(verdict(rego), failed(&["First/high/rule", "Second", "rego.metadata.rule()"]));
    let error = error_of(verdict("deny contains rego.metadata.chain()[0].path"));
    assert!(error.contains("does not support rego.metadata.chain"), "{error}");
}

#[test]
fn rego_version_is_detected_per_file() {
    let manifest = r#"
policy "old" { query = "data.old.deny" }
policy "new" { query = "data.new.deny" }
"#;
    let old = "package old\n\ndeny[msg] {\n  input.plan.x == 1\n  data.new.limit == 5\n  msg := \"old\"\n}\n";
    let new = "package new\n\nlimit := 5\n\ndeny contains \"new\" if input.plan.x == 1\n";
    let files = [("policies.hcl", manifest), ("old.rego", old), ("new.rego", new)];
    let verdicts: Vec<_> =
        evaluate(&files, &json!({"x": 1}), crate::common::SECOND).into_iter().map(|r| r.verdict).collect();
    assert_eq!(verdicts, [failed(&["old"]), failed(&["new"])]);
    let verdicts: Vec<_> =
        evaluate(&files, &json!({"x": 2}), crate::common::SECOND).into_iter().map(|r| r.verdict).collect();
    assert_eq!(verdicts, [Verdict::Passed, Verdict::Passed]);
}

#[test]
fn input_contains_plan_and_run() {
    let rego = r#"deny contains sprintf("%s %s", [input.run.workspace.name, input.run.id]) if input.plan.resource_changes == []"#;
    assert_eq!(verdict(rego), failed(&["network-prod run-test"]));
}

#[test]
fn errored_policy_retains_prints_and_trace() {
    let rego = "deny contains \"x\" if {\n  print(\"seen\", [1, \"a\"], input.no)\n  trace(\"a note\")\n  to_number(\"abc\") > 1\n}";
    let result = result(rego);
    assert!(matches!(result.verdict, Verdict::Errored { .. }));
    assert_eq!(result.prints, ["p.rego:3: seen [1, \"a\"] <undefined>"]);
    assert_eq!(result.trace, "a note");
}

#[test]
fn policies_do_not_share_state() {
    let manifest = r#"
policy "broken" { query = "data.a.deny" }
policy "fine" { query = "data.b.deny" }
policy "again" { query = "data.a.deny" }
"#;
    let files = [
        ("policies.hcl", manifest),
        ("a.rego", "package a\ndeny contains \"x\" if {\n  print(\"a\")\n  to_number(\"x\") > 1\n}"),
        ("b.rego", "package b\ndeny contains \"b\""),
    ];
    let results = evaluate(&files, &json!({}), crate::common::SECOND);
    assert!(matches!(results[0].verdict, Verdict::Errored { .. }));
    assert_eq!(results[1].verdict, failed(&["b"]));
    assert!(results[1].prints.is_empty());
    assert_eq!((&results[2].verdict, &results[2].prints), (&results[0].verdict, &results[0].prints));
}

#[test]
fn excess_messages_are_truncated() {
    let Verdict::Failed { messages } = verdict("deny := numbers.range(1, 2500)") else { panic!() };
    assert_eq!(messages.len(), 1_001);
    assert_eq!(messages[1_000], "… and 1500 more");
}

#[test]
fn recursive_rule_errors() {
    let error = error_of(verdict("deny contains \"x\" if count(deny) > 0"));
    assert!(error.starts_with("p.rego:2:1: recursion detected"), "{error}");
}

#[test]
fn v0_set_rule_accepts_constant_message() {
    assert_eq!(verdict("deny[\"no\"] { input.plan }"), failed(&["no"]));
    assert_eq!(verdict("deny[\"no\"] { input.nothing }"), Verdict::Passed);
}

#[test]
fn walk_iterates_in_every_position() {
    for statement in [
        "[path, 1] := walk(doc)",
        "walk(doc) = [path, 1]",
        "walk(doc, [path, 1])",
        "pair := walk(doc); pair[1] == 1; path := pair[0]",
    ] {
        let rego = format!("doc := {{\"a\": [1], \"b\": 1}}\ndeny contains path if {{ {statement} }}");
        assert_eq!(verdict(&rego), failed(&[r#"["a", 0]"#, r#"["b"]"#]), "{statement}");
    }
}

#[test]
fn undefined_message_preserves_other_violations() {
    assert_eq!(verdict(r#"deny contains r.name if some r in [{"name": "a"}, {}]"#), failed(&["a"]));
}

#[test]
fn negated_call_with_undefined_argument_is_undefined() {
    for condition in [r#"not startswith(input.none, "a")"#, "not 1 in input.none", "not input.none != 1"] {
        assert_eq!(
            verdict(&format!("ok if {condition}\ndeny contains 1 if not ok")),
            failed(&["1"]),
            "{condition}"
        );
    }
    assert_eq!(verdict("deny contains 1 if not input.none == 1"), failed(&["1"]));
}

#[test]
fn dynamic_reference_reaches_other_packages() {
    let files = [
        ("policies.hcl", r#"policy "p" { query = "data.main.deny" }"#),
        ("main.rego", "package main\ndeny contains data.checks[_].deny[_]"),
        ("a.rego", "package checks.a\ndeny contains \"a\""),
    ];
    assert_eq!(evaluate(&files, &json!({}), crate::common::SECOND)[0].verdict, failed(&["a"]));
}

#[test]
fn data_files_tests_and_hidden_files_are_loaded() {
    let files = [
        ("policies.hcl", r#"policy "p" { query = "data.main.deny" }"#),
        ("main.rego", "package main\ndeny contains data.limits"),
        ("main_test.rego", "package main\ndeny contains \"test\""),
        (".more/main.rego", "package main\ndeny contains \"hidden\""),
        ("._main.rego", "\0"),
        ("data.json", "\u{feff}{\"limits\":\r{\"size\": 5}}"),
        ("limits/data.yaml", "enforce: yes\r\nquoted: 'no'\r\n"),
        ("limits/other.json", "not JSON"),
    ];
    let limits = r#"{"enforce": true, "quoted": "no", "size": 5}"#;
    assert_eq!(
        evaluate(&files, &json!({}), crate::common::SECOND)[0].verdict,
        failed(&["hidden", "test", limits])
    );
}

#[test]
fn supports_v0_syntax_and_builtins() {
    let rego = r#"deny[in] { every := ["a"]; in := every[_] } { in := re_match("^a", "ab") }
deny[[any([true]), all([false])]]"#;
    assert_eq!(verdict(rego), failed(&["true", "a", "[true, false]"]));
}

#[test]
fn arithmetic_rounding_matches_opa() {
    let rego = "deny := [0.1 + 0.2 == 0.3, 3 / 10 * 100 > 30, 1 / 3 * 3, 9223372036854775807 + 10]";
    assert_eq!(verdict(rego), failed(&["true", "true", "1", "9223372036854775817"]));
}

#[test]
fn unsupported_function_errors_only_when_called() {
    assert_eq!(verdict("deny contains 1 if { input.none; io.jwt.decode(\"\") }"), Verdict::Passed);
    let error = error_of(verdict("deny contains 1 if io.jwt.decode(\"\")"));
    assert!(error.ends_with("does not support io.jwt.decode; set `opa` in the policy_set block"), "{error}");
    let error = error_of(verdict("deny contains 1 if { input.none; misspelt(1) }"));
    assert!(error.ends_with("could not find function misspelt"), "{error}");
}

#[test]
fn long_error_is_truncated() {
    let long = r#"long := concat("", ["0123456789abcdefghij" | some _ in numbers.range(1, 20000)])"#;
    let error = error_of(verdict(&format!("{long}\ndeny contains \"x\" if {{long: n | some n in [1, 2]}}")));
    assert!(error.len() < 300_000 && error.ends_with("more bytes)"), "{error:.200}");
}
