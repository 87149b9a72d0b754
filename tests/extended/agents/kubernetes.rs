//! The tokens of single jobs. A stub takes the place of the API server; tests/real/test_kubernetes.py uses a real one.

use std::sync::{Arc, Mutex};

use axum::extract::State;
use axum::http::{Method, Uri};
use axum::{Json, Router};
use runner::protocol::{KEY_HEADER, PATH, VERSION, VERSION_HEADER};
use serde_json::{Value, json};

use crate::support::{Setup, World, http, terraform, wait_for};

/// The Jobs and Secrets that the daemon has created.
#[derive(Clone, Default)]
struct Created(Arc<Mutex<Vec<Value>>>);

/// A stub API server that records created objects and returns empty lists.
async fn stub(State(created): State<Created>, method: Method, uri: Uri, body: String) -> Json<Value> {
    Json(match method {
        Method::POST => {
            let mut object: Value = serde_json::from_str(&body).unwrap();
            object["metadata"]["uid"] = object["metadata"]["name"].clone();
            if !uri.query().unwrap_or_default().contains("dryRun") {
                created.0.lock().unwrap().push(object.clone());
            }
            object
        }
        Method::DELETE => json!({ "kind": "Status", "status": "Success" }),
        _ => json!({ "metadata": {}, "items": [] }),
    })
}

impl Created {
    /// The job's ticket and token.
    async fn token_of(&self, run: &client::Run) -> (String, String) {
        let job = format!("{}.plan.1", run.id);
        let token = wait_for("the job has a Secret", async || {
            let objects = self.0.lock().unwrap();
            let mut own =
                objects.iter().filter(|object| object["metadata"]["labels"]["signalbox/job"] == job);
            own.find_map(|object| object["stringData"]["token"].as_str().map(str::to_owned))
        });
        let token = token.await;
        (job, token)
    }
}

/// The workspaces `one` and `two` are in the pool, and `local` is not.
async fn start() -> (World, Created) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let kubeconfig = json!({
        "current-context": "test",
        "contexts": [{ "name": "test", "context": { "cluster": "test", "user": "test" } }],
        "clusters": [{ "name": "test", "cluster": { "server": format!("http://{}", listener.local_addr().unwrap()) } }],
        "users": [{ "name": "test", "user": { "tokenFile": "cluster-token" } }],
    });
    let created = Created::default();
    tokio::spawn(
        axum::serve(listener, Router::new().fallback(stub).with_state(created.clone())).into_future(),
    );
    let mut setup = Setup::new().workspace("local", terraform::SIMPLE).block(
        r#"agent_pool "cluster" {
          kubernetes {
            namespace    = "runs"
            pod_template = "pod.yaml"
            address      = "http://127.0.0.1:1"
            kubeconfig   = "kubeconfig"
          }
        }"#,
    );
    for name in ["one", "two"] {
        setup = setup
            .workspace_with(name, terraform::SIMPLE, |workspace| workspace.with("agent_pool = \"cluster\""));
    }
    std::fs::write(setup.path().join("kubeconfig"), kubeconfig.to_string()).unwrap();
    std::fs::write(setup.path().join("cluster-token"), "token-of-the-cluster").unwrap();
    std::fs::write(setup.path().join("pod.yaml"), "spec: { containers: [{ name: agent, image: i }] }")
        .unwrap();
    (setup.start(), created)
}

/// Sends a request as the pod with this one-character name.
async fn pod_request(world: &World, token: &str, pod: &str, method: &str, path: &str) -> (u16, Value) {
    let body = if path == "poll" {
        json!({
            "name": pod, "version": "1", "platform": "linux_x86_64", "data_dir": "/data", "slots": 8,
            "availability": "available", "jobs": [], "wait": false, "running": [], "problems": [],
        })
    } else {
        json!({ "result": { "refused": "no" }, "log_length": 0 })
    };
    let url = format!("{}{PATH}{path}", world.daemon().address);
    let request = http().build().unwrap().request(method.parse().unwrap(), url).bearer_auth(token);
    let answer =
        request.header(VERSION_HEADER, VERSION).header(KEY_HEADER, pod.repeat(64)).json(&body).send();
    let answer = answer.await.unwrap();
    (answer.status().as_u16(), answer.json().await.unwrap_or_default())
}

fn requests_about(job: &str) -> [(&'static str, String); 5] {
    let download = ("GET", format!("file?job={job}&sha256={}", "0".repeat(64)));
    let about = |method, name| (method, format!("{name}?job={job}"));
    [about("POST", "start"), about("PUT", "log"), download, about("PUT", "file"), about("POST", "end")]
}

#[tokio::test(flavor = "multi_thread")]
async fn job_token_is_scoped_to_one_pod() {
    let (mut world, created) = start().await;
    let (run, other_run) = (world.queue("one").await, world.queue("two").await);
    let ((job, token), (other_job, other_token)) =
        (created.token_of(&run).await, created.token_of(&other_run).await);
    for _ in 0..2 {
        assert_eq!(pod_request(&world, &token, "a", "POST", "poll").await.1["claimed"]["run"], json!(run.id));
    }
    assert_eq!(pod_request(&world, &token, "b", "POST", "poll").await.0, 409);
    for (method, path) in requests_about(&job) {
        assert_eq!(pod_request(&world, &token, "b", method, &path).await.0, 409, "{path}");
    }

    assert_eq!(pod_request(&world, &token.replace(&job, &other_job), "a", "POST", "poll").await.0, 401);
    assert_eq!(pod_request(&world, &other_token, "a", "POST", "poll").await.0, 200);
    for foreign in [other_job, job.replace("plan", "apply"), job.replace(".1", ".2")] {
        for (method, path) in requests_about(&foreign) {
            assert_eq!(pod_request(&world, &token, "a", method, &path).await.0, 401, "{path}");
        }
    }
    for path in [format!("runs/{}", run.id), "account/details".to_owned()] {
        let request = http().build().unwrap().get(format!("{}/api/v2/{path}", world.daemon().address));
        assert_eq!(request.bearer_auth(&token).send().await.unwrap().status(), 401, "{path}");
    }
    assert!(!world.daemon().log().contains(&token));
    let objects = created.0.lock().unwrap().clone();
    assert!(objects.iter().all(|object| object["kind"] == "Secret" || !object.to_string().contains(&token)));

    world.kill_daemon();
    world.start_daemon();
    assert_eq!(pod_request(&world, &token, "a", "POST", &format!("start?job={job}")).await.0, 200);
    assert_eq!(pod_request(&world, &token, "a", "POST", &format!("end?job={job}")).await.0, 200);
    world.reaches(&run, "Plan Errored").await;
    for pod in ["a", "b"] {
        assert_eq!(pod_request(&world, &token, pod, "POST", "poll").await.0, 401);
        for (method, path) in &requests_about(&job)[..3] {
            assert_eq!(pod_request(&world, &token, pod, method, path).await.0, 409, "{path}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn job_token_is_rejected_after_cancel_or_elsewhere() {
    let ((world, created), (other, other_created)) = (start().await, start().await);
    let run = world.queue("one").await;
    let (_, token) = created.token_of(&run).await;
    other_created.token_of(&other.queue("one").await).await;
    assert_eq!(pod_request(&other, &token, "a", "POST", "poll").await.0, 401);
    world.cancel(&run).await;
    world.ends(&run).await;
    wait_for("the token is refused", async || {
        (pod_request(&world, &token, "a", "POST", "poll").await.0 == 401).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn local_run_cannot_read_cluster_credentials() {
    if executor::Isolation::detect() == executor::Isolation::None {
        return;
    }
    let (world, _) = start().await;
    std::fs::write(world.path().join("public"), "text-for-everybody").unwrap();
    let command =
        format!("for f in public kubeconfig cluster-token; do cat {}/$f; done; true", world.path().display());
    let main_tf = format!(
        "resource \"terraform_data\" \"a\" {{\n  provisioner \"local-exec\" {{ command = \"{command}\" }}\n}}"
    );
    std::fs::write(world.source("local").join("main.tf"), main_tf).unwrap();
    let log = world.log(&world.auto_applies("local", "Applied").await, client::Stage::Apply).await;
    assert!(log.contains("text-for-everybody"), "{log}");
    assert!(!log.contains("current-context") && !log.contains("token-of-the-cluster"), "{log}");
}
