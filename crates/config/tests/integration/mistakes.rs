//! Checks the location, message and help of each config error.
//!
//! The cases are in `mistakes/*.txt`. Each has a `### ` title, the input, `---`, and one line per diagnostic, with
//! related locations in brackets.

use std::path::Path;

use crate::common::FakeHost;
use config::Config;

/// Appended to each case, so that only the error under test is reported.
const REST: &str = r#"
organization = "acme"
user "owner" { token_sha256 = "0000000000000000000000000000000000000000000000000000000000000000" }
team "owners" { members = ["owner"] }
team "platform" { members = ["owner"] }
workspace "main" {
  source "directory" { path = "main" }
}
"#;

fn findings(text: &str) -> Vec<String> {
    let found = match Config::parse(text, Path::new("/etc/signalbox/f"), &FakeHost::new()) {
        Ok(loaded) => loaded.warnings,
        Err(diagnostics) => diagnostics,
    };
    let shown = found.iter().map(|finding| {
        let mut line = finding.to_string().replacen("/etc/signalbox/f:", "", 1);
        for related in &finding.related {
            line += &format!(" [{}:{} {}]", related.location.line, related.location.column, related.label);
        }
        line
    });
    shown.collect()
}

fn check(cases: &str, rest: &str) {
    let mut wrong = String::new();
    let mut count = 0;
    for case in cases.split("### ").skip(1) {
        let (rule, case) = case.split_once('\n').unwrap_or_default();
        let (text, expected) = case.split_once("---\n").unwrap_or_default();
        let expected: Vec<&str> = expected.lines().filter(|line| !line.is_empty()).collect();
        assert!(!expected.is_empty(), "{rule}: nothing is expected");
        let found = findings(&format!("{text}{rest}"));
        if found != expected {
            wrong += &format!("### {rule}\n{text}---\n{}\n\n", found.join("\n"));
        }
        count += 1;
    }
    assert!(count > 0);
    assert!(wrong.is_empty(), "not as expected; this is what was found:\n\n{wrong}");
}

macro_rules! checks {
    ($($rule:ident: $file:literal, $rest:expr;)*) => {$(
        #[test]
        fn $rule() {
            check(include_str!(concat!("mistakes/", $file, ".txt")), $rest);
        }
    )*};
}

checks! {
    reports_invalid_structure: "structure", REST;
    reports_invalid_identities: "identities", REST;
    reports_invalid_values: "values", REST;
    reports_invalid_engines: "engines", REST;
    reports_invalid_policy_sets: "policy_sets", REST;
    reports_invalid_workspaces: "workspaces", REST;
    reports_invalid_objects: "objects", REST;
    reports_invalid_controls: "controls", REST;
    reports_invalid_expressions: "expressions", REST;
    reports_invalid_generated_workspaces: "generated", REST;
    reports_invalid_syntax: "syntax", "";
}

#[test]
fn shared_fixture_is_valid() {
    assert_eq!(findings(REST), Vec::<String>::new());
}
