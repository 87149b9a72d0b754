//! Secrets that pass through `locals`, `for_each` and defaults.

use std::path::PathBuf;

use config::Code;

use super::{valid, with_head};

/// Expressions that propagate the value of `local.secret`.
const ROUTES: &[&str] = &[
    "local.secret",
    "\"a${local.secret}\"",
    "\"%{ for x in [local.secret] }${x}%{ endfor }\"",
    "true ? local.secret : \"\"",
    "join(\"\", [local.secret])",
    "join(local.secret, [\"a\", \"b\"])",
    "keys({ (local.secret) = 1 })[0]",
    "[for k, v in { for x in [local.secret] : x => 1 } : k][0]",
    "[for k, v in toset([local.secret]) : k][0]",
    "lookup(merge({ a = local.secret }), \"a\", \"\")",
    "lookup({}, \"a\", local.secret)",
    "flatten(concat(setproduct([local.secret], [1])[*][0]))[0]",
    "try({}.a, upper(local.secret))",
    r#"format("%v", { (local.secret) = 1 })"#,
    r#"formatlist("%s", [local.secret])[0]"#,
    r#"replace("a", "/a/", local.secret)"#,
    r#"regex("(?P<a>.+)", local.secret).a"#,
    r#"element(sort(split(",", local.secret)), 0)"#,
    r#"keys(yamldecode("${local.secret}: 1"))[0]"#,
    "jsondecode(jsonencode([local.secret]))[0]",
    r#""n${max(parseint(substr(local.secret, 0, 4), 36), 1)}""#,
    r#"tolist([yamldecode("1 # ${local.secret}"), "a"])[0]"#,
    "keys(zipmap([local.secret], [1]))[0]",
    "keys(transpose({ a = [local.secret] }))[0]",
    r#"transpose({ (local.secret) = ["a"] }).a[0]"#,
    r#"one(setunion(compact([coalesce("", local.secret)])))"#,
];

#[test]
fn env_value_cannot_become_workspace_name() {
    for route in ROUTES {
        for body in [
            "for_each = toset([local.x])",
            "for_each = { (local.x) = 1 }",
            "for_each = { a = local.x }\nname = each.value",
        ] {
            let text = format!(
                "locals {{\nsecret = env(\"DB_PASSWORD\")\nx = {route}\n}}\nworkspace \"w\" {{\n{body}\n}}"
            );
            let found = with_head(&text).unwrap_err();
            assert_eq!(
                found.iter().map(|finding| finding.code).collect::<Vec<_>>(),
                [Code::ExposedSecret],
                "{text}"
            );
            assert!(!found.render(false).contains("hunter2"), "{text}");
        }
    }
}

#[test]
fn sensitive_attribute_marks_source_file_secret() {
    for route in ROUTES {
        let files = |attribute: &str| {
            let locals = format!("locals {{\nsecret = file(\"secret\")\nx = {route}\n}}");
            let workspace = format!(
                "workspace \"w\" {{\nfor_each = {{ a = {{ b = local.x }} }}\n{attribute} = each.value\n}}"
            );
            valid(&format!("{locals}\n{workspace}")).secret_files
        };
        assert_eq!(files("sensitive_variables"), [PathBuf::from("/etc/signalbox/secret")].into(), "{route}");
        assert!(files("variables").is_empty(), "{route}");
    }
    let config = valid("locals { a = file(\"secret\") }\nvcs \"github\" { token = local.a }");
    assert_eq!(config.secret_files.len(), 1);
}

#[test]
fn secret_does_not_taint_sibling_values() {
    let names = r#"toset([reverse(values({ a = env("DB_PASSWORD"), b = "x" }))[0]])"#;
    assert!(valid(&format!("workspace \"w\" {{ for_each = {names} }}")).workspaces.contains_key("w-x"));
}

#[test]
fn diagnostics_never_leak_secrets() {
    let from_env = "locals { secret = env(\"DB_PASSWORD\") }\n";
    for text in [
        "locals { a = [\"hunter2\", 1 + 1] }".to_owned(),
        "locals { a = [\"${\"x\"}hunter2\", nothing] }".to_owned(),
        "locals { a = hunter2 }".to_owned(),
        "locals { a = hunter2.x }".to_owned(),
        "locals { a = toset(\"hunter2\") }".to_owned(),
        "locals { a = \"hunter2\" }\nlocals { a = \"hunter2\" }".to_owned(),
        "locals \"x\" { a = \"hunter2\" }".to_owned(),
        "local { a = \"hunter2\" }".to_owned(),
        "locals = { a = \"hunter2\" }".to_owned(),
        "local = { a = \"hunter2\" }".to_owned(),
        "workspace \"w\" { for_each = { \"a b\" = \"hunter2\" } }".to_owned(),
        "workspace \"w\" { for_each = [{ password = \"hunter2\" }] }".to_owned(),
        "workspace \"w\" { sensitive_variables = merge({ a = \"hunter2\" }, 1) }".to_owned(),
        "workspace_defaults \"x\" { sensitive_variables = { a = \"hunter2\" } }".to_owned(),
        "vcs \"github\" { token = join(\"\", \"hunter2\") }".to_owned(),
        "locals { a = { b = [\"hunter2\"] } }\nworkspace \"w\" { sensitive_environment = local.a }"
            .to_owned(),
        format!("{from_env}locals {{ a = regex(\"(${{local.secret}}\", \"\") }}"),
        format!("{from_env}locals {{ a = [yamldecode(\"*${{local.secret}}\"), jsondecode(local.secret)] }}"),
        format!("{from_env}locals {{ a = [format(local.secret, 1), tonumber(local.secret)] }}"),
        format!("{from_env}workspace \"w\" {{ access = yamldecode(\"${{local.secret}}: read\") }}"),
        format!("{from_env}workspace \"w\" {{ depends_on = split(\",\", local.secret) }}"),
        format!("{from_env}team \"t\" {{ members = [local.secret] }}"),
        format!("{from_env}workspace \"w\" {{ run_triggers = [local.secret] }}"),
        format!("{from_env}workspace \"w\" {{ agent_pool = local.secret }}"),
        format!(
            "{from_env}locals {{ m = {{ (local.secret) = \"read\" }} }}\nworkspace \"w\" {{ access = local.m }}"
        ),
        format!("{from_env}workspace \"w\" {{\nvcs {{ paths = [\"[${{local.secret}}\"] }}\n}}"),
        format!("{from_env}policy_set \"p\" {{ workspaces = [local.secret] }}"),
    ] {
        let found = with_head(&text).unwrap_err();
        let shown = format!("{} {found:?}", found.render(false));
        assert!(!shown.contains("hunter2"), "{text}\n{shown}");
    }
}

#[test]
fn nonsensitive_applies_only_to_its_result() {
    let named = |name: &str| {
        let locals = r#"locals { a = env("DB_PASSWORD") }"#;
        with_head(&format!("{locals}\nworkspace \"w\" {{ for_each = toset([{name}]) }}"))
    };
    let loaded = named("one(nonsensitive({ b = [toset([local.a])] }).b[0])").unwrap();
    assert!(loaded.config.workspaces.contains_key("w-hunter2"));
    for name in [r#""${nonsensitive(local.a)}${local.a}""#, r#"join("", [local.a, nonsensitive(local.a)])"#] {
        assert!(named(name).unwrap_err().render(false).contains("wrap it in `nonsensitive(…)`"), "{name}");
    }
}

#[test]
fn sensitive_attribute_marks_nonsensitive_file_secret() {
    let config = valid(
        r#"locals { a = upper(nonsensitive(file("secret"))) }
workspace "w" { sensitive_variables = { a = local.a } }"#,
    );
    assert_eq!(config.secret_files, [PathBuf::from("/etc/signalbox/secret")].into());
}
