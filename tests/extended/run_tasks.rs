//! Run tasks: external services that decide whether a run may continue.

use std::sync::mpsc;

use serde_json::{Value, json};

use crate::support::{
    Block, Setup, TerraformClient, WAIT_TIMEOUT, World, http, next_request, receiver, terraform, wait_for,
};

const KEY: &str = "between-us";

/// Attaches a mandatory run task to `net`, and returns a channel of its requests.
pub async fn task(world: &World, name: &str, stages: &[&str]) -> mpsc::Receiver<(Value, String)> {
    let (url, received) = receiver(&[200]);
    let task = json!({ "name": name, "url": url, "category": "task", "hmac-key": KEY });
    let task = world.create("organizations/acme/tasks", task).await;
    assert_eq!(received.recv_timeout(*WAIT_TIMEOUT).unwrap().0["stage"], "test");
    let workspace = world.workspace("net").await.resource.id;
    let attached = json!({ "data": {
        "attributes": { "enforcement-level": "mandatory", "stages": stages },
        "relationships": { "task": { "data": { "type": "tasks", "id": task } } },
    } });
    let (status, answer) =
        world.api("admin", "POST", &format!("workspaces/{workspace}/tasks"), attached).await;
    assert_eq!(status, 201, "{answer}");
    received
}

/// Calls the API with the access token from a run task's payload.
async fn request_as_task(question: &Value, method: &str, url: &Value, body: Value) -> (u16, Value) {
    let client = http().build().unwrap();
    let request = client.request(method.parse().unwrap(), url.as_str().unwrap());
    let request = request.bearer_auth(question["access_token"].as_str().unwrap());
    let request = request.header("content-type", "application/vnd.api+json").body(body.to_string());
    let answer = request.send().await.unwrap();
    (answer.status().as_u16(), serde_json::from_str(&answer.text().await.unwrap()).unwrap_or_default())
}

pub async fn send_result(question: &Value, status: &str, message: &str) -> u16 {
    let answer = json!({ "data": { "type": "task-results", "attributes": {
        "status": status, "message": message, "url": "https://costs.example/1",
    } } });
    request_as_task(question, "PATCH", &question["task_result_callback_url"], answer).await.0
}

#[tokio::test]
async fn terraform_cli_shows_post_plan_task_result() {
    let world = Setup::new().workspace_without_source("net").start();
    let received = task(&world, "costs", &["post_plan"]).await;
    let desk = TerraformClient::init_net(&world, Block::Cloud, terraform::SIMPLE).await;

    let asked = async {
        let (question, signature, received) = tokio::task::spawn_blocking(move || {
            let (question, signature) = received.recv_timeout(*WAIT_TIMEOUT).unwrap();
            (question, signature, received)
        })
        .await
        .unwrap();
        assert_eq!(signature.len(), 128, "HMAC-SHA-512: {signature}");
        assert_eq!((&question["stage"], &question["workspace_name"]), (&json!("post_plan"), &json!("net")));
        let (status, plan) =
            request_as_task(&question, "GET", &question["plan_json_api_url"], Value::Null).await;
        assert!(status == 200 && plan["resource_changes"].is_array(), "{status} {plan}");
        // The task's token cannot read state or memberships.
        let base =
            question["task_result_callback_url"].as_str().unwrap().split("/task-results").next().unwrap();
        let state = json!(format!(
            "{base}/workspaces/{}/current-state-version",
            question["workspace_id"].as_str().unwrap()
        ));
        assert_eq!(request_as_task(&question, "GET", &state, Value::Null).await.0, 404);
        let members =
            format!("{}/api/v2/organizations/acme/organization-memberships", world.daemon().address);
        assert_eq!(request_as_task(&question, "GET", &json!(members), Value::Null).await.0, 404);
        assert_eq!(send_result(&question, "running", "counting").await, 200);
        assert_eq!(send_result(&question, "failed", "it costs 40 a month").await, 200);
        received
    };
    let (done, received) = tokio::join!(desk.terraform(&["apply", "-auto-approve"]), asked);
    let words = done.exits(1);
    assert!(words.contains("Post-plan Tasks") && words.contains("it costs 40 a month"), "{words}");
    assert!(world.state("net").await.is_none(), "nothing was applied");

    let agrees = async {
        let (question, _) = next_request(received).await;
        assert_eq!(send_result(&question, "passed", "it costs 3 a month").await, 200);
    };
    let (done, ()) = tokio::join!(desk.terraform(&["apply", "-auto-approve"]), agrees);
    let words = done.exits(0);
    assert!(words.contains("it costs 3 a month") && words.contains("Apply complete!"), "{words}");
}

#[tokio::test]
async fn result_is_final_and_token_is_revoked() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let received = task(&world, "costs", &["post_plan"]).await;
    let run = world.queue("net").await;
    let (question, _) = next_request(received).await;
    assert_eq!(send_result(&question, "passed", "it costs 3 a month").await, 200);
    assert_eq!(send_result(&question, "failed", "it costs 40 a month").await, 409);

    let run = world.reaches(&run, "Needs Confirmation").await;
    world.cancel(&run).await;
    wait_for("the token is revoked", async || {
        (send_result(&question, "failed", "").await == 401).then_some(())
    })
    .await;
}

#[tokio::test]
async fn task_creation_rejects_failing_endpoint() {
    let world = Setup::new().start();
    let (deaf, _) = receiver(&[500]);
    for (url, why) in [(deaf.as_str(), "the status 500"), ("http://127.0.0.1:1/", "can't be reached")] {
        let task = json!({ "data": { "attributes": { "name": "deaf", "url": url } } });
        let (status, answer) = world.api("owner", "POST", "organizations/acme/tasks", task).await;
        assert!(status == 422 && answer.to_string().contains(why), "{status} {answer}");
    }
}

/// Fails the next run task request, and returns its payload.
async fn fail_next_task(received: mpsc::Receiver<(Value, String)>) -> Value {
    let (question, _) = next_request(received).await;
    assert_eq!(send_result(&question, "failed", "it costs too much").await, 200);
    question
}

#[tokio::test]
async fn workspace_cannot_override_global_task() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let received = task(&world, "costs", &["post_apply"]).await;
    let (_, tasks) = world.api("owner", "GET", "organizations/acme/tasks", Value::Null).await;
    let everywhere = json!({ "enabled": true, "stages": ["post_plan"], "enforcement-level": "mandatory" });
    let change = json!({ "data": { "attributes": { "global-configuration": everywhere } } });
    let path = format!("tasks/{}", tasks["data"][0]["id"].as_str().unwrap());
    assert_eq!(world.api("owner", "PATCH", &path, change).await.0, 200);
    let run = world.queue("net").await;
    assert_eq!(fail_next_task(received).await["stage"], "post_plan");
    world.reaches(&run, "Plan Errored").await;
}

#[tokio::test]
async fn remote_backend_logs_task_failure() {
    for stage in ["pre_plan", "pre_apply"] {
        let world = Setup::new().workspace_without_source("net").start();
        let received = task(&world, "costs", &[stage]).await;
        let desk = TerraformClient::init_net(&world, Block::Remote, terraform::SIMPLE).await;
        let (done, question) =
            tokio::join!(desk.terraform(&["apply", "-auto-approve"]), fail_next_task(received));
        assert_eq!(question["workspace_working_directory"], "");
        let words = done.exits(1);
        assert!(words.contains("it costs too much"), "{stage}: {words}");
    }
}

#[tokio::test]
async fn pre_plan_task_reads_only_own_run() {
    let mut world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let earlier = world.queue("net").await;
    let earlier = world.reaches(&earlier, "Needs Confirmation").await;
    world.cancel(&earlier).await;
    let received = task(&world, "scanner", &["pre_plan"]).await;
    let run = world.queue("net").await;
    let (mut question, _) = next_request(received).await;

    let download =
        http().build().unwrap().get(question["configuration_version_download_url"].as_str().unwrap());
    let archive = download.bearer_auth(question["access_token"].as_str().unwrap()).send().await.unwrap();
    let files = crate::workspace_privacy::names_in(
        &world,
        &archive.error_for_status().unwrap().bytes().await.unwrap(),
    );
    assert_eq!(files, ["main.tf"]);

    let (address, workspace) = (world.daemon().address.clone(), world.workspace("net").await.resource.id);
    let get = async |path: String| {
        request_as_task(&question, "GET", &json!(format!("{address}/api/v2/{path}")), Value::Null).await
    };
    assert_eq!(get(format!("runs/{}", run.id)).await.0, 200);
    let event = world.events(&earlier).await[0].id.clone();
    for path in [
        format!("runs/{}", earlier.id),
        format!("run-events/{event}"),
        format!("plans/{}/json-output", earlier.plan_id().unwrap()),
        format!("configuration-versions/{}/download", earlier.id.replace("run-", "cv-")),
        format!("workspaces/{workspace}/runs"),
        format!("workspaces/{workspace}/configuration-versions"),
    ] {
        assert_eq!(get(path.clone()).await.0, 404, "{path}");
    }
    let (status, document) = get(format!("workspaces/{workspace}?include=current_run.plan")).await;
    assert!(status == 200 && !document.to_string().contains("log-read-url"), "{document}");

    std::fs::write(world.source("net").join("main.tf"), "not what the task saw").unwrap();
    world.kill_daemon();
    world.start_daemon();
    let callback =
        question["task_result_callback_url"].as_str().unwrap().replace(&address, &world.daemon().address);
    question["task_result_callback_url"] = callback.into();
    assert_eq!(send_result(&question, "passed", "").await, 200);
    world.reaches(&run, "Needs Confirmation").await;
}

#[tokio::test]
async fn hmac_key_survives_api_round_trip() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let received = task(&world, "costs", &["post_plan"]).await;
    let task = world.api("owner", "GET", "organizations/acme/tasks", Value::Null).await.1["data"][0].take();
    let change = json!({ "data": { "attributes": { "description": "new", "hmac-key": null } } });
    assert_eq!(
        world.api("owner", "PATCH", &format!("tasks/{}", task["id"].as_str().unwrap()), change).await.0,
        200
    );
    world.queue("net").await;
    let (_, signature) = next_request(received).await;
    assert_eq!(signature.len(), 128);
}
