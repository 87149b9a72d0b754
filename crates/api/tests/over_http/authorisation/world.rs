//! The objects that operations need, and a valid request for each operation.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::support::{Seed, Seeding, Server, new_run, request};
use api::Operation;
use axum::body::to_bytes;
use axum::http::{Method, StatusCode, header};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use jiff::Timestamp;
use lifecycle::id::{ConfigurationVersionId, OrganizationId, StateVersionId};
use lifecycle::{AccessLevel, PolicyOutcome, Stage, State};
use serde_json::{Value, json};
use store::{
    Access, Commit, ConfigurationPurpose, ConfigurationResult, NewConfigurationVersion, NewStateVersion,
    PlanSummary, PolicyCheckRecord, PolicyCounts, Run, RunUpdate, StateMeta, TeamAccess,
};
use tower::ServiceExt as _;

/// The caller that authenticates with a run token.
pub(super) const RUN: &str = "run";

const SSH_KEY: &str = "-----BEGIN OPENSSH PRIVATE KEY-----\nabc\n-----END OPENSSH PRIVATE KEY-----";

const STATE: &str = r#"{"version":4,"serial":3,"lineage":"abc","terraform_version":"1.11.4",
    "outputs":{"address":{"value":"10.0.0.1","type":"string"}},"resources":[]}"#;

/// A daemon whose `network` workspace has one resource of every type.
pub(super) struct World {
    pub(super) server: Server,
    pub(super) run: Run,
    /// Values for path and query parameters, by name.
    names: HashMap<&'static str, String>,
    /// A counter for generating unique names in request bodies.
    bodies: AtomicU32,
    /// The token used by [`RUN`].
    pub(super) run_token: String,
    /// The last result of [`records`](Self::records).
    pub(super) known: RefCell<String>,
}

impl World {
    pub(super) async fn new(state: State) -> Self {
        let seeding = Seeding::begin().await;
        let (store, now) = (seeding.store.clone(), Timestamp::now());
        let workspace = seeding.workspace("network").await;
        let blob = store.blobs().put_bytes(r#"{"terraform_version":"1.11.4"}"#).await.unwrap();
        let configuration = NewConfigurationVersion {
            id: ConfigurationVersionId::generate(),
            workspace,
            source: "git".into(),
            purpose: ConfigurationPurpose::default(),
            created_by: Some("operator".into()),
            created_at: now,
        };
        let url = "https://git.example/infra.git".into();
        let commit = Commit {
            pinned: None,
            sha: "0123456789".repeat(4),
            reference: "main".into(),
            url,
            message: None,
            author: None,
        };
        let uploaded =
            ConfigurationResult::Uploaded { digest: blob.digest, size: blob.size, commit: Some(commit) };
        let version = store.put_configuration_version(configuration, uploaded, now).await.unwrap();
        let plan = PlanSummary {
            provider_schemas: None,
            state: None,
            generated_configuration: false,
            has_changes: true,
            additions: 1,
            changes: 0,
            destructions: 0,
            imports: 0,
            forgets: Some(0),
            moves: Some(0),
            plan_digest: blob.digest,
            plan_json: Some(blob.digest),
            masked_plan_json: None,
            destroys_all: false,
            inputs: Vec::new(),
            changed_outputs: None,
            approvals: Box::default(),
            plain_variables: None,
            reviewed: None,
            basis: None,
            terraform_version: "1.11.4".into(),
        };
        let set = json!({ "name": "rules", "engine": "rego", "policies": [] });
        let report =
            policy::PolicyReport::new(vec![serde_json::from_value(set).unwrap()], std::time::Duration::ZERO);
        let report = store.blobs().put_bytes(serde_json::to_vec(&report).unwrap()).await.unwrap();
        let policy = PolicyCheckRecord {
            outcome: PolicyOutcome::SoftFailed,
            report: report.digest,
            counts: PolicyCounts::default(),
        };
        let update = RunUpdate {
            plan: Some(plan),
            policy: (state == State::PolicyOverride).then_some(policy),
            configuration_version: Some(version.id),
            ..RunUpdate::default()
        };
        let facts = lifecycle::Facts {
            cause: lifecycle::RunCause::DriftCheck,
            plan_only: true,
            ..lifecycle::Facts::default()
        };
        let check = Seed {
            update: update.clone(),
            facts,
            source: store::DRIFT_CHECK,
            ..Seed::new("network", State::PlannedAndFinished)
        };
        let check = seeding.run(check).await;
        let run = seeding.run(Seed { update, ..Seed::new("network", state) }).await;
        let blob = store.blobs().put_bytes(STATE).await.unwrap();
        let state = NewStateVersion {
            id: StateVersionId::generate(),
            workspace,
            run: None,
            meta: StateMeta::parse(STATE.as_bytes()).unwrap(),
            digest: blob.digest,
            size: blob.size,
            created_at: now,
            created_by: "operator".into(),
            json: Some(blob.digest),
        };
        let state = store.add_state_version(state).await.unwrap();
        let event = store.journal(run.id).await.unwrap()[0].id;
        // Seed directly: the API cannot grant access to config file workspaces.
        let project = OrganizationId::CONFIG_FILE.default_project().to_string();
        let access =
            TeamAccess { team: authz::config_team_id("readers"), access: Access::Level(AccessLevel::Read) };
        let access = store::Object::new(OrganizationId::CONFIG_FILE, workspace, None, access, now);
        let access = store.create(access).await.unwrap();
        let source = seeding.workspace("guarded").await;
        let trigger = store::RunTrigger { source };
        let trigger = store::Object::new(
            OrganizationId::CONFIG_FILE,
            workspace,
            Some(source.to_string()),
            trigger,
            now,
        );
        let trigger = store.create(trigger).await.unwrap();
        let [task, workspace_task, task_stage, task_result] =
            seed_run_task(&store, &run, workspace, now).await;
        let (tag, commit) = ("v1.0.0".to_owned(), "0".repeat(40));
        let module = store::ModuleVersion { tag, commit, path: String::new(), archive: blob.digest };
        store.publish_module_version("vpc/aws", "1.0.0".to_owned(), module, now).await.unwrap();
        let server = seeding.start().await;
        let download = server.get("owner", "/api/registry/v1/modules/acme/vpc/aws/1.0.0/download").await;
        let archive = download.headers["x-terraform-get"].to_str().unwrap().trim_start_matches("../");
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let read = async |path: String| server.get("owner", &path).await.ok(200);
        let outputs = read(format!("/api/v2/workspaces/{workspace}/current-state-version-outputs")).await;
        let plan = read(format!("/api/v2/plans/{}", run.id.plan())).await;
        let tag = json!({ "data": [{ "type": "tags", "attributes": { "name": "cdn" } }] }).to_string();
        server
            .post("owner", &format!("/api/v2/workspaces/{workspace}/relationships/tags"), tag)
            .await
            .ok(204);
        let tags = read("/api/v2/organizations/acme/tags".to_owned()).await;
        let created = async |path: &str, attributes: Value| {
            let body = json!({ "data": { "attributes": attributes } }).to_string();
            let created = server.post("owner", &format!("/api/v2/{path}"), body).await.ok(201);
            created["data"]["id"].as_str().unwrap().to_owned()
        };
        let team =
            created("organizations/acme/teams", json!({ "name": "made", "visibility": "organization" }))
                .await;
        let in_project = json!({ "data": {
            "attributes": { "access": "read" },
            "relationships": {
                "team": { "data": { "type": "teams", "id": team } },
                "project": { "data": { "type": "projects", "id": project } },
            },
        } });
        let in_project = server.post("owner", "/api/v2/team-projects", in_project.to_string()).await.ok(201);
        let account = read("/api/v2/account/details".to_owned()).await;
        let user = text(&account["data"]["id"]);
        let token = created(&format!("users/{user}/authentication-tokens"), json!({})).await;
        created(&format!("teams/{team}/authentication-tokens"), json!({})).await;
        created("organizations/acme/authentication-token", json!({})).await;
        let memberships = read("/api/v2/organizations/acme/organization-memberships".to_owned()).await;
        let variables = read(format!("/api/v2/workspaces/{workspace}/vars")).await;
        let off = json!({ "name": "ops", "destination-type": "generic", "url": "http://127.0.0.1:1/" });
        let notification = created(&format!("workspaces/{workspace}/notification-configurations"), off).await;
        let comment = created(&format!("runs/{}/comments", run.id), json!({ "body": "why?" })).await;
        let ssh_key =
            created("organizations/acme/ssh-keys", json!({ "name": "git", "value": SSH_KEY })).await;
        let oauth_client = created("organizations/acme/oauth-clients", oauth_client()).await;
        let agent_pool = created("organizations/acme/agent-pools", json!({ "name": "inside" })).await;
        let tag_key = created("organizations/acme/reserved-tag-keys", json!({ "key": "env" })).await;
        let policy = created("organizations/acme/policies", json!({ "name": "small" })).await;
        let policy_set = created("organizations/acme/policy-sets", json!({ "name": "basics" })).await;
        let parameter =
            created(&format!("policy-sets/{policy_set}/parameters"), json!({ "key": "most" })).await;
        let set_version = created(&format!("policy-sets/{policy_set}/versions"), json!({})).await;
        let code = format!("/api/v2/policies/{policy}/upload");
        server.send(request(Method::PUT, "owner", &code, Some("main = true\n".into()))).await.ok(200);
        let variable_set = created("organizations/acme/varsets", json!({ "name": "credentials" })).await;
        let in_set = format!("varsets/{variable_set}/relationships/vars");
        let set_variable = created(&in_set, json!({ "key": "region" })).await;
        // Seed directly: the API cannot create variables in config file workspaces.
        let like = store.object::<store::Variable>(set_variable.parse().unwrap()).await.unwrap().data;
        let own = store
            .create(store::Object::new(OrganizationId::CONFIG_FILE, workspace, None, like, now))
            .await
            .unwrap();
        let log = plan["data"]["attributes"]["log-read-url"].as_str().unwrap().to_owned();
        let names = HashMap::from([
            ("module", "vpc".to_owned()),
            ("provider", "aws".to_owned()),
            ("version", "1.0.0".to_owned()),
            ("module_archive", format!("/api/registry/v1/{archive}")),
            ("organization", "acme".to_owned()),
            ("name", "network".to_owned()),
            ("change", store::change_id(&[]).to_string()),
            ("q", "engine".to_owned()),
            ("workspace", workspace.to_string()),
            ("project", project.clone()),
            ("team", team),
            ("team_access", access.id.to_string()),
            ("team_project_access", text(&in_project["data"]["id"])),
            ("user", user),
            ("authentication_token", token),
            ("organization_membership", text(&memberships["data"][0]["id"])),
            ("filter[workspace][id]", workspace.to_string()),
            ("filter[project][id]", project),
            ("tag", text(&tags["data"][0]["id"])),
            ("variable", text(&variables["data"][0]["id"])),
            ("workspace_variable", own.id.to_string()),
            ("variable_set", variable_set),
            ("policy", policy),
            ("policy_set", policy_set),
            ("parameter", parameter),
            ("policy_set_version", set_version),
            ("run_trigger", trigger.id.to_string()),
            ("notification_configuration", notification),
            ("comment", comment),
            ("ssh_key", ssh_key),
            ("oauth_token", oauth_client.replace("oc-", "ot-")),
            ("connection", oauth_client.clone()),
            ("oauth_client", oauth_client),
            ("assessment_result", check.id.sibling::<lifecycle::id::Assessment>().to_string()),
            ("agent_pool", agent_pool),
            ("reserved_tag_key", tag_key),
            ("plan_export", run.id.sibling::<lifecycle::id::PlanExport>().to_string()),
            ("run_task", task),
            ("workspace_task", workspace_task),
            ("task_stage", task_stage),
            ("task_result", task_result),
            ("filter[run-trigger][type]", "inbound".to_owned()),
            ("set_variable", set_variable),
            ("run", run.id.to_string()),
            ("plan", run.id.plan().to_string()),
            ("apply", run.id.apply().to_string()),
            ("policy_check", run.id.policy_check().to_string()),
            ("policy_evaluation", format!("{}-opa", run.id.sibling::<lifecycle::id::PolicyEvaluation>())),
            ("policy_set_outcome", format!("{}-0", run.id.sibling::<lifecycle::id::PolicySetOutcome>())),
            ("stage", Stage::Plan.to_string()),
            ("secret", log.rsplit('/').next().unwrap().to_owned()),
            ("run_event", event.to_string()),
            ("configuration_version", version.id.to_string()),
            ("state_version", state.id.to_string()),
            ("state_version_output", text(&outputs["data"][0]["id"])),
            ("filter[organization][name]", "acme".to_owned()),
            ("filter[workspace][name]", "network".to_owned()),
        ]);
        let run_token = token_of_run(&server, workspace, version.id).await;
        Self { server, run, names, bodies: AtomicU32::new(0), run_token, known: RefCell::default() }
    }

    fn named(&self, name: &str) -> &str {
        self.names.get(name).unwrap_or_else(|| panic!("the test knows nothing for {name}"))
    }

    /// Builds the operation's URL from the fixture IDs.
    pub(super) fn address(&self, operation: &Operation) -> String {
        if operation.path.ends_with("/module.tar.gz") {
            return self.named("module_archive").to_owned();
        }
        let mut address = operation.path.to_owned();
        for variable in &operation.variables {
            address = address.replace(&format!("{{{}}}", variable.name), self.named(&variable.name));
        }
        let needed = operation.parameters.iter().filter(|parameter| parameter.required);
        let query: Vec<_> = needed.map(|one| format!("{}={}", one.name, self.named(one.name))).collect();
        if query.is_empty() { address } else { format!("{address}?{}", query.join("&")) }
    }

    /// Sends a request, and returns the status and any error detail. Success bodies, including streams, are not read.
    pub(super) async fn call(
        &self,
        operation: &Operation,
        user: &str,
        address: &str,
    ) -> (StatusCode, String) {
        let body = operation.body.as_ref().map(|_| self.body(operation));
        let mut request = request(operation.method.clone(), user, address, body);
        if operation.path.ends_with("/content/{secret}") {
            *request.body_mut() = empty_archive().into();
        }
        if user == RUN {
            let token = format!("Bearer {}", self.run_token).parse().unwrap();
            request.headers_mut().insert(header::AUTHORIZATION, token);
        }
        let response = self.server.router.clone().oneshot(request).await.unwrap();
        let status = response.status();
        if status.is_success() {
            return (status, String::new());
        }
        let bytes = to_bytes(response.into_body(), usize::MAX).await.unwrap();
        let refused: Value = serde_json::from_slice(&bytes).unwrap();
        (status, refused["errors"][0]["detail"].as_str().unwrap().to_owned())
    }

    /// Creates the pending version that an upload operation needs, and returns its upload URL.
    pub(super) async fn upload_url(&self, operation: &Operation) -> String {
        let workspace = format!("/api/v2/workspaces/{}", self.run.workspace);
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
            path if path.contains("/changes/") => json!({ "runs": [] }).to_string(),
            path if path.ends_with("/freezes") => json!({ "workspaces": ["*"], "reason": new }).to_string(),
            path if path.contains("/freezes/") => json!({ "name": new }).to_string(),
            path if path.ends_with("/actions/confirm") => "{}".to_owned(),
            "/api/v2/runs" => new_run(self.run.workspace, json!({})),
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
                json!({ "data": [{ "type": "workspaces", "id": self.run.workspace.to_string() }] })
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

    /// Dumps the records that a request could change, for comparison.
    pub(super) async fn records(&self) -> String {
        let store = self.server.engine.store();
        let run = store.run(self.run.id).await.unwrap();
        let workspace = store.workspace(self.run.workspace).await.unwrap();
        let queue = store.queue(self.run.workspace).await.unwrap();
        let state = store.current_state(self.run.workspace).await.unwrap();
        let page = store::PageRequest::first(100);
        let configurations = store.configuration_versions(self.run.workspace, page).await.unwrap();
        let sets = store.all_objects::<store::VariableSet>().await.unwrap();
        let variables = store.all_objects::<store::Variable>().await.unwrap();
        let links = store.all_links(store::Link::VariableSet).await.unwrap();
        let teams = store.all_objects::<store::Team>().await.unwrap();
        let access = store.all_objects::<TeamAccess>().await.unwrap();
        let in_projects = store.all_objects::<store::TeamProjectAccess>().await.unwrap();
        let tokens = store.all_objects::<store::Token>().await.unwrap();
        let memberships = store.all_objects::<store::Membership>().await.unwrap();
        let members = store.all_links(store::Link::Member).await.unwrap();
        let beside = [
            format!("{:?}", store.all_objects::<store::DeletedPlanExport>().await.unwrap()),
            format!("{:?}", store.all_objects::<store::RunTrigger>().await.unwrap()),
            format!("{:?}", store.all_objects::<store::Notification>().await.unwrap()),
            format!("{:?}", store.all_objects::<store::Comment>().await.unwrap()),
            format!("{:?}", store.all_objects::<store::SshKey>().await.unwrap()),
            format!("{:?}", store.all_objects::<store::OAuthClient>().await.unwrap()),
            format!("{:?}", store.all_objects::<store::AgentPool>().await.unwrap()),
            format!("{:?}", store.all_objects::<store::ReservedTagKey>().await.unwrap()),
            format!("{:?}", store.all_objects::<store::RunTask>().await.unwrap()),
            format!("{:?}", store.all_objects::<store::WorkspaceTask>().await.unwrap()),
            format!("{:?}", store.all_objects::<store::TaskResult>().await.unwrap()),
            format!("{:?}", store.all_objects::<store::Policy>().await.unwrap()),
            format!("{:?}", store.all_objects::<store::PolicySet>().await.unwrap()),
            format!("{:?}", store.all_links(store::Link::PolicySet).await.unwrap()),
        ];
        format!(
            "{run:?} {workspace:?} {queue:?} {state:?} {configurations:?} {sets:?} {variables:?} {links:?} \
             {teams:?} {access:?} {in_projects:?} {tokens:?} {memberships:?} {members:?} \
             {beside:?}"
        )
    }
}

/// A connection that no workspace uses, so nothing is ever sent to its address.
fn oauth_client() -> Value {
    json!({
        "service-provider": "gitea", "http-url": "http://192.0.2.1", "api-url": "http://192.0.2.1/api/v1",
        "oauth-token-string": "token", "webhook-secret": "secret",
    })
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

/// Seeds a pending run task. Returns the IDs of the task, workspace task, task stage and task result.
async fn seed_run_task(
    store: &store::Store,
    run: &Run,
    workspace: lifecycle::id::WorkspaceId,
    now: Timestamp,
) -> [String; 4] {
    let organization = OrganizationId::CONFIG_FILE;
    let url =
        store.blobs().put_bytes([&[0; store::SALT][..], b"http://127.0.0.1:1/"].concat()).await.unwrap();
    let url = url.digest;
    let task = store::RunTask {
        description: String::new(),
        enabled: true,
        url,
        hmac_key: None,
        everywhere: None,
        disabled_terms: None,
    };
    let task = store::Object::new(organization, organization, Some("costs".to_owned()), task, now);
    let task = store.create(task).await.unwrap().id;
    let stage = lifecycle::TaskStage::PostPlan;
    let terms = store::TaskTerms { stages: vec![stage], is_mandatory: true };
    let attached = store::WorkspaceTask { task, terms };
    let attached = store::Object::new(organization, workspace, Some(task.to_string()), attached, now);
    let attached = store.create(attached).await.unwrap().id;
    let begun = store::TaskStageRecord { stage };
    let begun = store::Object::new(organization, run.id, Some(stage.as_str().to_owned()), begun, now);
    let begun = store.create(begun).await.unwrap().id;
    let result = store::TaskResult {
        stage,
        task,
        task_name: "costs".to_owned(),
        workspace_task: Some(attached),
        is_mandatory: true,
        url,
        hmac_key: None,
        token: url,
        status: store::TaskStatus::Pending,
        message: String::new(),
        details: None,
        attempts: 0,
        asked_at: Some(now),
        heard_at: Some(now),
    };
    let result = store::Object::new(organization, run.id, None, result, now);
    let result = store.create(result).await.unwrap().id;
    [task.to_string(), attached.to_string(), begun.to_string(), result.to_string()]
}

fn empty_archive() -> Vec<u8> {
    let packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    tar::Builder::new(packer).into_inner().unwrap().finish().unwrap()
}
