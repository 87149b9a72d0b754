//! `include`, on a real file system.

#![cfg(test)]

use std::os::unix::fs::symlink;
use std::path::Path;

use config::{Config, Diagnostics, Loaded, Source, SystemHost};
use tempfile::TempDir;

use super::HEAD;

struct Files(TempDir);

impl Files {
    fn new(main: &str, files: &[(&str, &str)]) -> Self {
        // Wildcards in the directory's own name must not be interpreted.
        let this = Self(tempfile::Builder::new().prefix("a[*]").tempdir().unwrap());
        this.write("signalbox.hcl", format!("{main}\n{HEAD}"));
        files.iter().for_each(|(name, text)| this.write(name, text));
        this
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    }

    fn load(&self) -> Result<Loaded, Diagnostics> {
        Config::load(&self.path().join("signalbox.hcl"), &SystemHost)
    }

    fn names(&self) -> Vec<String> {
        self.load().unwrap().config.workspaces.into_keys().collect()
    }

    fn findings(&self) -> String {
        let findings = self.load().map_or_else(|findings| findings, |loaded| loaded.warnings);
        findings.to_string().replace(&format!("{}/", self.path().display()), "")
    }
}

#[test]
fn globs_sort_deduplicate_and_skip_dotfiles() {
    let files = Files::new("", &[]);
    for name in ["top", "d/b", "d/a", "d/x/c", "d/x/y/e", "d/.swap", "d/.git/f"] {
        let label = name.rsplit(['/', '.']).next().unwrap();
        files.write(&format!("{name}.hcl"), format!("workspace {label:?} {{}}"));
    }
    files.write("d/a.hcl~", "not HCL");
    symlink("..", files.path().join("d/x/loop")).unwrap();
    for (include, expected) in [
        (r#""*.hcl""#, &["top"][..]),
        (r#""./d/?.hcl""#, &["a", "b"]),
        (r#"["d/b.hcl", "d/*.hcl"]"#, &["b", "a"]),
        (r#""*/x/c.hcl""#, &["c"]),
        (r#""d/**/*.hcl""#, &["a", "b", "c", "e"]),
        ("[]", &[]),
        ("null", &[]),
    ] {
        files.write("signalbox.hcl", format!("include = {include}\n{HEAD}"));
        assert_eq!(files.names(), expected, "{include}");
    }
}

#[test]
fn paths_resolve_against_containing_file() {
    let main = r#"include = "apps/*.hcl"
locals { shared = file("secret") }
workspace_defaults {
  source "directory" { path = "default" }
}"#;
    let included = "\u{feff}workspace \"own\" {\r\n  source \"directory\" { path = \"own\" }\r\n  \
                    sensitive_variables = { a = file(\"secret\"), b = local.shared }\r\n}\r\nworkspace \"inherits\" {}";
    let files = Files::new(main, &[("apps/a.hcl", included), ("secret", "outer"), ("apps/secret", "inner")]);
    let config = files.load().unwrap().config;
    let (own, inherits) = (&config.workspaces["own"], &config.workspaces["inherits"]);
    assert_eq!(own.source, Some(Source::Directory { path: files.path().join("apps/own") }));
    assert_eq!(inherits.source, Some(Source::Directory { path: files.path().join("default") }));
    assert_eq!(own.sensitive_variables["a"].expose(), "inner");
    assert_eq!(own.sensitive_variables["b"].expose(), "outer");
    assert_eq!(config.short_location(&inherits.defined_at), "apps/a.hcl:5");
    assert_eq!(
        config.secret_files,
        ["apps/a.hcl", "apps/secret", "secret"].map(|name| files.path().join(name)).into()
    );
}

#[test]
fn included_defaults_are_file_scoped() {
    let defaults = |variables: &str, name: &str| {
        format!("workspace_defaults {{ variables = {{ {variables} }} }}\nworkspace {name:?} {{}}\n")
    };
    let files = Files::new(
        &format!("include = \"*.hcl\"\n{}", defaults("a = 1, b = 1", "main")),
        &[("one.hcl", &defaults("b = 2", "one")), ("two.hcl", "workspace \"two\" {}")],
    );
    let workspaces = files.load().unwrap().config.workspaces;
    let values = |name: &str| ["a", "b"].map(|key| workspaces[name].variables[key].as_u64().unwrap());
    assert_eq!(["main", "one", "two"].map(values), [[1, 1], [1, 2], [1, 1]]);
}

#[test]
fn errors_report_included_file_and_line() {
    let main = "include = \"d/*.hcl\"\nworkspace \"w\" {}";
    let files = Files::new(main, &[("d/a.hcl", "# é"), ("d/b.hcl", "\nworkspace \"w\" { auto_apply = 1 }")]);
    let findings = files.findings();
    let places: Vec<_> = findings.lines().map(|line| line.split_once(": ").unwrap().0).collect();
    assert_eq!(places, ["d/b.hcl:2:11", "d/b.hcl:2:30"]);
    let found = files.load().unwrap_err();
    assert!(found.iter().next().unwrap().related[0].file.as_ref().unwrap().ends_with("/signalbox.hcl"));
    let shown = found.render(false);
    assert!(shown.contains("signalbox.hcl:2:11") && shown.contains("2 | workspace \"w\" {}\n"), "{shown}");
    assert!(shown.contains("2 | workspace \"w\" { auto_apply = 1 }"), "{shown}");
}

#[test]
fn invalid_includes_are_reported() {
    for (include, content, expected) in [
        ("\"d/*.hcl\"", &b"a = {"[..], "d/a.hcl:1:5: error[syntax]"),
        (
            "\"d/*.hcl\"",
            b"server {}",
            "d/a.hcl:1:1: error[unknown-block]: an included file has no block `server`",
        ),
        (
            "\"d/*.hcl\"",
            b"include = []",
            "d/a.hcl:1:1: error[unknown-attribute]: an included file has no attribute",
        ),
        (
            "\"d/*.hcl\"",
            b"\xff\xfea\0",
            "signalbox.hcl:1:11: error[unreadable-file]: cannot read the included file `d/a.hcl`",
        ),
        (
            "\"d/*.hcl\"",
            b"workspace_defaults {}",
            "d/a.hcl:1:1: warning[no-effect]: these defaults apply to no workspace",
        ),
        (
            "\"d/b.hcl\"",
            b"",
            "signalbox.hcl:1:11: error[unreadable-file]: cannot read the included file `d/b.hcl`",
        ),
        (
            "\"e/*.hcl\"",
            b"",
            "signalbox.hcl:1:11: error[unreadable-file]: cannot search for included files: e: No such",
        ),
        ("\"d/*.tf\"", b"", "signalbox.hcl:1:11: warning[no-effect]: this pattern includes no file"),
        ("\"d/[ab].hcl\"", b"", "signalbox.hcl:1:11: error[invalid-value]: invalid `include` `d/[ab].hcl`"),
        (
            "local.x\nlocals { x = [] }",
            b"",
            "signalbox.hcl:1:11: error[undefined-variable]: there is no local value `x`; `include` is",
        ),
    ] {
        let files = Files::new(&format!("include = {include}"), &[]);
        files.write("d/a.hcl", content);
        let findings = files.findings();
        assert!(findings.starts_with(expected) && findings.lines().count() == 1, "{include}: {findings}");
    }
}

#[test]
fn syntax_error_keeps_included_files_secret() {
    let twice = "workspace \"w\" { sensitive_variables = { a = \"hunter2\", a = \"hunter2\" } }";
    let files = Files::new("include = \"*.hcl\"", &[("a.hcl", twice), ("b.hcl", "x = \"hunter2\" y")]);
    let found = files.load().unwrap_err();
    assert_eq!(found.len(), 2);
    assert!(!found.render(false).contains("hunter2"), "{}", found.render(false));
    assert_eq!(found.included_files(), ["a.hcl", "b.hcl"].map(|name| files.path().join(name)));
}

#[test]
fn include_limits_are_enforced() {
    let files = Files::new("include = \"d/*.hcl\"", &[]);
    (0..1_000)
        .for_each(|number| files.write(&format!("d/{number}.hcl"), format!("workspace \"w{number}\" {{}}")));
    assert_eq!(files.names().len(), 1_000);
    (0..2).for_each(|number| files.write(&format!("d/{number}.hcl"), "#".repeat(8 << 20)));
    assert!(files.findings().contains("more than 16 MiB in total"), "{}", files.findings());
    files.write("d/one-more.hcl", "");
    assert!(files.findings().contains("matches more than 1000 files"), "{}", files.findings());

    let files = Files::new("include = \"d/*.hcl\"", &[]);
    (0..400).for_each(|number| files.write(&format!("d/{number:0250}.hcl"), ""));
    assert!(files.findings().contains("more than 96 KiB in total"), "{}", files.findings());
}

#[test]
fn candidate_resolves_against_installed_config() {
    let workspace =
        "workspace \"w\" {\n  source \"directory\" { path = \"w\" }\n  description = file(\"../note\")\n}";
    let main = "include = [\"d/*.hcl\", \"*.hcl\"]";
    let installed =
        Files::new(main, &[("d/a.hcl", workspace), ("d/b.hcl", "workspace \"old\" {}"), ("note", "kept")]);
    let copy = Files::new(main, &[("d/a.hcl", workspace)]);
    let (candidate, file) = (copy.path().join("new.hcl"), installed.path().join("signalbox.hcl"));
    std::fs::rename(copy.path().join("signalbox.hcl"), &candidate).unwrap();
    let sent = serde_json::to_value(Config::read_candidate(&candidate, &file, &SystemHost).unwrap()).unwrap();
    let received: config::Candidate = serde_json::from_value(sent).unwrap();
    let config = received.load(&file, &SystemHost).unwrap().config;
    assert_eq!(
        config.workspaces.values().collect::<Vec<_>>(),
        [&installed.load().unwrap().config.workspaces["w"]]
    );

    copy.write("d/c.hcl", "oops");
    let found = Config::read_candidate(&candidate, &file, &SystemHost).err().unwrap();
    assert_eq!(Path::new(&found.iter().last().unwrap().file), copy.path().join("d/c.hcl"));
    assert!(Config::read_candidate(&copy.path().join("missing.hcl"), &file, &SystemHost).is_err());
}

#[test]
fn documented_yaml_example_generates_workspaces() {
    let manual = include_str!("../../../../../docs/reference/functions.md");
    let (_, section) = manual.split_once("## Workspaces from a YAML file").unwrap();
    let example = |fence| section.split_once(fence).unwrap().1.split_once("```").unwrap().0;
    let documented = example("```hcl");
    let swapped = documented.replace("nonsensitive(yamldecode(", "yamldecode(nonsensitive(");
    assert_ne!(documented, swapped);
    for main in [documented, &swapped] {
        let files = Files::new(main, &[("workspaces.yaml", example("```yaml"))]);
        assert_eq!(files.names(), ["network", "shop"]);
        assert_eq!(files.findings(), "");
    }
}

#[test]
fn variable_origins_are_ordered_by_precedence() {
    let main = r#"include = "a.hcl"
workspace_defaults {
  variables             = { all = 1, shared = 1, removed = 1, restored = 1 }
  environment           = { CLEARED = "x" }
  sensitive_environment = { all = "x" }
}"#;
    let included = r#"workspace_defaults { variables = { all = 2, shared = 2, restored = null } }
workspace "w" {
  variables           = { own = 3, removed = null, restored = 3 }
  sensitive_variables = { all = 3 }
  environment         = null
}"#;
    let config = Files::new(main, &[("a.hcl", included)]).load().unwrap().config;
    let mut found = Vec::new();
    for ((is_environment, name), origins) in &config.workspaces["w"].variable_origins {
        for config::VariableOrigin { is_default, defined_at } in origins {
            found.push((*is_environment, name.as_str(), *is_default, config.short_location(defined_at)));
        }
    }
    assert_eq!(
        found,
        [
            (false, "all", false, "a.hcl:2".into()),
            (false, "all", true, "a.hcl:1".into()),
            (false, "all", true, "signalbox.hcl:2".into()),
            (false, "shared", true, "a.hcl:1".into()),
            (false, "shared", true, "signalbox.hcl:2".into()),
            (true, "all", true, "signalbox.hcl:2".into()),
        ]
    );
}
