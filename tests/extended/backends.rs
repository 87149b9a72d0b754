//! Each workspace uses its own state, and an apply must leave that state complete.

use client::{NewRun, Run, Stage};

use crate::page::Visitor;
use crate::support::{Setup, World, auto_apply};

const PARTIAL: &str = r#"
terraform {
  backend "local" {}
}
resource "terraform_data" "a" {}
output "name" { value = "db" }
"#;

/// Two workspaces whose backends name the same file.
fn shared() -> World {
    let setup = Setup::new();
    let backend = format!("backend_config = {{ path = {:?} }}", setup.shared("first.tfstate"));
    setup
        .workspace_with("one", PARTIAL, |one| one.with(&backend))
        .workspace_with("two", PARTIAL, |two| two.with(&backend))
        .start()
}

#[track_caller]
fn assert_error(run: &Run, part: &str) {
    assert!(run.error().is_some_and(|error| error.contains(part)), "{:?}", run.error());
}

#[tokio::test]
async fn first_apply_claims_backend_location() {
    let world = shared();
    let waiting = world.reaches(&world.queue("two").await, "Needs Confirmation").await;
    world.auto_applies("one", "Applied").await;
    world.confirm(&waiting).await;
    assert_error(&world.reaches(&waiting, "Apply Errored").await, "another workspace (one)");

    let forced = world.queue_as("operator", "two", NewRun { allow_new_state: true, ..auto_apply() }).await;
    assert_error(&world.reaches(&forced, "Plan Errored").await, "another workspace (one)");
    assert!(world.log(&forced, Stage::Plan).await.contains("Error: the backend location"));
}

#[tokio::test]
async fn changed_backend_location_requires_acceptance() {
    let world = shared();
    world.auto_applies("one", "Applied").await;
    world.change_config(|config| config.replacen("first.tfstate", "second.tfstate", 1)).await;
    assert_error(&world.auto_applies("one", "Plan Errored").await, "location changed");

    std::fs::rename(world.path().join("shared/first.tfstate"), world.path().join("shared/second.tfstate"))
        .unwrap();
    let moved = world.queue_as("operator", "one", NewRun { allow_new_state: true, ..auto_apply() }).await;
    world.reaches(&moved, "No Changes").await;
    world.auto_applies("one", "No Changes").await;
    world.auto_applies("two", "Applied").await;
}

#[tokio::test]
async fn backend_outputs_and_unlock_require_permission() {
    let world = shared();
    world.auto_applies("one", "Applied").await;
    let id = world.workspace("one").await.id.clone();
    let outputs = world.client("reader").current_outputs(&id).await.unwrap().unwrap();
    let output = world.client("reader").output(&outputs[0].id).await.unwrap();
    assert_eq!(output.value.as_ref().unwrap().get(), "\"db\"");
    assert!(world.client("stranger").output(&outputs[0].id).await.is_err());
    let tab = Visitor::sign_in(&world, "reader").await.get("/app/acme/workspaces/one/state").await.1;
    assert!(
        tab.contains("Stored in the <code>local</code> backend") && tab.contains("first.tfstate"),
        "{tab}"
    );
    assert!(tab.contains("Outputs") && !tab.contains("State versions"), "{tab}");
    let pulled = world.cli("reader").args(["state", "pull", "one"]).output().unwrap();
    assert!(String::from_utf8_lossy(&pulled.stderr).contains("first.tfstate"), "{pulled:?}");

    let run = NewRun { plan_only: Some(true), force_unlock: Some("1234".into()), ..NewRun::default() };
    assert!(world.client("operator").create_run(&id, &run).await.is_err());
    assert!(world.client("admin").create_run(&id, &run).await.is_ok());
}

#[tokio::test]
async fn rejects_backend_settings_that_lose_state() {
    let setup = Setup::new();
    let absolute = format!("backend_config = {{ path = {:?} }}", setup.shared("a.tfstate"));
    let world = setup
        .workspace_with("relative", PARTIAL, |it| it.with(r#"backend_config = { path = "a.tfstate" }"#))
        .workspace_with("named", PARTIAL, |it| it.with(&absolute).with(r#"terraform_workspace = "prod""#))
        .start();
    assert_error(&world.auto_applies("relative", "Plan Errored").await, "need an external backend");
    assert_error(&world.auto_applies("named", "Plan Errored").await, "`workspace_dir`");
}

#[tokio::test]
async fn incomplete_or_unexpected_state_locks_workspace() {
    let main = "resource \"terraform_data\" \"kept\" {}\nresource \"terraform_data\" \"lost\" {}";
    for (tamper, error) in [
        ("terraform state rm terraform_data.lost", "after the apply (terraform_data.lost)"),
        (
            "mkdir -p terraform.tfstate.d/x && cp terraform.tfstate terraform.tfstate.d/x",
            "unexpected state file",
        ),
    ] {
        let script = format!("[ \"$1\" != apply ] || {{ terraform \"$@\" && {tamper}; exit; }}");
        let world = Setup::new().workspace_with_script("net", main, &script).start();
        assert_error(&world.auto_applies("net", "Applied").await, error);
        assert!(world.workspace("net").await.locked);
        assert_eq!(world.resources("net").await[0], "terraform_data.kept");
    }
}
