//! Tests for trigger path analysis.

use super::*;
use crate::ModuleCalls;

fn tree(entries: &[(&str, &str)]) -> Tree {
    let mut tree = Tree::default();
    let listing: Vec<_> = entries.iter().map(|(path, content)| (*path, Some(content.len()))).collect();
    let wanted = tree.add_listing(&listing);
    for (path, content) in entries {
        if wanted.contains(path) {
            tree.add_text(path, content.as_bytes());
        }
        match content.strip_prefix("-> ") {
            Some(target) => tree.add_link((*path).to_owned(), target.to_owned()),
            None if !is_configuration_file(path) => {}
            None => tree.add_file((*path).to_owned(), ModuleCalls::read(path, content.as_bytes())),
        }
    }
    tree
}

fn root(directory: &str, files: &[&str], patterns: &[&str]) -> Root {
    let owned = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>();
    Root {
        variables: Some(Default::default()),
        directory: directory.to_owned(),
        files: owned(files),
        patterns: PathPatterns::new(owned(patterns)).unwrap(),
    }
}

fn trigger_reason(tree: &Tree, roots: &[Root], path: &str) -> Option<String> {
    Triggers::of(&roots[0], tree).affected_by(&Changes::new([path.to_owned()].into(), tree, roots))
}

#[test]
fn modules_links_submodules_files_and_patterns_are_triggers() {
    let tree = tree(&[
        (
            "prod/main.tf",
            "module \"a\" { source = \"../modules/net\" }\nmodule \"b\" { source = \"acme/x/aws\" }",
        ),
        ("prod/shared.tf", "-> ../common/shared.tf"),
        ("prod/loop", "-> loop"),
        (
            "common/shared.tf",
            "module \"c\" { source = \"../current/db\" }\nmodule \"d\" { source = \"../../out\" }",
        ),
        ("current", "-> v2"),
        ("modules/net/main.tf.json", r#"{"module": [{"a": {"source": "../subnet"}}]}"#),
        (
            "modules/subnet/main.tofu",
            "module \"a\" { source = \"../net\" }\nmodule \"b\" { source = \"../../vendor/x\" }",
        ),
    ]);
    let roots = [root("prod", &["../env/prod.tfvars"], &["/policies/*.json", "scripts"])];
    for path in [
        "prod/templates/a.tpl",
        "modules/net/gone.tf",
        "common/shared.tf",
        "current",
        "v2/db/main.tf",
        "vendor",
        "env/prod.tfvars",
        "policies/a.json",
        "scripts/deep/a.sh",
        ".terraformignore",
    ] {
        assert!(trigger_reason(&tree, &roots, path).is_some(), "{path}");
    }
    for path in [
        "README.md",
        "production/main.tf",
        "modules/network/main.tf",
        "common/other.tf",
        "v1/db/main.tf",
        "policies/x/a.json",
    ] {
        assert_eq!(trigger_reason(&tree, &roots, path), None, "{path}");
    }
    assert_eq!(
        trigger_reason(&tree, &roots, "modules/subnet/a.tf").unwrap(),
        "modules/subnet/a.tf changed; modules/subnet is a module that modules/net/main.tf.json calls; \
             modules/net is a module that prod/main.tf calls; prod is the working directory"
    );
}

#[test]
fn other_workspace_var_file_does_not_trigger() {
    let roots = [root("app", &["prod.tfvars"], &[]), root("app", &["test.tfvars", "all.auto.tfvars"], &[])];
    let affects = |path| trigger_reason(&Tree::default(), &roots, path).is_some();
    assert!(affects("app/prod.tfvars") && affects("app/all.auto.tfvars") && affects("app/unnamed.tfvars"));
    assert!(!affects("app/test.tfvars"));
}

#[test]
fn unknown_module_calls_trigger_on_any_change() {
    for file in [
        ("app/main.tf", "module \"a\" { source = var.source }"),
        ("app/main.tf", "module \"a\" {"),
        ("app/main.tf", "-> ../shared.hcl"),
        ("app/main.tf.json", r#"{"module": {"a": {"source": "${local.x}"}}}"#),
    ] {
        assert!(
            trigger_reason(&tree(&[file]), &[root("app", &[], &[])], "README.md")
                .unwrap()
                .contains("every change counts")
        );
    }
}

const NAMES: &str = r#"
    locals { common = "${path.module}/../common" }
    variable "file" { default = "../common/v.yaml" }
    variable "env" { default = "other" }
"#;

/// Checks an expression in both syntaxes.
fn assert_reads(expression: &str, read: &[&str], unread: &[&str]) {
    let native = format!("resource \"a\" \"b\" {{\n  c = {expression}\n}}\n");
    let json = serde_json::json!({"resource": {"a": {"b": {"c": format!("${{{expression}}}")}}}}).to_string();
    for file in [("app/main.tf", native.as_str()), ("app/main.tf.json", &json)] {
        let tree = tree(&[file, ("app/names.tf", NAMES), ("config/linked", "-> ../elsewhere")]);
        for path in read.iter().chain(unread).chain(&["README.md"]) {
            let why = trigger_reason(&tree, &[root("app", &[], &[])], path);
            assert_eq!(why.is_some(), read.contains(path), "{path}, {file:?}: {why:?}");
        }
    }
}

#[test]
fn literal_paths() {
    for expression in [
        r#"file("../common/v.yaml")"#,
        r#"core::filebase64("./../common//v.yaml")"#,
        r#"yamldecode(file("${path.module}/../common/v.yaml"))["a"].b"#,
        r#"provider::x::decode(file("../common/v.yaml"))"#,
        r#"templatefile("${path.root}/../common/v.yaml", {})"#,
        r#"templatefile("a.tpl", { a = filesha256("${path.cwd}/../common/v.yaml") })"#,
        r#"var.a && !fileexists("../common/v.yaml") ? 1 : 0"#,
        r#""%{ if var.a }${filemd5("../common/v.yaml")}%{ endif }""#,
        r#"file(var.a ? "a" : "../common/v.yaml")"#,
        r#"file("${local.common}/v.yaml")"#,
        r#"file(format("%s/../common/%s.yaml", path.module, "v"))"#,
        r#"file(join("/", [path.module, "..", "common", "v.yaml"]))"#,
        r#"file("${dirname(abspath(path.module))}/common/v.yaml")"#,
        r#"[for name in ["u", "v"] : file("../common/${name}.yaml")]"#,
        r#""${path.module}/../common/v.yaml""#,
        "file(var.file)",
    ] {
        assert_reads(expression, &["common/v.yaml", "common"], &["common/w.yaml"]);
    }
    assert_reads(r#""../src""#, &["src/a/b.py"], &["src2/a"]);
}

#[test]
fn partly_dynamic_paths() {
    assert_reads(
        r#"file("../config/${var.env}.yaml")"#,
        &["config/a.yaml", "config/a/b.yaml", "elsewhere/a.yaml"],
        &["config/a.md"],
    );
    assert_reads(
        r#"file("../config/env-${lower(var.env)}")"#,
        &["config/env-a"],
        &["config/a", "elsewhere/a"],
    );
    assert_reads(
        r#"[for f in fileset("..", "*.json") : file("../${f}")]"#,
        &["a.json"],
        &["b/a.json", "elsewhere/a"],
    );
    assert_reads(
        r#"fileset(path.module, "../config/**/{a,b}.y?l")"#,
        &["config/a.yml", "config/x/b.yml"],
        &["config/a.md"],
    );
}

#[test]
fn unrelated_paths() {
    for expression in [
        "file(var.unset)",
        r#"file("/common/v")"#,
        r#"file("../../common/v")"#,
        r#""${path.module}/..""#,
        r#"upper("../common/v")"#,
    ] {
        assert_reads(expression, &[], &["common/v"]);
    }
}

#[test]
fn paths_in_child_modules() {
    let child = r#"resource "a" "b" {
      for_each = toset(["../a", "${path.module}/../b", "${path.root}/../c", "test.tfvars"])
      nested { value = file(each.key) }
    }"#;
    let tree = tree(&[
        ("envs/app/main.tf", r#"module "a" { source = "../../modules/a" }"#),
        ("modules/a/main.tf", child),
    ]);
    let roots = [root("envs/app", &[], &[]), root("envs/app", &["test.tfvars"], &[])];
    let affects = |path| trigger_reason(&tree, &roots, path).is_some();
    assert!(["envs/a", "modules/b", "envs/c", "envs/app/test.tfvars"].into_iter().all(affects));
    assert!(!["envs/b", "modules/c"].into_iter().any(affects));
}

#[test]
fn expansion_is_bounded() {
    let doubling: Vec<_> =
        (0..28).map(|n| format!("a{n} = \"${{local.a{0}}}${{local.a{0}}}\"", n + 1)).collect();
    let chain: Vec<_> = (0..500).map(|n| format!("a{n} = local.a{}", n + 1)).collect();
    for locals in [chain.join("\n"), doubling.join("\n")] {
        let tree = tree(&[("app/main.tf", &format!("locals {{\n{locals}\nb = file(local.a0)\n}}"))]);
        assert!(
            trigger_reason(&tree, &[root("app", &[], &[])], "README.md").unwrap().contains("too complex")
        );
    }
}

#[test]
fn exclusions() {
    let roots =
        [root("app", &[], &["docs", "!**/*.md", "app/motd.md", "!app/tests", &PathPatterns::escape("!a")])];
    for content in [r#"locals { a = file("../a.md") }"#, "broken {"] {
        let tree = tree(&[("app/main.tf", content)]);
        let affects = |path| trigger_reason(&tree, &roots, path).is_some();
        assert!(["docs/a.txt", "app/motd.md", "app/main.tf", "!a/b"].into_iter().all(affects));
        assert!(!["docs/a.md", "a.md", "app/README.md", "app/tests/a.tf"].into_iter().any(affects));
        let both = Changes::new(["app/README.md".to_owned(), "app/main.tf".to_owned()].into(), &tree, &roots);
        assert!(
            Triggers::of(&roots[0], &tree).affected_by(&both).unwrap().starts_with("app/main.tf changed")
        );
    }
}

fn terragrunt_tree(shared: &str) -> Tree {
    let unit = r#"include { path = find_in_parent_folders("root.hcl") }
        terraform { source = "../../../modules//${yamldecode(file("../env.yaml")).module}" }
        dependency "db" { config_path = "../db" }"#;
    tree(&[
        ("live/prod/app/terragrunt.hcl", unit),
        ("live/prod/app/extra.tf", r#"module "a" { source = "../extra" }"#),
        ("live/prod/db/terragrunt.hcl", ""),
        ("live/prod/env.yaml", "module: app"),
        ("live/root.hcl", "-> ../shared/root.hcl"),
        ("shared/root.hcl", shared),
        ("modules/app/main.tf", r#"module "a" { source = "../lib/label" }"#),
        ("modules/lib/label/main.tf", r#"locals { a = file("../names.txt") }"#),
    ])
}

#[test]
fn terragrunt_unit_triggers_on_files_read() {
    let shared = r#"terraform {
          extra_arguments "a" { optional_var_files = ["${get_repo_root()}/vars/${get_env("E")}.tfvars"] }
        }
        generate "a" {
          path = "a.tf"
          contents = "module \"a\" { source = \"../tags\" }"
        }
        inputs = { code = "${get_repo_root()}/src" }"#;
    let (tree, roots) = (terragrunt_tree(shared), [root("live/prod/app", &[], &[])]);
    for (path, reason) in [
        ("live/prod/app/terragrunt.hcl", "the working directory"),
        ("shared/root.hcl", "a file that live/prod/app/terragrunt.hcl includes"),
        ("live/root.hcl", "a symbolic link"),
        ("live/prod/root.hcl", "would use if it existed"),
        ("live/prod/env.yaml", "reads"),
        ("vars/dev.tfvars", "a variable or backend file"),
        ("src/main.py", "names"),
        ("modules/lib/label/main.tf", "modules/app is the source of"),
        ("modules/names.txt", "modules/lib/label/main.tf reads"),
        ("modules/extra/main.tf", "extra.tf calls"),
        ("modules/tags/main.tf", "generated code"),
    ] {
        let found = trigger_reason(&tree, &roots, path).unwrap_or_default();
        assert!(found.contains(reason), "{path}: {found}");
    }
    for path in
        ["live/prod/db/terragrunt.hcl", "live/prod/app/dns/terragrunt.hcl", "modules/db/main.tf", "root.hcl"]
    {
        assert_eq!(trigger_reason(&tree, &roots, path), None);
    }
}

#[test]
fn deleted_dependency_is_a_trigger() {
    let tree = tree(&[("app/terragrunt.hcl", r#"dependency "db" { config_path = "../db" }"#)]);
    assert!(
        trigger_reason(&tree, &[root("app", &[], &[])], "db/terragrunt.hcl")
            .unwrap()
            .contains("deleted dependency")
    );
}

#[test]
fn unresolved_unit_widens_triggers() {
    let roots = [root("live/prod/app", &[], &["!*.md"])];
    for (shared, by_other_units) in
        [("{", true), ("a = file(get_env(\"A\"))", true), ("a = run_cmd(\"x\")", false)]
    {
        let tree = terragrunt_tree(shared);
        assert!(
            trigger_reason(&tree, &roots, "account.json").unwrap().contains("counts, because live/root.hcl")
        );
        assert_eq!(trigger_reason(&tree, &roots, "live/prod/db/values.yaml").is_some(), by_other_units);
        assert_eq!(trigger_reason(&tree, &roots, "README.md"), None);
    }
}

#[test]
fn submodule_partway_along_a_pattern_is_a_trigger() {
    let mut tree = tree(&[("app/main.tf", "locals { teams = fileset(\"../teams\", \"*/*.json\") }")]);
    tree.add_listing(&[("teams/external", None), ("teams/a/too-deep", None)]);
    let roots = [root("app", &[], &[])];
    assert!(trigger_reason(&tree, &roots, "teams/external").is_some());
    assert_eq!(trigger_reason(&tree, &roots, "teams/a/too-deep"), None);
    assert_eq!(trigger_reason(&tree, &roots, "teams/README"), None);
}
