//! Existing infrastructure is migrated without being recreated.

use std::path::{Path, PathBuf};

use client::{NewRun, Run, Stage};
use serde_json::json;

use crate::support::{Setup, World, auto_apply, terraform, wait_for};

fn state(serial: u64) -> String {
    json!({
        "version": 4, "terraform_version": "1.11.4", "serial": serial, "lineage": "of-the-estate",
        "outputs": { "size": { "value": "small", "type": "string" } },
        "resources": [{
            "mode": "managed", "type": "terraform_data", "name": "thing",
            "provider": "provider[\"terraform.io/builtin/terraform\"]",
            "instances": [{ "schema_version": 0, "attributes": {
                "id": "made-by-hand", "input": { "value": "small", "type": "string" },
                "output": { "value": "small", "type": "string" }, "triggers_replace": null,
            } }],
        }],
        "check_results": null,
    })
    .to_string()
}

fn with_backend(block: &str) -> String {
    format!("terraform {{\n{block}\n}}\n{}", terraform::SIMPLE)
}

/// Starts a world with one workspace, whose source contains `main` and `files`.
fn world(main: &str, files: &[(&str, &str)]) -> World {
    let world = Setup::new().workspace("net", main).start();
    for (name, content) in files {
        let path = world.source("net").join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    }
    world
}

/// Asserts that an auto-apply run fails before planning, and that its error suggests `command`.
async fn assert_stops(world: &World, found: &str, command: &str) -> Run {
    let run = world.queue_as("operator", "net", auto_apply()).await;
    let run = world.reaches(&run, "Plan Errored").await;
    let words = run.error().unwrap_or_default();
    assert!(words.contains(found), "{words}");
    assert!(words.contains(command) && words.contains("--allow-new-state"), "{words}");
    let log = world.log(&run, Stage::Plan).await;
    assert!(log.contains(command) && !log.contains("terraform_data.thing"), "{log}");
    run
}

fn cli(world: &World, arguments: &[&str]) -> String {
    let done = world.cli("admin").args(arguments).output().unwrap();
    let words = String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned();
    assert!(done.status.success(), "{arguments:?}: {words}");
    words
}

fn push_state(world: &World, file: &Path) {
    cli(world, &["workspace", "lock", "net"]);
    cli(world, &["state", "push", "net", file.to_str().unwrap()]);
    cli(world, &["workspace", "unlock", "net"]);
}

#[tokio::test]
async fn renamed_workspace_keeps_state() {
    let world = Setup::new().workspace("db", terraform::SIMPLE).start();
    let run = world.queue_as("operator", "db", auto_apply()).await;
    world.reaches(&run, "Applied").await;
    world.change_config(|config| config.replace("workspace \"db\" {", "workspace \"db-prod\" {")).await;
    wait_for("there is a workspace of that name", async || {
        world.client("owner").workspace("db-prod").await.ok()
    })
    .await;
    let refused = world.cli("operator").args(["run", "start", "db-prod"]).output().unwrap();
    let words = String::from_utf8(refused.stderr).unwrap();
    assert!(words.contains("renamed_from = \"db\""), "{words}");
    let renamed = "workspace \"db-prod\" {\n  renamed_from = \"db\"";
    world.change_config(|config| config.replace("workspace \"db-prod\" {", renamed)).await;
    wait_for("it has its state", async || world.state("db-prod").await).await;
    let run = world.queue("db-prod").await;
    world.reaches(&run, "No Changes").await;
}

#[tokio::test]
async fn local_state_blocks_runs_until_pushed() {
    let estate = state(5);
    for (file, main) in [
        ("terraform.tfstate", terraform::SIMPLE.to_owned()),
        ("errored.tfstate", terraform::SIMPLE.to_owned()),
        ("terraform.tfstate.backup", terraform::SIMPLE.to_owned()),
        ("terraform.tfstate.d/prod/terraform.tfstate", terraform::SIMPLE.to_owned()),
        ("state/prod.tfstate", with_backend("  backend \"local\" {\n    path = \"state/prod.tfstate\"\n  }")),
        ("terraform.tfstate", with_backend("  cloud {\n    organization = \"acme\"\n  }")),
    ] {
        // The state is detected even if `.terraformignore` excludes it.
        let world = world(&main, &[(file, &estate), (".terraformignore", "*.tfstate\nstate/\n")]);
        let path = world.source("net").join(file);
        let command = format!("signalbox state push net {}", path.display());
        assert_stops(&world, "serial 5, 1 resource", &command).await;
        push_state(&world, &path);
        let run = world.queue("net").await;
        world.reaches(&run, "No Changes").await;
    }
}

#[tokio::test]
async fn external_state_blocks_first_run() {
    let remote = "  backend \"remote\" {\n    organization = \"acme\"\n    workspaces {\n      name = \"net\"\n    }\n  }";
    for (main, files, found) in [
        (with_backend("  cloud {\n    organization = \"acme\"\n  }"), vec![], "the cloud block"),
        (with_backend(remote), vec![], "the backend \"remote\""),
        (
            terraform::SIMPLE.to_owned(),
            vec![(".terraform/terraform.tfstate", r#"{"version":3,"backend":{"type":"s3","config":{}}}"#)],
            "the backend \"s3\"",
        ),
        (terraform::SIMPLE.to_owned(), vec![("terraform.tfstate", "{ not a state")], "can't be read"),
    ] {
        let world = world(&main, &files);
        assert_stops(&world, found, "signalbox state push net ").await;
        // `allow_new_state` overrides the check, and is needed only once.
        let run = NewRun { allow_new_state: true, ..auto_apply() };
        let run = world.queue_as("operator", "net", run).await;
        world.reaches(&run, "Applied").await;
        let run = world.queue("net").await;
        world.reaches(&run, "No Changes").await;
    }
}

#[tokio::test]
async fn empty_or_unrelated_state_is_ignored() {
    let empty =
        json!({ "version": 4, "serial": 9, "lineage": "x", "outputs": {}, "resources": [] }).to_string();
    let world = world(
        terraform::SIMPLE,
        &[
            ("terraform.tfstate", &empty),
            ("data/other.tfstate", &state(1)),
            ("modules/x/terraform.tfstate", &state(1)),
        ],
    );
    let run = world.queue_as("operator", "net", auto_apply()).await;
    world.reaches(&run, "Applied").await;
}

#[tokio::test]
async fn committed_state_blocks_first_run() {
    let setup = Setup::new();
    let repository = setup.path().join("repository");
    std::fs::create_dir_all(&repository).unwrap();
    std::fs::write(repository.join("main.tf"), terraform::SIMPLE).unwrap();
    std::fs::write(repository.join("terraform.tfstate"), state(7)).unwrap();
    for arguments in [
        vec!["init", "--quiet", "--initial-branch=main"],
        vec!["add", "--force", "."],
        vec!["-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "--quiet", "-m", "first"],
    ] {
        let git = std::process::Command::new("git").current_dir(&repository).args(arguments).status();
        assert!(git.unwrap().success());
    }
    let block = format!(
        "workspace \"net\" {{\n  source \"git\" {{ url = \"file://{}\" }}\n  access = {{ operators = \"write\" }}\n}}",
        repository.display()
    );
    let world = setup.block(&block).start();
    assert_stops(
        &world,
        "terraform.tfstate (serial 7, 1 resource)",
        "signalbox state push net terraform.tfstate",
    )
    .await;
}

/// Returns a configuration whose local backend has an absolute path, which counts as external.
fn absolute(file: &Path) -> String {
    with_backend(&format!("  backend \"local\" {{\n    path = {file:?}\n  }}"))
}

#[tokio::test]
async fn external_backend_rejects_state_push_and_pull() {
    let setup = Setup::new();
    let kept: PathBuf = setup.shared("elsewhere.tfstate");
    let world = setup.workspace("net", &absolute(&kept)).start();
    let file = world.path().join("mine.tfstate");
    std::fs::write(&file, state(1)).unwrap();
    // Check both before and after the first run.
    for run in [false, true] {
        if run {
            let run = world.queue_as("operator", "net", auto_apply()).await;
            world.reaches(&run, "Applied").await;
        }
        cli(&world, &["workspace", "lock", "net"]);
        for arguments in [vec!["state", "push", "net", file.to_str().unwrap()], vec!["state", "pull", "net"]]
        {
            let done = world.cli("admin").args(&arguments).output().unwrap();
            let words = String::from_utf8_lossy(&done.stderr).into_owned();
            assert!(!done.status.success(), "{arguments:?}");
            let told = words.contains("backend \"local\"");
            assert!(told || (!run && arguments[1] == "pull"), "{arguments:?}: {words}");
        }
        cli(&world, &["workspace", "unlock", "net"]);
    }
}

#[tokio::test]
async fn backend_change_requires_state_migration() {
    let setup = Setup::new();
    let kept = setup.shared("elsewhere.tfstate");
    let world = setup.workspace("net", terraform::SIMPLE).start();
    let main = world.source("net").join("main.tf");
    let run = world.queue_as("operator", "net", auto_apply()).await;
    world.reaches(&run, "Applied").await;

    // Move from Signalbox to a backend.
    std::fs::write(&main, absolute(&kept)).unwrap();
    assert_stops(
        &world,
        "signalbox has stored the state of this workspace until now",
        "signalbox state pull net > net.tfstate",
    )
    .await;
    std::fs::write(&kept, cli(&world, &["state", "pull", "net"])).unwrap();
    let moved = NewRun { allow_new_state: true, ..NewRun::default() };
    let run = world.queue_as("operator", "net", moved).await;
    world.reaches(&run, "No Changes").await;
    let run = world.queue("net").await;
    world.reaches(&run, "No Changes").await;

    // Move back to Signalbox.
    std::fs::write(&main, terraform::SIMPLE).unwrap();
    let run = world.queue("net").await;
    let run = world.ends(&run).await;
    assert_eq!(run.state_name(), "No Changes", "it has the state still: {:?}", run.error());
}
