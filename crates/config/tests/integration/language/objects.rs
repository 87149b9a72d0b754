//! Projects, tags, variable sets, notifications and run tasks.

use std::path::Path;

use config::diff::Checksums;
use lifecycle::TaskStage;

use super::{parse, valid};

const SHARED: &str = r#"
project "Web shop" { tags = { team = "shop" } }
run_task "scan" {
  url    = "https://scan.example.com"
  stages = ["pre_apply"]
}
workspace_defaults {
  project = "Web shop"
  tags    = { owner = "ops", tier = "1" }
  run_task "scan" {}
  notification "chat" {
    type = "slack"
    url  = "https://chat.example.com/${workspace.name}"
  }
}
"#;

#[test]
fn tags_merge_and_named_blocks_override_defaults() {
    let own = r#"
workspace "a" {
  for_each = toset(["x"])
  tags     = { tier = null, stage = each.key }
  run_task "scan" { enforcement_level = "mandatory" }
  notification "audit" {
    type = "generic"
    url  = "https://audit.example.com"
  }
}
workspace "b" {
  project      = null
  notification = null
}"#;
    let config = valid(&format!("{SHARED}{own}"));
    let (a, b) = (&config.workspaces["a-x"], &config.workspaces["b"]);
    assert_eq!(serde_json::json!(a.tags), serde_json::json!({ "owner": "ops", "stage": "x" }));
    let urls: Vec<_> = a.notifications.iter().map(|one| one.url.expose().as_str()).collect();
    assert_eq!(urls, ["https://chat.example.com/a-x", "https://audit.example.com"]);
    assert_eq!(
        (a.project.as_deref(), b.project.as_deref(), b.notifications.len()),
        (Some("Web shop"), None, 0)
    );
    let terms = [a, b].map(|workspace| &workspace.run_tasks[0].terms);
    assert_eq!(terms.map(|terms| terms.is_mandatory), [true, false]);
    assert!(terms.iter().all(|terms| terms.stages == [TaskStage::PreApply]));
}

const SECRETS: &str = r#"
variable_set "set" { sensitive_variables = { password = "hunter2" } }
run_task "scan" {
  url      = "https://scan.example.com/hunter2"
  hmac_key = file("secret")
}
project "shop" {
  notification "hook" {
    type  = "generic"
    url   = "https://chat.example.com/hunter2"
    token = "hunter2"
  }
}"#;

#[test]
fn diff_hides_object_secrets() {
    let (old, new) = (valid(SECRETS), valid(&SECRETS.replace("hunter2", "hunter3")));
    let changes = old.changes(&new);
    let names: Vec<_> =
        changes.iter().flat_map(|block| &block.settings).map(|one| one.name.as_str()).collect();
    assert_eq!(
        names,
        ["notification.hook.token", "notification.hook.url", "url", "sensitive_variables.password"]
    );
    assert!(!format!("{changes:?} {old:?} {:?}", Checksums::of(&old, Some("key")).0).contains("hunter"));
    assert!(old.secret_files.contains(Path::new("/etc/signalbox/secret")));
}

#[test]
fn errors_redact_secrets() {
    for (from, to) in [
        ("https:", "ftp:"),
        ("token", "tokn"),
        ("url ", "uri "),
        ("generic", "slack"),
        ("notification", "notifcation"),
    ] {
        let text = format!("organization = \"acme\"\n{}", SECRETS.replace(from, to));
        let shown = parse(&text).unwrap_err().render(false);
        assert!(!shown.contains("hunter2"), "{shown}");
    }
}
