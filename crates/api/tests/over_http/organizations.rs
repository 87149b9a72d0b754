//! API-managed organizations, projects, workspaces and tags.

use crate::support::{Seeding, body, create_workspace, new_run, send};
use axum::http::Method;
use serde_json::{Value, json};

#[tokio::test]
async fn organizations_are_isolated() {
    let server = Seeding::begin().await.start().await;
    let organization = body("organizations", &json!({ "name": "globex", "email": "ada@example.com" }));
    server.post("operator", "/api/v2/organizations", organization.clone()).await.ok(404);
    let made_one = server.post("owner", "/api/v2/organizations", organization.clone()).await.ok(201);
    assert_eq!(made_one["data"]["id"], "globex");
    assert_eq!(made_one["data"]["attributes"]["permissions"]["can-destroy"], true);
    let again = server.post("owner", "/api/v2/organizations", organization).await;
    assert_eq!(again.status, 422);
    assert_eq!(again.pointers(), ["/data/attributes/name"]);

    // A workspace name can be reused in another organization.
    let network = create_workspace(&server, "globex", &json!({ "name": "network" })).await;
    assert_ne!(network, server.workspace("network").await.to_string());
    let read = server.get("owner", "/api/v2/organizations/globex/workspaces/network").await.ok(200);
    assert_eq!(read["data"]["id"], json!(network));
    assert_eq!(read["data"]["relationships"]["organization"]["data"]["id"], "globex");
    let listed = async |organization: &str| {
        let path = format!("/api/v2/organizations/{organization}/workspaces");
        server.get("owner", &path).await.ok(200)["meta"]["pagination"]["total-count"].clone()
    };
    assert_eq!((listed("globex").await, listed("acme").await), (json!(1), json!(4)));

    // Non-members cannot see the organization.
    server.get("operator", "/api/v2/organizations/globex").await.ok(404);
    server.get("operator", &format!("/api/v2/workspaces/{network}")).await.ok(404);
    let seen = server.get("operator", "/api/v2/organizations").await.ok(200);
    assert_eq!(seen["meta"]["pagination"]["total-count"], 1);

    let renamed = body("organizations", &json!({ "name": "initech" }));
    send(&server, Method::PATCH, "owner", "organizations/globex", renamed).await.ok(200);
    server.get("owner", "/api/v2/organizations/globex").await.ok(404);
    server.get("owner", "/api/v2/organizations/initech/workspaces/network").await.ok(200);
    send(&server, Method::DELETE, "owner", "organizations/initech", "").await.ok(204);
    server.get("owner", &format!("/api/v2/workspaces/{network}")).await.ok(404);
    server.get("owner", "/api/v2/organizations/initech").await.ok(404);
}

#[tokio::test]
async fn config_file_resources_are_read_only() {
    let server = Seeding::begin().await.start().await;
    for (method, path, body) in [
        (Method::PATCH, "organizations/acme", body("organizations", &json!({ "email": "x@example.com" }))),
        (Method::DELETE, "organizations/acme", String::new()),
        (
            Method::PATCH,
            "organizations/acme/workspaces/network",
            body("workspaces", &json!({ "auto-apply": true })),
        ),
        (Method::DELETE, "organizations/acme/workspaces/network", String::new()),
        (Method::POST, "organizations/acme/workspaces/network/actions/safe-delete", String::new()),
    ] {
        let refused = send(&server, method.clone(), "owner", path, body).await;
        assert_eq!(refused.status, 422, "{method} {path}: {}", refused.text());
        assert!(refused.text().contains("signalbox.hcl"), "{method} {path}: {}", refused.text());
    }
    let taken = body("workspaces", &json!({ "name": "network" }));
    let taken = server.post("owner", "/api/v2/organizations/acme/workspaces", taken).await;
    assert_eq!((taken.status.as_u16(), taken.pointers()), (422, vec!["/data/attributes/name".to_owned()]));
}

#[tokio::test]
async fn workspace_crud_frees_name_on_delete() {
    let server = Seeding::begin().await.start().await;
    let new = body("workspaces", &json!({ "name": "edge" }));
    let refused = server.post("admin", "/api/v2/organizations/acme/workspaces", new).await;
    assert_eq!(refused.status, 404);
    let id = create_workspace(
        &server,
        "acme",
        &json!({ "name": "edge", "auto-apply": true, "description": "at the edge" }),
    )
    .await;
    let settings =
        body("workspaces", &json!({ "description": null, "execution-mode": "local", "name": "rim" }));
    let changed = send(&server, Method::PATCH, "owner", &format!("workspaces/{id}"), settings).await.ok(200);
    let attributes = &changed["data"]["attributes"];
    assert_eq!(attributes["name"], "rim");
    assert_eq!(attributes["description"], Value::Null);
    assert_eq!((&attributes["auto-apply"], &attributes["operations"]), (&json!(true), &json!(false)));
    // A rejected update does not apply its valid attributes either.
    let half = body("workspaces", &json!({ "auto-apply": false, "execution-mode": "agent" }));
    let half = send(&server, Method::PATCH, "owner", &format!("workspaces/{id}"), half).await;
    assert_eq!(
        (half.status.as_u16(), half.pointers()),
        (422, vec!["/data/attributes/execution-mode".to_owned()])
    );
    let read = server.get("owner", &format!("/api/v2/workspaces/{id}")).await.ok(200);
    assert_eq!(read["data"]["attributes"]["auto-apply"], true);
    // Local execution mode rejects runs.
    let refused = server.post("owner", "/api/v2/runs", new_run(id.parse().unwrap(), json!({}))).await.ok(422);
    assert!(refused["errors"][0]["detail"].as_str().unwrap().contains("execution mode local"));

    send(&server, Method::POST, "owner", &format!("workspaces/{id}/actions/lock"), "").await.ok(200);
    let locked =
        send(&server, Method::POST, "owner", &format!("workspaces/{id}/actions/safe-delete"), "").await;
    assert!(locked.status == 409 && locked.text().contains("locked"), "{}", locked.text());
    send(&server, Method::POST, "owner", &format!("workspaces/{id}/actions/unlock"), "").await.ok(200);
    send(&server, Method::POST, "owner", &format!("workspaces/{id}/actions/safe-delete"), "").await.ok(204);
    server.get("owner", &format!("/api/v2/workspaces/{id}")).await.ok(404);
    let again = create_workspace(&server, "acme", &json!({ "name": "rim" })).await;
    assert_ne!(again, id);
    send(&server, Method::DELETE, "owner", "organizations/acme/workspaces/rim", "").await.ok(204);
}

#[tokio::test]
async fn filters_workspaces_by_tag_and_project() {
    let server = Seeding::begin().await.start().await;
    let project = body("projects", &json!({ "name": "The edge" }));
    let project = server.post("owner", "/api/v2/organizations/acme/projects", project).await.ok(201);
    let project = project["data"]["id"].as_str().unwrap();
    let named =
        server.get("owner", "/api/v2/organizations/acme/projects?filter[names]=The%20edge").await.ok(200);
    assert_eq!(named["data"][0]["id"], json!(project));

    let new = json!({ "data": {
        "type": "workspaces",
        "attributes": { "name": "edge" },
        "relationships": {
            "project": { "data": { "type": "projects", "id": project } },
            "tags": { "data": [{ "type": "tags", "attributes": { "name": "cdn" } }] },
            "tag-bindings": { "data": [{ "type": "tag-bindings", "attributes": { "key": "env", "value": "prod" } }] },
        },
    } });
    let edge = server.post("owner", "/api/v2/organizations/acme/workspaces", new.to_string()).await.ok(201);
    assert_eq!(edge["data"]["attributes"]["tag-names"], json!(["cdn"]));
    assert_eq!(edge["data"]["relationships"]["project"]["data"]["id"], json!(project));
    let id = edge["data"]["id"].as_str().unwrap();
    let found = async |query: &str| {
        let path = format!("/api/v2/organizations/acme/workspaces?{query}");
        let listed = server.get("owner", &path).await.ok(200);
        let names = listed["data"].as_array().unwrap().iter();
        names.map(|one| one["attributes"]["name"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    for query in [
        "search[tags]=cdn,env".to_owned(),
        "filter[tagged][0][key]=env&filter[tagged][0][value]=prod".to_owned(),
        format!("filter[project][id]={project}"),
    ] {
        assert_eq!(found(&query).await, ["edge"], "{query}");
    }
    assert!(found("filter[tagged][0][key]=env&filter[tagged][0][value]=test").await.is_empty());
    assert_eq!(found("search[exclude-tags]=cdn").await, ["guarded", "network", "secret", "uploads"]);

    let values =
        json!({ "data": [{ "type": "tag-bindings", "attributes": { "key": "env", "value": "test" } }] });
    let path = format!("workspaces/{id}/tag-bindings");
    let bound = send(&server, Method::PATCH, "owner", &path, values.to_string()).await.ok(200);
    assert_eq!(bound["data"][0]["attributes"], json!({ "key": "env", "value": "test" }));
    let names = json!({ "data": [{ "type": "tags", "attributes": { "name": "cdn" } }] }).to_string();
    send(&server, Method::DELETE, "owner", &format!("workspaces/{id}/relationships/tags"), names)
        .await
        .ok(204);
    assert!(found("search[tags]=cdn").await.is_empty());

    // A project with workspaces cannot be deleted.
    let full = send(&server, Method::DELETE, "owner", &format!("projects/{project}"), "").await;
    assert!(full.status == 422 && full.text().contains("1 workspace"), "{}", full.text());
    send(&server, Method::DELETE, "owner", &format!("workspaces/{id}"), "").await.ok(204);
    send(&server, Method::DELETE, "owner", &format!("projects/{project}"), "").await.ok(204);
}

#[tokio::test]
async fn reserved_tag_prevents_workspace_override() {
    let server = Seeding::begin().await.start().await;
    let keys = "/api/v2/organizations/acme/reserved-tag-keys";
    let reserve = async |principal, attributes: Value| {
        server.post(principal, keys, body("reserved-tag-keys", &attributes)).await
    };
    reserve("operator", json!({ "key": "env" })).await.ok(404);
    let env = reserve("owner", json!({ "key": "env", "disable-overrides": true })).await.ok(201);
    reserve("owner", json!({ "key": "team" })).await.ok(201);
    for (key, why) in [("env", "Key has already been taken"), ("a b", "Key is invalid")] {
        let refused = reserve("owner", json!({ "key": key })).await;
        refused.ok(422);
        assert!(refused.text().contains(why), "{}", refused.text());
    }
    assert_eq!(server.get("reader", keys).await.ok(200)["meta"]["pagination"]["total-count"], 2);

    let tags = |env: &str, team: &str| {
        json!({ "data": [
            { "type": "tag-bindings", "attributes": { "key": "env", "value": env } },
            { "type": "tag-bindings", "attributes": { "key": "team", "value": team } },
        ] })
    };
    let edge = create_workspace(&server, "acme", &json!({ "name": "edge" })).await;
    let of_edge = format!("workspaces/{edge}/tag-bindings");
    let set =
        async |path: &str, tags: Value| send(&server, Method::PATCH, "owner", path, tags.to_string()).await;
    set(&of_edge, tags("test", "web")).await.ok(200);
    let project = server.get("owner", &format!("/api/v2/workspaces/{edge}")).await.ok(200);
    let project = project["data"]["relationships"]["project"]["data"]["id"].as_str().unwrap().to_owned();
    set(&format!("projects/{project}/tag-bindings"), tags("prod", "ops")).await.ok(200);
    // The project's value overrides the workspace's existing one.
    let effective = async || {
        let path = format!("/api/v2/workspaces/{edge}/effective-tag-bindings");
        let bindings = server.get("owner", &path).await.ok(200);
        let values = bindings["data"].as_array().unwrap().iter();
        values.map(|tag| tag["attributes"]["value"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(effective().await, ["prod", "web"]);
    let refused = set(&of_edge, tags("test", "web")).await;
    refused.ok(422);
    assert!(refused.text().contains("prod"), "{}", refused.text());
    set(&of_edge, tags("prod", "db")).await.ok(200);

    let env = format!("reserved-tag-keys/{}", env["data"]["id"].as_str().unwrap());
    let free = body("reserved-tag-keys", &json!({ "disable-overrides": false }));
    let changed = send(&server, Method::PATCH, "owner", &env, free).await.ok(200);
    assert_eq!(changed["data"]["attributes"]["key"], "env");
    set(&of_edge, tags("test", "db")).await.ok(200);
    assert_eq!(effective().await, ["test", "db"]);
    send(&server, Method::DELETE, "owner", &env, "").await.ok(204);
}

#[tokio::test]
async fn rejects_unsupported_security_settings() {
    let server = Seeding::begin().await.start().await;
    for (name, value) in [
        ("collaborator-auth-policy", json!("two_factor_mandatory")),
        ("user-tokens-enabled", json!(false)),
        ("session-timeout", json!(15)),
        ("session-remember", json!(15)),
    ] {
        let new =
            body("organizations", &json!({ "name": "globex", "email": "ada@example.com", name: value }));
        let refused = server.post("owner", "/api/v2/organizations", new).await;
        assert_eq!(refused.status, 422);
        assert_eq!(refused.pointers(), [format!("/data/attributes/{name}")]);
    }
}

#[tokio::test]
async fn leaving_project_revokes_shared_state_access() {
    let server = Seeding::begin().await.start().await;
    let consumer = create_workspace(&server, "acme", &json!({ "name": "consumer" })).await;
    let shared = create_workspace(&server, "acme", &json!({ "name": "shared" })).await;
    let sharing = body("workspaces", &json!({ "project-remote-state": true }));
    send(&server, Method::PATCH, "owner", &format!("workspaces/{shared}"), sharing).await.ok(200);
    let is_consumer = async || {
        let path = format!("/api/v2/workspaces/{shared}/relationships/remote-state-consumers");
        server.get("owner", &path).await.text().contains(&consumer)
    };
    assert!(is_consumer().await);

    let project = body("projects", &json!({ "name": "other" }));
    let project = server.post("owner", "/api/v2/organizations/acme/projects", project).await.ok(201);
    let path = format!("projects/{}/relationships/workspaces", project["data"]["id"].as_str().unwrap());
    let moved = json!({ "data": [{ "type": "workspaces", "id": consumer }] });
    send(&server, Method::POST, "owner", &path, moved.to_string()).await.ok(204);
    assert!(!is_consumer().await);
}
