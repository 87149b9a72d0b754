//! Creating and uploading configuration versions.

use crate::support::{Seeding, Server, TestResponse, new_run};
use axum::body::Body;
use axum::http::{Method, Request, header};
use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};

fn archive(files: &[&str]) -> Vec<u8> {
    let mut builder = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    for file in files {
        let mut header = tar::Header::new_gnu();
        header.as_old_mut().name[..file.len()].copy_from_slice(file.as_bytes());
        header.set_mode(0o644);
        header.set_size(0);
        header.set_cksum();
        builder.append(&header, std::io::empty()).unwrap();
    }
    builder.into_inner().unwrap().finish().unwrap()
}

struct Uploads {
    server: Server,
    path: String,
}

impl Uploads {
    async fn new() -> Self {
        let server = Seeding::begin().await.start().await;
        let path = format!("/api/v2/workspaces/{}/configuration-versions", server.workspace("uploads").await);
        Self { server, path }
    }

    async fn create(&self, attributes: Value) -> Value {
        let body = json!({ "data": { "type": "configuration-versions", "attributes": attributes } });
        self.server.post("planner", &self.path, body.to_string()).await.ok(201)
    }

    async fn put(&self, announced: &Value, body: impl Into<Body>) -> TestResponse {
        let url = announced["data"]["attributes"]["upload-url"].as_str().unwrap();
        let path = url.strip_prefix("https://signalbox.example").unwrap();
        self.server.send(Request::put(path).body(body.into()).unwrap()).await
    }

    async fn read(&self, announced: &Value) -> Value {
        let id = announced["data"]["id"].as_str().unwrap();
        let path = format!("/api/v2/configuration-versions/{id}");
        self.server.get("reader", &path).await.ok(200)["data"].take()
    }

    async fn runs(&self) -> Vec<Value> {
        let path =
            self.path.replace("configuration-versions", "runs?filter[operation]=plan_only,plan_and_apply");
        self.server.get("reader", &path).await.ok(200)["data"].as_array().unwrap().clone()
    }
}

#[tokio::test]
async fn uploaded_configuration_can_be_run() {
    let uploads = Uploads::new().await;
    let announced = uploads.create(json!({ "auto-queue-runs": false, "speculative": true })).await;
    assert_eq!(announced["data"]["attributes"]["status"], "pending");
    let pending = uploads.read(&announced).await;
    assert_eq!(pending["attributes"]["upload-url"], Value::Null, "it is for who announced it");
    let content = archive(&["main.tf"]);
    uploads.put(&announced, content.clone()).await.ok(200);
    // Retrying the upload is idempotent.
    uploads.put(&announced, content.clone()).await.ok(200);
    let uploaded = uploads.read(&announced).await;
    assert_eq!(uploaded["attributes"]["status"], "uploaded");
    assert!(uploads.runs().await.is_empty());
    let download = format!("/api/v2/configuration-versions/{}/download", uploaded["id"].as_str().unwrap());
    uploads.server.get("reader", &download).await.ok(404);
    assert_eq!(uploads.server.get("planner", &download).await.bytes, content);

    let mut run: Value =
        serde_json::from_str(&new_run(uploads.server.workspace("uploads").await, json!({}))).unwrap();
    run["data"]["relationships"]["configuration-version"] = json!({ "data": { "id": uploaded["id"] } });
    let run = uploads.server.post("planner", "/api/v2/runs", run.to_string()).await.ok(201);
    assert_eq!(run["data"]["attributes"]["plan-only"], true);
}

#[tokio::test]
async fn upload_queues_run_by_default() {
    let uploads = Uploads::new().await;
    // HCP Terraform's documented samples omit `attributes`.
    let body = json!({ "data": { "type": "configuration-versions" } }).to_string();
    let announced = uploads.server.post("planner", &uploads.path, body).await.ok(201);
    assert_eq!(announced["data"]["attributes"]["auto-queue-runs"], true);
    uploads.put(&announced, archive(&["main.tf"])).await.ok(200);
    uploads.put(&announced, archive(&["main.tf"])).await.ok(200);
    let runs = uploads.runs().await;
    assert_eq!(runs.len(), 1);
    assert_eq!(runs[0]["attributes"]["source"], "tfe-configuration-version");
    assert_eq!(
        runs[0]["relationships"]["created-by"]["data"]["id"].as_str().unwrap().split('-').next(),
        Some("user")
    );
}

#[tokio::test]
async fn invalid_archive_is_rejected_with_reason() {
    let uploads = Uploads::new().await;
    for (content, why) in [
        (archive(&["../main.tf"]), "is outside of it"),
        (archive(&["main.tf", "main.tf"]), "twice"),
        (b"hello".to_vec(), "not a valid tar.gz"),
        (Vec::new(), "not a valid tar.gz"),
    ] {
        let announced = uploads.create(json!({})).await;
        let refused = uploads.put(&announced, content).await;
        let detail = refused.ok(422)["errors"][0]["detail"].as_str().unwrap().to_owned();
        assert!(detail.contains(why), "{detail}");
        let kept = uploads.read(&announced).await;
        assert_eq!(kept["attributes"]["status"], "errored");
        assert_eq!(kept["attributes"]["error-message"], detail);
        uploads.put(&announced, archive(&["main.tf"])).await.ok(409);
    }
    assert!(uploads.runs().await.is_empty());
}

#[tokio::test]
async fn upload_checks_signature_and_size() {
    let uploads = Uploads::new().await;
    let first = uploads.create(json!({})).await;
    let mut second = uploads.create(json!({})).await;
    let url = |of: &Value| of["data"]["attributes"]["upload-url"].as_str().unwrap().to_owned();
    let (path, secret) = (url(&first), url(&second));
    let path = path.rsplit_once('/').unwrap().0;
    second["data"]["attributes"]["upload-url"] =
        json!(format!("{path}/{}", secret.rsplit_once('/').unwrap().1));
    uploads.put(&second, archive(&["main.tf"])).await.ok(404);

    let path = url(&first);
    let path = path.strip_prefix("https://signalbox.example").unwrap();
    let length = (2_u64 << 30) + 1;
    let request = Request::builder().method(Method::PUT).uri(path).header(header::CONTENT_LENGTH, length);
    uploads.server.send(request.body(Body::empty()).unwrap()).await.ok(413);
    assert_eq!(uploads.read(&first).await["attributes"]["status"], "pending", "it may be made smaller");
}

#[tokio::test]
async fn workspace_with_source_accepts_only_speculative_uploads() {
    let server = Seeding::begin().await.start().await;
    let path = format!("/api/v2/workspaces/{}/configuration-versions", server.workspace("network").await);
    for (speculative, status) in [(true, 201), (false, 422)] {
        let body = json!({ "data": { "attributes": { "speculative": speculative } } });
        server.post("operator", &path, body.to_string()).await.ok(status);
    }
}

#[tokio::test]
async fn soft_deleted_content_is_restorable_until_archived() {
    let uploads = Uploads::new().await;
    let mut versions = Vec::new();
    for file in ["main.tf", "more.tf"] {
        let announced = uploads.create(json!({ "auto-queue-runs": false })).await;
        uploads.put(&announced, archive(&[file])).await.ok(200);
        versions.push(announced);
    }
    let path = |version: &Value| {
        format!("/api/v2/configuration-versions/{}", version["data"]["id"].as_str().unwrap())
    };
    let act = async |principal, version: &Value, action: &str| {
        uploads.server.post(principal, &format!("{}/actions/{action}", path(version)), "").await
    };
    let download = async |version: &Value| {
        uploads.server.get("owner", &format!("{}/download", path(version))).await.status.as_u16()
    };
    let [older, current] = &versions[..] else { unreachable!() };
    let refused = act("owner", current, "archive").await;
    refused.ok(409);
    // Clients match on these strings.
    for words in ["transition not allowed", "configuration could not be archived because it is current"] {
        assert!(refused.text().contains(words), "{}", refused.text());
    }
    act("planner", older, "soft_delete_backing_data").await.ok(404);
    act("owner", older, "soft_delete_backing_data").await.ok(202);
    assert_eq!(download(older).await, 404);
    act("owner", older, "restore_backing_data").await.ok(202);
    assert_eq!(download(older).await, 200);
    act("owner", older, "archive").await.ok(202);
    assert_eq!((download(older).await, download(current).await), (404, 200));
    assert_eq!(uploads.read(older).await["attributes"]["status"], "archived");
    act("owner", older, "restore_backing_data").await.ok(409);
}

#[tokio::test]
async fn current_configuration_skips_speculative_versions() {
    let uploads = Uploads::new().await;
    let next = uploads.create(json!({ "auto-queue-runs": false })).await;
    let trial = uploads.create(json!({ "auto-queue-runs": false, "speculative": true })).await;
    for announced in [&next, &trial] {
        uploads.put(announced, archive(&["main.tf"])).await.ok(200);
    }
    let path = "/api/v2/organizations/acme/workspaces/uploads?include=current_configuration_version";
    let workspace = uploads.server.get("reader", path).await.ok(200);
    assert_eq!(
        workspace["data"]["relationships"]["current-configuration-version"]["data"]["id"],
        next["data"]["id"]
    );
    assert_eq!(workspace["included"][0]["id"], next["data"]["id"]);
}

#[tokio::test]
async fn concurrent_uploads_queue_one_intact_run() {
    let uploads = Uploads::new().await;
    let created = uploads.create(json!({ "auto-queue-runs": true })).await;
    let puts = (0..8).map(|_| uploads.put(&created, archive(&["main.tf"])));
    for response in futures::future::join_all(puts).await {
        response.ok(200);
    }
    let runs = uploads.runs().await;
    assert_eq!(runs.len(), 1);
    let run = runs[0]["id"].as_str().unwrap().parse().unwrap();
    assert!(uploads.server.engine.run_dir(run).settings().exists());
}
