//! `locals`, `for_each`, `workspace_defaults` and the collection functions.

use std::path::Path;

use config::Config;
use lifecycle::AccessLevel;
use serde_json::json;

use super::{valid, variable};

fn names(config: &Config) -> Vec<&str> {
    config.workspaces.keys().map(String::as_str).collect()
}

#[test]
fn for_each_matches_explicit_workspaces() {
    let generated = valid(
        r#"
workspace "app" {
  for_each     = local.stages
  auto_apply   = !each.value.careful
  variables    = { stage = each.key, region = local.region, name = workspace.name }
  run_triggers = ["${each.key}-net"]
  source "directory" { path = "stages/${each.key}" }
}
workspace "network" {
  for_each = toset(keys(local.stages))
  name     = "${each.value}-net"
}
locals { stages = { test = { careful = false }, prod = { careful = local.region != "" } } }
locals { region = "eu" }
"#,
    );
    let written = valid(
        r#"
workspace "app-test" {
  auto_apply   = true
  variables    = { stage = "test", region = "eu", name = "app-test" }
  run_triggers = ["test-net"]
  source "directory" { path = "stages/test" }
}
workspace "app-prod" {
  variables    = { stage = "prod", region = "eu", name = "app-prod" }
  run_triggers = ["prod-net"]
  source "directory" { path = "stages/prod" }
}
workspace "prod-net" {}
workspace "test-net" {}
"#,
    );
    assert_eq!(generated, written);
    assert_eq!(names(&generated), names(&written));
    assert_eq!(generated.workspaces["app-prod"].defined_at.to_string(), "/etc/signalbox/signalbox.hcl:2");
}

#[test]
fn for_each_allows_empty_input_and_repeated_labels() {
    let config = valid(
        "workspace \"app\" { for_each = {} }\nworkspace \"app\" { for_each = toset([\"b\", \"a\", \"b\"]) }\nworkspace \"app\" {}",
    );
    assert_eq!(names(&config), ["app-a", "app-b", "app"]);
}

/// The results are those of `terraform console`.
#[test]
fn collection_functions_match_terraform() {
    for (expression, expected) in [
        (r#"toset(["b", "a", "b"])"#, json!(["a", "b"])),
        (r#"{ for k, v in toset(["b", "a"]) : k => v }"#, json!({ "a": "a", "b": "b" })),
        (r#"merge({ a = 1, b = { c = 1 } }, null, { b = { d = 2 } })"#, json!({ "a": 1, "b": { "d": 2 } })),
        (r#"merge([for x in ["a", "b"] : { (x) = 1 }]...)"#, json!({ "a": 1, "b": 1 })),
        ("merge()", json!({})),
        (r#"setproduct(["b", "a"], [1, 2])"#, json!([["b", 1], ["b", 2], ["a", 1], ["a", 2]])),
        (r#"setproduct(toset(["b", "a"]), ["x", "x"])"#, json!([["a", "x"], ["b", "x"]])),
        (r#"setproduct(["a"], [])"#, json!([])),
        (r#"concat(["a"], [], [["b"]])"#, json!(["a", ["b"]])),
        (r#"flatten([["a", ["b"]], [], { c = [1] }])"#, json!(["a", "b", { "c": [1] }])),
        (r#"keys({ b = 1, a = 2 })"#, json!(["a", "b"])),
        (r#"join("-", ["a", 1, true])"#, json!("a-1-true")),
        (r#"[lookup({ a = 1 }, "a", 2), lookup({ a = 1 }, "b", null)]"#, json!([1, null])),
    ] {
        assert_eq!(variable(expression), expected, "{expression}");
    }
}

#[test]
fn loop_variable_shadows_each_and_local() {
    let config = valid(
        r#"workspace "w" {
  for_each  = { a = 1 }
  variables = { v = [for each in [{ key = 2 }] : [for local in [{ x = 3 }] : [each.key, local.x]]] }
}"#,
    );
    assert_eq!(config.workspaces["w-a"].variables["v"], json!([[[2, 3]]]));
}

const DEFAULTS: &str = r#"
workspace_defaults {
  auto_apply          = true
  terraform_version   = "~> 1.11"
  working_directory   = "stacks/${workspace.name}"
  variables           = { region = "eu", size = 1 }
  sensitive_variables = { password = env("DB_PASSWORD") }
  access              = { platform = "write" }
  source "git" { url = "https://git.example.com/infra.git" }
  drift_detection {}
  schedule "nightly" { cron = "0 1 * * *" }
  schedule "weekly" { cron = "0 1 * * MON" }
}
"#;

#[test]
fn workspace_inherits_unset_settings() {
    let config = valid(&format!("{DEFAULTS}workspace \"net\" {{}}"));
    let written = DEFAULTS.replace("workspace_defaults", "workspace \"net\"");
    assert_eq!(config, valid(&written));
    assert_eq!(config.workspaces["net"].working_directory, "stacks/net");
    assert_eq!(config.workspaces["net"].access["platform"], AccessLevel::Write);
}

#[test]
fn maps_merge_by_key_and_blocks_are_replaced() {
    let own = r#"workspace "net" {
  auto_apply          = false
  terraform           = "/opt/terraform"
  variables           = { size = 2, password = "none", optional = null }
  sensitive_variables = { region = "secret" }
  source "directory" { path = "net" }
  schedule "weekly" { cron = "0 2 * * SUN" }
"#;
    let inherited = r#"
  working_directory = "stacks/net"
  access            = { platform = "write" }
  drift_detection {}
}"#;
    let written = own.replace("  schedule", "  schedule \"nightly\" { cron = \"0 1 * * *\" }\n  schedule");
    assert_eq!(valid(&format!("{DEFAULTS}{own}}}")), valid(&format!("{written}{inherited}")));
}

#[test]
fn overriding_block_preserves_order() {
    for template in [
        "hook \"NAME\" {\nwhen = \"before_plan\"\ncommand = \"echo VALUE\"\n}\n",
        "schedule \"NAME\" { cron = \"0 VALUE * * *\" }\n",
        "notification \"NAME\" {\ntype = \"slack\"\nurl = \"https://example.com/VALUE\"\n}\n",
    ] {
        let blocks = |list: &[(&str, &str)]| -> String {
            list.iter().map(|(name, value)| template.replace("NAME", name).replace("VALUE", value)).collect()
        };
        let inherited = blocks(&[("a", "1"), ("b", "1"), ("c", "1")]);
        let own = blocks(&[("e", "2"), ("b", "2"), ("d", "2"), ("a", "2")]);
        let merged = blocks(&[("a", "2"), ("b", "2"), ("c", "1"), ("e", "2"), ("d", "2")]);
        assert_eq!(
            valid(&format!("workspace_defaults {{\n{inherited}}}\nworkspace \"w\" {{\n{own}}}")),
            valid(&format!("workspace \"w\" {{\n{merged}}}"))
        );
    }
}

#[test]
fn null_removes_inherited_values() {
    let own = r#"workspace "net" {
  auto_apply        = null
  terraform_version = null
  working_directory = null
  variables         = { size = null, password = null }
  access            = { platform = null }
  source            = null
  drift_detection   = null
  schedule          = null
}"#;
    assert_eq!(
        valid(&format!("{DEFAULTS}{own}")),
        valid("workspace \"net\" { variables = { region = \"eu\" } }")
    );
}

#[test]
fn shipped_example_generates_fifty_workspaces() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../config/fifty-workspaces.hcl");
    let text = std::fs::read_to_string(&path).unwrap();
    assert!(text.lines().count() <= 60);
    let mut host = crate::common::FakeHost::new();
    host.env.insert("DD_API_KEY".into(), "key".into());
    host.env.insert("SLACK_WEBHOOK_URL".into(), "https://chat.example.com/hook".into());
    let loaded = Config::parse(&text, &path, &host).unwrap();
    assert_eq!((loaded.config.projects.len(), loaded.config.variable_sets.len()), (2, 1));
    assert!(loaded.warnings.is_empty(), "{}", loaded.warnings);
    let workspaces = loaded.config.workspaces;
    assert_eq!(workspaces.len(), 50);
    assert!(workspaces.values().all(|one| one.project.is_some() && one.notifications.len() == 1));
    let (prod, dev) = (&workspaces["billing-prod-eu"], &workspaces["billing-dev"]);
    assert_eq!((prod.auto_apply, dev.auto_apply), (false, true));
    assert_eq!(
        (prod.access["developers"], dev.access["developers"]),
        (AccessLevel::Plan, AccessLevel::Write)
    );
    assert_eq!(
        (prod.working_directory.as_str(), &prod.run_triggers[..]),
        ("services/billing", &["network-prod-eu".to_owned()][..])
    );
    assert_eq!(prod.command_options.backend_config["key"], "billing-prod-eu.tfstate");
}
