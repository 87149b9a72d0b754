//! Run triggers, notifications, remote state sharing and SSH keys.

use std::sync::mpsc;

use client::RunFilter;
use serde_json::{Value, json};

use crate::support::{
    Block, Setup, TerraformClient, WAIT_TIMEOUT, World, auto_apply, receiver, terraform, wait_for,
};

async fn runs(world: &World, workspace: &str) -> Vec<client::Run> {
    let filter = RunFilter::default();
    let id = world.workspace(workspace).await.resource.id;
    let runs = world.client("owner").runs(&filter, 1, 100).await.unwrap().items;
    runs.into_iter().filter(|run| run.workspace_id() == Some(&id)).collect()
}

#[tokio::test]
async fn run_trigger_fires_once_across_restarts() {
    let mut world = Setup::new()
        .workspace("net", terraform::SIMPLE)
        .workspace_with("app", terraform::SIMPLE, |workspace| workspace.with("run_triggers = [\"net\"]"))
        .start();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    world.reaches(&run, "Applied").await;
    world.kill_daemon();
    world.start_daemon();
    let triggered = wait_for("a run of app", async || runs(&world, "app").await.pop()).await;
    assert_eq!(triggered.resource.relationships.triggering_run.to_one(), Some(&run.resource.identifier()));
    world.reaches(&triggered, "Needs Confirmation").await;
    // A run without changes triggers nothing.
    let again = world.queue_as("operator", "net", auto_apply()).await;
    world.reaches(&again, "No Changes").await;
    world.kill_daemon();
    world.start_daemon();
    world.confirm(&triggered).await;
    world.reaches(&triggered, "Applied").await;
    assert_eq!(runs(&world, "app").await.len(), 1);
}

#[tokio::test]
async fn config_file_sets_trigger_auto_apply_and_forbids_destroys() {
    let triggered = |setup: Setup, name, settings: &str| {
        setup.workspace_with(name, terraform::SIMPLE, |one| {
            one.with("run_triggers = [\"net\"]").with(settings)
        })
    };
    let setup = Setup::new().workspace("net", terraform::SIMPLE);
    let setup = triggered(
        setup,
        "follows",
        "auto_apply_run_trigger = true\nconfirm_first_plan = false\nallow_destroy_plan = false",
    );
    let world = triggered(setup, "asks", "auto_apply = true\nauto_apply_run_trigger = false").start();
    world.queue_as("operator", "net", auto_apply()).await;
    for (name, state) in [("follows", "Applied"), ("asks", "Needs Confirmation")] {
        let run = wait_for("a triggered run", async || runs(&world, name).await.pop()).await;
        world.reaches(&run, state).await;
    }

    let id = world.workspace("follows").await.resource.id;
    let workspace = json!({ "workspace": { "data": { "type": "workspaces", "id": id } } });
    let destroy = json!({ "data": { "attributes": { "is-destroy": true }, "relationships": workspace } });
    let (status, answer) = world.api("operator", "POST", "runs", destroy).await;
    assert!(
        status == 422 && answer.to_string().contains("does not allow destroy plans"),
        "{status} {answer}"
    );
}

/// Queues a run of `net` that belongs to a change.
async fn queue_in_change(world: &World) -> client::Run {
    let id = world.workspace("net").await.resource.id;
    let new = client::NewRun { change_key: Some("notified".into()), ..client::NewRun::default() };
    world.client("operator").create_run(&id, &new).await.unwrap()
}

#[tokio::test]
async fn notification_is_verified_signed_and_retried() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let id = world.workspace("net").await.resource.id;
    let path = format!("workspaces/{id}/notification-configurations");
    let (deaf, _) = receiver(&[500]);
    let settings = |url: &str| {
        json!({
            "name": "ops", "destination-type": "generic", "enabled": true, "url": url, "token": "between-us",
            "triggers": ["run:needs_attention", "run:completed"],
        })
    };
    let refused = json!({ "data": { "attributes": settings(&deaf) } });
    let (status, answer) = world.api("admin", "POST", &path, refused).await;
    assert!(status == 400 && answer.to_string().contains("status 500"), "{status} {answer}");

    // Accept the verification request, fail once, then accept the rest.
    let (address, received) = receiver(&[200, 503, 200]);
    let notification = world.create(&path, settings(&address)).await;
    let next = || received.recv_timeout(*WAIT_TIMEOUT).unwrap();
    assert_eq!(next().0["notifications"][0]["trigger"], "verification");
    let run = queue_in_change(&world).await;
    let (first, signature) = next();
    let change = run.signalbox.change.as_deref().unwrap();
    assert_eq!(first["change_id"], change);
    assert!(
        first["change_url"].as_str().unwrap().ends_with(&format!("/app/acme/changes/{change}")),
        "{first}"
    );
    assert_eq!(first["notifications"][0]["trigger"], "run:needs_attention");
    assert_eq!((&first["run_id"], &first["workspace_name"]), (&json!(run.id), &json!("net")));
    assert_eq!(signature.len(), 128, "HMAC-SHA-512: {signature}");
    assert_eq!(next().0, first, "what was not taken is sent again");
    world.confirm(&run).await;
    let (last, _) = next();
    assert_eq!(last["notifications"][0]["run_status"], "applied");
    let kept = wait_for("the answers", async || {
        let path = format!("notification-configurations/{notification}");
        let document = world.api("admin", "GET", &path, Value::Null).await.1;
        let responses = document["data"]["attributes"]["delivery-responses"].as_array()?.clone();
        (responses.len() == 3).then_some(document)
    })
    .await;
    assert_eq!(kept["data"]["attributes"]["token"], Value::Null);
    assert_eq!(kept["data"]["attributes"]["delivery-responses"][0]["code"], "200");
    // Only workspace admins can see the URL and responses.
    let path = format!("notification-configurations/{notification}");
    assert_eq!(world.api("operator", "GET", &path, Value::Null).await.0, 404);
}

#[tokio::test]
async fn slack_includes_summary_and_honours_retry_after() {
    let mut world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let path = format!("workspaces/{}/notification-configurations", world.workspace("net").await.resource.id);
    let settings = |name: &str, url: &str| {
        let triggers = ["run:needs_attention", "run:completed"];
        json!({ "name": name, "destination-type": "slack", "enabled": true, "url": url, "triggers": triggers })
    };
    let ((limited_url, limited), (other_url, other)) = (receiver(&[200, 429, 200]), receiver(&[200]));
    let notification = world.create(&path, settings("limited", &limited_url)).await;
    world.create(&path, settings("other", &other_url)).await;
    let next = |from: &mpsc::Receiver<(Value, String)>| {
        from.recv_timeout(*WAIT_TIMEOUT).unwrap().0["text"].to_string()
    };
    assert!(next(&limited).contains("Verification") && next(&other).contains("Verification"));

    let run = queue_in_change(&world).await;
    let link = format!("/app/acme/changes/{}|View the change>", run.signalbox.change.as_deref().unwrap());
    for text in [next(&limited), next(&other)] {
        assert!(text.contains(&link), "{text}");
        assert!(
            text.contains("Queued by operator") && text.contains("1 to add, 0 to change, 0 to destroy"),
            "{text}"
        );
    }
    let path = format!("notification-configurations/{notification}");
    wait_for("the refusal", async || {
        let document = world.api("owner", "GET", &path, Value::Null).await.1;
        (document["data"]["attributes"]["delivery-responses"][0]["code"] == "429").then_some(())
    })
    .await;
    world.kill_daemon();
    world.start_daemon();
    world.confirm(&run).await;
    // The other receiver's first message may be repeated after the crash.
    while !next(&other).contains("Run Completed") {}
    let unfinished = "SELECT count(*) FROM deliveries WHERE due_at IS NOT NULL";
    wait_for("only the paused messages to be left", async || {
        (world.count(unfinished).await == 2).then_some(())
    })
    .await;
    assert!(limited.try_recv().is_err());
}

#[tokio::test]
async fn remote_state_requires_sharing() {
    let world = Setup::new()
        .workspace_with("net", terraform::SIMPLE, |workspace| {
            workspace.with("remote_state_consumers = [\"app\"]")
        })
        .workspace("closed", terraform::SIMPLE)
        .workspace("app", terraform::SIMPLE)
        .start();
    for workspace in ["net", "closed"] {
        let run = world.queue_as("operator", workspace, auto_apply()).await;
        world.reaches(&run, "Applied").await;
    }
    let host = world.daemon().address.strip_prefix("http://").unwrap();
    let reads = |workspace: &str| {
        format!(
            "data \"terraform_remote_state\" \"other\" {{\n  backend = \"remote\"\n  config = {{\n    hostname = \"{host}\"\n    \
             organization = \"acme\"\n    workspaces = {{ name = \"{workspace}\" }}\n  }}\n}}\n\
             output \"read\" {{\n  value = keys(data.terraform_remote_state.other.outputs)\n}}\n"
        )
    };
    let main = world.source("app").join("main.tf");
    std::fs::write(&main, reads("net")).unwrap();
    let run = world.queue_as("operator", "app", auto_apply()).await;
    world.reaches(&run, "Applied").await;
    std::fs::write(&main, reads("closed")).unwrap();
    let run = world.queue_as("operator", "app", auto_apply()).await;
    world.reaches(&run, "Plan Errored").await;
    world.assert_no_leaked_processes();
}

#[tokio::test]
async fn ssh_key_exists_only_during_run() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let value = "-----BEGIN OPENSSH PRIVATE KEY-----\nhunter2-key\n-----END OPENSSH PRIVATE KEY-----";
    let key = world.create("organizations/acme/ssh-keys", json!({ "name": "git", "value": value })).await;
    let workspace = world.create("organizations/acme/workspaces", json!({ "name": "made" })).await;
    let chosen = json!({ "data": { "type": "workspaces", "attributes": { "id": key } } });
    let path = format!("workspaces/{workspace}/relationships/ssh-key");
    assert_eq!(world.api("owner", "PATCH", &path, chosen).await.0, 200);
    let probe = r#"
resource "terraform_data" "key" {
  provisioner "local-exec" {
    command = "echo $GIT_SSH_COMMAND; eval set -- $GIT_SSH_COMMAND; grep -c hunter2 $3"
  }
}
"#;
    let desk = TerraformClient::new(&world, "owner", Block::Cloud, "name = \"made\"", probe);
    desk.terraform(&["init"]).await.exits(0);
    let words = desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    assert!(words.contains("IdentitiesOnly=yes"), "{words}");
    assert!(words.lines().any(|line| line.trim().ends_with("(local-exec): 1")), "{words}");
    // A key that is in use cannot be deleted.
    let (status, answer) = world.api("owner", "DELETE", &format!("ssh-keys/{key}"), Value::Null).await;
    assert!(status == 409 && answer.to_string().contains("made"), "{status} {answer}");
    let left = std::process::Command::new("grep")
        .args(["-rl", "hunter2-key"])
        .arg(world.data_dir())
        .output()
        .unwrap();
    let left = String::from_utf8_lossy(&left.stdout).into_owned();
    assert!(left.lines().all(|file| file.contains("/blobs/")), "{left}");
}
