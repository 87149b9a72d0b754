//! Rules, `main`, the trace.

use sentinel::{Data, Outcome};

use crate::spec;
use crate::support::run;

spec! {
    rule_has_value_of_its_body: "r = rule { 1 < 2 } ;; r" => "true";
    rule_allows_non_bool_values: "a = rule { \"x\" }\nb = rule { 1 }\nc = rule { 1.5 }\nd = rule { [1] }\ne = rule { {\"k\": 1} } ;; [a, b, c, d, e]"
        => "[\"x\", 1, 1.5, [1], {\"k\": 1}]";
    rule_may_be_undefined: "r = rule { undefined } ;; r" => "undefined";
    rule_cannot_be_null: "r = rule { null } ;; r" => "error: the value of a rule cannot be null";
    rule_cannot_be_function: "r = rule { func() { return 1 } } ;; r" => "error: the value of a rule cannot be a func";
    rule_is_lazy: "a = 1\nb = rule { a == 1 }\na = 2 ;; b" => "false";
    unused_rule_is_not_evaluated: "r = rule { nowhere } ;; 1" => "1";
    rule_is_evaluated_once: "n = []\nf = func() { append(n, 1)\nreturn true }\nr = rule { f() }\nx = r\ny = r ;; n" => "[1]";
    rule_keeps_its_first_value: "a = 1\nr = rule { a }\nx = r\na = 2 ;; [x, r]" => "[1, 1]";
    undefined_rule_is_evaluated_once: "n = []\nf = func() { append(n, 1)\nreturn undefined }\nr = rule { f() }\nx = r\ny = r ;; n" => "[1]";
    assigning_rule_to_another_name_evaluates_it: "a = 1\nr = rule { a }\ns = r\na = 2 ;; [s, r]" => "[1, 1]";
    when_true_evaluates_body: "r = rule when true { false } ;; r" => "false";
    when_false_is_true_without_body: "r = rule when false { nowhere } ;; r" => "true";
    /// It is unknown whether the rule applies, and `true` would pass without a check.
    when_undefined_is_undefined: "r = rule when undefined { true } ;; r" => "undefined";
    when_is_lazy_too: "a = false\nr = rule when a { false }\na = true ;; r" => "false";
    when_is_evaluated_once: "n = []\nf = func() { append(n, 1)\nreturn true }\nr = rule when f() { true }\nx = r\ny = r ;; n" => "[1]";
    self_referential_rule_is_error: "r = rule { r } ;; r" => "error: a rule needs its own value";
    mutually_recursive_rules_are_error: "a = rule { b }\nb = rule { a } ;; a" => "error: a rule needs its own value";
    rule_in_function_sees_functions_variables: "f = func(x) { r = rule { x > 1 }\nreturn r } ;; [f(1), f(2)]" => "[false, true]";
    indexing_evaluates_rule: "a = 1\nl = [rule { a }]\na = 2 ;; l[0]" => "2";
    selector_evaluates_rule: "m = {\"r\": rule { 1 < 2 }} ;; m.r" => "true";
    rule_stored_in_map_is_lazy: "m = {}\na = 1\nm[\"r\"] = rule { a }\nm[\"e\"] = rule { error(\"x\") }\na = 2 ;; [m.r, length(m)]" => "[2, 2]";
    rule_stored_in_list_is_lazy: "l = [0]\na = 1\nl[0] = rule { a }\nappend(l, rule { a + 1 })\nappend(l, rule { error(\"x\") })\na = 2 ;; [l[0], l[1], length(l)]" => "[2, 3, 3]";
    rule_argument_is_lazy: "f = func(r, x) { if x { return r }\nreturn 0 } ;; [f(rule { error(\"x\") }, false), f(rule { 5 }, true)]" => "[0, 5]";
    arithmetic_evaluates_rule: "m = {\"a\": rule { 1 }, \"b\": 1}\nm[\"a\"] += 1\nm[\"b\"] += rule { 1 } ;; m" => "{\"a\": 2, \"b\": 2}";
    native_functions_evaluate_rule_arguments: "import \"strings\"\nimport \"collection\"\nf = strings.to_upper ;; [length(rule { [1] }), string(rule { 5 }), strings.to_upper(rule { \"a\" }), f(rule { \"a\" }), collection.find(rule { [1, 2] }, func(x) { return x > 1 })]" => "[1, \"5\", \"A\", \"A\", 2]";
    append_evaluates_target_rule: "append(rule { [1] }, 2) ;; 1" => "1";
    rule_body_may_end_with_newline: "r = rule {\n\ttrue and\n\tfalse\n} ;; r" => "false";
    rules_may_use_quantifiers: "r = rule { all [1, 2] as x { x > 0 } } ;; r" => "true";
}

fn outcome(source: &str) -> Outcome {
    run(source).unwrap().outcome
}

#[test]
fn main_passes_if_true_zero_or_empty() {
    for source in ["true", "0", "0.0", "\"\"", "[]", "{}", "rule { true }", "rule { [] }", "rule { 0 }"] {
        assert!(matches!(outcome(&format!("main = {source}")), Outcome::Passed(_)), "{source}");
    }
}

#[test]
fn main_fails_if_false_nonzero_or_nonempty() {
    for source in
        ["false", "1", "-1", "0.5", "\"x\"", "[false]", "{\"a\": 1}", "rule { false }", "rule { [1] }"]
    {
        assert!(matches!(outcome(&format!("main = {source}")), Outcome::Failed(_)), "{source}");
    }
}

#[test]
fn invalid_main_type_is_error() {
    for source in ["null", "func() { return true }", "rule { null }", "length"] {
        assert!(matches!(outcome(&format!("main = {source}")), Outcome::Errored(_)), "{source}");
    }
}

#[test]
fn missing_main_is_error() {
    assert!(matches!(outcome("x = 1"), Outcome::Errored(_)));
}

#[test]
fn undefined_main_reports_origin() {
    let Outcome::Undefined(error) = outcome("m = {}\nx = m.missing\nmain = rule { x and true }") else {
        panic!("main is not undefined")
    };
    assert_eq!(error.location().unwrap().position.to_string(), "policy.sentinel:2:5");
}

#[test]
fn first_undefined_determines_origin() {
    for (source, place) in [
        ("x = 1\nmain = undefined", "2:8"),
        // `any` continues, but reports the first `undefined`.
        ("m = {}\na = m.a\nb = m.b\nmain = any [a, b] as x { x }", "2:5"),
        ("m = {}\na = m.a\nmain = all [1] as x { a }", "2:5"),
        // A non-boolean becomes `undefined` where it is used as a condition.
        ("m = 1\nmain = all [1] as x {\n  m\n}", "3:3"),
    ] {
        let Outcome::Undefined(error) = outcome(source) else { panic!("{source} is not undefined") };
        assert_eq!(
            error.location().unwrap().position.to_string(),
            format!("policy.sentinel:{place}"),
            "{source}"
        );
    }
}

#[test]
fn undefined_origin_survives_calls_and_operators() {
    let source = "f = func(m) { return m[\"key\"] }\nx = f({\"a\": 1}) + 1\nmain = rule { x > 0 }";
    let Outcome::Undefined(error) = outcome(source) else { panic!("main is not undefined") };
    assert_eq!(error.location().unwrap().position.to_string(), "policy.sentinel:1:22");
}

#[test]
fn last_assignment_to_main_wins() {
    assert!(matches!(outcome("main = false\nmain = true"), Outcome::Passed(_)));
}

#[test]
fn error_builtin_aborts_policy() {
    let evaluation = run("print(\"before\")\nerror(\"it is\", 5)\nmain = true").unwrap();
    let Outcome::Errored(error) = evaluation.outcome else { panic!("the policy did not fail") };
    assert_eq!(error.message(), "it is 5");
    assert_eq!(evaluation.trace.print, "before\nit is 5\n");
}

#[test]
fn trace_lists_evaluated_rules() {
    let source = "# Is it small?\nsmall = rule { 1 < 2 }\nunused = rule { true }\n\n# Main.\n# Twice.\nmain = rule { small }";
    let trace = run(source).unwrap().trace;
    let idents: Vec<&str> = trace.rules.iter().map(|rule| rule.ident.as_str()).collect();
    assert_eq!(idents, ["small", "main"]);
    assert_eq!(trace.rules[0].description, "Is it small?");
    assert_eq!(trace.rules[1].description, "Main.\nTwice.");
    assert_eq!(trace.rules[0].position.to_string(), "policy.sentinel:2:1");
    assert_eq!(trace.rules[0].position.offset, 15);
    assert_eq!(trace.rule("main"), Some(&Data::Bool(true)));
    assert_eq!(trace.rule("unused"), None);
}

#[test]
fn header_comment_is_policy_description() {
    let trace = run("// Ensure that 42\n// is greater.\n\nmain = rule { true }").unwrap().trace;
    assert_eq!(trace.description, "Ensure that 42\nis greater.");
    let trace = run("// About the rule.\nmain = rule { true }").unwrap().trace;
    assert_eq!(trace.description, "");
    assert_eq!(trace.rules[0].description, "About the rule.");
}

#[test]
fn short_circuited_rules_are_not_traced() {
    let trace = run("a = rule { true }\nb = rule { true }\nmain = rule { a or b }").unwrap().trace;
    assert!(trace.rule("a").is_some() && trace.rule("b").is_none());
}
