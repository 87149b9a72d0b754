//! Parameters.

use sentinel::set::PolicySet;
use sentinel::testing::{Status, TestOptions, run_tests};
use sentinel::{Data, Environment, Outcome};

use crate::support::{MemFiles, host, run, run_in};

fn outcome(source: &str, params: &[(&str, Data)]) -> Outcome {
    run_in(source, &Environment::default(), params).unwrap().outcome
}

#[test]
fn param_uses_supplied_value() {
    assert!(outcome("param p\nmain = p is 5", &[("p", Data::Int(5))]).passed());
}

#[test]
fn param_falls_back_to_default() {
    assert!(outcome("param p default 42\nmain = p is 42", &[]).passed());
    assert!(outcome("param p default 42\nmain = p is 1", &[("p", Data::Int(1))]).passed());
}

#[test]
fn missing_required_param_is_error() {
    let Outcome::Errored(error) = outcome("param p\nmain = true", &[]) else { panic!("no error") };
    assert_eq!(error.to_string(), "policy.sentinel:1:7: the parameter `p` has no value");
}

#[test]
fn defaults_are_literals() {
    let source = "param a default \"x\"\nparam b default -1\nparam c default +1.5\nparam d default false\nparam e default [1, {\"k\": [true]}]\nmain = [a, b, c, d, e] is [\"x\", -1, 1.5, false, [1, {\"k\": [true]}]]";
    assert!(outcome(source, &[]).passed());
    for default in [
        "x",
        "1 + 1",
        "null",
        "undefined",
        "func() { return 1 }",
        "[y]",
        "not true",
        "[null]",
        "[1, [null]]",
        "{\"a\": [null]}",
        "[undefined]",
    ] {
        let error = run(&format!("param p default {default}\nmain = true")).unwrap_err();
        assert_eq!(error.message(), "the default of a parameter must be a literal", "{default}");
    }
}

#[test]
fn param_can_be_reassigned() {
    assert!(outcome("param p default 1\np = 2\nmain = p is 2", &[]).passed());
}

#[test]
fn rejects_conflicting_param_names() {
    for (source, message) in [
        ("import \"time\"\nparam time default 1", "has the name of an import"),
        ("param undefined", "has a predeclared name"),
        ("param length", "has a predeclared name"),
        ("param a\nparam a", "is declared twice"),
        ("x = 1\nparam a", "must be at the top of the file"),
    ] {
        let error = run(source).unwrap_err();
        assert!(error.message().contains(message), "{source}: {error}");
    }
    assert!(run("param filter").is_err());
}

#[test]
fn param_mutation_does_not_affect_caller() {
    let list = Data::list([Data::Int(1)]);
    let source = "param p\nappend(p, 2)\nmain = p is [1, 2]";
    assert!(outcome(source, &[("p", list.clone())]).passed());
    assert_eq!(list, Data::list([Data::Int(1)]));
}

/// A misspelled name would silently leave the default in effect.
#[test]
fn reports_undeclared_policy_params() {
    let files = |params: &str| {
        let config = format!(
            "policy \"a\" {{\n  params {params}\n}}\npolicy \"b\" {{}}\nparam \"other\" {{ value = 1 }}"
        );
        MemFiles::new(&[
            ("sentinel.hcl", &config),
            ("a.sentinel", "param limit default 1\nmain = true"),
            ("b.sentinel", "param other default 1\nmain = true"),
        ])
    };
    let surplus = |params: &str| -> Vec<String> {
        let set = PolicySet::load(&files(params), "").unwrap();
        assert!(set.validate(&[], &[]).is_empty());
        set.undeclared_params().map(|error| format!("{error}; {}", error.notes().join(" "))).collect()
    };
    assert!(surplus("= { limit = 2 }").is_empty());
    for params in ["= { limits = 2 }", "{\n    limits = 2\n  }"] {
        assert_eq!(
            surplus(params),
            ["sentinel.hcl:2:3: the policy has no parameter `limits`; did you mean `limit`?"]
        );
    }
    assert_eq!(
        surplus("= { other = 2 }"),
        ["sentinel.hcl:2:3: the policy has no parameter `other`; it has limit"]
    );
    let set = PolicySet::load(&files("= {}"), "").unwrap();
    assert!(set.may_have_param("other") && !set.may_have_param("others"));
}

/// This is usually a typo, which the Sentinel CLI ignores.
#[test]
fn reports_unused_param_blocks() {
    let unused = |config: &str, b: &str| -> Vec<String> {
        let files = MemFiles::new(&[
            ("sentinel.hcl", config),
            ("a.sentinel", "param limit default 1\nmain = true"),
            ("b.sentinel", b),
        ]);
        let set = PolicySet::load(&files, "").unwrap();
        let errors = set.unused_params();
        errors.iter().map(|error| format!("{error}; {}", error.notes().join(" "))).collect()
    };
    let (policies, b) = ("policy \"a\" {}\npolicy \"b\" {}\n", "main = true");
    let with = |block: &str| format!("{policies}{block}");
    assert!(unused(&with("param \"limit\" { value = 2 }"), b).is_empty());
    assert_eq!(
        unused(&with("param \"limits\" { value = 2 }\nparam \"x\" { value = 2 }"), b),
        [
            "sentinel.hcl:3:1: no policy has a parameter `limits`; did you mean `limit`?",
            "sentinel.hcl:4:1: no policy has a parameter `x`; ",
        ]
    );
    assert!(unused(&with("global \"limits\" { value = 2 }"), b).is_empty());
    // The parameter might belong to the policy that failed to compile.
    assert!(unused(&with("param \"limits\" { value = 2 }"), "main = ").is_empty());
}

#[test]
fn case_warns_about_undeclared_params() {
    let files = MemFiles::new(&[
        ("p.sentinel", "param limit default 1\nmain = true"),
        ("test/p/a.hcl", "param \"limits\" { value = 2 }"),
    ]);
    let report = run_tests(&files, &[String::new()], &TestOptions::default(), &host()).unwrap();
    let case = &report.policies[0].cases[0];
    assert_eq!(case.status, Status::Pass);
    assert_eq!(case.warnings, ["the policy has no parameter `limits`"]);
    assert!(report.text(false).contains("warning: the policy has no parameter `limits`"));
}

#[test]
fn set_lists_unset_params() {
    let files = MemFiles::new(&[
        ("sentinel.hcl", "policy \"a\" {\n  params = { own = 1 }\n}\nparam \"common\" { value = 1 }"),
        ("a.sentinel", "param own\nparam common\nparam open\nparam usual default 1\nmain = true"),
    ]);
    assert_eq!(PolicySet::load(&files, "").unwrap().unset_params(), ["open"]);
}
