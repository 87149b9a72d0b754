//! Every writable attribute reads back as it was written. Otherwise, the `tfe` provider plans the same change forever.

use std::collections::BTreeSet;
use std::net::TcpListener;

use axum::http::Method;
use schemars::JsonSchema;
use serde_json::{Value, json};

use crate::support::{Seeding, Server, create_workspace, get, request, send};

/// Whether `read` has everything in `written`.
fn contains(read: &Value, written: &Value) -> bool {
    match written.as_object() {
        Some(fields) => {
            fields.iter().all(|(name, value)| read.get(name).is_some_and(|read| contains(read, value)))
        }
        None => read == written,
    }
}

struct Case {
    /// The path for creating the resource.
    collection: String,
    /// The path for reading and updating the resource, without its ID.
    item: String,
    relationships: Value,
    /// The attributes for creation, followed by those of each update.
    writes: Vec<Value>,
    /// Attributes that are never returned.
    write_only: &'static [&'static str],
}

fn case(collection: &str, item: &str, writes: impl Into<Vec<Value>>) -> Case {
    let (collection, item) = (collection.to_owned(), item.to_owned());
    Case { collection, item, relationships: json!({}), writes: writes.into(), write_only: &[] }
}

impl Case {
    /// Checks each write, and that they cover all attributes of the body `S`. Returns the ID.
    async fn check<S: JsonSchema>(self, server: &Server) -> String {
        let schema = schemars::schema_for!(S).to_value();
        let mut untested: BTreeSet<&String> = schema["properties"].as_object().unwrap().keys().collect();
        let (mut id, mut expected) = (String::new(), serde_json::Map::new());
        for attributes in &self.writes {
            let answer = if id.is_empty() {
                let body =
                    json!({ "data": { "attributes": attributes, "relationships": self.relationships } });
                send(server, Method::POST, "owner", &self.collection, body.to_string()).await
            } else {
                let body = json!({ "data": { "attributes": attributes } });
                send(server, Method::PATCH, "owner", &format!("{}/{id}", self.item), body.to_string()).await
            };
            assert!(answer.status.is_success(), "{attributes}: {}", answer.text());
            answer.json()["data"]["id"].as_str().unwrap().clone_into(&mut id);
            let read = match self.item.as_str() {
                // These can only be listed.
                "reserved-tag-keys" => json!({ "data": get(server, &self.collection).await["data"][0] }),
                item => get(server, &format!("{item}/{id}")).await,
            };
            // Attributes that an update omits must be preserved.
            expected.extend(attributes.as_object().unwrap().clone());
            for (name, written) in &expected {
                untested.remove(name);
                for document in [&answer.json(), &read] {
                    let read = document["data"]["attributes"].get(name);
                    let is_right = match self.write_only.contains(&name.as_str()) {
                        true => read.is_none_or(Value::is_null),
                        false => read.is_some_and(|read| contains(read, written)),
                    };
                    assert!(is_right, "{}: {name} was written as {written} and read as {read:?}", self.item);
                }
            }
        }
        assert!(untested.is_empty(), "{}: add {untested:?} to this test", self.item);
        id
    }
}

fn related(pairs: &[(&str, &str)]) -> Value {
    let one = |&(name, id): &(&str, &str)| {
        (name.to_owned(), json!({ "data": { "type": format!("{name}s"), "id": id } }))
    };
    pairs.iter().map(one).collect()
}

async fn create(server: &Server, path: &str, attributes: Value) -> Value {
    let body = json!({ "data": { "attributes": attributes } });
    send(server, Method::POST, "owner", path, body.to_string()).await.ok(201)["data"].take()
}

/// Starts a daemon that may contact loopback addresses, and a listener that never responds.
async fn with_silent_peer() -> (Server, TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    (Seeding::begin().await.start_at("http://localhost").await, listener, url)
}

fn oauth_client(url: &str) -> Value {
    json!({
        "name": "git", "service-provider": "gitea", "http-url": url, "api-url": format!("{url}api/v1"),
        "oauth-token-string": "token", "webhook-secret": "secret", "organization-scoped": true,
        "key": "", "secret": "", "private-key": "",
    })
}

#[tokio::test]
async fn workspace_attributes_read_back() {
    let (server, _peer, url) = with_silent_peer().await;
    let client = create(&server, "organizations/acme/oauth-clients", oauth_client(&url)).await;
    let token = &client["relationships"]["oauth-tokens"]["data"][0]["id"];
    let flags = |on: bool| {
        json!({
            "confirm-first-plan": on,
            "auto-apply": on, "auto-apply-run-trigger": on, "allow-destroy-plan": on, "assessments-enabled": on,
            "file-triggers-enabled": on, "queue-all-runs": on, "speculative-enabled": on,
            "structured-run-output-enabled": on, "global-remote-state": on, "project-remote-state": !on,
        })
    };
    let writes = [
        json!({
            "name": "app", "description": "The app", "terraform-version": "~> 1.11.0", "working-directory": "envs/prod/",
            "execution-mode": "local", "operations": false, "agent-pool-id": "",
            "setting-overwrites": { "execution-mode": true, "agent-pool": true },
            "source-name": "CI", "source-url": "https://ci.example/", "auto-destroy-at": null,
            "auto-destroy-activity-duration": null, "trigger-prefixes": ["/modules/"], "trigger-patterns": [],
            "engine": "terraform", "var-files": ["a.tfvars"], "backend-config-files": ["a.tfbackend"],
            "backend-config": { "key": "a" }, "sensitive-backend-config": {}, "terraform-workspace": "prod",
            "parallelism": 3, "lock-timeout": "30s", "auto-apply-deletes": ["terraform_data.*"],
        }),
        flags(true),
        flags(false),
        json!({
            "name": "renamed", "description": "", "terraform-version": "1.0.999", "working-directory": "./envs",
            "trigger-prefixes": [], "trigger-patterns": ["/modules/**/*"], "agent-pool-id": null,
            "vcs-repo": { "identifier": "acme/app", "oauth-token-id": token, "branch": "main", "ingress-submodules": true },
        }),
        json!({
            "terraform-version": "latest", "working-directory": "", "vcs-repo": null, "execution-mode": "remote",
            "operations": true, "setting-overwrites": { "execution-mode": false, "agent-pool": false },
        }),
        json!({ "setting-overwrites": { "execution-mode": true } }),
    ];
    let workspace = case("organizations/acme/workspaces", "workspaces", writes);
    Case { write_only: &["agent-pool-id"], ..workspace }.check::<wire::WorkspaceSettings>(&server).await;
}

#[tokio::test]
async fn organization_and_project_attributes_read_back() {
    let server = Seeding::begin().await.start().await;
    let flags = |on: bool| {
        json!({
            "allow-force-delete-workspaces": on, "cost-estimation-enabled": on, "stacks-enabled": on,
            "speculative-plan-management-enabled": on, "aggregated-commit-status-enabled": on,
            "send-passing-statuses-for-untriggered-speculative-plans": on,
        })
    };
    let first = json!({
        "name": "other", "email": "Ops@example.com", "default-execution-mode": "local", "owners-team-saml-role-id": "ops",
        "collaborator-auth-policy": "password", "session-timeout": null, "session-remember": null,
        "user-tokens-enabled": true, "assessments-enforced": false, "enforce-hyok": false, "max-ttl-enabled": false,
    });
    let organization = case("organizations", "organizations", [first, flags(true), flags(false)]);
    organization.check::<wire::OrganizationSettings>(&server).await;
    for name in ["assessments-enforced", "enforce-hyok", "max-ttl-enabled"] {
        let body = json!({ "data": { "attributes": { name: true } } }).to_string();
        let refused = send(&server, Method::PATCH, "owner", "organizations/other", body).await;
        assert_eq!(refused.pointers(), [format!("/data/attributes/{name}")]);
    }

    let overwrites = |own: bool| json!({ "default-execution-mode": own, "default-agent-pool": own });
    let writes = [
        json!({
            "name": "The apps", "description": "All apps", "auto-destroy-activity-duration": null,
            "default-execution-mode": "remote", "default-agent-pool-id": "", "setting-overwrites": overwrites(true),
        }),
        json!({ "default-execution-mode": "local", "setting-overwrites": overwrites(false) }),
    ];
    let project = case("organizations/other/projects", "projects", writes);
    Case { write_only: &["default-agent-pool-id"], ..project }.check::<wire::ProjectSettings>(&server).await;
}

#[tokio::test]
async fn policy_and_variable_attributes_read_back() {
    let server = Seeding::begin().await.start().await;
    let writes = [
        json!({
            "name": "rules", "description": "All rules", "kind": "opa", "global": true, "overridable": true,
            "policies-path": "./policies/", "agent-enabled": true, "policy-tool-version": "0.61.0",
            "policy-update-patterns": ["**/*.rego"], "vcs-repo": null,
        }),
        json!({ "global": false, "overridable": false, "agent-enabled": false }),
        json!({ "policies-path": "policies" }),
    ];
    let set = case("organizations/acme/policy-sets", "policy-sets", writes);
    Case { write_only: &["vcs-repo"], ..set }.check::<wire::PolicySetSettings>(&server).await;

    let writes = [
        json!({
            "name": "small", "description": "Sizes", "kind": "opa", "query": "data.terraform.deny",
            "enforcement-level": "mandatory", "enforce": [],
        }),
        json!({ "enforcement-level": "advisory" }),
    ];
    case("organizations/acme/policies", "policies", writes).check::<wire::PolicySettings>(&server).await;

    let writes = [
        json!({ "name": "Cloud keys", "description": "Keys", "global": true, "priority": true }),
        json!({ "global": false, "priority": false }),
    ];
    let set = case("organizations/acme/varsets", "varsets", writes)
        .check::<wire::VariableSetSettings>(&server)
        .await;

    let workspace = create_workspace(&server, "acme", &json!({ "name": "app" })).await;
    for path in [format!("workspaces/{workspace}/vars"), format!("varsets/{set}/relationships/vars")] {
        let writes = [
            json!({
                "key": "sizes", "value": "[ 1.0,\n 2 ]", "description": "Sizes", "category": "terraform", "hcl": true,
                "sensitive": false,
            }),
            json!({ "key": "size", "value": " a ", "hcl": false, "description": "" }),
        ];
        case(&path, &path, writes).check::<wire::VariableSettings>(&server).await;
    }
}

#[tokio::test]
async fn team_and_access_attributes_read_back() {
    let server = Seeding::begin().await.start().await;
    let access = |on: bool| -> Value {
        lifecycle::access::ORGANIZATION_ACCESS.iter().map(|(name, _)| (*name, on)).collect()
    };
    let writes = [
        json!({
            "name": "The ops", "sso-team-id": "ops", "visibility": "organization", "allow-member-token-management": true,
            "organization-access": access(true),
        }),
        json!({
            "sso-team-id": "", "visibility": "secret", "allow-member-token-management": false,
            "organization-access": access(false),
        }),
    ];
    let team = case("organizations/acme/teams", "teams", writes).check::<wire::TeamSettings>(&server).await;

    let token = json!({ "description": "CI", "expired-at": "2999-01-01T00:00:00Z" });
    let token = case(&format!("teams/{team}/authentication-tokens"), "authentication-tokens", [token]);
    token.check::<wire::NewToken>(&server).await;

    let workspace = create_workspace(&server, "acme", &json!({ "name": "app" })).await;
    let writes = [
        json!({ "access": "write" }),
        json!({
            "access": "custom", "runs": "plan", "variables": "read", "state-versions": "read-outputs",
            "sentinel-mocks": "read", "workspace-locking": true, "run-tasks": true, "policy-overrides": true,
        }),
        json!({
            "runs": "apply", "variables": "none", "state-versions": "none", "sentinel-mocks": "none",
            "workspace-locking": false, "run-tasks": false, "policy-overrides": false,
        }),
    ];
    let relationships = related(&[("team", &team), ("workspace", &workspace)]);
    let access = Case { relationships, ..case("team-workspaces", "team-workspaces", writes) };
    access.check::<wire::TeamAccessSettings>(&server).await;

    let project = lifecycle::id::OrganizationId::CONFIG_FILE.default_project().to_string();
    let writes = [
        json!({ "access": "maintain" }),
        json!({
            "access": "custom", "project-access": { "settings": "update", "teams": "read", "variable-sets": "write" },
            "workspace-access": {
                "create": true, "delete": true, "locking": true, "move": true, "runs": "apply", "variables": "write",
                "state-versions": "write", "sentinel-mocks": "read", "run-tasks": true, "policy-overrides": true,
            },
        }),
    ];
    let relationships = related(&[("team", &team), ("project", &project)]);
    let access = Case { relationships, ..case("team-projects", "team-projects", writes) };
    access.check::<wire::TeamProjectAccessSettings>(&server).await;
}

#[tokio::test]
async fn integration_attributes_read_back() {
    let (server, _peer, url) = with_silent_peer().await;
    let workspace = create_workspace(&server, "acme", &json!({ "name": "app" })).await;
    let writes = [
        json!({
            "name": "The ops", "destination-type": "generic", "enabled": false, "url": url, "token": "secret",
            "triggers": ["run:errored", "run:created"],
        }),
        json!({ "triggers": [] }),
    ];
    let collection = format!("workspaces/{workspace}/notification-configurations");
    let notification = case(&collection, "notification-configurations", writes);
    Case { write_only: &["token"], ..notification }.check::<wire::NotificationSettings>(&server).await;

    let global =
        |on| json!({ "enabled": on, "stages": ["pre_apply", "pre_plan"], "enforcement-level": "mandatory" });
    let writes = [
        json!({
            "name": "costs", "url": url, "description": "Costs", "enabled": false, "hmac-key": "secret",
            "category": "task", "global-configuration": global(true),
        }),
        json!({ "global-configuration": global(false) }),
    ];
    let task = Case { write_only: &["hmac-key"], ..case("organizations/acme/tasks", "tasks", writes) };
    let task = task.check::<wire::RunTaskSettings>(&server).await;

    let path = format!("workspaces/{workspace}/tasks");
    let writes = [
        json!({ "enforcement-level": "advisory", "stage": "pre_plan" }),
        json!({ "enforcement-level": "mandatory", "stage": "pre_apply", "stages": ["pre_apply", "post_plan"] }),
    ];
    let attached = Case { relationships: related(&[("task", &task)]), ..case(&path, &path, writes) };
    attached.check::<wire::WorkspaceTaskSettings>(&server).await;

    let client = case(
        "organizations/acme/oauth-clients",
        "oauth-clients",
        [oauth_client(&url), json!({ "name": "forge" })],
    );
    let write_only = &["oauth-token-string", "webhook-secret", "key", "secret", "private-key"];
    Case { write_only, ..client }.check::<wire::OAuthClientSettings>(&server).await;

    let value = "-----BEGIN OPENSSH PRIVATE KEY-----\nabc\n-----END OPENSSH PRIVATE KEY-----";
    let writes = [json!({ "name": "The key", "value": value }), json!({ "name": "git" })];
    let key = Case { write_only: &["value"], ..case("organizations/acme/ssh-keys", "ssh-keys", writes) };
    key.check::<wire::SshKeySettings>(&server).await;

    let writes =
        [json!({ "name": "inside", "organization-scoped": false }), json!({ "organization-scoped": true })];
    case("organizations/acme/agent-pools", "agent-pools", writes)
        .check::<wire::AgentPoolSettings>(&server)
        .await;

    let writes = [json!({ "key": "env", "disable-overrides": true }), json!({ "key": "stage" })];
    let key = case("organizations/acme/reserved-tag-keys", "reserved-tag-keys", writes);
    key.check::<wire::ReservedTagKeySettings>(&server).await;
}

#[tokio::test]
async fn workspace_inherits_project_execution_mode() {
    let server = Seeding::begin().await.start().await;
    let project = format!("projects/{}", lifecycle::id::OrganizationId::CONFIG_FILE.default_project());
    let set = async |attributes: Value| {
        let body = json!({ "data": { "attributes": attributes } }).to_string();
        send(&server, Method::PATCH, "owner", &project, body).await.ok(200);
    };
    let mode = async |name: &str| {
        let read =
            server.get("owner", &format!("/api/v2/organizations/acme/workspaces/{name}")).await.ok(200);
        let attributes = &read["data"]["attributes"];
        json!([attributes["execution-mode"], attributes["setting-overwrites"]["execution-mode"]])
    };
    set(json!({ "default-execution-mode": "local" })).await;
    let inherits =
        json!({ "name": "app", "setting-overwrites": { "execution-mode": false, "agent-pool": false } });
    create_workspace(&server, "acme", &inherits).await;
    assert_eq!(mode("app").await, json!(["local", false]));
    assert_eq!(
        mode("network").await,
        json!(["remote", true]),
        "the config file's workspaces inherit nothing"
    );
    set(json!({ "setting-overwrites": { "default-execution-mode": false } })).await;
    assert_eq!(mode("app").await, json!(["remote", false]));
}

#[tokio::test]
async fn terraform_cli_reads_effective_settings() {
    let server = Seeding::begin().await.start().await;
    let written = json!({
        "name": "app", "terraform-version": "~> 0.99.0", "working-directory": "/envs/prod/",
        "structured-run-output-enabled": true,
    });
    let id = create_workspace(&server, "acme", &written).await;
    let mut read = request(Method::GET, "owner", &format!("/api/v2/workspaces/{id}"), None);
    read.headers_mut().insert("terraform-version", "1.11.4".parse().unwrap());
    let read = server.send(read).await.ok(200);
    let effective = json!({
        "terraform-version": "latest", "working-directory": "envs/prod", "structured-run-output-enabled": false,
        "signalbox": { "terraform-version-in-use": "latest" },
    });
    assert!(contains(&read["data"]["attributes"], &effective), "{read}");
}
