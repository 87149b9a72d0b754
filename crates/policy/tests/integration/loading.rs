//! Policy set load errors, with their locations and help.
#![cfg(feature = "rego")]

use std::{os::unix::fs::symlink, path::Path};

use crate::common::{folder, load_error, write};
use policy::{PolicySet, SetSettings};

const POLICY: &str = "policy \"p\" { query = \"data.test.deny\" }\n";
const REGO: &str = "package test\n\ndeny contains \"x\" if input.plan.x\n";

#[test]
fn all_load_errors_are_reported_together() {
    let outside = folder(&[("secret.rego", REGO)]);
    let dir = folder(&[
        (
            "policies.hcl",
            "policy \"a\" {\n  query = \"data.test.deny\"\n  enforcement_level = \"hard\"\n}\npolicy \"b\" { desc = \"x\" }\n",
        ),
        ("broken.rego", "package test\n\ndeny contains msg if {\n  msg := \n}\n"),
        ("lib/old.rego", "package lib\n\nwarn[msg] {\n  input.x == ]\n}\n"),
        ("good.rego", REGO),
        ("ignored_test.rego", "package test\n\nnot rego at all"),
    ]);
    symlink(outside.path().join("secret.rego"), dir.path().join("link.rego")).unwrap();
    let error = PolicySet::load("test", dir.path(), &SetSettings::default()).unwrap_err();
    insta::assert_snapshot!(error.to_string());
}

#[test]
fn unknown_query_suggests_nearest_rule() {
    let manifest = "policy \"a\" { query = \"data.test.dney\" }\npolicy \"b\" { query = \"test.deny\" }\n\
                    policy \"c\" { query = \"data.elsewhere.completely\" }\npolicy \"d\" { query = \"data.test\" }\n\
                    policy \"e\" { query = \"count(data.test.deny)\" }\n";
    insta::assert_snapshot!(load_error(&[("policies.hcl", manifest), ("a.rego", REGO)]).to_string());
}

#[test]
fn non_set_query_is_rejected() {
    for rego in ["deny[\"x\"] := 1", "deny.x := 1"] {
        let error = load_error(&[("policies.hcl", POLICY), ("a.rego", &format!("package test\n{rego}\n"))]);
        assert_eq!(error.diagnostics()[0].file, "policies.hcl", "{error}");
    }
}

#[test]
fn unsafe_variable_error_has_location() {
    let unsafe_variable = "package test\n\ndeny contains \"x\" if {\n  input.plan.x == y\n}\n";
    let error = load_error(&[("policies.hcl", POLICY), ("a.rego", unsafe_variable), ("b.rego", REGO)]);
    let diagnostic = &error.diagnostics()[0];
    assert_eq!((diagnostic.file.as_str(), diagnostic.place.unwrap().line), ("a.rego", 4), "{error}");
}

#[test]
fn recursive_functions_are_rejected() {
    let rego = "package test\n\nimport data.lib as l\n\nf(x) := f(x + 1)\n\ng(x) := l.h(x)\n\nfine(x) := count([f(y) | some y in x])\n\n\
                deny contains \"x\" if fine([1])\n";
    let lib = "package lib\n\nh(x) := y if {\n  some y in [data.test.g(x)]\n}\n";
    insta::assert_snapshot!(
        load_error(&[("policies.hcl", POLICY), ("a.rego", rego), ("lib.rego", lib)]).to_string()
    );
}

#[test]
fn invalid_v1_is_not_misread_as_v0() {
    // Without `if`, this is invalid in v1. In v0, `contains` would be a separate rule, and `deny` would be true.
    let rego = "package test\n\ndeny contains \"x\" {\n  input.plan.x\n}\n";
    let error = load_error(&[("policies.hcl", POLICY), ("a.rego", rego)]).to_string();
    assert!(error.starts_with("a.rego:3:"), "{error}");
}

#[test]
fn rego_version_applies_to_every_file() {
    let old = "package test\n\ndeny[msg] {\n  msg := \"x\"\n}\n";
    for (version, rego, good) in
        [("v0", old, true), ("v1", old, false), ("v1", REGO, true), ("v0", REGO, false)]
    {
        let manifest = format!("rego_version = \"{version}\"\n{POLICY}");
        let dir = folder(&[("policies.hcl", &manifest), ("a.rego", rego)]);
        match PolicySet::load("test", dir.path(), &SetSettings::default()) {
            Ok(_) => assert!(good, "{version} {rego}"),
            Err(error) => {
                assert!(!good, "{error}");
                assert!(error.to_string().contains(&format!("read as Rego {version}")), "{error}");
                assert!(error.diagnostics()[0].place.is_some());
            }
        }
    }
}

#[test]
fn conflicting_manifests_are_rejected() {
    let error = load_error(&[
        ("policies.hcl", POLICY),
        ("a.rego", REGO),
        ("sentinel.hcl", "policy \"a\" {}\n"),
        ("a.sentinel", "main = rule { true }\n"),
    ]);
    assert_eq!(
        error.to_string(),
        "the folder holds both policies.hcl and sentinel.hcl; a set has one engine: move one of them to a folder of its own"
    );
}

#[test]
fn invalid_set_directories_are_rejected() {
    let none = PolicySet::load("test", Path::new("/no/such/folder"), &SetSettings::default())
        .unwrap_err()
        .to_string();
    assert!(none.starts_with("cannot read the policy set /no/such/folder: "), "{none}");
    let file = folder(&[("x", "")]);
    assert!(
        PolicySet::load("test", &file.path().join("x"), &SetSettings::default())
            .unwrap_err()
            .to_string()
            .contains("not a folder")
    );
    assert!(load_error(&[("a.rego", REGO)]).to_string().contains("holds no policies.hcl"));
    assert!(load_error(&[("policies.hcl", POLICY)]).to_string().contains("the set has no .rego file"));
    assert!(load_error(&[("policies.json", "{}")]).to_string().contains("write it as policies.hcl"));
}

#[test]
fn nested_set_can_use_sibling_modules() {
    let dir = folder(&[
        (
            "aws/sentinel.hcl",
            "policy \"a\" {}\nimport \"module\" \"lib\" {\n  source = \"../lib/lib.sentinel\"\n}\n",
        ),
        ("aws/a.sentinel", "import \"lib\"\nmain = rule { lib.yes }\n"),
        ("lib/lib.sentinel", "yes = true\n"),
        ("gcp/policies.hcl", POLICY),
        ("gcp/a.rego", REGO),
        ("a.rego", "package other\n"),
    ]);
    // An unused symlink outside the set's subdirectory is not an error.
    symlink("/etc/passwd", dir.path().join("lib/link")).unwrap();
    let load = |path: &Path, policies_path: &str| {
        let settings = SetSettings { policies_path: policies_path.into(), ..SetSettings::default() };
        PolicySet::load("test", path, &settings)
    };
    for policies_path in ["aws", "gcp"] {
        let set = load(dir.path(), policies_path).unwrap_or_else(|error| panic!("{error}"));
        let names: Vec<_> = set.policies().iter().map(|policy| policy.name.as_str()).collect();
        assert_eq!(names, [if policies_path == "aws" { "a" } else { "p" }]);
    }
    let outside = load(&dir.path().join("aws"), "").unwrap_err().to_string();
    assert!(outside.contains("is outside of the policy set"), "{outside}");
    assert!(outside.contains("`policies_path` to the set's location in it"), "{outside}");
    assert!(load(dir.path(), "").unwrap_err().to_string().contains("holds no policies.hcl"));
    let link = "import \"module\" \"lib\" {\n  source = \"../lib/link\"\n}\npolicy \"a\" {}\n";
    write(dir.path(), &[("aws/sentinel.hcl", link)]);
    let link = load(dir.path(), "aws").unwrap_err().to_string();
    assert!(link.starts_with("aws/sentinel.hcl:2:"), "{link}");
    assert!(link.contains("there is no such file in the policy set"), "{link}");
}

#[test]
fn oversized_set_is_rejected() {
    let dir = folder(&[]);
    let mut manifest = "policy \"a\" {}\n".to_owned();
    for number in 0..20 {
        write(dir.path(), &[(&format!("{number}.json"), &format!("\"{}\"", "x".repeat(4_000_000)))]);
        manifest.push_str(&format!(
            "import \"static\" \"n{number}\" {{\n  source = \"./{number}.json\"\n  format = \"json\"\n}}\n"
        ));
    }
    write(dir.path(), &[("sentinel.hcl", manifest.as_str()), ("a.sentinel", "main = true\n")]);
    let error = PolicySet::load("test", dir.path(), &SetSettings::default()).unwrap_err().to_string();
    assert!(error.contains("the files of the set have more than 67108864 bytes together"), "{error}");
}

#[test]
fn invalid_metadata_is_rejected_when_used() {
    let rego = "package test\n\n# METADATA\n# title: [\ndeny contains rego.metadata.rule().title\n";
    let error = load_error(&[("policies.hcl", POLICY), ("a.rego", rego)]);
    let diagnostic = &error.diagnostics()[0];
    assert_eq!(
        (diagnostic.message.as_str(), diagnostic.place.unwrap().line),
        ("the metadata is not a YAML mapping", 3)
    );
}

#[test]
fn deceptive_encodings_are_rejected() {
    let rego = [("policies.hcl", POLICY), ("a.rego", REGO), ("data.yaml", "a: 1\n")];
    let sentinel = [("sentinel.hcl", "policy \"a\" {}\n"), ("a.sentinel", "main = false\n")];
    for files in [&rego[..], &sentinel] {
        for (name, text) in files {
            let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
            for (bytes, cause) in [
                (format!("{text}# \0\n").into_bytes(), "contains a NUL byte"),
                (format!("{text}# a comment\r{text}").into_bytes(), "carriage return without a line feed"),
                (utf16(&format!("\u{feff}{text}")), "NUL byte at line 1, like UTF-16"),
                (utf16(text), "NUL byte at line 1, like UTF-16"),
            ] {
                let dir = folder(files);
                std::fs::write(dir.path().join(name), bytes).unwrap();
                let error =
                    PolicySet::load("test", dir.path(), &SetSettings::default()).unwrap_err().to_string();
                assert!(error.contains(name) && error.contains(cause), "{name}: {error}");
            }
        }
    }
}

#[test]
fn conflicting_definitions_are_rejected() {
    for (name, text, cause) in [
        ("data.json", r#"{"test": {"deny": []}}"#, "conflicts with a value in the set's data files"),
        ("data.json", r#"{"test": 1}"#, "conflicts with a value in the set's data files"),
        ("data.json", r#"{"limits": {"size": 2}}"#, "defines data.limits.size, which another data file"),
        ("data.json", "[]", "must be an object"),
        ("data.json", "{", "is not valid JSON"),
        ("data.yml", "a: [", "is not valid YAML"),
        ("b.rego", "package test\ndeny := []", "conflicts with another rule"),
        ("b.rego", "package test.deny\nx := 1", "conflicts with another rule"),
        ("b.rego", "package test\ndefault x := 1\ndefault x := 2", "more than one default"),
        ("b_test.rego", "package test\ndeny contains", "b_test.rego:2:"),
    ] {
        let files =
            [("policies.hcl", POLICY), ("a.rego", REGO), ("limits/data.yaml", "size: 1"), (name, text)];
        let error = load_error(&files).to_string();
        assert!(error.contains(cause), "{text}: {error}");
    }
}

#[test]
fn broken_opa_binary_fails_load() {
    let dir = folder(&[("policies.hcl", POLICY), ("a.rego", REGO)]);
    for (program, cause) in
        [("/no/such/opa", "cannot start it"), ("true", "is not what OPA"), ("false", "exit status: 1")]
    {
        let settings = SetSettings { opa: Some(program.into()), ..SetSettings::default() };
        let error = PolicySet::load("test", dir.path(), &settings).unwrap_err().to_string();
        assert!(error.starts_with(program) && error.contains(cause), "{error}");
    }
}
