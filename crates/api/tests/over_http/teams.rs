//! Teams, memberships, team access and tokens.

use crate::support::{Seeding, Server, TestResponse, body, create_workspace, new_run, send};
use axum::http::{Method, Request, header};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use md5::{Digest as _, Md5};
use serde_json::{Value, json};

async fn post(server: &Server, path: &str, document: &Value) -> TestResponse {
    server.post("owner", &format!("/api/v2/{path}"), document.to_string()).await
}

async fn create(server: &Server, path: &str, attributes: &Value) -> String {
    let created = post(server, path, &json!({ "data": { "attributes": attributes } })).await.ok(201);
    created["data"]["id"].as_str().unwrap().to_owned()
}

fn to(kind: &str, id: &str) -> Value {
    json!({ "data": { "type": kind, "id": id } })
}

async fn add_member(server: &Server, team: &str, user: &str) {
    let users = json!({ "data": [{ "type": "users", "id": user }] });
    post(server, &format!("teams/{team}/relationships/users"), &users).await.ok(204);
}

/// Sends a request with `secret` as the bearer token, and returns the status.
async fn status_with_token(server: &Server, secret: &str, method: Method, path: &str, body: String) -> u16 {
    let request = Request::builder().method(method).uri(format!("/api/v2/{path}"));
    let request = request
        .header(header::AUTHORIZATION, format!("Bearer {secret}"))
        .header(header::CONTENT_TYPE, "application/vnd.api+json");
    server.send(request.body(body.into()).unwrap()).await.status.as_u16()
}

#[tokio::test]
async fn workspace_access_follows_team_membership() {
    let server = Seeding::begin().await.start().await;
    let workspace = create_workspace(&server, "acme", &json!({ "name": "edge" })).await;
    let seen = format!("/api/v2/workspaces/{workspace}");
    server.get("stranger", &seen).await.ok(404);
    let team = create(&server, "organizations/acme/teams", &json!({ "name": "edge" })).await;
    add_member(&server, &team, "stranger").await;
    let access = json!({ "data": {
        "attributes": { "access": "custom", "runs": "plan", "workspace-locking": true },
        "relationships": { "team": to("teams", &team), "workspace": to("workspaces", &workspace) },
    } });
    let given = post(&server, "team-workspaces", &access).await.ok(201);
    let shown = server.get("stranger", &seen).await.ok(200);
    let may = &shown["data"]["attributes"]["permissions"];
    let some =
        ["can-queue-run", "can-lock", "can-queue-apply", "can-read-variable"].map(|one| may[one].clone());
    assert_eq!(some, [json!(true), json!(true), json!(false), json!(false)]);
    let again = post(&server, "team-workspaces", &access).await;
    assert_eq!((again.status.as_u16(), again.pointers()), (422, vec!["/data/relationships/team".to_owned()]));

    let id = given["data"]["id"].as_str().unwrap();
    let more = body("team-workspaces", &json!({ "access": "write" }));
    send(&server, Method::PATCH, "owner", &format!("team-workspaces/{id}"), more).await.ok(200);
    let shown = server.get("stranger", &seen).await.ok(200);
    assert_eq!(shown["data"]["attributes"]["permissions"]["can-queue-apply"], true);
    let users = json!({ "data": [{ "type": "users", "id": "stranger" }] }).to_string();
    send(&server, Method::DELETE, "owner", &format!("teams/{team}/relationships/users"), users).await.ok(204);
    server.get("stranger", &seen).await.ok(404);
    // Deleting a team deletes its grants.
    send(&server, Method::DELETE, "owner", &format!("teams/{team}"), "").await.ok(204);
    let left = format!("team-workspaces?filter[workspace][id]={workspace}");
    let left = send(&server, Method::GET, "owner", &left, "").await.ok(200);
    assert_eq!(left["meta"]["pagination"]["total-count"], 0);
}

#[tokio::test]
async fn team_managers_cannot_escalate_privileges() {
    let server = Seeding::begin().await.start().await;
    let managers = json!({ "name": "managers", "organization-access": { "manage-teams": true } });
    let managers = create(&server, "organizations/acme/teams", &managers).await;
    add_member(&server, &managers, "reader").await;
    let strong = json!({ "name": "strong", "organization-access": { "manage-workspaces": true } });
    let strong = create(&server, "organizations/acme/teams", &strong).await;
    let reader = async |method: Method, path: &str, body: String| {
        send(&server, method, "reader", path, body).await.status.as_u16()
    };
    // A manager can create an unprivileged team, but cannot manage a more privileged one.
    let plain = body("teams", &json!({ "name": "plain" }));
    assert_eq!(reader(Method::POST, "organizations/acme/teams", plain).await, 201);
    let themselves = json!({ "data": [{ "type": "users", "id": "reader" }] }).to_string();
    let into_strong = format!("teams/{strong}/relationships/users");
    assert_eq!(reader(Method::POST, &into_strong, themselves).await, 404);
    assert_eq!(
        reader(Method::POST, &format!("teams/{strong}/authentication-token"), String::new()).await,
        404
    );
    assert_eq!(reader(Method::DELETE, &format!("teams/{strong}"), String::new()).await, 404);
    // A manager cannot create tokens for a config file team.
    let admins = format!("teams/{}/authentication-token", authz::config_team_id("admins"));
    assert_eq!(reader(Method::POST, &admins, String::new()).await, 404);
    let more = body("teams", &json!({ "organization-access": { "manage-workspaces": true } }));
    assert_eq!(reader(Method::PATCH, &format!("teams/{managers}"), more).await, 404);
}

#[tokio::test]
async fn config_file_teams_are_read_only() {
    let server = Seeding::begin().await.start().await;
    let teams =
        send(&server, Method::GET, "reader", "organizations/acme/teams?include=users", "").await.ok(200);
    let names: Vec<_> =
        teams["data"].as_array().unwrap().iter().map(|team| &team["attributes"]["name"]).collect();
    assert_eq!(names, ["admins", "auditors", "owners", "planners", "readers", "writers"]);
    assert_eq!(teams["included"].as_array().unwrap().len(), 6);
    let one = format!("teams/{}", teams["data"][0]["id"].as_str().unwrap());
    let users = json!({ "data": [{ "type": "users", "id": "reader" }] }).to_string();
    for (method, path, body) in [
        (Method::PATCH, one.clone(), body("teams", &json!({ "name": "x" }))),
        (Method::DELETE, one.clone(), String::new()),
        (Method::POST, format!("{one}/relationships/users"), users),
    ] {
        let refused = send(&server, method.clone(), "owner", &path, body).await;
        assert!(
            refused.status == 422 && refused.text().contains("signalbox.hcl:"),
            "{method}: {}",
            refused.text()
        );
    }
}

#[tokio::test]
async fn user_token_authenticates_until_revoked() {
    let server = Seeding::begin().await.start().await;
    let account = server.get("reader", "/api/v2/account/details").await.ok(200);
    let own = format!("users/{}/authentication-tokens", account["data"]["id"].as_str().unwrap());
    let new = send(&server, Method::POST, "reader", &own, "").await.ok(201);
    let secret = new["data"]["attributes"]["token"].as_str().unwrap();
    assert_eq!(status_with_token(&server, secret, Method::GET, "workspaces/x", String::new()).await, 404);
    assert_eq!(status_with_token(&server, secret, Method::GET, "account/details", String::new()).await, 200);
    let listed = send(&server, Method::GET, "reader", &own, "").await.ok(200);
    assert_eq!(listed["data"][0]["attributes"]["token"], Value::Null);
    // Other users can neither create nor revoke this user's tokens.
    assert_eq!(send(&server, Method::POST, "owner", &own, "").await.status, 404);
    let one = format!("authentication-tokens/{}", new["data"]["id"].as_str().unwrap());
    assert_eq!(send(&server, Method::DELETE, "admin", &one, "").await.status, 404);
    send(&server, Method::DELETE, "reader", &one, "").await.ok(204);
    assert_eq!(status_with_token(&server, secret, Method::GET, "account/details", String::new()).await, 401);
    let past = body("authentication-tokens", &json!({ "expired-at": "2020-01-01T00:00:00Z" }));
    let past = send(&server, Method::POST, "reader", &own, past).await;
    assert_eq!(past.pointers(), ["/data/attributes/expired-at"]);
}

#[tokio::test]
async fn issues_team_and_organization_tokens() {
    let server = Seeding::begin().await.start().await;
    let team = authz::config_team_id("planners");
    let token = async |path: String| {
        let created = post(&server, &path, &json!({})).await.ok(201);
        created["data"]["attributes"]["token"].as_str().unwrap().to_owned()
    };
    let first = token(format!("teams/{team}/authentication-token")).await;
    let network = server.workspace("network").await;
    let run = || new_run(network, json!({ "plan-only": true }));
    assert_eq!(status_with_token(&server, &first, Method::POST, "runs", run()).await, 201);
    // The singular endpoint replaces the team's tokens; the plural one adds a token.
    let second = token(format!("teams/{team}/authentication-token")).await;
    token(format!("teams/{team}/authentication-tokens")).await;
    assert_eq!(status_with_token(&server, &first, Method::GET, "account/details", String::new()).await, 401);
    assert_eq!(status_with_token(&server, &second, Method::GET, "account/details", String::new()).await, 200);

    // A team token cannot create user tokens, which would outlive it.
    let request = Request::builder().uri("/api/v2/account/details");
    let request = request.header(header::AUTHORIZATION, format!("Bearer {second}"));
    let account = server.send(request.body(String::new().into()).unwrap()).await.ok(200);
    let own = format!("users/{}/authentication-tokens", account["data"]["id"].as_str().unwrap());
    assert_eq!(status_with_token(&server, &second, Method::POST, &own, String::new()).await, 404);

    let of_organization = token("organizations/acme/authentication-token".to_owned()).await;
    // Requests for an audit trail token must not affect the organization token.
    for method in [Method::POST, Method::GET, Method::DELETE] {
        send(&server, method, "owner", "organizations/acme/authentication-token?token=audit-trails", "")
            .await
            .ok(400);
    }
    assert_eq!(
        status_with_token(&server, &of_organization, Method::POST, "runs", run()).await,
        404,
        "it manages, and runs nothing"
    );
    let new = body("teams", &json!({ "name": "by-token" }));
    assert_eq!(
        status_with_token(&server, &of_organization, Method::POST, "organizations/acme/teams", new).await,
        201
    );
}

#[tokio::test]
async fn invitation_activates_for_known_email() {
    let server = Seeding::begin().await.start().await;
    create(&server, "organizations", &json!({ "name": "globex", "email": "ada@example.com" })).await;
    let team = create(&server, "organizations/globex/teams", &json!({ "name": "edge" })).await;
    let members = "organizations/globex/organization-memberships";
    let invite = |email: &str| {
        let teams = json!({ "teams": { "data": [{ "type": "teams", "id": team }] } });
        json!({ "data": { "attributes": { "email": email }, "relationships": teams } })
    };
    server.get("stranger", "/api/v2/organizations/globex").await.ok(404);
    // The test config assigns this email address to `stranger`.
    let known = post(&server, members, &invite("Stranger@example.com")).await.ok(201);
    assert_eq!(known["data"]["attributes"]["status"], "active");
    assert_eq!(known["data"]["relationships"]["teams"]["data"][0]["id"], json!(team));
    server.get("stranger", "/api/v2/organizations/globex").await.ok(200);
    let unknown = post(&server, members, &invite("someone@example.com")).await.ok(201);
    assert_eq!(unknown["data"]["attributes"]["status"], "invited");
    assert_eq!(
        post(&server, members, &invite("someone@example.com")).await.pointers(),
        ["/data/attributes/email"]
    );
    assert_eq!(post(&server, members, &invite("nobody")).await.pointers(), ["/data/attributes/email"]);

    let listed =
        send(&server, Method::GET, "owner", &format!("{members}?filter[status]=invited"), "").await.ok(200);
    assert_eq!(listed["data"].as_array().unwrap().len(), 1);
    let one = format!("organization-memberships/{}", known["data"]["id"].as_str().unwrap());
    send(&server, Method::DELETE, "owner", &one, "").await.ok(204);
    server.get("stranger", "/api/v2/organizations/globex").await.ok(404);
}

#[tokio::test]
async fn manages_agent_pools_and_their_tokens() {
    let server = Seeding::begin().await.start().await;
    let pools = "organizations/acme/agent-pools";
    let workspace = create_workspace(&server, "acme", &json!({ "name": "edge" })).await;
    let within = json!({ "data": {
        "attributes": { "name": "inside", "organization-scoped": false },
        "relationships": { "allowed-workspaces": { "data": [{ "type": "workspaces", "id": workspace }] } },
    } });
    let pool = post(&server, pools, &within).await.ok(201);
    let id = pool["data"]["id"].as_str().unwrap();
    assert_eq!(pool["data"]["relationships"]["allowed-workspaces"]["data"][0]["id"], workspace);
    create(&server, pools, &json!({ "name": "everywhere" })).await;
    for (of, names) in
        [("edge", &["everywhere", "inside"][..]), ("network", &["everywhere"]), ("nowhere", &[])]
    {
        let path = format!("{pools}?filter%5Ballowed_workspaces%5D%5Bname%5D={of}");
        let found = send(&server, Method::GET, "owner", &path, "").await.ok(200);
        let found = found["data"].as_array().unwrap().iter().map(|pool| &pool["attributes"]["name"]);
        assert_eq!(found.collect::<Vec<_>>(), names, "{of}");
    }
    let newest = send(&server, Method::GET, "owner", &format!("{pools}?sort=-created-at"), "").await.ok(200);
    assert_eq!(newest["data"][0]["attributes"]["name"], "everywhere");
    let one = format!("agent-pools/{id}");
    let none = json!({ "data": { "relationships": { "allowed-workspaces": { "data": [] } } } }).to_string();
    let changed = send(&server, Method::PATCH, "owner", &one, none).await.ok(200);
    assert_eq!(changed["data"]["relationships"]["allowed-workspaces"]["data"], json!([]));
    assert_eq!(changed["data"]["attributes"]["name"], "inside");

    let token = post(&server, &format!("{one}/authentication-tokens"), &json!({ "data": {} })).await.ok(201);
    let secret = token["data"]["attributes"]["token"].as_str().unwrap();
    assert_eq!(status_with_token(&server, secret, Method::GET, "account/details", String::new()).await, 401);
    let token = format!("authentication-tokens/{}", token["data"]["id"].as_str().unwrap());
    send(&server, Method::GET, "owner", &token, "").await.ok(200);
    send(&server, Method::GET, "reader", &token, "").await.ok(404);
    send(&server, Method::DELETE, "owner", &one, "").await.ok(204);
    send(&server, Method::GET, "owner", &token, "").await.ok(404);
}

#[tokio::test]
async fn includes_require_state_permissions() {
    let server = Seeding::begin().await.start().await;
    let team = create(&server, "organizations/acme/teams", &json!({ "name": "edge" })).await;
    add_member(&server, &team, "stranger").await;
    let outputs = json!({ "ip": { "value": "10.0.0.1", "type": "string" } });
    let state =
        json!({ "version": 4, "serial": 1, "lineage": "a", "outputs": outputs, "resources": [] }).to_string();
    let upload = json!({ "serial": 1, "md5": hex::encode(Md5::digest(&state)), "state": BASE64_STANDARD.encode(&state) });
    for (level, expected) in [
        ("none", &[][..]),
        ("read-outputs", &["workspace-outputs"]),
        ("read", &["state-versions", "workspace-outputs"]),
    ] {
        let workspace = create_workspace(&server, "acme", &json!({ "name": level })).await;
        post(&server, &format!("workspaces/{workspace}/actions/lock"), &json!({})).await.ok(200);
        create(&server, &format!("workspaces/{workspace}/state-versions"), &upload).await;
        let access = json!({ "data": {
            "attributes": { "access": "custom", "state-versions": level },
            "relationships": { "team": to("teams", &team), "workspace": to("workspaces", &workspace) },
        } });
        post(&server, "team-workspaces", &access).await.ok(201);
        let path = format!("/api/v2/workspaces/{workspace}?include=outputs,current_state_version");
        let document = server.get("stranger", &path).await.ok(200);
        let included = document["included"].as_array().into_iter().flatten();
        let mut types: Vec<_> = included.map(|one| one["type"].as_str().unwrap()).collect();
        types.sort_unstable();
        assert_eq!(types, expected, "{level}");
    }
}
