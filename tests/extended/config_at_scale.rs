//! Included files, rejected reloads and `signalbox config diff`, with a running daemon.

use std::process::Output;

use client::{ClientError, Stage};
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::page::Visitor;
use crate::support::{Setup, World, terraform, wait_for};

/// A daemon whose config file includes `conf.d/*.hcl`.
fn including(setup: Setup, files: &[(&str, &str)]) -> Setup {
    std::fs::create_dir(setup.path().join("conf.d")).unwrap();
    for (name, text) in files {
        std::fs::write(setup.path().join("conf.d").join(name), text).unwrap();
    }
    setup.block("include = \"conf.d/*.hcl\"")
}

fn write(world: &World, name: &str, text: &str) {
    std::fs::write(world.path().join("conf.d").join(name), text).unwrap();
}

async fn has_workspaces(world: &World, expected: &[&str]) {
    wait_for("the workspaces are as expected", async || {
        let all = world.client("owner").all_workspaces().await.unwrap();
        all.iter().map(|workspace| workspace.name.as_str()).eq(expected.iter().copied()).then_some(())
    })
    .await;
}

async fn rejection(world: &World) -> wire::RejectedReload {
    wait_for("a reload is rejected", async || {
        world.client("owner").config_status().await.unwrap().rejected_reload
    })
    .await
}

/// The exit status, stdout and stderr.
fn cli(world: &World, user: &str, arguments: &[&str]) -> (i32, String, String) {
    let Output { status, stdout, stderr } = world.cli(user).args(arguments).output().unwrap();
    (status.code().unwrap(), String::from_utf8(stdout).unwrap(), String::from_utf8(stderr).unwrap())
}

#[tokio::test]
async fn included_file_changes_trigger_reload() {
    let world = including(Setup::new(), &[("a.hcl", "workspace \"a\" {}")]).start();
    write(&world, "b.hcl", "\nworkspace \"b\" { for_each = toset([\"x\"]) }");
    has_workspaces(&world, &["a", "b-x"]).await;
    assert_eq!(world.workspace("b-x").await.signalbox.defined_at.as_deref(), Some("conf.d/b.hcl:2"));
    write(&world, "b.hcl", "workspace \"b\" { for_each = toset([\"x\", \"y\"]) }");
    has_workspaces(&world, &["a", "b-x", "b-y"]).await;
    std::fs::remove_file(world.path().join("conf.d/b.hcl")).unwrap();
    wait_for("the workspaces are removed", async || {
        let diff =
            world.client("owner").config_preview(&wire::ConfigDiffRequest::default()).await.unwrap().diff;
        diff.changes.is_empty().then_some(())
    })
    .await;
}

#[tokio::test]
async fn emptied_include_blocks_reload_until_sighup() {
    let world = including(Setup::new(), &[("a.hcl", "workspace \"a\" {}")]).start();
    write(&world, "a.hcl", "");
    let first = rejection(&world).await;
    assert!(first.errors[0].contains("a.hcl is now empty"), "{first:?}");
    write(&world, "b.hcl", "workspace \"b\" {}");
    wait_for("the new file is noticed", async || (rejection(&world).await.at > first.at).then_some(())).await;
    let (status, changes, _) = cli(&world, "owner", &["config", "diff"]);
    let expected =
        "- workspace.a\n+ workspace.b\n    + auto_apply = false\n\n1 to add, 0 to change, 1 to remove.\n";
    assert_eq!((status, changes.as_str()), (0, expected));
    world.daemon().signal(Signal::HUP);
    world.workspace("b").await;
}

#[tokio::test]
async fn rejected_reload_is_shown_only_to_owners() {
    let world = including(Setup::new(), &[]).workspace("net", terraform::SIMPLE).start();
    write(
        &world,
        "a.hcl",
        "workspace \"w\" {\n  for_each = { a = \"hunter2\" }\n  run_triggers = [\"<b>\"]\n}",
    );
    write(&world, "b.hcl", "workspace \"valid\" {}");
    let error = "conf.d/a.hcl:3:19: error[unknown-reference]: there is no workspace `<b>` (in `w[\"a\"]`)";
    assert!(rejection(&world).await.errors[0].contains(error));
    for arguments in [&["workspace", "list"][..], &["run", "start", "net"]] {
        let (status, _, notes) = cli(&world, "owner", arguments);
        assert!(
            status == 0 && notes.contains("config reload was rejected") && notes.contains(error),
            "{notes}"
        );
        assert!(!cli(&world, "operator", arguments).2.contains("reload"));
    }
    let (status, _, notes) = cli(&world, "owner", &["config", "diff"]);
    assert!(status == 2 && notes.contains(error) && !notes.contains("hunter2"), "{notes}");
    let page = async |user| Visitor::sign_in(&world, user).await.get("/app/acme/workspaces").await.1;
    let shown = page("owner").await;
    assert!(shown.contains("config reload was rejected") && shown.contains("`&#60;b&#62;`"), "{shown}");
    assert!(!page("operator").await.contains("rejected"));
    assert!(matches!(world.client("operator").config_status().await, Err(ClientError::NotFound(_))));
    assert_eq!(cli(&world, "operator", &["config", "diff"]).0, 1);

    write(&world, "a.hcl", "workspace \"w\" {}");
    has_workspaces(&world, &["net", "valid", "w"]).await;
    wait_for("the notice is gone", async || (!page("owner").await.contains("rejected")).then_some(())).await;
    assert_eq!(cli(&world, "owner", &["workspace", "list"]).2, "");
}

#[tokio::test]
async fn config_diff_shows_changes_without_secrets() {
    let workspace = |auto_apply: bool, secret: &str| {
        format!(
            "workspace \"a\" {{\n  auto_apply = {auto_apply}\n  sensitive_variables = {{ password = {secret:?} }}\n  \
             source \"directory\" {{ path = \"relative\" }}\n}}"
        )
    };
    let world = including(Setup::new(), &[("a.hcl", &workspace(false, "hunter2"))]).start();
    let copy = tempfile::tempdir().unwrap();
    let file = copy.path().join("signalbox.hcl");
    std::fs::copy(world.config_file(), &file).unwrap();
    let diff = ["config", "diff", file.to_str().unwrap(), "--json"];
    assert!(cli(&world, "owner", &diff[..3]).1.starts_with("No changes"));

    std::fs::create_dir(copy.path().join("conf.d")).unwrap();
    std::fs::write(copy.path().join("conf.d/a.hcl"), workspace(true, "hunter3")).unwrap();
    let expected = "~ workspace.a\n    ~ auto_apply = false -> true\n    ~ sensitive_variables.password = (hidden)\n\n\
                    0 to add, 1 to change, 0 to remove.\n";
    assert_eq!(cli(&world, "owner", &diff[..3]), (0, expected.to_owned(), String::new()));
    let document: Value = serde_json::from_str(&cli(&world, "owner", &diff).1).unwrap();
    let settings = json!([
        { "name": "auto_apply", "action": "change", "before": false, "after": true, "needs_restart": false },
        { "name": "sensitive_variables.password", "action": "change", "before": null, "after": null, "needs_restart": false },
    ]);
    assert_eq!(
        document["changes"],
        json!([{ "address": "workspace.a", "action": "change", "settings": settings }])
    );
    assert!(!world.workspace("a").await.auto_apply);

    std::fs::write(copy.path().join("conf.d/a.hcl"), "oops").unwrap();
    let (status, document, _) = cli(&world, "owner", &diff);
    assert_eq!((status, &serde_json::from_str::<Value>(&document).unwrap()["valid"]), (2, &json!(false)));
}

#[tokio::test]
async fn config_diff_names_what_leaves_a_control_and_the_applies_that_start() {
    let controls = "freeze \"close\" {\nworkspaces = [\"frozen-*\"]\nfrom = \"2020-01-01\"\n}\n\
                    approval \"two\" {\nworkspaces = [\"ruled-*\"]\ncount = 2\n}";
    // The operator starts the runs, and so is their author, beside the unknown one of the directory.
    let cases = [
        ("frozen-confirmed", &["operator"][..], false),
        ("frozen-undecided", &[], false),
        ("ruled-approved", &["admin", "owner"], true),
        ("ruled-by-author", &["operator"], false),
    ];
    let setup = cases.iter().fold(Setup::new(), |setup, (name, ..)| setup.workspace(name, terraform::SIMPLE));
    let world = setup.block(controls).start();
    let (mut expected, mut starting) = (Vec::new(), Vec::new());
    for (name, confirmers, starts) in cases {
        let run = world.queue(name).await;
        world.reaches(&run, "Needs Confirmation").await;
        for user in confirmers {
            let (status, _, errors) = cli(&world, user, &["run", "confirm", &run.resource.id, "--yes"]);
            assert_eq!(status, 0, "{errors}");
        }
        expected.push(json!([name, "leave-control", null]));
        expected.extend(starts.then(|| json!([name, "start-apply", run.resource.id])));
        starting.extend(starts.then_some(run));
    }

    let copy = tempfile::tempdir().unwrap();
    let file = copy.path().join("signalbox.hcl");
    std::fs::write(&file, std::fs::read_to_string(world.config_file()).unwrap().replace(controls, ""))
        .unwrap();
    let (status, document, _) = cli(&world, "owner", &["config", "diff", file.to_str().unwrap(), "--json"]);
    let document: Value = serde_json::from_str(&document).unwrap();
    let effects = document["workspaces"].as_array().unwrap().iter();
    let effects: Vec<_> = effects.map(|one| json!([one["name"], one["action"], one["run"]])).collect();
    assert_eq!((status, effects), (0, expected));

    world.change_config(|text| text.replace(controls, "")).await;
    for run in &starting {
        world.reaches(run, "Applied").await;
    }
}

async fn included_files_are_hidden(start: fn(Setup) -> World) {
    let setup = Setup::new();
    let directory = setup.path().join("conf.d");
    let main_tf = format!(
        "resource \"terraform_data\" \"read\" {{\n  provisioner \"local-exec\" {{\n    command = \"cat {}/* || true\"\n  }}\n}}\n",
        directory.display()
    );
    let files = [
        (
            "first.hcl",
            "# hunter2\nlocals { password = file(\"password\") }\nworkspace \"a\" { sensitive_variables = { p = local.password } }",
        ),
        ("password", "hunter2"),
        ("readme", "visible-to-runs\n"),
    ];
    let setup = including(setup, &files);
    // Together with the files added below, this reaches the file count limit and nears the path length limit.
    let width = 90 - directory.as_os_str().len();
    (0..997).for_each(|number| {
        std::fs::write(directory.join(format!("{number:0width$}.hcl")), "# hunter2").unwrap()
    });
    let world = start(setup.workspace("reader", &main_tf));
    write(&world, "added.hcl", "# hunter2\nworkspace \"added\" {}");
    world.workspace("added").await;
    write(&world, "rejected.hcl", "# hunter2\nbroken");
    rejection(&world).await;
    let run = world.auto_applies("reader", "Applied").await;
    let log = world.log(&run, Stage::Apply).await;
    assert!(log.contains("visible-to-runs") && !log.contains("hunter2"), "{log}");
}

#[tokio::test]
async fn runs_cannot_read_included_files() {
    included_files_are_hidden(Setup::start).await;
}

#[tokio::test]
async fn unprivileged_runs_cannot_read_included_files() {
    included_files_are_hidden(Setup::start_as_nobody).await;
}
