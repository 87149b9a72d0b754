//! Tests that read units from in-memory repositories.

use std::collections::BTreeMap;

use crate::{
    Backend, Input, Overrides, ReadKind, Source, Subject, Unit, read_stack, read_unit, state_inputs,
};

const UNIT: &str = "live/prod/app/terragrunt.hcl";
const INCLUDE: &str = "include \"root\" {\n path = find_in_parent_folders(\"root.hcl\")\n expose = true\n}\n";

fn read(files: &[(&str, &str)]) -> Unit {
    read_unit(&files.iter().copied().collect::<BTreeMap<_, _>>(), "live/prod/app", Overrides::Possible)
        .unwrap()
}

fn with_root(root: &str, unit: &str) -> Unit {
    read(&[
        (UNIT, &format!("{INCLUDE}{unit}")),
        ("live/root.hcl", root),
        ("live/prod/env.hcl", "locals {\n name = basename(get_terragrunt_dir())\n}"),
        ("live/data.yaml", "base: &base {size: 2, module: web}\napp:\n  <<: *base\n  public: yes\n"),
        ("live/data.tfvars", "zones = [\"a\", \"b\"]"),
        ("live/backend.tpl", "terraform {\n  backend \"${kind}\" {}\n}\n"),
    ])
}

fn paths(unit: &Unit, kind: ReadKind) -> Vec<&str> {
    unit.reads.iter().filter(|read| read.kind == kind).map(|read| read.path.as_str()).collect()
}

fn subjects(unit: &Unit) -> Vec<Subject> {
    unit.unresolved.iter().map(|problem| problem.subject).collect()
}

fn local(root: &str, module: &str) -> Source {
    Source::Local { root: root.to_owned(), module: module.to_owned() }
}

#[test]
fn evaluates_expressions_in_included_file() {
    for (expression, expected) in [
        ("path_relative_to_include()", "prod/app"),
        ("path_relative_from_include()", "../.."),
        ("get_path_from_repo_root()", "live/prod/app"),
        ("get_path_to_repo_root()", "../../.."),
        ("basename(get_parent_terragrunt_dir())", "live"),
        ("basename(dirname(get_original_terragrunt_dir()))", "prod"),
        (r#"basename(abspath(".."))"#, "prod"),
        (r#"reverse(split("/", get_terragrunt_dir()))[1]"#, "prod"),
        (r#"regex(".*/live/(?P<env>\\w+)/", get_terragrunt_dir()).env"#, "prod"),
        (r#"trimprefix(get_terragrunt_dir(), get_repo_root())"#, "/live/prod/app"),
        (r#"replace(path_relative_to_include(), "/", "-")"#, "prod-app"),
        (r#"replace("a12", "/[\\d]+/", "x")"#, "ax"),
        (r#"read_terragrunt_config(find_in_parent_folders("env.hcl")).locals.name"#, "prod"),
        (r#"read_terragrunt_config("none.hcl", { a = "b" }).a"#, "b"),
        (r#"find_in_parent_folders("none.hcl", "fallback")"#, "fallback"),
        (r#"try(file("none"), find_in_parent_folders("none"), {}.a, "last")"#, "last"),
        (r#"yamldecode(file("data.yaml")).app.module"#, "web"),
        (r#"yamldecode(file("data.yaml")).app.public ? "y" : "n""#, "y"),
        (r#"jsondecode(read_tfvars_file("../../data.tfvars")).zones[1]"#, "b"),
        (r#"fileexists("data.yaml") && !can(file("none")) ? "y" : "n""#, "y"),
        (r#"join(",", [for k, v in toset(["b", "a", "c"]) : upper(k) if v != "c"])"#, "A,B"),
        (r#"format("%s-%d", lookup(merge([{ a = "x" }, { a = "y" }]...), "a"), 2 * 3 - 1)"#, "y-5"),
        (r#""%{ for x in slice(flatten([[1], [2, 3]]), 1, 3) }${x}.%{ endfor }""#, "2.3."),
    ] {
        let unit = with_root(&format!("terraform_binary = {expression}"), "");
        assert_eq!(unit.terraform_binary.as_deref(), Some(expected), "{expression}");
        assert_eq!(unit.unresolved, [], "{expression}");
    }
}

#[test]
fn resolves_local_and_remote_sources() {
    let root = "locals {\n base = \"${local.top}/modules\"\n top = get_repo_root()\n}";
    let remote = |address: &str| Source::Remote(address.to_owned());
    for (address, expected) in [
        ("../../../modules//app", local("modules", "modules/app")),
        ("${include.root.locals.base}/app///", local("modules/app", "modules/app")),
        ("${get_path_to_repo_root()}//modules/app?ref=v1", local("", "modules/app")),
        ("code", local("live/prod/app/code", "live/prod/app/code")),
        ("tfr:///a/b/c?version=${get_env(\"V\")}", remote("tfr:///a/b/c?version=**")),
        ("git@example.com:a/b.git//c", remote("git@example.com:a/b.git//c")),
        ("../${get_env(\"M\", \"a\")}", Source::Unknown),
        ("${try(dependency.a.outputs.b, \"../a\")}", Source::Unknown),
        ("../../../../outside", Source::Unknown),
        (r#"${get_env("E") == "" ? "git::https://h/r" : "../../.."}//app"#, local("", "app")),
        (r#"${get_env("E") == "" ? "a" : "b"}"#, Source::Unknown),
    ] {
        let unit = with_root(root, &format!("terraform {{\n source = \"{address}\"\n}}"));
        assert_eq!(subjects(&unit) == [Subject::Source], expected == Source::Unknown, "{address}");
        assert_eq!(unit.source, expected, "{address}");
    }
    assert_eq!(with_root(root, "").source, Source::InPlace);
}

#[test]
fn defaults_apply_without_overrides() {
    let text = r#"feature "f" { default = "b" }
        terraform { source = "${get_env("M", "a")}//${feature.f.value}" }"#;
    let unit = read_unit(&BTreeMap::from([("terragrunt.hcl", text)]), ".", Overrides::None).unwrap();
    assert_eq!(unit.source, local("a", "a/b"));
}

#[test]
fn dependencies_follow_merge_strategy() {
    let root = r#"dependency "a" { config_path = "../a" }
        dependency "b" {
          config_path = "../old"
          enabled = false
        }
        dependencies { paths = ["../c"] }"#;
    for (strategy, expected) in [("shallow", "a b c d"), ("deep", "a b c d"), ("no_merge", "b d")] {
        let text = format!(
            r#"include {{
              path = "../../root.hcl"
              merge_strategy = "{strategy}"
            }}
            dependency "b" {{ config_path = "../b" }}
            dependencies {{ paths = ["../d/", get_env("X")] }}"#
        );
        let unit = read(&[(UNIT, &text), ("live/root.hcl", root)]);
        assert_eq!(unit.dependencies.join(" ").replace("live/prod/", ""), expected);
        assert_eq!(subjects(&unit), [Subject::Dependency]);
    }
}

#[test]
fn records_file_reads() {
    let root = r#"locals {
          a = get_env("A") == "" ? filemd5("a.txt") : sops_decrypt_file("../secret.yaml")
          b = [for name in fileset(".", "rules/*.json") : file(name)]
          c = file("${get_env("HOME")}/.token")
        }
        terraform {
          extra_arguments "files" {
            optional_var_files = ["${get_parent_terragrunt_dir()}/${get_env("E", "dev")}.tfvars"]
            arguments = ["-var-file", "../x.tfvars", "-backend-config=key=a", "-var", get_env("V")]
          }
        }"#;
    let unit = with_root(root, "");
    assert_eq!(unit.includes, ["live/root.hcl"]);
    assert_eq!(paths(&unit, ReadKind::Absent), ["live/prod/root.hcl"]);
    assert_eq!(paths(&unit, ReadKind::File), ["live/a.txt", "live/prod/secret.yaml", "live/rules/*.json"]);
    assert_eq!(paths(&unit, ReadKind::VarFile), ["live/**.tfvars", "live/prod/x.tfvars"]);
    assert_eq!(unit.unresolved, []);
    let inputs =
        r#"inputs = merge(dependency.a.outputs, { a = "${get_repo_root()}/src", b = abspath("..") })"#;
    assert_eq!(paths(&with_root("", inputs), ReadKind::Named), ["src"]);
}

#[test]
fn unknown_paths_record_every_alternative() {
    let unit = with_root(r#"a = file(find_in_parent_folders("vars/${get_env("E")}.json"))"#, "");
    assert_eq!(paths(&unit, ReadKind::File), ["live/prod/vars/**.json", "live/vars/**.json", "vars/**.json"]);
    assert_eq!(unit.unresolved, []);
    let unit = with_root(r#"a = file(get_env("E") == "" ? "a" : "../b")"#, "");
    assert_eq!(paths(&unit, ReadKind::File), ["b", "live/a"]);
}

#[test]
fn detects_backend_type() {
    let generate = |contents| format!("generate \"b\" {{\n path = \"b.tf\"\n contents = {contents}\n}}");
    for (root, expected) in [
        ("remote_state { backend = \"s3\" }".to_owned(), Backend::RemoteState(Some("s3".to_owned()))),
        (
            generate(r#"templatefile("backend.tpl", { kind = "gcs" })"#),
            Backend::Generated(Some("gcs".to_owned())),
        ),
        (generate(r#""terraform {\n # backend \"s3\" {}\n}""#), Backend::None),
        (generate(r#"get_env("CODE")"#), Backend::Unknown),
    ] {
        assert_eq!(with_root(&root, "").backend, expected, "{root}");
    }
}

#[test]
fn reports_settings_that_fail_or_exclude() {
    let root = r#"iam_role = get_env("ROLE")
        skip = true
        errors {
          ignore "all" {}
        }
        feature "off" { default = true }
        exclude {
          if = feature.off.value
          actions = ["all"]
        }"#;
    let unit = with_root(root, "");
    assert!(unit.refused[0].contains("ignore \"all\"") && unit.refused[1].contains("rejects `skip`"));
    assert_eq!((unit.refused.len(), unit.rendered, unit.excluded_actions.len()), (2, None, 0));
    assert_eq!(unit.required_variables, ["ROLE"]);
    let files = BTreeMap::from([("terragrunt.hcl", root)]);
    assert_eq!(read_unit(&files, "", Overrides::Environment).unwrap().excluded_actions, ["all"]);
}

#[test]
fn names_the_inputs_of_a_state_location() {
    let variable = |name: &str| Input::Variable(name.to_owned());
    for (key, expected) in [
        ("path_relative_to_include()", vec![]),
        (r#""${get_env("STAGE", "dev")}/a""#, vec![variable("STAGE")]),
        (r#"get_env("CI", "") == "" ? "a" : get_aws_account_id()"#, vec![variable("CI")]),
        (r#"basename(run_cmd("git", "rev-parse", "--show-toplevel"))"#, vec![Input::CloneName]),
        (
            r#"run_cmd("--terragrunt-quiet", "sh", "-c", "basename $(git rev-parse --show-toplevel)")"#,
            vec![Input::CloneName],
        ),
        (r#"reverse(split("/", get_repo_root()))[0]"#, vec![Input::CloneName]),
        (r#"run_cmd("${get_repo_root()}/key.sh")"#, vec![Input::Command("key.sh".to_owned())]),
    ] {
        let state = format!("remote_state {{\n config = {{ key = {key}, region = get_env(\"REGION\") }}\n}}");
        let generated = format!(
            "generate \"b\" {{\n path = \"b.tf\"\n contents = <<E\nterraform {{\n backend \"s3\" {{\n key = \"${{{key}}}\"\n}}\n}}\nE\n}}"
        );
        for text in [state, generated] {
            assert_eq!(state_inputs(&BTreeMap::from([(UNIT, &*text)]), "live/prod/app"), expected, "{text}");
        }
    }
}

#[test]
fn stacks_generate_units() {
    let outer = r#"stack "env" {
          source = "../stacks/app"
          path   = "eu"
          values = { db = "../../../db" }
        }
        unit "db" {
          source = "git::https://example.com/units.git//db"
          path   = "db"
          values = { network = "../../net" }
        }
        unit "net" {
          source = "../units/net"
          path   = "net"
          no_dot_terragrunt_stack = true
        }"#;
    let inner =
        "unit \"web\" {\n source = \"${get_repo_root()}/units/web\"\n path = \"web\"\n values = values\n}";
    let web = format!("{INCLUDE}dependency \"db\" {{ config_path = values.db }}");
    let files = BTreeMap::from([
        ("root.hcl", "remote_state { config = { key = path_relative_to_include() } }"),
        ("live/terragrunt.stack.hcl", outer),
        ("stacks/app/terragrunt.stack.hcl", inner),
        ("units/net/terragrunt.hcl", ""),
        ("units/web/terragrunt.hcl", &web),
    ]);
    let (db, web) = ("live/.terragrunt-stack/db", "live/.terragrunt-stack/eu/.terragrunt-stack/web");
    let stack = read_stack(&files, "live", Overrides::Possible);
    assert_eq!(Vec::from_iter(stack.units.keys()), [db, web, "live/net"]);
    let unit = read_unit(&files, web, Overrides::Possible).unwrap();
    assert_eq!((&stack.units[web], stack.unresolved), (&unit, vec![]));
    assert_eq!((&unit.dependencies[..], &unit.state_config["key"]), (&[db.to_owned()][..], &web.into()));
    assert_eq!((&unit.source, unit.stack.as_deref()), (&local("units/web", "units/web"), Some("live")));
    assert_eq!(
        paths(&unit, ReadKind::Configuration),
        ["stacks/app/terragrunt.stack.hcl", "live/terragrunt.stack.hcl"]
    );
    assert_eq!(read_unit(&files, db, Overrides::Possible).unwrap().dependencies, ["live/net"]);
    assert_eq!(read_unit(&files, "live/.terragrunt-stack/other", Overrides::Possible), None);
}

#[test]
fn parses_json_syntax() {
    let text = r#"{ "include": { "path": "${find_in_parent_folders()}", "expose": true },
        "locals": { "all": "${include.locals}" },
        "terraform": [{ "source": "../${lookup(local.all, "name")}" }],
        "dependency": { "a": { "config_path": "../a" } } }"#
        .replace("\"name\"", "\\\"name\\\"");
    let unit = read(&[(&format!("{UNIT}.json"), &text), ("terragrunt.hcl", "locals { name = \"m\" }")]);
    assert_eq!(unit.unresolved, []);
    assert_eq!(unit.source, local("live/prod/m", "live/prod/m"));
    assert_eq!(unit.dependencies, ["live/prod/a"]);
}

#[test]
fn unresolved_items_report_their_cause() {
    for (root, expected) in [
        ("a = = 1", "cannot be parsed at line 1, column 5"),
        ("# a\rdependencies {}\r", "has only carriage returns as line endings"),
        (INCLUDE, "is included, so it cannot include a file"),
        ("a = file(get_env(\"F\"))", "computes the path of a file"),
        (
            "a = read_terragrunt_config(\"../${get_env(\"F\")}\")",
            "computes a path for read_terragrunt_config",
        ),
        ("a = run_cmd(\"./script\")", "calls run_cmd"),
        (&"#".repeat(2 << 20), "cannot be read as UTF-8 text of at most 1 MiB"),
    ] {
        assert_eq!(with_root(root, "").unresolved[0].to_string(), format!("live/root.hcl {expected}"));
    }
    assert_eq!(read(&[(UNIT, INCLUDE)]).source, Source::Unknown);
}

#[test]
fn evaluation_cost_is_bounded() {
    let chain = |count: usize, form: &str| {
        let lines =
            (0..count).map(|n| format!("a{n} = {}\n", form.replace('@', &format!("local.a{}", n + 1))));
        format!("locals {{\n{}a{count} = \"xx\"\n}}", lines.collect::<String>())
    };
    for text in [
        chain(5000, "@"),
        chain(50, "\"${@}${@}\""),
        chain(50, "replace(@, \"x\", @)"),
        format!("a = {}1{}", "[for x in [1, 2, 3, 4] : ".repeat(30), "]".repeat(30)),
        format!("a = read_terragrunt_config(\".\")\nb = {}{}", "[".repeat(90), "]".repeat(90)),
        "a = \"${templatefile(\"terragrunt.hcl\", {})}\"".to_owned(),
    ] {
        let unit = read(&[(UNIT, &format!("{text}\nterraform {{ source = local.a0 }}"))]);
        assert_eq!(unit.source, Source::Unknown, "{text:.60}");
        assert_ne!(unit.unresolved, []);
    }
}

#[test]
fn depends_on_the_dependencies_of_files_that_it_reads() {
    let shared = "dependency \"zone\" { config_path = \"zone\" }\ndependencies { paths = [\"unread\"] }";
    let unit = read(&[
        (UNIT, r#"locals { shared = read_terragrunt_config(find_in_parent_folders("shared.hcl")) }"#),
        ("live/shared.hcl", shared),
    ]);
    assert_eq!((unit.dependencies, unit.unresolved), (vec!["live/zone".to_owned()], Vec::new()));
}
