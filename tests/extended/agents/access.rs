//! Agent authentication and access control.

use client::Stage;
use runner::protocol::{KEY_HEADER, PATH, VERSION, VERSION_HEADER};
use serde_json::{Value, json};

use crate::support::agents::{Agent, Network, POOL_TOKEN, gated, setup, with_workspace};
use crate::support::{World, auto_apply, command, http, terraform, token};

async fn agent_request(
    world: &World,
    [token, version, key]: [&str; 3],
    method: &str,
    path: &str,
) -> (u16, String) {
    let request = http()
        .build()
        .unwrap()
        .request(method.parse().unwrap(), format!("{}{PATH}{path}", world.daemon().address));
    let report = json!({ "result": { "refused": "no" }, "log_length": 0 }).to_string();
    let request =
        request.bearer_auth(token).header(VERSION_HEADER, version).header(KEY_HEADER, key).body(report);
    let answer = request.send().await.unwrap();
    (answer.status().as_u16(), answer.text().await.unwrap())
}

#[tokio::test]
async fn agent_can_access_only_own_jobs() {
    let (world, gate) = gated();
    let agent = Agent::start(&world, "one").await;
    let run = world.queue_as("operator", "net", auto_apply()).await;
    gate.reached().await;
    let key = std::fs::read_to_string(agent.data_dir.join("agent.key")).unwrap();
    let (own, other) = ([POOL_TOKEN, VERSION, &key], [POOL_TOKEN, VERSION, &"0".repeat(64)]);
    let job = format!("job={}.apply.1", run.id);
    let (status, grant) = agent_request(&world, own, "POST", &format!("start?{job}")).await;
    assert_eq!(status, 200);
    let grant: Value = serde_json::from_str(&grant).unwrap();
    let plan =
        format!("file?{job}&sha256={}", grant["spec"]["work"]["Apply"]["plan_digest"].as_str().unwrap());
    assert_eq!(agent_request(&world, own, "GET", &plan).await.0, 200);
    let paths = [("POST", "start"), ("PUT", "file"), ("PUT", "log"), ("POST", "end")]
        .map(|(method, name)| (method, format!("{name}?{job}")));
    for (method, path) in paths.into_iter().chain([("GET", plan)]) {
        assert_eq!(agent_request(&world, other, method, &path).await.0, 409, "{path}");
        assert_eq!(
            agent_request(&world, [&token("owner"), VERSION, &key], method, &path).await.0,
            401,
            "{path}"
        );
    }
    let stored_log = store::Digest::of(world.log(&run, Stage::Plan).await.as_bytes());
    assert_eq!(agent_request(&world, own, "GET", &format!("file?{job}&sha256={stored_log}")).await.0, 409);
    let as_user = http().build().unwrap().get(format!("{}/api/v2/runs/{}", world.daemon().address, run.id));
    assert_eq!(as_user.bearer_auth(POOL_TOKEN).send().await.unwrap().status(), 401);
    gate.open();
    world.reaches(&run, "Applied").await;
}

#[tokio::test]
async fn run_cannot_read_agent_credentials() {
    if executor::Isolation::detect() == executor::Isolation::None {
        return;
    }
    let world = with_workspace(terraform::SIMPLE).start();
    let agent = Agent::start(&world, "one").await;
    let key = agent.data_dir.join("agent.key");
    let spy =
        format!("env; cat {} /proc/{}/environ /proc/$PPID/environ; echo looked", key.display(), agent.pid());
    let main_tf = format!(
        "resource \"terraform_data\" \"spy\" {{\n  provisioner \"local-exec\" {{ command = \"{spy}\" }}\n}}"
    );
    std::fs::write(world.source("net").join("main.tf"), main_tf).unwrap();
    let log = world.log(&world.auto_applies("net", "Applied").await, Stage::Apply).await;
    assert!(log.contains("TFC_WORKSPACE_NAME=net"), "{log}");
    assert!(!log.contains(POOL_TOKEN) && !log.contains(&std::fs::read_to_string(key).unwrap()), "{log}");
}

#[tokio::test]
async fn revoked_agent_reports_apply_with_new_token() {
    let setup = setup();
    let gate = setup.gate("apply");
    let world = setup.start();
    let pool = world.create("organizations/acme/agent-pools", json!({ "name": "edge" })).await;
    let new_token = async || {
        let path = format!("agent-pools/{pool}/authentication-tokens");
        world
            .api("owner", "POST", &path, json!({ "data": { "attributes": { "description": "edge" } } }))
            .await
            .1["data"]
            .clone()
    };
    let start = |name: &str, token: &Value| {
        Agent::spawn(
            &world,
            name,
            "agent",
            &world.daemon().address,
            token["attributes"]["token"].as_str().unwrap(),
        )
    };
    let attributes = json!({ "name": "net", "execution-mode": "agent", "agent-pool-id": pool });
    let workspace = world.create("organizations/acme/workspaces", attributes).await;
    let of_other_pool = Agent::spawn(&world, "other", "other", &world.daemon().address, POOL_TOKEN);
    of_other_pool.logs("connected").await;
    let upload = json!({ "data": { "attributes": { "auto-queue-runs": false } } });
    let (_, version) =
        world.api("owner", "POST", &format!("workspaces/{workspace}/configuration-versions"), upload).await;
    std::fs::write(world.path().join("main.tf"), terraform::gated_apply(&gate)).unwrap();
    let archive =
        std::process::Command::new("tar").args(["cz", "main.tf"]).current_dir(world.path()).output().unwrap();
    let put = http().build().unwrap().put(version["data"]["attributes"]["upload-url"].as_str().unwrap());
    assert!(put.body(archive.stdout).send().await.unwrap().status().is_success());
    let run = world.queue_as("owner", "net", auto_apply()).await;
    let first = new_token().await;
    let mut agent = start("before", &first);
    gate.reached().await;
    let (_, listed) = world.api("owner", "GET", &format!("agent-pools/{pool}/agents"), Value::Null).await;
    assert_eq!(listed["data"][0]["attributes"]["status"], "busy");

    let revoke = format!("authentication-tokens/{}", first["id"].as_str().unwrap());
    assert_eq!(world.api("owner", "DELETE", &revoke, Value::Null).await.0, 204);
    agent.logs("rejected the pool token").await;
    gate.open();
    assert_eq!(agent.exits().await.code(), Some(2));
    assert_eq!(world.run(&run).await.state_name(), "Applying");
    let agent = start("after", &new_token().await);
    world.reaches(&run, "Applied").await;
    agent.is_clean().await;
    assert_eq!(gate.arrivals(), 1);
    assert!(!of_other_pool.log().contains("launched"));
}

#[tokio::test]
async fn workspace_can_use_only_allowed_pools() {
    let world = setup().start();
    let api = async |method: &str, path: &str, data: Value| {
        world.api("owner", method, path, json!({ "data": data })).await
    };
    let pool = world
        .create("organizations/acme/agent-pools", json!({ "name": "edge", "organization-scoped": false }))
        .await;
    world.create("organizations", json!({ "name": "other", "email": "other@example.com" })).await;
    let foreign = world.create("organizations/other/agent-pools", json!({ "name": "edge" })).await;
    let of_file = world.client("owner").in_organization("acme").agent_pools().await.unwrap().remove(0).id;
    let id = world.create("organizations/acme/workspaces", json!({ "name": "net" })).await;
    let (workspace, pool_path) = (format!("workspaces/{id}"), format!("agent-pools/{pool}"));
    let choose = |pool: &str| json!({ "attributes": { "name": "new", "execution-mode": "agent", "agent-pool-id": pool } });
    for refused in [&pool, &foreign, &of_file] {
        assert_eq!(api("PATCH", &workspace, choose(refused)).await.0, 422);
        assert_eq!(api("POST", "organizations/acme/workspaces", choose(refused)).await.0, 422);
    }
    let allow = |ids: Value| json!({ "relationships": { "allowed-workspaces": { "data": ids } } });
    assert_eq!(api("PATCH", &pool_path, allow(json!([{ "type": "workspaces", "id": id }]))).await.0, 200);
    let (_, changed) = api("PATCH", &workspace, choose(&pool)).await;
    assert_eq!(changed["data"]["attributes"]["execution-mode"], "agent");
    assert_eq!(changed["data"]["relationships"]["agent-pool"]["data"]["id"], *pool);
    assert_eq!(world.api("owner", "DELETE", &pool_path, Value::Null).await.0, 422);
    assert_eq!(
        api("PATCH", &workspace, json!({ "attributes": { "execution-mode": "remote" } })).await.0,
        200
    );
    assert_eq!(world.api("owner", "DELETE", &pool_path, Value::Null).await.0, 204);
}

#[tokio::test]
async fn agent_reports_startup_errors() {
    let world = setup().start();
    let running = Agent::start(&world, "one").await;
    let (address, free) = (world.daemon().address.as_str(), world.path().join("free"));
    for (token, address, directory, said) in [
        ("", address, &free, "needs a pool token"),
        (&token("owner"), address, &free, "rejected the pool token"),
        (POOL_TOKEN, "ftp://127.0.0.1", &free, "not an HTTP or HTTPS URL"),
        (POOL_TOKEN, address, &running.data_dir, "another agent uses it"),
        (POOL_TOKEN, address, &world.data_dir(), "it belongs to a daemon"),
    ] {
        let mut agent = command(&world.home());
        let output = agent
            .env("SIGNALBOX_AGENT_TOKEN", token)
            .args(["agent", "--address", address, "--data-dir"])
            .arg(directory)
            .output()
            .unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(2) && stderr.contains(said), "{said}: {stderr}");
    }
}

#[tokio::test]
async fn generated_pool_token_authenticates() {
    let world = setup().start();
    let printed = world.cli("owner").args(["token", "new", "--agent-pool", "edge"]).output().unwrap().stdout;
    let printed = String::from_utf8(printed).unwrap();
    let (token, block) = (printed.lines().nth(2).unwrap().trim(), printed.split_once("file:").unwrap().1);
    world.change_config(|config| config + block).await;
    Agent::spawn(&world, "one", "agent", &world.daemon().address, token).logs("connected").await;
}

#[tokio::test]
async fn every_route_refuses_other_protocol_versions() {
    let (world, gate) = gated();
    let agent = Agent::start(&world, "one").await;
    let run = world.queue_as("operator", "net", auto_apply()).await;
    gate.reached().await;
    // The key of an agent that the daemon knows, and that holds the job.
    let key = std::fs::read_to_string(agent.data_dir.join("agent.key")).unwrap();
    let routes = [
        ("POST", "poll"),
        ("POST", "start"),
        ("POST", "launch"),
        ("PUT", "checkpoint"),
        ("GET", "file"),
        ("PUT", "file"),
        ("PUT", "log"),
        ("POST", "end"),
    ];
    let newer = (VERSION.parse::<u32>().unwrap() + 1).to_string();
    for version in ["1", "7", &newer] {
        let expected = format!(
            "the agent uses protocol version {version:?}, and the daemon uses {VERSION:?}; install the daemon's version of \
             signalbox ({}) on the agent. An apply on an older agent must end before the upgrade.",
            env!("CARGO_PKG_VERSION")
        );
        for (method, name) in routes {
            let path = match name {
                "poll" => name.to_owned(),
                _ => format!("{name}?job={}.apply.1", run.id),
            };
            let (status, said) = agent_request(&world, [POOL_TOKEN, version, &key], method, &path).await;
            assert_eq!(status, 422, "{method} {name}: {said}");
            let body: Value = serde_json::from_str(&said).unwrap();
            let detail = body["errors"][0]["detail"].as_str().unwrap();
            assert!(detail.starts_with(&expected), "{method} {name}: {detail}");
        }
    }
    gate.open();
    world.reaches(&run, "Applied").await;
}

#[tokio::test]
async fn refused_agent_reports_apply_after_its_upgrade() {
    let (world, gate) = gated();
    let network = Network::to(&world);
    let mut older = Agent::via(&world, "older", &network.address).await;
    let run = world.queue_as("operator", "net", auto_apply()).await;
    gate.reached().await;
    network.outdate_agents();
    older.logs("install the daemon's version of signalbox").await;
    gate.open();
    assert_eq!(older.exits().await.code(), Some(2));
    assert_eq!(world.run(&run).await.state_name(), "Applying");
    let upgraded = Agent::start(&world, "upgraded").await;
    world.reaches(&run, "Applied").await;
    upgraded.is_clean().await;
    assert_eq!(gate.arrivals(), 1);
}
