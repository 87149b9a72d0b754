//! Behavior common to all requests: authentication, body parsing, headers and visibility.

use crate::support::{Seed, Seeding, new_run, request, token};
use axum::body::Body;
use axum::http::{Method, Request, header};
use lifecycle::State;
use serde_json::json;

#[tokio::test]
async fn missing_or_invalid_token_returns_401() {
    let server = Seeding::begin().await.start().await;
    let bad = ["", "Basic b3duZXI=", "Bearer nobody", "Bearer "];
    for path in [
        "/api/v2/account/details",
        "/api/v2/organizations/acme/workspaces",
        "/api/v2/runs/run-x",
        "/api/signalbox/v1/events",
    ] {
        for authorization in bad {
            let mut request = Request::get(path);
            if !authorization.is_empty() {
                request = request.header(header::AUTHORIZATION, authorization);
            }
            let answer = server.send(request.body(Body::empty()).unwrap()).await;
            let error = &answer.ok(401)["errors"][0];
            assert_eq!(error["status"], "401", "{path} {authorization}");
        }
    }
    let principal = server.get("operator", "/api/v2/account/details").await.ok(200);
    assert_eq!(
        (&principal["data"]["type"], &principal["data"]["attributes"]["username"]),
        (&json!("users"), &json!("operator"))
    );
}

#[tokio::test]
async fn ignores_trailing_slash() {
    let server = Seeding::begin().await.start().await;
    for path in
        ["/api/v2/organizations/acme/workspaces/", "/api/v2/organizations/acme/workspaces/?page%5Bsize%5D=1"]
    {
        server.get("reader", path).await.ok(200);
    }
}

#[tokio::test]
async fn discovery_ping_and_health_need_no_token() {
    let server = Seeding::begin().await.start().await;
    let services = server.get("", "/.well-known/terraform.json").await;
    assert_eq!(services.headers[header::CONTENT_TYPE], "application/json");
    for id in ["tfe.v2", "tfe.v2.1", "tfe.v2.2", "state.v2"] {
        assert_eq!(services.json()[id], "/api/v2/");
    }
    assert!(services.json()["modules.v1"].is_string());
    assert_eq!(server.get("", "/api/v2/ping").await.status, 204);
    for path in ["/healthz", "/livez", "/readyz"] {
        assert_eq!(server.get("", path).await.text(), "ok");
    }
}

#[tokio::test]
async fn responses_include_version_headers() {
    let server = Seeding::begin().await.start().await;
    for (user, path) in [
        ("", "/api/v2/ping"),
        ("", "/api/v2/account/details"),
        ("owner", "/nowhere"),
        ("owner", "/api/v2/organizations/acme"),
    ] {
        let headers = server.get(user, path).await.headers;
        assert_eq!(headers["tfp-api-version"], "2.7", "{path}");
        assert_eq!(headers["tfp-appname"], "Terraform Enterprise");
        assert_eq!(headers["x-tfe-version"], "v202507-1");
        assert_eq!(headers[wire::VERSION_HEADER], env!("CARGO_PKG_VERSION"));
        assert_eq!(headers.contains_key(wire::UNKNOWN_ROUTE_HEADER), path == "/nowhere", "{path}");
    }
}

#[tokio::test]
async fn hidden_and_missing_resources_return_same_404() {
    let seeding = Seeding::begin().await;
    let run = seeding.run(Seed::new("secret", State::NeedsConfirmation)).await;
    let server = seeding.start().await;
    let secret = server.workspace("secret").await;
    let (plan, check) = (run.id.plan(), run.id.policy_check());
    let paths = [
        "/api/v2/organizations/other/workspaces".to_owned(),
        "/api/v2/organizations/acme/workspaces/secret".to_owned(),
        "/api/v2/organizations/acme/workspaces/never".to_owned(),
        format!("/api/v2/workspaces/{secret}"),
        format!("/api/v2/workspaces/{secret}/runs"),
        format!("/api/v2/workspaces/{secret}/current-state-version"),
        format!("/api/v2/runs/{}", run.id),
        format!("/api/v2/runs/{}/run-events", run.id),
        format!("/api/v2/plans/{plan}"),
        format!("/api/v2/plans/{plan}/json-output"),
        format!("/api/v2/applies/{}", run.id.apply()),
        format!("/api/v2/policy-checks/{check}"),
        format!("/api/signalbox/v1/runs/{}/events", run.id),
        format!("/api/signalbox/v1/runs/{}/tfrun", run.id),
        format!("/api/signalbox/v1/runs/{}/logs/plan/stream", run.id),
        "/api/v2/runs/run-4444444444444444".to_owned(),
        "/api/v2/runs/../../etc/passwd".to_owned(),
        "/api/v2/runs/plan-4444444444444444".to_owned(),
        "/api/v2/nothing".to_owned(),
        "/api/v2/runs/%FF".to_owned(),
        "/api/v2/organizations/acme/workspaces/%FF".to_owned(),
        "/api/signalbox/v1/runs/%FF/logs/plan/stream".to_owned(),
    ];
    for path in paths {
        let error = server.get("operator", &path).await.ok(404);
        assert_eq!(error["errors"][0]["status"], "404", "{path}");
    }
    // Hidden and missing resources get the same message.
    let words = async |path: &str| {
        let error = server.get("operator", path).await.ok(404)["errors"][0]["detail"].clone();
        error.as_str().unwrap().split(" not found").next().unwrap().to_owned()
    };
    for named in [
        format!("run {}", run.id),
        format!("plan {plan}"),
        format!("policy check {check}"),
        format!("workspace {secret}"),
        "run run-4444444444444444".to_owned(),
        "state version sv-4444444444444444".to_owned(),
        "state version output wsout-4444444444444444-0".to_owned(),
        "configuration version cv-4444444444444444".to_owned(),
        "run event re-4444444444444444".to_owned(),
        "configuration version nonsense".to_owned(),
    ] {
        let (kind, id) = named.rsplit_once(' ').unwrap();
        let path = format!("/api/v2/{}s/{id}", kind.replace(' ', "-"));
        assert_eq!(words(&path).await, named, "what was asked for is named as it was asked for");
    }
    for name in ["secret", "never"] {
        let path = format!("/api/v2/organizations/acme/workspaces/{name}");
        assert_eq!(words(&path).await, format!("workspace {name}"));
    }
    for action in ["apply", "discard", "cancel", "force-cancel", "force-execute"] {
        server.post("operator", &format!("/api/v2/runs/{}/actions/{action}", run.id), "").await.ok(404);
    }
    let listed = server.get("operator", "/api/v2/organizations/acme/workspaces").await.ok(200);
    let names: Vec<_> =
        listed["data"].as_array().unwrap().iter().map(|w| w["attributes"]["name"].clone()).collect();
    assert_eq!(names, ["guarded", "network", "uploads"]);
    assert_eq!(
        server.get("stranger", "/api/v2/organizations/acme/workspaces").await.ok(200)["data"],
        json!([])
    );
    assert_eq!(
        server.get("owner", "/api/v2/organizations/acme/workspaces").await.ok(200)["data"]
            .as_array()
            .unwrap()
            .len(),
        4
    );
}

#[tokio::test]
async fn read_access_denies_privileged_actions() {
    let seeding = Seeding::begin().await;
    let run = seeding.planned("network", b"{}").await;
    let server = seeding.start().await;
    let network = server.workspace("network").await;
    let run_path = format!("/api/v2/runs/{}", run.id);
    server.get("reader", &run_path).await.ok(200);
    server.post("reader", "/api/v2/runs", new_run(network, json!({}))).await.ok(404);
    for user in ["reader", "planner"] {
        for action in ["apply", "discard", "cancel", "force-cancel"] {
            server.post(user, &format!("{run_path}/actions/{action}"), "{}").await.ok(404);
        }
        server.post(user, &format!("/api/v2/workspaces/{network}/actions/lock"), "{}").await.ok(404);
    }
    // The user can see the workspace, so the error names it and the required access.
    let refused = server.post("planner", &format!("{run_path}/actions/apply"), "{}").await.ok(404);
    let words = "you are not authorized to do this in workspace network: it requires write access";
    assert_eq!(refused["errors"][0]["detail"], words);
    let json_output = format!("/api/v2/plans/{}/json-output", run.id.plan());
    server.get("operator", &json_output).await.ok(404);
    server.get("admin", &json_output).await.ok(200);
    let tfrun = format!("/api/signalbox/v1/runs/{}/tfrun", run.id);
    server.get("operator", &tfrun).await.ok(404);
    let document = server.get("admin", &tfrun).await.ok(200);
    assert_eq!(document["id"], run.id.to_string());
    assert_eq!(document["workspace"]["name"], "network");
    let unchanged = server.get("reader", &run_path).await.ok(200);
    assert_eq!(unchanged["data"]["attributes"]["status"], "planned");
}

#[tokio::test]
async fn invalid_bodies_get_specific_errors() {
    let server = Seeding::begin().await.start().await;
    let network = server.workspace("network").await;
    let post = async |body: String| server.post("operator", "/api/v2/runs", body).await;
    post(String::new()).await.ok(400);
    post("{\"data\"".into()).await.ok(400);
    post("[]".into()).await.ok(422);
    let large = "x".repeat(1024 * 1024 + 1);
    post(new_run(network, json!({ "message": large }))).await.ok(413);
    let wrong = post(new_run(network, json!({ "is-destroy": "yes" }))).await;
    wrong.ok(422);
    assert_eq!(wrong.pointers(), ["/data/attributes/is-destroy"]);
    let nested = post(new_run(network, json!({ "variables": [{ "key": "a", "value": 1 }] }))).await;
    nested.ok(422);
    assert_eq!(nested.pointers(), ["/data/attributes/variables/0/value"]);
    let unsupported = post(new_run(network, json!({ "policy-paths": ["a"], "debugging-mode": true }))).await;
    unsupported.ok(422);
    assert_eq!(unsupported.pointers(), ["/data/attributes/debugging-mode", "/data/attributes/policy-paths"]);
    let contradiction = post(new_run(network, json!({ "refresh-only": true, "is-destroy": true }))).await;
    contradiction.ok(422);
    assert_eq!(contradiction.pointers(), ["/data/attributes/refresh-only"]);
    post(
        json!({ "data": { "relationships": { "workspace": { "data": { "id": "ws-4444444444444444" } } } } })
            .to_string(),
    )
    .await
    .ok(404);
    let mut text = request(Method::POST, "operator", "/api/v2/runs", Some("x=1".into()));
    text.headers_mut().insert(header::CONTENT_TYPE, "application/x-www-form-urlencoded".parse().unwrap());
    server.send(text).await.ok(415);
    assert!(server.engine.store().non_final_runs().await.unwrap().is_empty());
}

#[tokio::test]
async fn checks_permission_before_reading_state_body() {
    let server = Seeding::begin().await.start().await;
    let path = format!("/api/v2/workspaces/{}/state-versions", server.workspace("network").await);
    for (user, status) in [("operator", 400), ("planner", 404), ("stranger", 404)] {
        server.post(user, &path, "{\"data\"").await.ok(status);
    }
}

#[tokio::test]
async fn rejects_unsupported_workspace_requests() {
    let server = Seeding::begin().await.start().await;
    let network = server.workspace("network").await;
    let path = format!("/api/v2/workspaces/{network}");
    server.post("owner", "/api/v2/organizations/acme/workspaces", "{}").await.ok(422);
    server.send(request(Method::PATCH, "owner", &path, Some("{}".into()))).await.ok(422);
    server.send(request(Method::DELETE, "owner", &path, None)).await.ok(422);
    server.send(request(Method::PUT, "owner", &path, None)).await.ok(404);
    // Users who cannot see the workspace get a 404 instead.
    server.post("stranger", &format!("{path}/configuration-versions"), "{}").await.ok(404);
    server.send(request(Method::DELETE, "stranger", &path, None)).await.ok(404);
}

#[tokio::test]
async fn lists_organizations_and_entitlements() {
    let server = Seeding::begin().await.start().await;
    let organizations = server.get("reader", "/api/v2/organizations").await.ok(200);
    assert_eq!(organizations["data"][0]["id"], "acme");
    assert_eq!(organizations["meta"]["pagination"]["total-count"], 1);
    assert_eq!(server.get("reader", "/api/v2/organizations?q=other").await.ok(200)["data"], json!([]));
    let set = server.get("reader", "/api/v2/organizations/acme/entitlement-set").await.ok(200);
    assert_eq!(set["data"]["type"], "entitlement-sets");
    assert_eq!(set["data"]["attributes"]["operations"], true);
    assert_eq!(set["data"]["attributes"]["agents"], true);
    for (name, value) in set["data"]["attributes"].as_object().unwrap() {
        assert!(if name.ends_with("-limit") { value.is_null() } else { value.is_boolean() }, "{name}");
    }
    server.get("reader", "/api/v2/organizations/acme?include=nonsense").await.ok(400);
}

#[tokio::test]
async fn bearer_scheme_is_case_insensitive() {
    let server = Seeding::begin().await.start().await;
    let request =
        Request::get("/api/v2/account/details").header("authorization", format!("bearer {}", token("owner")));
    server.send(request.body(Body::empty()).unwrap()).await.ok(200);
}
