//! Tests of backend detection.

use super::*;
use crate::module_files::is_terraform_file;

fn of(files: &[(&str, &str)]) -> Result<BackendMode, Error> {
    let root = tempfile::tempdir().unwrap();
    for (name, text) in files {
        fs::write(root.path().join(name), text).unwrap();
    }
    detect(root.path(), &crate::terraform_files(root.path(), crate::Dialect::Terraform).unwrap())
}

fn backend(kind: &str) -> BackendMode {
    BackendMode::Backend(kind.to_owned())
}

fn instead(of: ReplacedBackend) -> BackendMode {
    BackendMode::DaemonOverride { of, file: OVERRIDE_NAME.into() }
}

fn local(path: &str) -> BackendMode {
    instead(ReplacedBackend::Local(Local { path: Some(path.to_owned()), workspace_dir: None }))
}

const CLOUD: ReplacedBackend = ReplacedBackend::Cloud;
const REMOTE: ReplacedBackend = ReplacedBackend::Remote;
const LOCAL: ReplacedBackend = ReplacedBackend::Local(Local { path: None, workspace_dir: None });

#[test]
fn detects_backend_in_hcl() {
    let table = [
        ("", BackendMode::Daemon),
        ("terraform {}\n", BackendMode::Daemon),
        ("terraform {\n  required_version = \">= 1\"\n}\n", BackendMode::Daemon),
        ("terraform {\n  backend \"s3\" {\n    bucket = \"b\"\n  }\n}\n", backend("s3")),
        ("terraform {\n  backend s3 {}\n}\n", backend("s3")),
        ("  terraform /* c */ { # c\n  backend \"gcs\" {}\n}", backend("gcs")),
        ("terraform {\r\n  backend \"s3\" {}\r\n}\r\n", backend("s3")),
        ("\u{feff}terraform {\n  backend \"s3\" {}\n}\n", backend("s3")),
        ("terraform {\n  cloud {\n    organization = \"o\"\n  }\n}\n", instead(CLOUD)),
        ("terraform {\n  backend \"remote\" {}\n}\n", instead(REMOTE)),
        ("terraform {\n  backend \"local\" {}\n}\n", instead(LOCAL)),
        ("terraform {\n  backend \"local\" {\n    path = \"state/x\"\n  }\n}\n", local("state/x")),
        ("terraform {\n  backend \"local\" {\n    path = null\n  }\n}\n", instead(LOCAL)),
        ("terraform {\n  backend \"local\" {\n    path = (\"a\")\n  }\n}\n", local("a")),
        ("terraform {\n  backend \"local\" {\n    path = \"/srv/x\"\n  }\n}\n", backend("local")),
        ("terraform {\n  backend \"local\" {\n    path = (\"\\u002fsrv\")\n  }\n}\n", backend("local")),
        ("terraform {\n  backend \"local\" {\n    path = \"/srv/${\"x\"}\"\n  }\n}\n", backend("local")),
        (
            "terraform {\n  required_providers {\n    a = { source = \"x\", source = \"y\" }\n  }\n  backend \"s3\" {}\n}\n",
            backend("s3"),
        ),
        (
            "terraform {\n  required_version = \">= ${1 + 1}\"\n  experiments = [a.b, c[0]]\n  backend \"s3\" {}\n}\n",
            backend("s3"),
        ),
        // Several `terraform` blocks.
        ("terraform {\n  required_version = \"1\"\n}\nterraform {\n  backend \"s3\" {}\n}\n", backend("s3")),
        // Text that only resembles a backend block.
        ("# terraform {\n#   backend \"s3\" {}\n# }\n", BackendMode::Daemon),
        ("/*\nterraform {\n  backend \"s3\" {}\n}\n*/\n", BackendMode::Daemon),
        ("// x /*\nterraform {\n  backend \"s3\" {}\n}\n", backend("s3")),
        ("locals {\n  x = <<EOT\nterraform {\n  backend \"s3\" {}\n}\nEOT\n}\n", BackendMode::Daemon),
        ("locals {\n  x = {\nterraform {\n  backend \"s3\" {}\n}\n}\n}\n", BackendMode::Daemon),
        ("terraform = {\n  backend = \"s3\"\n}\n", BackendMode::Daemon),
        ("resource \"terraform_data\" \"backend\" {\n  input = \"cloud\"\n}\n", BackendMode::Daemon),
        (
            "terraform {\n  required_providers {\n    cloud = {\n      source = \"a/backend\"\n    }\n  }\n}\n",
            BackendMode::Daemon,
        ),
    ];
    for (text, expected) in table {
        assert_eq!(of(&[("main.tf", text)]).unwrap(), expected, "{text}");
    }
}

/// Preceding syntax must neither hide the block nor be mistaken for it.
#[test]
fn finds_backend_after_complex_expressions() {
    let before = [
        "x = \"}\"",
        "x = \"{\"",
        "x = \"\\\"{\"",
        "x = \"\\\\\"",
        "x = \"$${\"",
        "x = \"$$${\"",
        "x = \"%%{\"",
        "x = \"a$\"",
        "x = \"${\"}\"}\"",
        "x = \"${ {\"a\" = \"}${\"b\"}\"}[\"a\"] }\"",
        "x = \"%{ if true }{%{ endif }\"",
        "x = 1 # {",
        "x = 1 // \"",
        "x = /* \" { */ 1",
        "x = <<EOT\n{ \" ${\"{\"} $${ \\\n  EOT2\nEOT",
        "x = <<-EOT\n    { \"\n    EOT",
        "x = <<A\n${<<B\n{\nA\nB\n}\nA",
        "x = <<EOT\nEOT",
        "x = [for k, v in { a = 1 } : \"${k}}\" if v > 0]",
        "x = provider::terraform::encode_tfvars({ a = 1 })",
        "x = a.0.b[*].c",
        "x = 1 < 2 ? \"<<EOT\" : \"x\"",
    ];
    for line in before {
        let text = format!("locals {{\n  {line}\n}}\n\nterraform {{\n  backend \"s3\" {{}}\n}}\n");
        assert_eq!(of(&[("main.tf", &text)]).unwrap(), backend("s3"), "{text}");
        let hidden = format!(
            "locals {{\n  {line}\n  y = {{\n    z = 1\nterraform {{\n  backend \"s3\" {{}}\n}}\n}}\n}}\n"
        );
        assert_eq!(of(&[("main.tf", &hidden)]).unwrap(), BackendMode::Daemon, "{hidden}");
    }
}

#[test]
fn detects_backend_in_json() {
    let table = [
        ("{}", BackendMode::Daemon),
        ("[]", BackendMode::Daemon),
        (r#"{"terraform": {"backend": {"s3": {"bucket": "b"}}}}"#, backend("s3")),
        (r#"{"terraform": [{"backend": [{"s3": [{}]}]}]}"#, backend("s3")),
        (r#"[{"terraform": {"backend": {"s3": {}}}}]"#, backend("s3")),
        (r#"{"terraform": {"\u0062ackend": {"s3": {}}}}"#, backend("s3")),
        (r#"{"terraform": {"backend": {"s3": null}}}"#, BackendMode::Daemon),
        (r#"{"terraform": {"backend": null}}"#, BackendMode::Daemon),
        (r#"{"terraform": {"cloud": {"organization": "o"}}}"#, instead(CLOUD)),
        (r#"{"terraform": {"cloud": [{}]}}"#, instead(CLOUD)),
        (r#"{"terraform": {"cloud": null}}"#, BackendMode::Daemon),
        (r#"{"terraform": {"backend": {"remote": {}}}}"#, instead(REMOTE)),
        (r#"{"terraform": {"backend": {"local": {}}}}"#, instead(LOCAL)),
        (r#"{"terraform": {"backend": {"local": {"path": "x"}}}}"#, local("x")),
        (r#"{"terraform": {"backend": {"local": {"path": "/x"}}}}"#, backend("local")),
        // Each duplicate key is a separate block.
        (
            r#"{"//": "c", "terraform": {"backend": {"s3": {}}}, "terraform": {"required_version": "1"}}"#,
            backend("s3"),
        ),
        (
            r#"{"terraform": {"backend": {"s3": {}}, "required_version": "1", "required_version": "1"}}"#,
            backend("s3"),
        ),
        (r#"{"locals": {"terraform": {"backend": {"s3": {}}}}}"#, BackendMode::Daemon),
        (r#"{"locals": {"x": [1, 1.5, -1, true, null, "a"]}}"#, BackendMode::Daemon),
    ];
    for (text, expected) in table {
        assert_eq!(of(&[("main.tf.json", text)]).unwrap(), expected, "{text}");
    }
}

#[test]
fn overrides_apply_in_terraform_order() {
    let s3 = "terraform {\n  backend \"s3\" {}\n}\n";
    let gcs = "terraform {\n  backend \"gcs\" {}\n}\n";
    let json = r#"{"terraform": {"backend": {"azurerm": {}}}}"#;
    let cloud = "terraform {\n  cloud {}\n}\n";
    let none = "terraform {\n  required_version = \"1\"\n}\n";
    let table: &[(&[(&str, &str)], BackendMode)] = &[
        (&[("main.tf", s3), ("a_override.tf", gcs)], backend("gcs")),
        (&[("z.tf", s3), ("override.tf", gcs)], backend("gcs")),
        (&[("main.tf", s3), ("override.tf", none)], backend("s3")),
        (&[("main.tf", s3), ("override.tf.json", json)], backend("azurerm")),
        (&[("main.tf", s3), ("a_override.tf", gcs), ("b_override.tf.json", json)], backend("azurerm")),
        (&[("main.tf", s3), ("b_override.tf", gcs), ("a_override.tf.json", json)], backend("gcs")),
        (&[("main.tf", cloud), ("override.tf", s3)], backend("s3")),
        (&[("main.tf", s3), ("override.tf", cloud)], instead(CLOUD)),
        // Files that are not overrides, or are not loaded at all.
        (&[("main.tf", s3), ("myoverride.tf", none)], backend("s3")),
        (
            &[("main.tf", none), (".x.tf", s3), ("x.tf~", s3), ("#x.tf#", s3), ("x.tf.bak", s3)],
            BackendMode::Daemon,
        ),
    ];
    for (files, expected) in table {
        assert_eq!(of(files).unwrap(), *expected, "{files:?}");
    }
}

#[test]
fn generated_override_sorts_last() {
    let cloud = "terraform {\n  cloud {}\n}\n";
    for other in [
        "override.tf",
        "a_override.tf",
        "zz_override.tf",
        "zz_override.tf.json",
        "zzz_override.tf",
        "~_override.tf",
        "é_override.tf",
        "zz_signalbox_override.tf",
        "zz_signalbox_override.tf.json",
    ] {
        let text = if other.ends_with(".json") { "{}" } else { "" };
        let BackendMode::DaemonOverride { file, .. } = of(&[("main.tf", cloud), (other, text)]).unwrap()
        else {
            panic!("{other}");
        };
        assert!(file.as_os_str() > OsStr::new(other), "{file:?} beside {other}");
        assert!(is_override(&file) && is_terraform_file(&file), "{file:?}");
    }
    let long = format!("zzz{}_override.tf", "z".repeat(230));
    assert!(matches!(of(&[("main.tf", cloud), (&long, "")]), Err(Error::OverrideName { .. })));
}

#[test]
fn unparsable_backend_reports_location() {
    let table = [
        ("main.tf", "\n\nterraform {\n  backend \"s3\" {\n    bucket = = 1\n  }\n}\n", 5),
        ("main.tf", "\nterraform {\n  backend \"s3\" {\n", 3),
        ("main.tf", "terraform {\n  backend \"local\" {\n    path = \"${\"/x\"}\"\n  }\n}\n", 1),
        ("main.tf", "terraform {\n  backend \"local\" {\n    path = true ? \"/x\" : \"y\"\n  }\n}\n", 1),
        ("main.tf.json", "{\n  \"terraform\": {\"backend\": {\"s3\": {}}\n", 3),
        ("main.tf.json", "{\"terraform\": {\"\\u0062ackend\": {\"s3\": {}}", 1),
        ("main.tf.json", r#"{"terraform": {"backend": {"local": {"path": "${\"/x\"}"}}}}"#, 1),
    ];
    for (name, text, line) in table {
        match of(&[(name, text)]) {
            Err(Error::Backend { path, line: found, .. }) => {
                assert_eq!((path.to_str(), found), (Some(name), line), "{text}");
            }
            other => panic!("{text}: {other:?}"),
        }
    }
    let deep = format!("terraform {{\n  backend \"s3\" {{}}\n  x = {}\n}}\n", "(".repeat(100_000));
    assert!(matches!(of(&[("main.tf", &deep)]), Err(Error::Backend { line: 3, .. })));
    let twice = "terraform {\n  backend \"local\" {\n    path = \"x\"\n    path = \"/x\"\n  }\n}\n";
    assert!(matches!(of(&[("main.tf", twice)]), Err(Error::Backend { line: 4, .. })));
}

#[test]
fn unrelated_syntax_errors_are_ignored() {
    for (name, text) in [
        ("main.tf", "locals {\n  x = = 1\n}\n"),
        ("main.tf", "resource {{{\n"),
        ("main.tf", "terraform {\n  required_version = = 1\n}\n"),
        ("main.tf", "}}}\n\"\n"),
        ("main.tf.json", "{"),
        ("main.tf.json", ""),
    ] {
        assert_eq!(of(&[(name, text)]).unwrap(), BackendMode::Daemon, "{text}");
    }
    // A syntax error does not hide a backend elsewhere.
    let s3 = "terraform {\n  backend \"s3\" {}\n}\n";
    assert_eq!(of(&[("a.tf", "locals {{{ x = \"\n"), ("b.tf", s3)]).unwrap(), backend("s3"));
    assert_eq!(of(&[("a.tf", &format!("locals {{\n  x = = 1\n}}\n{s3}"))]).unwrap(), backend("s3"));
}
