//! Diffs between configurations.

use config::diff::{Action, Checksums, group_alike};

use super::valid;

fn changes(old: &str, new: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let (old, new) = (valid(old), valid(new));
    let changes = old.changes(&new);
    for block in changes {
        if block.action != Action::Change {
            lines.push(format!("{:?} {}", block.action, block.address));
        }
        for setting in block.settings {
            let [before, after] = [setting.before, setting.after].map(|value| value.unwrap_or("-".into()));
            let restart = if setting.needs_restart { " restart" } else { "" };
            lines.push(format!(
                "{:?} {} {} {before} {after}{restart}",
                setting.action, block.address, setting.name
            ));
        }
    }
    lines
}

#[test]
fn diff_reports_additions_changes_and_removals() {
    let old = "workspace \"a\" { access = { platform = \"read\" } }\nworkspace \"b\" {}";
    let new = "workspace \"a\" { auto_apply = true }\nworkspace \"c\" {}\nserver {\nlisten = \"127.0.0.1:1\"\ncancel_grace = \"90s\"\n}";
    assert_eq!(
        changes(old, new),
        [
            "Change server cancel_grace \"2m\" \"1m 30s\"",
            "Change server listen \"127.0.0.1:8080\" \"127.0.0.1:1\" restart",
            "Remove workspace.a access.platform \"read\" -",
            "Change workspace.a auto_apply false true",
            "Remove workspace.b",
            "Add workspace.c",
            "Add workspace.c auto_apply - false",
        ]
    );
    assert_eq!(valid(old).changes_that_need_restart(&valid(new)), ["listen"]);
}

#[test]
fn equivalent_configs_have_empty_diff() {
    let written = "workspace \"w-b\" { variables = { m = { x = 1, y = 2 } } }\nworkspace \"w-a\" { variables = { m = { y = 2, x = 1 } } }";
    let generated = "workspace_defaults { variables = { m = { x = 1, y = 2 } } }\nworkspace \"w\" { for_each = toset([\"a\", \"b\"]) }";
    assert_eq!(changes(written, generated), [""; 0]);
}

#[test]
fn diff_hides_secret_values() {
    let text = r#"
locals { secret = "SECRET" }
vcs "github" { token = local.secret }
workspace "w" {
  for_each                 = { a = local.secret }
  description              = each.value
  variables                = { plain = each.value }
  sensitive_variables      = { v = each.value }
  sensitive_environment    = { E = each.value }
  sensitive_backend_config = { b = each.value }
  source "git" { url = "https://me:${each.value}@git.example.com/a.git" }
}"#;
    let [old, new] = ["hunter2", "hunter3"].map(|secret| text.replace("SECRET", secret));
    let settings = [
        "description",
        "sensitive_backend_config.b",
        "sensitive_environment.E",
        "sensitive_variables.v",
        "source.url",
        "variables.plain",
    ];
    let mut expected = vec!["Change vcs.github token - -".to_owned()];
    expected.extend(settings.map(|name| format!("Change workspace.w-a {name} - -")));
    assert_eq!(changes(&old, &new), expected);
    assert!(!Checksums::of(&valid(&old), Some("key")).0.contains("hunter"));
}

#[test]
fn diff_detects_subtle_changes() {
    for (old, new) in [
        ("", "variables = { a = null }"),
        ("variables = { a = \"\" }", "variables = { a = [] }"),
        ("variables = { a = 1 }", "variables = { a = \"1\" }"),
        ("drift_detection {}", "drift_detection { time_zone = \"Europe/Berlin\" }"),
        ("", "keep_runs_for = \"forever\""),
    ] {
        let [old, new] = [old, new].map(|body| format!("workspace \"w\" {{\n{body}\n}}"));
        assert_ne!(changes(&old, &new), [""; 0], "{new}");
    }
}

/// The settings that differ between stored checksums and a configuration.
fn changes_since(stored: &Checksums, text: &str, key: Option<&str>) -> Vec<String> {
    let config = valid(text);
    let changes =
        stored.changes(&Checksums::of(&config, key), &config).unwrap_or_else(|error| panic!("{error}"));
    changes.into_iter().flat_map(|block| block.settings).map(|setting| setting.name).collect()
}

#[test]
fn checksums_notice_a_new_secret_only_with_their_key() {
    let text = |auto_apply: bool, password: &str| {
        format!(
            "workspace \"a\" {{\nauto_apply = {auto_apply}\nsensitive_variables = {{ v = \"{password}\" }}\n}}"
        )
    };
    let config = valid(&text(true, "old"));
    let keyless: serde_json::Value = serde_json::from_str(&Checksums::of(&config, None).0).unwrap();
    // The first eight bytes of the SHA-256 of `true`.
    let expected = serde_json::json!({"auto_apply": "b5bea41b6c623f7c", "sensitive_variables.v": ""});
    assert_eq!(keyless["workspace.a"], expected);

    let stored = Checksums::of(&config, Some("key"));
    assert_eq!(changes_since(&stored, &text(true, "new"), Some("key")), ["sensitive_variables.v"]);
    assert_eq!(changes_since(&stored, &text(false, "old"), Some("replaced")), ["auto_apply"]);
    assert!(Checksums::need_key(&config) && !Checksums::need_key(&valid("workspace \"a\" {}")));
    assert!(Checksums("{".to_owned()).changes(&stored, &config).is_err());
}

#[test]
fn many_alike_form_a_group_at_the_place_of_the_first() {
    let groups = group_alike(Vec::from_iter(0..30), |number| (*number > 0).then_some(number % 10 == 0));

    let sizes = Vec::from_iter(groups.iter().map(|group| (group[0], group.len())));
    assert_eq!(sizes, [(0, 1), (1, 27), (10, 1), (20, 1)]);
}

#[test]
fn diff_ignores_moved_blocks() {
    let defaults = "workspace_defaults { variables = { a = 1, b = 1 } }";
    let workspace = "workspace \"w\" { variables = { a = 2 } }";
    let old = valid(&format!("{defaults}\n{workspace}"));
    let new = valid(&format!("{workspace}\n\n{defaults}"));
    assert_eq!(old, new);
    assert!(old.changes(&new).is_empty());
    assert_eq!(Checksums::of(&old, Some("key")).0, Checksums::of(&new, Some("key")).0);
}
