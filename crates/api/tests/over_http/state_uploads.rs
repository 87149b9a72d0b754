//! Creating and uploading state versions.

use crate::support::{Seeding, Server, TestResponse};
use axum::body::Body;
use axum::http::{Method, Request, header};
use serde_json::{Value, json};

fn state(serial: u64) -> String {
    json!({ "version": 4, "serial": serial, "lineage": "abc", "terraform_version": "1.11.4", "resources": [] })
        .to_string()
}

/// The MD5 of `state(1)`, computed independently.
const MD5: &str = "6f4fa95a7b222189d7e738fe2dd9bf34";

struct Uploads {
    server: Server,
    workspace: String,
}

impl Uploads {
    /// Starts a server with the workspace locked by `admin`.
    async fn new() -> Self {
        let server = Seeding::begin().await.start().await;
        let workspace = format!("/api/v2/workspaces/{}", server.workspace("network").await);
        server.post("admin", &format!("{workspace}/actions/lock"), "").await.ok(200);
        Self { server, workspace }
    }

    async fn try_create(&self, attributes: Value) -> TestResponse {
        let body = json!({ "data": { "type": "state-versions", "attributes": attributes } }).to_string();
        self.server.post("admin", &format!("{}/state-versions", self.workspace), &body).await
    }

    async fn create(&self, attributes: Value) -> Value {
        self.try_create(attributes).await.ok(201)
    }

    async fn put(&self, url: &Value, body: impl Into<Body>) -> TestResponse {
        let path = url.as_str().unwrap().strip_prefix("https://signalbox.example").unwrap();
        self.server.send(Request::put(path).body(body.into()).unwrap()).await
    }

    async fn read(&self, announced: &Value) -> Value {
        let id = announced["data"]["id"].as_str().unwrap();
        self.server.get("reader", &format!("/api/v2/state-versions/{id}")).await.ok(200)
    }
}

fn url<'v>(announced: &'v Value, of: &str) -> &'v Value {
    &announced["data"]["attributes"][format!("hosted-{of}-upload-url")]
}

#[tokio::test]
async fn pending_state_becomes_current_after_upload() {
    let uploads = Uploads::new().await;
    let announced = uploads.create(json!({ "serial": 1, "lineage": "abc", "md5": MD5 })).await;
    let pending = uploads.read(&announced).await;
    assert_eq!(pending["data"]["attributes"]["status"], "pending");
    assert_eq!(pending["data"]["attributes"]["hosted-state-download-url"], Value::Null);
    uploads.server.get("reader", &format!("{}/current-state-version", uploads.workspace)).await.ok(404);
    // The JSON state may be uploaded first.
    uploads.put(url(&announced, "json-state"), r#"{"format_version":"1.0"}"#).await.ok(200);
    uploads.put(url(&announced, "state"), state(1)).await.ok(200);
    // Retrying the upload is idempotent.
    uploads.put(url(&announced, "state"), state(1)).await.ok(200);
    let kept = uploads.read(&announced).await;
    assert_eq!(kept["data"]["attributes"]["status"], "finalized");
    assert_eq!(kept["data"]["attributes"]["hosted-state-upload-url"], Value::Null);
    let current = uploads.server.get("reader", &format!("{}/current-state-version", uploads.workspace)).await;
    assert_eq!(current.ok(200)["data"]["id"], announced["data"]["id"]);
    let json = kept["data"]["attributes"]["hosted-json-state-download-url"].as_str().unwrap();
    let json = json.strip_prefix("https://signalbox.example").unwrap();
    assert_eq!(uploads.server.get("planner", json).await.text(), r#"{"format_version":"1.0"}"#);
    uploads.server.get("stranger", json).await.ok(404);
}

#[tokio::test]
async fn mismatched_upload_leaves_version_pending() {
    let uploads = Uploads::new().await;
    let announced = uploads.create(json!({ "serial": 1, "lineage": "abc", "md5": MD5 })).await;
    let at = url(&announced, "state");
    let words = |answer: TestResponse| answer.ok(422)["errors"][0]["detail"].as_str().unwrap().to_owned();
    assert!(words(uploads.put(at, state(2)).await).contains(MD5));
    assert!(words(uploads.put(at, "").await).contains("MD5"));
    uploads.put(at, state(1)).await.ok(200);

    for (attributes, sent, why) in [
        (json!({ "lineage": "xyz", "force": true }), state(2), "the state has \"abc\""),
        (json!({}), "{".to_owned(), "cut off"),
        (json!({}), String::new(), "the state is empty"),
        (json!({}), "hello".to_owned(), "not a terraform state"),
    ] {
        let announced = uploads.create(attributes).await;
        let words = words(uploads.put(url(&announced, "state"), sent).await);
        assert!(words.contains(why), "{words}");
    }
    let announced = uploads.create(json!({})).await;
    assert!(words(uploads.put(url(&announced, "json-state"), "{").await).contains("not JSON"));
}

#[tokio::test]
async fn rejects_conflicting_state_before_upload() {
    let uploads = Uploads::new().await;
    let announced = uploads.create(json!({ "serial": 5, "lineage": "abc" })).await;
    uploads.put(url(&announced, "state"), state(5)).await.ok(200);
    uploads.try_create(json!({ "serial": 4, "lineage": "abc" })).await.ok(409);
    uploads.try_create(json!({ "serial": 6, "lineage": "xyz" })).await.ok(409);
    uploads.create(json!({ "serial": 6, "lineage": "xyz", "force": true })).await;
    let next = uploads.create(json!({ "serial": 6, "lineage": "abc" })).await;
    uploads.server.post("admin", &format!("{}/actions/unlock", uploads.workspace), "").await.ok(200);
    uploads.try_create(json!({ "serial": 6, "lineage": "abc" })).await.ok(409);
    // The workspace is unlocked, so a run could be changing the state.
    uploads.put(url(&next, "state"), state(6)).await.ok(409);
}

#[tokio::test]
async fn upload_signature_binds_version_and_format() {
    let uploads = Uploads::new().await;
    let first = uploads.create(json!({})).await;
    let second = uploads.create(json!({})).await;
    let (first, json) = (url(&first, "state").as_str().unwrap(), url(&first, "json-state").as_str().unwrap());
    let second = url(&second, "state").as_str().unwrap();
    let (path, _) = first.rsplit_once('/').unwrap();
    for other in [second, json, "/0-00"] {
        let (_, secret) = other.rsplit_once('/').unwrap();
        uploads.put(&json!(format!("{path}/{secret}")), state(1)).await.ok(404);
    }
    uploads.put(&json!(first), state(1)).await.ok(200);
}

#[tokio::test]
async fn rejects_oversized_content_length() {
    let uploads = Uploads::new().await;
    let announced = uploads.create(json!({})).await;
    let path = url(&announced, "state").as_str().unwrap().strip_prefix("https://signalbox.example").unwrap();
    let length = (1_u64 << 30) + 1;
    let request = Request::builder().method(Method::PUT).uri(path).header(header::CONTENT_LENGTH, length);
    let refused = uploads.server.send(request.body(Body::empty()).unwrap()).await.ok(413);
    assert!(refused["errors"][0]["detail"].as_str().unwrap().contains("1073741824"), "{refused}");
}

#[tokio::test]
async fn inline_state_is_finalized_immediately() {
    use base64::Engine as _;
    let uploads = Uploads::new().await;
    let inline = base64::prelude::BASE64_STANDARD.encode(state(1));
    let kept = uploads.create(json!({ "state": &inline, "md5": MD5, "json-state": "e30=" })).await;
    assert_eq!(kept["data"]["attributes"]["status"], "finalized");
    let refused = uploads.try_create(json!({ "state": inline, "md5": "0123" })).await;
    assert_eq!(refused.pointers(), ["/data/attributes/md5"]);
    let refused = uploads.try_create(json!({ "state": "###" })).await;
    assert_eq!(refused.pointers(), ["/data/attributes/state"]);
    let refused = uploads.try_create(json!({ "state": 3 })).await;
    assert_eq!(refused.pointers(), ["/data/attributes/state"]);
}

#[tokio::test]
async fn deletes_backing_data_of_older_state() {
    let uploads = Uploads::new().await;
    let mut versions = Vec::new();
    for serial in [1, 2] {
        let announced = uploads.create(json!({ "serial": serial })).await;
        uploads.put(url(&announced, "state"), state(serial)).await.ok(200);
        versions.push(format!("/api/v2/state-versions/{}", announced["data"]["id"].as_str().unwrap()));
    }
    let [older, current] = &versions[..] else { unreachable!() };
    let act = async |principal, version: &str, action: &str| {
        uploads.server.post(principal, &format!("{version}/actions/{action}_backing_data"), "").await
    };
    act("admin", current, "soft_delete").await.ok(409);
    act("operator", older, "soft_delete").await.ok(404);
    act("admin", older, "permanently_delete").await.ok(409);
    act("admin", older, "soft_delete").await.ok(202);
    for path in ["download", "outputs"] {
        uploads.server.get("reader", &format!("{older}/{path}")).await.ok(404);
    }
    // The version's record remains.
    let read = uploads.server.get("reader", older).await.ok(200);
    let attributes = &read["data"]["attributes"];
    assert_eq!((&attributes["status"], &attributes["serial"]), (&json!("discarded"), &json!(1)));
    let to = json!({ "data": { "relationships": {
        "rollback-state-version": { "data": { "type": "state-versions", "id": older.rsplit('/').next() } },
    } } });
    let roll_back = format!("{}/state-versions", uploads.workspace);
    let request = crate::support::request(Method::PATCH, "admin", &roll_back, Some(to.to_string()));
    uploads.server.send(request).await.ok(409);
    act("admin", older, "permanently_delete").await.ok(202);
    act("admin", older, "restore").await.ok(409);
}

#[tokio::test]
async fn workspace_with_invalid_state_stays_usable() {
    for (member, endpoint) in [("resources", "resources"), ("outputs", "current-state-version-outputs")] {
        let mut stored: Value = serde_json::from_str(&state(1)).unwrap();
        stored[member] = json!("invalid");
        let stored = stored.to_string();
        let seeding = Seeding::begin().await;
        let workspace = seeding.workspace("network").await;
        let blob = seeding.store.blobs().put_bytes(stored.clone()).await.unwrap();
        let new = store::NewStateVersion {
            id: lifecycle::id::StateVersionId::generate(),
            workspace,
            run: None,
            meta: store::StateMeta::parse(stored.as_bytes()).unwrap(),
            digest: blob.digest,
            size: blob.size,
            created_at: jiff::Timestamp::now(),
            created_by: "operator".into(),
            json: None,
        };
        seeding.store.add_state_version(new).await.unwrap();
        let (server, workspace) = (seeding.start().await, format!("/api/v2/workspaces/{workspace}"));
        for path in ["?include=outputs,current_state_version", "/current-state-version?include=outputs"] {
            server.get("admin", &format!("{workspace}{path}")).await.ok(200);
        }
        let contents = format!("{workspace}/{endpoint}");
        server.get("admin", &contents).await.ok(409);

        server.post("admin", &format!("{workspace}/actions/lock"), "").await.ok(200);
        let uploads = Uploads { server, workspace };
        uploads.put(url(&uploads.create(json!({})).await, "state"), state(2)).await.ok(200);
        uploads.server.get("admin", &contents).await.ok(200);
    }
}
