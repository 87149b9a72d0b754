//! A daemon on a copy of a fixture, and a valid request for each operation.

use std::rc::Rc;
use std::sync::atomic::{AtomicU32, Ordering};

use api::Operation;
use axum::body::to_bytes;
use axum::http::{Method, StatusCode, header};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use lifecycle::id::ConfigurationVersionId;
use serde_json::{Value, json};
use tokio::sync::{Mutex, OnceCell};
use tower::ServiceExt as _;

use super::database::{Database, Rows};
use super::fixture::{Fixture, SSH_KEY, STATE, empty_archive, oauth_client, projects};
use super::secrets::RUN;
use crate::support::{PUBLIC_URL, Seeding, Server, new_run, request};

pub(super) struct World {
    pub(super) server: Server,
    pub(super) fixture: Rc<Fixture>,
    /// A counter for generating unique names in request bodies.
    bodies: AtomicU32,
    run_token: OnceCell<String>,
    database: Mutex<Database>,
}

/// A request and its response.
pub(super) struct Exchange {
    /// The URL and the body of the request.
    pub(super) sent: String,
    pub(super) status: StatusCode,
    /// The headers and the body of the response.
    pub(super) received: String,
    /// The message, if the response is an error.
    pub(super) detail: String,
}

impl World {
    pub(super) async fn new(fixture: Rc<Fixture>) -> Self {
        // The watcher writes on its own, which would look like the effect of a request.
        let server =
            Seeding::from_snapshot(&fixture.data).await.with(&projects()).start_engine(PUBLIC_URL).await;
        let database = Mutex::new(Database::open(&server.database()).await);
        Self { server, fixture, bodies: AtomicU32::new(0), run_token: OnceCell::new(), database }
    }

    /// The token used by [`RUN`]. The first call starts its run.
    pub(super) async fn run_token(&self) -> &str {
        let run = &self.fixture.run;
        self.run_token
            .get_or_init(|| token_of_run(&self.server, run.workspace, run.configuration_version.unwrap()))
            .await
    }

    fn named(&self, name: &str) -> &str {
        self.fixture.names.get(name).unwrap_or_else(|| panic!("the test knows nothing for {name}"))
    }

    /// Builds the operation's URL from the fixture IDs.
    pub(super) async fn address(&self, operation: &Operation) -> String {
        if operation.path.ends_with("/module.tar.gz") {
            // This URL expires.
            let download =
                self.server.get("owner", "/api/registry/v1/modules/acme/vpc/aws/1.0.0/download").await;
            let archive = download.headers["x-terraform-get"].to_str().unwrap().trim_start_matches("../");
            return format!("/api/registry/v1/{archive}");
        }
        // Owners cannot suspend themselves.
        let mut address = operation.path.replace("{username}/actions/suspend", "reader/actions/suspend");
        for variable in &operation.variables {
            address = address.replace(&format!("{{{}}}", variable.name), self.named(&variable.name));
        }
        let needed = operation.parameters.iter().filter(|parameter| parameter.required);
        let value = |name| self.named(if name == "to" { "state_version" } else { name });
        let query: Vec<_> = needed.map(|one| format!("{}={}", one.name, value(one.name))).collect();
        if query.is_empty() { address } else { format!("{address}?{}", query.join("&")) }
    }

    /// Sends a request. An event stream is not read, because it does not end.
    pub(super) async fn call(&self, operation: &Operation, user: &str, address: &str) -> Exchange {
        let body = operation.body.as_ref().map(|_| self.body(operation));
        let sent = format!("{address} {}", body.as_deref().unwrap_or_default());
        let mut request = request(operation.method.clone(), user, address, body);
        if operation.path.ends_with("/content/{secret}") {
            *request.body_mut() = empty_archive().into();
        }
        if user == RUN {
            let token = format!("Bearer {}", self.run_token().await).parse().unwrap();
            request.headers_mut().insert(header::AUTHORIZATION, token);
        }
        let response = self.server.router.clone().oneshot(request).await.unwrap();
        let (head, body) = response.into_parts();
        let is_stream = head.headers.get(header::CONTENT_TYPE).is_some_and(|it| it == "text/event-stream");
        let bytes = if is_stream { Default::default() } else { to_bytes(body, usize::MAX).await.unwrap() };
        let detail = (!head.status.is_success()).then(|| {
            let refused: Value = serde_json::from_slice(&bytes).unwrap();
            refused["errors"][0]["detail"].as_str().unwrap().to_owned()
        });
        let received = format!("{:?} {}", head.headers, String::from_utf8_lossy(&bytes));
        Exchange { sent, status: head.status, received, detail: detail.unwrap_or_default() }
    }

    /// Creates the pending version that an upload operation needs, and returns its upload URL.
    pub(super) async fn upload_url(&self, operation: &Operation) -> String {
        let workspace = format!("/api/v2/workspaces/{}", self.fixture.run.workspace);
        if operation.path.starts_with("/uploads/policy-set-versions") {
            let path = format!("/api/v2/policy-sets/{}/versions", self.named("policy_set"));
            let announced = self.server.post("owner", &path, "").await.ok(201);
            let url = announced["data"]["links"]["upload"].as_str().unwrap();
            return url.strip_prefix("https://signalbox.example").unwrap().to_owned();
        }
        if operation.path.starts_with("/uploads/configuration-versions") {
            let body = r#"{"data":{"attributes":{"auto-queue-runs":false,"speculative":true}}}"#;
            let path = format!("{workspace}/configuration-versions");
            let announced = self.server.post("planner", &path, body).await.ok(201);
            let url = announced["data"]["attributes"]["upload-url"].as_str().unwrap();
            return url.strip_prefix("https://signalbox.example").unwrap().to_owned();
        }
        self.server.post("admin", &format!("{workspace}/actions/lock"), "").await.ok(200);
        let body = json!({ "data": { "type": "state-versions", "attributes": { "serial": 4 } } });
        let path = format!("{workspace}/state-versions");
        let announced = self.server.post("admin", &path, &body.to_string()).await.ok(201);
        let of = if operation.path.contains("json-state") {
            "hosted-json-state-upload-url"
        } else {
            "hosted-state-upload-url"
        };
        let url = announced["data"]["attributes"][of].as_str().unwrap();
        url.strip_prefix("https://signalbox.example").unwrap().to_owned()
    }

    fn body(&self, operation: &Operation) -> String {
        let new = format!("new-{}", self.bodies.fetch_add(1, Ordering::Relaxed));
        match operation.path {
            path if path.ends_with("/configuration-versions") => {
                r#"{"data":{"attributes":{"speculative":true}}}"#.to_owned()
            }
            path if path.starts_with("/uploads") => STATE.replace("\"serial\":3", "\"serial\":4"),
            path if path.ends_with("/actions/undo") => json!({}).to_string(),
            path if path.contains("/changes/") => json!({ "runs": [] }).to_string(),
            path if path.ends_with("/working-tree/commits") => {
                json!({ "remotes": [], "commits": [] }).to_string()
            }
            path if path.ends_with("/working-tree/plans") => {
                json!({ "parents": ["a".repeat(40)] }).to_string()
            }
            path if path.ends_with("/edit-state") => {
                json!({ "command": "untaint", "address": "t.a" }).to_string()
            }
            path if path.ends_with("/bot-tokens") => {
                json!({ "name": new, "projects": ["Default Project"] }).to_string()
            }
            path if path.ends_with("/freezes") => json!({ "workspaces": ["*"], "reason": new }).to_string(),
            path if path.contains("/freezes/") => json!({ "name": new }).to_string(),
            path if path.ends_with("/users/actions/unlink") => json!({ "name": new }).to_string(),
            "/api/signalbox/v1/runs/{run}/actions/override" => {
                json!({ "codes": ["frozen"], "reason": new }).to_string()
            }
            path if path.ends_with("/actions/confirm") || path.ends_with("/actions/rotate") => {
                "{}".to_owned()
            }
            "/api/v2/runs" => new_run(self.fixture.run.workspace, json!({})),
            path if path.ends_with("/state-versions") && operation.method == "PATCH" => {
                let to = json!({ "data": { "type": "state-versions", "id": self.named("state_version") } });
                json!({ "data": { "relationships": { "rollback-state-version": to } } }).to_string()
            }
            path if path.ends_with("/state-versions") => {
                let state = STATE.replace("\"serial\":3", "\"serial\":4");
                let state = BASE64_STANDARD.encode(state);
                json!({ "data": { "type": "state-versions", "attributes": { "state": state } } }).to_string()
            }
            path if path.ends_with("/relationships/workspaces") => {
                json!({ "data": [{ "type": "workspaces", "id": self.fixture.run.workspace.to_string() }] })
                    .to_string()
            }
            path if path.ends_with("/team-workspaces") || path.ends_with("/team-projects") => {
                let one = |kind: &str, id: &str| json!({ "data": { "type": kind, "id": id } });
                json!({ "data": {
                    "attributes": { "access": "read" },
                    "relationships": {
                        "team": one("teams", &authz::config_team_id("readers").to_string()),
                        "workspace": one("workspaces", self.named("workspace")),
                        "project": one("projects", self.named("project")),
                    },
                } })
                .to_string()
            }
            "/api/v2/organizations/{organization}/tasks" => {
                let new = json!({ "name": new, "url": "http://127.0.0.1:1/", "enabled": false });
                json!({ "data": { "attributes": new } }).to_string()
            }
            path if path.ends_with("/tasks") => {
                let task = json!({ "data": { "type": "tasks", "id": self.named("run_task") } });
                json!({ "data": { "relationships": { "task": task } } }).to_string()
            }
            path if path.ends_with("/run-triggers") => {
                let sourceable = json!({ "data": { "type": "workspaces", "id": self.named("workspace") } });
                json!({ "data": { "relationships": { "sourceable": sourceable } } }).to_string()
            }
            path if path.ends_with("/notification-configurations") => {
                let new = json!({ "name": new, "destination-type": "generic", "url": "http://127.0.0.1:1/" });
                json!({ "data": { "attributes": new } }).to_string()
            }
            path if path.ends_with("/comments") => {
                json!({ "data": { "attributes": { "body": "so" } } }).to_string()
            }
            "/api/v2/plan-exports" => {
                let plan = json!({ "data": { "type": "plans", "id": self.named("plan") } });
                let kind = json!({ "data-type": "sentinel-mock-bundle-v0" });
                json!({ "data": { "attributes": kind, "relationships": { "plan": plan } } }).to_string()
            }
            path if path.ends_with("/reserved-tag-keys") => {
                json!({ "data": { "attributes": { "key": new } } }).to_string()
            }
            path if path.ends_with("/oauth-clients") => {
                json!({ "data": { "attributes": oauth_client() } }).to_string()
            }
            path if path.ends_with("/ssh-keys") => {
                json!({ "data": { "attributes": { "name": new, "value": SSH_KEY } } }).to_string()
            }
            path if path.ends_with("/remote-state-consumers") => {
                json!({ "data": [{ "type": "workspaces", "id": self.named("workspace") }] }).to_string()
            }
            path if path.ends_with("/relationships/policies") => {
                json!({ "data": [{ "type": "policies", "id": self.named("policy") }] }).to_string()
            }
            path if path.ends_with("-exclusions") => {
                let id =
                    if path.contains("workspace-") { self.named("workspace") } else { self.named("project") };
                json!({ "data": [{ "id": id }] }).to_string()
            }
            path if path.ends_with("/parameters") => {
                json!({ "data": { "attributes": { "key": new } } }).to_string()
            }
            path if path.contains("/authentication-token") => {
                json!({ "data": { "attributes": {} } }).to_string()
            }
            path if path.ends_with("/relationships/users") => {
                json!({ "data": [{ "type": "users", "id": "reader" }] }).to_string()
            }
            path if path.ends_with("/relationships/organization-memberships") => {
                let id = self.named("organization_membership");
                json!({ "data": [{ "type": "organization-memberships", "id": id }] }).to_string()
            }
            path if path.ends_with("/organization-memberships") => {
                json!({ "data": { "attributes": { "email": format!("{new}@example.com") } } }).to_string()
            }
            path if path.ends_with("/relationships/projects") => {
                json!({ "data": [{ "type": "projects", "id": self.named("project") }] }).to_string()
            }
            path if path.ends_with("/vars") => {
                let workspace = json!({ "data": { "type": "workspaces", "id": self.named("workspace") } });
                let relationships = json!({ "workspace": workspace });
                json!({ "data": { "attributes": { "key": new }, "relationships": relationships } })
                    .to_string()
            }
            path if path.ends_with("tags") || path.ends_with("/tag-bindings") => {
                json!({ "data": [{ "type": "tags", "attributes": { "name": "spare", "key": "spare" } }] })
                    .to_string()
            }
            "/api/v2/organizations"
            | "/api/v2/organizations/{organization}/workspaces"
            | "/api/v2/organizations/{organization}/projects"
            | "/api/v2/organizations/{organization}/teams"
            | "/api/v2/organizations/{organization}/agent-pools"
            | "/api/v2/organizations/{organization}/policies"
            | "/api/v2/organizations/{organization}/policy-sets"
            | "/api/v2/organizations/{organization}/varsets" => {
                json!({ "data": { "attributes": { "name": new } } }).to_string()
            }
            _ if operation.method == Method::PATCH => json!({ "data": { "attributes": {} } }).to_string(),
            _ => "{}".to_owned(),
        }
    }

    /// Every row of the database.
    pub(super) async fn rows(&self) -> Rows {
        self.database.lock().await.rows().await
    }
}

/// Starts a plan and reads its run token from the generated `terraform.rc`.
async fn token_of_run(
    server: &Server,
    workspace: lifecycle::id::WorkspaceId,
    configuration: ConfigurationVersionId,
) -> String {
    let mut new: Value = serde_json::from_str(&new_run(workspace, json!({ "plan-only": true }))).unwrap();
    // Supply a configuration, because a run gets no token while it is fetching.
    new["data"]["relationships"]["configuration-version"] =
        json!({ "data": { "id": configuration.to_string() } });
    let planned = server.post("planner", "/api/v2/runs", new.to_string()).await;
    let run: lifecycle::id::RunId = planned.ok(201)["data"]["id"].as_str().unwrap().parse().unwrap();
    server.executor.has_launched(server.engine.run_dir(run).root()).await;
    let told = std::fs::read_to_string(server.engine.run_dir(run).exchange().join("terraform.rc")).unwrap();
    told.split_once("token = \"").unwrap().1.split('"').next().unwrap().to_owned()
}
