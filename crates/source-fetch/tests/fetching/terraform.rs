//! Runs real Terraform on fetched configurations.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::common::{Fixture, fetch_ok};
use source_fetch::{DetectedStorage, FetchRequest};

pub(crate) fn terraform(root: &Path, arguments: &[&str]) -> (bool, String) {
    let output = Command::new("terraform")
        .args(arguments)
        .arg("-no-color")
        .current_dir(root)
        .env_remove("TF_CLI_CONFIG_FILE")
        .env("CHECKPOINT_DISABLE", "1")
        .env("TF_IN_AUTOMATION", "1")
        .env("TF_INPUT", "0")
        .output()
        .unwrap();
    let words = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&words).into_owned())
}

fn must(root: &Path, arguments: &[&str]) -> String {
    let (success, words) = terraform(root, arguments);
    assert!(success, "terraform {arguments:?}: {words}");
    words
}

const RESOURCE: &str = "resource \"terraform_data\" \"a\" {\n  input = \"one\"\n}\n";

/// Applies a configuration, fetches it again with the resulting state, and expects an empty plan.
fn state_is_carried_from_run_to_run(files: &[(&str, &str)]) {
    let place = Fixture::new();
    place.write("main.tf", RESOURCE);
    for (name, content) in files {
        place.write(name, content);
    }
    let (report, _) = fetch_ok(&place.directory());
    assert_eq!(report.state, DetectedStorage::ByDaemon, "{files:?}");
    must(&report.root, &["init", "-input=false"]);
    must(&report.root, &["apply", "-auto-approve", "-input=false"]);
    let state = place.path("kept.tfstate");
    fs::rename(report.state_file.unwrap(), &state).unwrap();

    let (report, _) = fetch_ok(&FetchRequest { state: Some(state), ..place.directory() });
    must(&report.root, &["init", "-input=false"]);
    let plan = must(&report.root, &["plan", "-input=false", "-detailed-exitcode", "-out=plan.tfplan"]);
    assert!(plan.contains("No changes"), "{files:?}: {plan}");
}

#[test]
fn state_persists_without_backend() {
    state_is_carried_from_run_to_run(&[]);
}

#[test]
fn state_persists_with_cloud_block() {
    let cloud = "terraform {\n  cloud {\n    organization = \"acme\"\n    workspaces {\n      name = \"w\"\n    }\n  }\n}\n";
    state_is_carried_from_run_to_run(&[("cloud.tf", cloud)]);
    // A `cloud` block in a late-sorting override, with stale state in the source.
    state_is_carried_from_run_to_run(&[
        ("zzz_override.tf", cloud),
        ("terraform.tfstate", "{\"version\": 4}"),
    ]);
    state_is_carried_from_run_to_run(&[("zz_signalbox_override.tf", cloud)]);
    state_is_carried_from_run_to_run(&[(
        "~_override.tf.json",
        r#"{"terraform": {"cloud": {"organization": "acme", "workspaces": {"name": "w"}}}}"#,
    )]);
}

#[test]
fn state_persists_with_remote_or_relative_backend() {
    let remote = "terraform {\n  backend \"remote\" {\n    organization = \"acme\"\n    workspaces {\n      name = \"w\"\n    }\n  }\n}\n";
    state_is_carried_from_run_to_run(&[("backend.tf", remote)]);
    let local = "terraform {\n  backend \"local\" {\n    path = \"state/x.tfstate\"\n  }\n}\n";
    state_is_carried_from_run_to_run(&[("backend.tf", local)]);
}

#[test]
fn absolute_local_backend_is_not_overridden() {
    let place = Fixture::new();
    place.write("main.tf", RESOURCE);
    let state = place.path("elsewhere.tfstate");
    place.write(
        "backend.tf",
        &format!("terraform {{\n  backend \"local\" {{\n    path = \"{}\"\n  }}\n}}\n", state.display()),
    );
    let (report, _) = fetch_ok(&place.directory());
    assert_eq!(report.state, DetectedStorage::ByBackend { kind: "local".into() });
    must(&report.root, &["init", "-input=false"]);
    must(&report.root, &["apply", "-auto-approve", "-input=false"]);
    assert!(state.exists());
    assert!(!report.root.join("terraform.tfstate").exists());
}

#[test]
fn cloud_block_selects_named_workspace() {
    let place = Fixture::new();
    place.write("main.tf", "output \"name\" {\n  value = terraform.workspace\n}\n");
    let name = |request: &FetchRequest| {
        let (report, _) = fetch_ok(request);
        must(&report.root, &["init", "-input=false"]);
        must(&report.root, &["apply", "-auto-approve", "-input=false"]);
        assert!(report.state_file.unwrap().exists());
        must(&report.root, &["output", "-raw", "name"])
    };
    assert_eq!(name(&place.directory()), "default");
    place.write("cloud.tf", "terraform {\n  cloud {}\n}\n");
    assert_eq!(name(&place.directory()), "net");
    // An invalid name falls back to `default`, which needs no selection.
    for workspace in ["a/b", "default"] {
        let request = FetchRequest { workspace: workspace.to_owned(), ..place.directory() };
        assert_eq!(name(&request), "default");
    }
}

/// Terraform's error for an unknown backend type reveals which one it selected, without network access.
#[test]
fn backend_detection_matches_terraform() {
    let native = "terraform {\n  backend \"one\" {}\n}\n";
    let other = "terraform {\n  backend \"two\" {}\n}\n";
    let none = "locals {\n  x = 1\n}\n";
    let table: &[&[(&str, &str)]] = &[
        &[("main.tf", native)],
        &[("main.tf", none)],
        &[("main.tf", "terraform {\n  backend one {}\n}\n")],
        &[("main.tf", native), ("override.tf", other)],
        &[("main.tf", native), ("a_override.tf", other), ("b_override.tf", none)],
        &[
            ("main.tf", native),
            ("a_override.tf", other),
            ("a_override.tf.json", "{\"terraform\":{\"backend\":{\"three\":{}}}}"),
        ],
        &[("main.tf", native), ("override.tf.json", "{\"terraform\":[{\"backend\":[{\"three\":[{}]}]}]}")],
        &[("main.tf.json", "[{\"terraform\":{\"backend\":{\"one\":{}}}}]")],
        &[("main.tf.json", "{\"terraform\":{\"backend\":{\"one\":null}}}")],
        &[(
            "main.tf.json",
            "{\"terraform\":{\"backend\":{\"one\":{}}},\"terraform\":{\"required_version\":\">= 1\"}}",
        )],
        &[("main.tf.json", "{\"terraform\":{\"\\u0062ackend\":{\"one\":{}}}}")],
        &[("main.tf.json", "{\"locals\":{\"terraform\":{\"backend\":{\"one\":{}}}}}")],
        &[("main.tf", none), (".main.tf", native), ("main.tf~", native), ("#main.tf#", native)],
        &[(
            "main.tf",
            "locals {\n  x = <<-EOT\n  {\n  ${\"}\"} $${\n  EOT\n  y = \"$$${{\"\n}\nterraform {\n  backend \"one\" {}\n}\n",
        )],
        &[("main.tf", "locals {\n  x = <<EOT\nterraform {\n  backend \"one\" {}\n}\nEOT\n}\n")],
        &[(
            "main.tf",
            "locals {\n  x = provider::terraform::encode_expr({ a = \"}\" }) # {\n}\nterraform { // {\n  backend \"one\" {} /* } */\n}\n",
        )],
    ];
    for files in table {
        let place = Fixture::new();
        for (name, content) in *files {
            place.write(name, content);
        }
        let (report, _) = fetch_ok(&place.directory());
        let (_, words) = terraform(&report.root, &["init", "-input=false"]);
        let seen = words
            .split_once("no backend type named \"")
            .map(|(_, rest)| rest.split('"').next().unwrap().to_owned());
        let read = match report.state {
            DetectedStorage::ByBackend { kind } => Some(kind),
            DetectedStorage::ByDaemon => None,
        };
        assert_eq!(read, seen, "{files:?}: {words}");
        assert_eq!(seen.is_none(), words.contains("successfully initialized"), "{files:?}: {words}");
    }
}

#[test]
fn warns_about_another_cloud_workspace() {
    for (file, text) in [
        ("main.tf", "terraform {\ncloud {\nworkspaces { name = \"shop\" }\n}\n}\n"),
        ("main.tf.json", r#"{"terraform": {"backend": {"remote": {"workspaces": {"name": "shop"}}}}}"#),
    ] {
        let place = Fixture::new();
        place.write(file, text);
        let log = |name: &str| fetch_ok(&FetchRequest { workspace: name.into(), ..place.directory() }).1;
        assert!(log("infra-prod").contains("set `terraform_workspace = \"shop\"`"));
        assert!(!log("shop").contains("Warning"));
    }
}
