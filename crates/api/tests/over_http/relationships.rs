//! Requests that write an object together with its relationships.

use axum::http::Method;
use serde_json::json;

use crate::support::{Seeding, get, send};

#[tokio::test]
async fn rejected_write_changes_nothing() {
    let server = Seeding::begin().await.start().await;
    let network = server.workspace("network").await.to_string();
    let missing = "ws-1111111111111111";
    for (kind, scope, relationship) in [
        ("policy-sets", "global", "workspaces"),
        ("varsets", "global", "workspaces"),
        ("agent-pools", "organization-scoped", "allowed-workspaces"),
    ] {
        let write = async |method: Method, path: &str, name: &str, workspace: Option<&str>| {
            let targets = Vec::from_iter(workspace.map(|id| json!({ "type": "workspaces", "id": id })));
            let body = json!({ "data": {
                "attributes": { "name": name, scope: workspace.is_none() },
                "relationships": { relationship: { "data": targets } },
            } });
            send(&server, method, "owner", path, body.to_string()).await
        };
        let all = format!("organizations/acme/{kind}");
        write(Method::POST, &all, "taken", None).await.ok(201);
        let created = write(Method::POST, &all, "first", None).await.ok(201);
        let path = format!("{kind}/{}", created["data"]["id"].as_str().unwrap());
        let before = get(&server, &all).await;

        for (method, path) in [(Method::POST, &all), (Method::PATCH, &path)] {
            for (name, workspace, status) in [("taken", network.as_str(), 422), ("second", missing, 404)] {
                write(method.clone(), path, name, Some(workspace)).await.ok(status);
                assert_eq!(get(&server, &all).await, before, "{method} {path} {name}");
            }
        }

        write(Method::PATCH, &path, "second", Some(&network)).await.ok(200);
        let after = get(&server, &path).await;
        assert_eq!(after["data"]["attributes"][scope], false);
        assert_eq!(after["data"]["relationships"][relationship]["data"][0]["id"], network);
    }
}
