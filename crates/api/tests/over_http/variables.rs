//! Variables of workspaces and variable sets.

use crate::support::{Seeding, Server, body, create_workspace, send};
use axum::http::Method;
use serde_json::{Value, json};

fn variable(attributes: &Value) -> String {
    body("vars", attributes)
}

async fn create(server: &Server, path: &str, attributes: &Value) -> String {
    let created = server.post("owner", &format!("/api/v2/{path}"), body("", attributes)).await.ok(201);
    created["data"]["id"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn variable_crud_validates_keys_and_values() {
    let server = Seeding::begin().await.start().await;
    let workspace = create_workspace(&server, "acme", &json!({ "name": "edge" })).await;
    let all = format!("workspaces/{workspace}/vars");
    let new = variable(&json!({ "key": "size", "value": "small", "description": "how large" }));
    let new = send(&server, Method::POST, "owner", &all, new).await.ok(201);
    let (id, attributes) = (new["data"]["id"].as_str().unwrap(), &new["data"]["attributes"]);
    assert_eq!((&attributes["value"], &attributes["category"]), (&json!("small"), &json!("terraform")));
    assert_eq!(new["data"]["relationships"]["configurable"]["data"]["id"], json!(workspace));

    let again = send(&server, Method::POST, "owner", &all, variable(&json!({ "key": "size" }))).await;
    assert_eq!((again.status.as_u16(), again.pointers()), (422, vec!["/data/attributes/key".to_owned()]));
    create(&server, &all, &json!({ "key": "size", "category": "env" })).await;

    let one = format!("{all}/{id}");
    let change = variable(&json!({ "value": "[1, 2]", "hcl": true }));
    let changed = send(&server, Method::PATCH, "owner", &one, change).await.ok(200);
    assert_eq!(changed["data"]["attributes"]["value"], "[1, 2]");
    assert_eq!(changed["data"]["attributes"]["description"], "how large");
    assert_ne!(changed["data"]["attributes"]["version-id"], attributes["version-id"]);
    for (change, place) in [
        (json!({ "value": "[1," }), "value"),
        (json!({ "value": "file(\"/etc/passwd\")" }), "value"),
        (json!({ "key": "a b" }), "key"),
        (json!({ "key": "" }), "key"),
        (json!({ "key": null }), "key"),
        (json!({ "category": "policy-set" }), "category"),
        (json!({ "category": "env", "key": "TF_WORKSPACE" }), "key"),
        (json!({ "category": "env", "key": "TF_CLI_ARGS_plan", "value": "-destroy" }), "value"),
    ] {
        let refused = send(&server, Method::PATCH, "owner", &one, variable(&change)).await;
        let place = vec![format!("/data/attributes/{place}")];
        assert_eq!((refused.status.as_u16(), refused.pointers()), (422, place), "{change}");
    }
    assert_eq!(send(&server, Method::GET, "owner", &one, "").await.ok(200), changed);
    send(&server, Method::DELETE, "owner", &one, "").await.ok(204);
    let left = send(&server, Method::GET, "owner", &all, "").await.ok(200);
    assert_eq!(left["data"].as_array().unwrap().len(), 1);
    send(&server, Method::GET, "owner", &one, "").await.ok(404);
}

#[tokio::test]
async fn sensitive_values_are_write_only() {
    let server = Seeding::begin().await.start().await;
    let workspace = create_workspace(&server, "acme", &json!({ "name": "edge" })).await;
    let all = format!("workspaces/{workspace}/vars");
    let id =
        create(&server, &all, &json!({ "key": "password", "value": "hunter4", "sensitive": true })).await;
    let one = format!("{all}/{id}");
    // Updating the description does not reveal the value.
    let changed = variable(&json!({ "description": "of the database" }));
    let changed = send(&server, Method::PATCH, "owner", &one, changed).await.ok(200);
    assert_eq!(changed["data"]["attributes"]["value"], Value::Null);
    let seen = variable(&json!({ "sensitive": false }));
    let refused = send(&server, Method::PATCH, "owner", &one, seen).await;
    assert_eq!(refused.pointers(), ["/data/attributes/sensitive"]);
    for path in [&one, &all, &format!("workspaces/{workspace}/all-vars")] {
        let answer = send(&server, Method::GET, "owner", path, "").await;
        assert!(
            answer.text().contains("password") && !answer.text().contains("hunter4"),
            "{}",
            answer.text()
        );
    }
}

#[tokio::test]
async fn config_file_variables_are_read_only() {
    let server = Seeding::begin().await.start().await;
    let all = format!("workspaces/{}/vars", server.workspace("network").await);
    let listed = send(&server, Method::GET, "reader", &all, "").await.ok(200);
    let shown = |at: usize| {
        let attributes = &listed["data"][at]["attributes"];
        (attributes["key"].clone(), attributes["value"].clone(), attributes["hcl"].clone())
    };
    assert_eq!(shown(0), (json!("password"), Value::Null, json!(false)));
    assert_eq!(shown(1), (json!("zones"), json!("[\"a\", \"b\"]"), json!(true)));
    let one = format!("{all}/{}", listed["data"][1]["id"].as_str().unwrap());
    for (method, path) in [(Method::POST, &all), (Method::PATCH, &one), (Method::DELETE, &one)] {
        let refused =
            send(&server, method.clone(), "owner", path, variable(&json!({ "key": "zones" }))).await;
        assert_eq!(refused.status, 422, "{method}");
        assert!(refused.text().contains("signalbox.hcl:"), "{method}: {}", refused.text());
    }
}

#[tokio::test]
async fn variable_set_applies_to_attached_resources() {
    let server = Seeding::begin().await.start().await;
    let edge = create_workspace(&server, "acme", &json!({ "name": "edge" })).await;
    let project = create(&server, "organizations/acme/projects", &json!({ "name": "The edge" })).await;
    let inside = json!({ "data": {
        "attributes": { "name": "credentials", "priority": true },
        "relationships": {
            "vars": { "data": [{ "type": "vars", "attributes": { "key": "region", "value": "eu", "category": "env" } }] },
            "workspaces": { "data": [{ "type": "workspaces", "id": edge }] },
        },
    } });
    let sets = "organizations/acme/varsets";
    let set = send(&server, Method::POST, "owner", sets, inside.to_string()).await.ok(201);
    let id = set["data"]["id"].as_str().unwrap();
    assert_eq!(set["data"]["attributes"]["var-count"], 1);
    assert_eq!(set["data"]["relationships"]["workspaces"]["data"][0]["id"], json!(edge));

    let of = async |path: String| {
        let answer = send(&server, Method::GET, "owner", &path, "").await.ok(200);
        let names = answer["data"].as_array().unwrap().iter();
        names.map(|one| one["id"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(of(format!("workspaces/{edge}/varsets")).await, [id]);
    assert_eq!(of(format!("workspaces/{edge}/all-vars")).await.len(), 1);
    let to_project = json!({ "data": [{ "type": "projects", "id": project }] }).to_string();
    let projects = format!("varsets/{id}/relationships/projects");
    send(&server, Method::POST, "owner", &projects, to_project.clone()).await.ok(204);
    assert_eq!(of(format!("projects/{project}/varsets")).await, [id]);
    send(&server, Method::DELETE, "owner", &projects, to_project).await.ok(204);
    assert!(of(format!("projects/{project}/varsets")).await.is_empty());
    // Updating `workspaces` replaces only that relationship.
    let nowhere = json!({ "data": { "relationships": { "workspaces": { "data": [] } } } }).to_string();
    send(&server, Method::PATCH, "owner", &format!("varsets/{id}"), nowhere).await.ok(200);
    assert!(of(format!("workspaces/{edge}/varsets")).await.is_empty());
    send(&server, Method::DELETE, "owner", &format!("varsets/{id}"), "").await.ok(204);
    assert!(of(sets.to_owned()).await.is_empty());
}

#[tokio::test]
async fn project_variable_set_stays_within_project() {
    let server = Seeding::begin().await.start().await;
    let edge = create_workspace(&server, "acme", &json!({ "name": "edge" })).await;
    let project = create(&server, "organizations/acme/projects", &json!({ "name": "The edge" })).await;
    let moved = |to: &str| {
        let project = json!({ "data": { "type": "projects", "id": to } });
        json!({ "data": { "type": "workspaces", "relationships": { "project": project } } }).to_string()
    };
    let one = format!("workspaces/{edge}");
    let before = send(&server, Method::GET, "owner", &one, "").await.ok(200);
    let before = before["data"]["relationships"]["project"]["data"]["id"].as_str().unwrap().to_owned();
    send(&server, Method::PATCH, "owner", &one, moved(&project)).await.ok(200);
    let set = |global: bool| {
        let parent = json!({ "data": { "type": "projects", "id": project } });
        let workspaces = json!({ "data": [{ "type": "workspaces", "id": edge }] });
        let related = json!({ "parent": parent, "workspaces": workspaces });
        json!({ "data": { "attributes": { "name": "own", "global": global }, "relationships": related } })
            .to_string()
    };
    let sets = "organizations/acme/varsets";
    let everywhere = send(&server, Method::POST, "owner", sets, set(true)).await;
    assert_eq!(everywhere.pointers(), ["/data/attributes/global"]);
    let own = send(&server, Method::POST, "owner", sets, set(false)).await.ok(201);
    let own = format!("varsets/{}", own["data"]["id"].as_str().unwrap());
    let change = body("varsets", &json!({ "global": true }));
    assert_eq!(
        send(&server, Method::PATCH, "owner", &own, change).await.pointers(),
        ["/data/attributes/global"]
    );
    let reached = async || {
        let sets = send(&server, Method::GET, "owner", &format!("{one}/varsets"), "").await.ok(200);
        sets["data"].as_array().unwrap().len()
    };
    assert_eq!(reached().await, 1);
    // A workspace that leaves the project loses the set.
    send(&server, Method::PATCH, "owner", &one, moved(&before)).await.ok(200);
    assert_eq!(reached().await, 0);
}

#[tokio::test]
async fn failed_variable_set_creation_rolls_back() {
    let server = Seeding::begin().await.start().await;
    let body = json!({ "data": {
        "attributes": { "name": "credentials" },
        "relationships": { "workspaces": { "data": [{ "type": "workspaces", "id": "ws-1111111111111111" }] } },
    } });
    let sets = "organizations/acme/varsets";
    send(&server, Method::POST, "owner", sets, body.to_string()).await.ok(404);
    let listed = send(&server, Method::GET, "owner", sets, "").await.ok(200);
    assert_eq!(listed["meta"]["pagination"]["total-count"], 0);
    send(&server, Method::POST, "admin", sets, self::body("varsets", &json!({ "name": "x" }))).await.ok(404);
}

#[tokio::test]
async fn legacy_endpoints_update_and_delete_variables() {
    let server = Seeding::begin().await.start().await;
    let all =
        format!("workspaces/{}/vars", create_workspace(&server, "acme", &json!({ "name": "made" })).await);
    let new =
        send(&server, Method::POST, "owner", &all, body("vars", &json!({ "key": "size" }))).await.ok(201);
    let one = format!("vars/{}", new["data"]["id"].as_str().unwrap());
    let listed = async || server.get("owner", &format!("/api/v2/{all}")).await.ok(200)["data"].take();
    send(&server, Method::PATCH, "owner", &one, body("vars", &json!({ "value": "large" }))).await.ok(200);
    assert_eq!(listed().await[0]["attributes"]["value"], "large");
    send(&server, Method::DELETE, "owner", &one, "").await.ok(204);
    assert_eq!(listed().await, json!([]));
}
