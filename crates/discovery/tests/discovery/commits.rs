//! What ordinary commits do to discovered workspaces.

use crate::branch::{Branch, rename};
use crate::support::{RESOURCE, s3};

const VARIABLE: &str = "variable \"size\" {}\nresource \"terraform_data\" \"x\" {}\n";
const STACK: &str = "live/prod/terragrunt.stack.hcl";
const UNIT: &str = "remote_state {\n backend = \"s3\"\n config = { bucket = \"b\", key = \"db\" }\n}\n";

fn unit(name: &str, more: &str) -> String {
    format!("unit \"{name}\" {{\n source = \"../../units/{name}\"\n path = \"{name}\"\n{more}\n}}\n")
}

fn app(files: &[(&str, &str)]) -> Branch {
    Branch::with(&[&[("live/app/main.tf", VARIABLE), ("live/app/backend.tf", &*s3("app"))], files].concat())
}

#[test]
fn comments_and_syntax_errors_in_a_stack_remove_no_unit() {
    for (more, directory) in
        [("", "live/prod/.terragrunt-stack/db"), ("no_dot_terragrunt_stack = true", "live/prod/db")]
    {
        let (stack, expected) = (unit("db", more), format!("p-prod-db {directory}"));
        let commented = format!("# Production values.\n{stack}");
        Branch::with(&[(STACK, &commented), ("units/db/terragrunt.hcl", "inputs = values")])
            .has(&[&expected])
            .write(&[(STACK, &format!("{stack}}}"))])
            .has(&[&expected])
            .says("cannot be parsed")
            .write(&[(STACK, &format!("{stack}locals {{ a = values.a }}"))])
            .has(&[&expected])
            .write(&[(STACK, "")])
            .has(&[&format!("{expected} Deleted")]);
    }
}

#[test]
fn root_stays_although_it_now_looks_like_a_module() {
    Branch::with(&[("live/a/main.tf", RESOURCE), ("live/b/main.tf", &s3("b"))])
        .write(&[("live/a/main.tf", VARIABLE), ("live/c/main.tf", VARIABLE)])
        .has(&["p-a live/a", "p-b live/b"])
        .says("it keeps its workspace")
        .says("it gets no workspace, because it is probably a module");
}

#[test]
fn another_environment_is_another_workspace_also_after_a_move_or_a_revert() {
    let mut branch = app(&[("live/app/terraform.tfvars", "size = 1")]);
    branch
        .write(&[("live/app/staging.tfvars", "size = 1")])
        .has(&["p-app live/app", "p-app-staging live/app staging.tfvars @staging"])
        .rename("live/app/", "live/web/")
        .has(&["p-app live/web", "p-app-staging live/web staging.tfvars @staging"]);
    let files = branch.files.clone();
    branch
        .remove("live/web/")
        .has(&["p-app live/web Deleted", "p-app-staging live/web staging.tfvars @staging Deleted"])
        .edit(|all| *all = files)
        .has(&["p-app live/web", "p-app-staging live/web staging.tfvars @staging"])
        .remove("live/web/staging")
        .has(&["p-app live/web", "p-app-staging live/web staging.tfvars @staging Deleted"]);
}

#[test]
fn workspace_keeps_its_files_and_follows_a_renamed_one() {
    let mut branch = app(&[("live/app/prod.tfvars", "size = 1"), ("live/app/common.tfvars", "")]);
    branch
        .write(&[("live/app/global.tfvars", ""), ("live/app/dev.tfvars", "size = 2")])
        .has(&[
            "p-app-dev live/app common.tfvars global.tfvars dev.tfvars @dev",
            "p-app-prod live/app common.tfvars prod.tfvars",
        ])
        .remove("live/app/global")
        .rename("live/app/prod.tfvars", "live/app/env/prod.tfvars")
        .remove("live/app/common")
        .has(&["p-app-dev live/app dev.tfvars @dev", "p-app-prod live/app env/prod.tfvars"]);
    assert_eq!(branch.known["p-app-prod"].root.trigger_paths, ["live/app/common.tfvars"]);
    branch.write(&[("live/app/common.tfvars", "")]).has(&[
        "p-app-dev live/app common.tfvars dev.tfvars @dev",
        "p-app-prod live/app common.tfvars env/prod.tfvars",
    ]);
    app(&[("live/app/prod.tfvars", "size = 1")])
        .write(&[("live/app/common.tfvars", "")])
        .says("none uses common.tfvars");
}

#[test]
fn values_that_become_environments_need_a_decision() {
    app(&[("live/app/terraform.tfvars", "size = 1")])
        .edit(|all| {
            rename(all, "live/app/terraform.tfvars", "live/app/prod.tfvars");
            all.insert("live/app/dev.tfvars".into(), "size = 2".into());
        })
        .has(&["p-app live/app Held"])
        .says("renamed_from = \\\"p-app\\\"");
}

#[test]
fn environments_follow_their_states_into_directories() {
    let backend = |key: &str| format!("bucket = \"b\"\nkey = \"{key}\"");
    let call = |key: &str| format!("{}module \"app\" {{ source = \"../app\" }}", s3(key));
    Branch::with(&[
        ("live/app/main.tf", RESOURCE),
        ("live/app/backend.tf", crate::support::PARTIAL),
        ("live/app/dev.tfbackend", &backend("dev")),
        ("live/app/prod.tfbackend", &backend("prod")),
    ])
    .edit(|all| {
        all.retain(|path, _| path.ends_with("main.tf"));
        all.extend(["dev", "prod"].map(|name| (format!("live/{name}/main.tf"), call(name))));
    })
    .has(&["p-app-dev live/dev", "p-app-prod live/prod"]);
}

#[test]
fn another_customer_from_the_same_template_is_no_move() {
    let replace = |backend: fn(&str) -> String| {
        let files = |name: &str| {
            [
                ("main.tf", VARIABLE.to_owned()),
                ("backend.tf", backend(name)),
                ("terraform.tfvars", format!("size = \"{name}\"")),
            ]
            .map(|(file, text)| (format!("live/{name}/{file}"), text))
        };
        let mut branch = Branch::default();
        branch.edit(|all| all.extend(files("acme"))).edit(|all| *all = files("zenith").into());
        branch
    };
    replace(s3).has(&["p-acme live/acme Deleted", "p-zenith live/zenith"]);
    replace(|_| String::new())
        .has(&["p-acme live/acme Held"])
        .says("If it has moved, give it a block")
        .says("signalbox run start p-acme --destroy");
}

#[test]
fn unit_that_a_stack_takes_over_is_not_deleted() {
    let convert = |text: &str| {
        let mut branch = Branch::with(&[("live/prod/db/terragrunt.hcl", text)]);
        branch.edit(|all| {
            rename(all, "live/prod/db/", "units/db/");
            all.insert(STACK.into(), unit("db", ""));
        });
        branch
    };
    convert(UNIT).has(&["p-prod-db live/prod/.terragrunt-stack/db"]);
    convert(&UNIT.replace("\"b\"", "get_env(\"BUCKET\")")).has(&["p-prod-db live/prod/db Held"]);
}

#[test]
fn what_exceeds_a_limit_is_named() {
    let deep = |depth: usize| format!("live/{}main.tf", "d/".repeat(depth));
    assert_eq!(Branch::with(&[(&deep(20), RESOURCE)]).known.len(), 1);
    Branch::with(&[(&deep(64), RESOURCE)]).has(&[]).says("more than 64 directories deep");
    let stack = String::from_iter((0..5001).map(|number| unit(&format!("u{number}"), "")));
    Branch::with(&[(STACK, &stack)]).has(&[]).says("more than 5,000 units");
}

#[test]
fn new_root_does_not_get_the_workspace_of_one_that_may_have_moved() {
    let edited = |all: &mut crate::branch::Files| {
        rename(all, "live/a/", "live/b/");
        all.insert("live/b/more.tf".into(), String::new());
    };
    Branch::with(&[("live/a/main.tf", RESOURCE)])
        .edit(edited)
        .write(&[("live/a/main.tf", "resource \"terraform_data\" \"other\" {}")])
        .has(&["p-a live/a Held"])
        .remove("live/b/")
        .has(&["p-a live/a"]);
}

#[test]
fn environment_whose_files_are_merged_keeps_its_terraform_workspace() {
    let (shared, own) = ("live/environments/prod/global.tfvars", "live/environments/prod/app.tfvars");
    app(&[("live/app/zone.tf", "variable \"zone\" {}"), (shared, "zone = 1"), (own, "size = 2")])
        .has(&["p-app-prod live/app ../environments/prod/global.tfvars ../environments/prod/app.tfvars"])
        .edit(|all| {
            all.retain(|path, _| !path.ends_with(".tfvars"));
            let file = |name| (format!("live/environments/{name}.tfvars"), "zone = 1\nsize = 2".into());
            all.extend(["dev", "prod"].map(file));
        })
        .has(&[
            "p-app-dev live/app ../environments/dev.tfvars @dev",
            "p-app-prod live/app ../environments/prod.tfvars",
        ]);
}

#[test]
fn module_stays_one_without_its_last_caller_until_it_gets_a_state() {
    let call = "module \"shared\" { source = \"../shared\" }";
    let source = "terraform { source = \"../shared\" }";
    for (caller, text) in [("live/app/main.tf", call), ("live/app/terragrunt.hcl", source)] {
        Branch::with(&[(caller, text), ("live/shared/main.tf", RESOURCE)])
            .has(&["p-app live/app"])
            .remove("live/app/")
            .has(&["p-app live/app Deleted"])
            .remove("live/shared/")
            .write(&[("live/shared/main.tf", RESOURCE)])
            .has(&["p-app live/app Deleted"])
            .says("a module that nothing uses any longer")
            .write(&[("live/shared/backend.tf", &s3("shared"))])
            .has(&["p-app live/app Deleted", "p-shared live/shared"]);
    }
}

#[test]
fn template_stays_one_without_its_last_stack() {
    let stack = unit("db", "").replace("../../units", "../units");
    Branch::with(&[(STACK, &stack), ("live/units/db/terragrunt.hcl", UNIT)])
        .has(&["p-prod-db live/prod/.terragrunt-stack/db"])
        .remove(STACK)
        .has(&["p-prod-db live/prod/.terragrunt-stack/db Deleted"]);
}

#[test]
fn backend_file_of_one_environment_leaves_the_others_alone() {
    let values = ["a", "b", "c"].map(|name| format!("live/app/projects/{name}.tfvars"));
    let mut files = Vec::from_iter(values.iter().map(|path| (path.as_str(), "size = 1")));
    let [a, b, c] =
        ["a", "b", "c"].map(|name| format!("p-app-{name} live/app projects/{name}.tfvars @{name}"));
    let backend = ("live/app/states/a.tfbackend", "key = \"a\"");
    app(&files).has(&[&a, &b, &c]).write(&[backend]).has(&[&a, &b, &c]).says("none uses states/a.tfbackend");
    files.push(backend);
    app(&files).has(&["p-app-a live/app projects/a.tfvars states/a.tfbackend", &b, &c]);
}

#[test]
fn environment_keeps_its_workspace_when_its_neighbours_give_it_another_name() {
    let [a, b] = ["a", "b"].map(|name| format!("live/app/projects/{name}.tfvars"));
    app(&[(&a, "size = 1")])
        .has(&["p-app-projects-a live/app projects/a.tfvars"])
        .write(&[(&b, "size = 1"), ("live/app/states/a.tfbackend", "key = \"a\"")])
        .has(&["p-app-b live/app projects/b.tfvars @b", "p-app-projects-a live/app projects/a.tfvars"]);
}

#[test]
fn one_key_on_two_servers_is_two_states() {
    let on = |host: &str| {
        s3("app").replace("bucket", &format!("endpoints = {{ s3 = \"https://{host}\" }}\n bucket"))
    };
    let with = |other: &str| Branch::with(&[("live/a/main.tf", &on("a")), ("live/b/main.tf", other)]);
    with(&on("b")).has(&["p-a live/a", "p-b live/b"]);
    with(&on("a")).has(&[]).says("same state location");
    with(&s3("app")).has(&[]);
}

#[test]
fn one_key_in_two_partitions_is_two_states() {
    let of = |region: &str| s3("app").replace("bucket", &format!("region = \"{region}\"\n bucket"));
    let with =
        |other: &str| Branch::with(&[("live/a/main.tf", &of("cn-north-1")), ("live/b/main.tf", &of(other))]);
    with("eu-west-1").has(&["p-a live/a", "p-b live/b"]);
    with("cn-northwest-1").has(&[]).says("same state location");
}

#[test]
fn environment_without_a_backend_file_never_gets_the_default_state() {
    let files = [
        ("live/app/dev.tfvars", ""),
        ("live/app/dev.tfbackend", "key = \"dev\""),
        ("live/app/qa.tfvars", ""),
    ];
    app(&files).has(&["p-app-dev live/app dev.tfvars dev.tfbackend", "p-app-qa live/app qa.tfvars @qa"]);
}

#[test]
fn deleted_environment_does_not_take_the_files_of_a_namesake() {
    for [first, second] in [["eu", "us"], ["teams", "sites"]] {
        let paths =
            [first, second].map(|place| ["a", "b"].map(|name| format!("live/app/{place}/{name}.tfvars")));
        let [old, new] =
            paths.each_ref().map(|paths| paths.each_ref().map(|path| (path.as_str(), "size = 1")));
        let mut branch = app(&old);
        let before = branch.write(&new).workspaces();
        let expected =
            before.iter().map(|one| if one.contains(first) { format!("{one} Deleted") } else { one.clone() });
        assert_eq!(branch.remove(&format!("live/app/{first}/")).workspaces(), Vec::from_iter(expected));
        assert_eq!(before.len(), 4);
    }
}
