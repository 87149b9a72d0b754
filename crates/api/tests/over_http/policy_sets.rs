//! API-managed policy sets.

use crate::support::{Seeding, body};
use serde_json::json;

#[tokio::test]
async fn includes_only_visible_related_resources() {
    let server = Seeding::begin().await.start().await;
    let network = server.workspace("network").await;
    let policy = body("policies", &json!({ "name": "tags", "enforcement-level": "advisory" }));
    let policy = server.post("owner", "/api/v2/organizations/acme/policies", policy).await.ok(201);
    let set = json!({ "data": { "attributes": { "name": "basics" }, "relationships": {
        "policies": { "data": [{ "type": "policies", "id": policy["data"]["id"] }] },
        "workspaces": { "data": [{ "type": "workspaces", "id": network }] },
    } } });
    let all = "/api/v2/organizations/acme/policy-sets";
    let set = server.post("owner", all, set.to_string()).await.ok(201);
    for path in [all, set["data"]["links"]["self"].as_str().unwrap()] {
        for (user, include, names) in [
            ("reader", "policies,workspaces", &["network", "tags"][..]),
            ("reader", "workspaces,newest_version", &["network"]),
            ("stranger", "policies,workspaces", &["tags"]),
        ] {
            let read = server.get(user, &format!("{path}?include={include}")).await.ok(200);
            let along = read["included"].as_array().unwrap().iter();
            let mut along: Vec<_> = along.map(|one| one["attributes"]["name"].as_str().unwrap()).collect();
            along.sort_unstable();
            assert_eq!(along, names, "{user} {include}");
        }
    }
}
