//! The stored objects that operations need.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::rc::Rc;

use axum::http::Method;
use jiff::Timestamp;
use lifecycle::id::{ConfigurationVersionId, OrganizationId, StateVersionId, WorkspaceId};
use lifecycle::{AccessLevel, PolicyOutcome, Stage, State};
use serde_json::{Value, json};
use store::{
    Access, Commit, ConfigurationPurpose, ConfigurationResult, NewConfigurationVersion, NewStateVersion,
    PlanSummary, PolicyCheckRecord, PolicyCounts, Run, RunUpdate, StateMeta, TeamAccess,
};
use tempfile::TempDir;

use super::secrets::{
    self, BOT, COMMENT, CREDENTIAL, HIDDEN, HIDDEN_FREEZE, HIDDEN_PROJECT, PROJECT_FREEZE, READERS_OF_ALL,
    READERS_OF_NETWORK, SHARED_FREEZE, Secret,
};
use crate::support::{
    PUBLIC_URL, Seed, Seeding, Server, create_workspace, plan_with_changes, request, token, user_block,
};

pub(super) const SSH_KEY: &str =
    "-----BEGIN OPENSSH PRIVATE KEY-----\nWriteOnlyCredential\n-----END OPENSSH PRIVATE KEY-----";

pub(super) const STATE: &str = r#"{"version":4,"serial":3,"lineage":"abc","terraform_version":"1.11.4",
    "outputs":{"address":{"value":"10.0.0.1","type":"string"}},
    "resources":[{"mode":"data","type":"a","name":"b","provider":"provider[\"a.b/c/d\"]","instances":[{"attributes":{}}]}]}"#;

/// The fixture for each state of its run. Each is created once, because a copy is much cheaper.
#[derive(Default)]
pub(super) struct Fixtures(HashMap<State, Rc<Fixture>>);

impl Fixtures {
    pub(super) async fn get(&mut self, state: State) -> Rc<Fixture> {
        if let Entry::Vacant(entry) = self.0.entry(state) {
            entry.insert(Rc::new(Fixture::new(state).await));
        }
        self.0[&state].clone()
    }
}

/// The data of a daemon whose `network` workspace has one resource of every type.
pub(super) struct Fixture {
    pub(super) data: TempDir,
    pub(super) run: Run,
    /// Values for path and query parameters, by name.
    pub(super) names: HashMap<&'static str, String>,
    /// What responses must not reveal.
    pub(super) secrets: Vec<Secret>,
}

impl Fixture {
    async fn new(state: State) -> Self {
        let seeding = Seeding::begin().await.with(&projects());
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
        let archive = store.blobs().put_bytes(empty_archive()).await.unwrap();
        let uploaded = ConfigurationResult::Uploaded {
            digest: archive.digest,
            size: archive.size,
            commit: Some(commit),
        };
        let version = store.put_configuration_version(configuration, uploaded, now).await.unwrap();
        let mut plan = PlanSummary { plan_digest: blob.digest, ..plan_with_changes(blob.digest) };
        plan.facts.counts = lifecycle::Counts { additions: 1, ..Default::default() };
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
            TeamAccess { team: authz::config_team_id("planners"), access: Access::Level(AccessLevel::Read) };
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
        let module = store::ModuleVersion { tag, commit, path: String::new(), archive: archive.digest };
        store.publish_module_version("vpc/aws", "1.0.0".to_owned(), module, now).await.unwrap();
        let server = seeding.start_engine(PUBLIC_URL).await;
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
        // Only owners could change one of theirs.
        let path = format!("/api/v2/workspaces/{workspace}/notification-configurations");
        let notification =
            server.post("admin", &path, json!({ "data": { "attributes": off } }).to_string()).await;
        let notification = notification.ok(201)["data"]["id"].as_str().unwrap().to_owned();
        let comment = created(&format!("runs/{}/comments", run.id), json!({ "body": COMMENT })).await;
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
            ("organization", "acme".to_owned()),
            ("name", "network".to_owned()),
            ("change", store::change_id(&[]).to_string()),
            ("address", "data.a.b".to_owned()),
            ("number", "1".to_owned()),
            ("q", "engine".to_owned()),
            ("workspace", workspace.to_string()),
            ("project", project.clone()),
            ("team", team),
            ("team_access", access.id.to_string()),
            ("team_project_access", text(&in_project["data"]["id"])),
            ("user", user),
            ("username", "owner".to_owned()),
            ("token", token.clone()),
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
        join_project(&server, workspace).await;
        let mut secrets = secrets::constants();
        secrets.extend([
            (hide_workspace(&server, &names).await, READERS_OF_ALL),
            (workspace.to_string(), READERS_OF_NETWORK),
            (run.id.to_string(), READERS_OF_NETWORK),
        ]);
        Self { data: server.snapshot().await, run, names, secrets }
    }
}

/// The blocks that give `lead` and `viewer` their access.
pub(super) fn projects() -> String {
    let users = user_block("lead") + &user_block("viewer");
    format!(
        r#"{users}
team "leads" {{ members = ["lead"] }}
team "viewers" {{ members = ["viewer"] }}
project "payments" {{ access = {{ leads = "admin", viewers = "read" }} }}
project "{HIDDEN_PROJECT}" {{}}
"#
    )
}

/// Moves the workspace to `payments`, gives that project a bot, and freezes the other one.
async fn join_project(server: &Server, workspace: WorkspaceId) {
    let found = server.get("owner", "/api/v2/organizations/acme/projects?q=payments").await.ok(200);
    let project = found["data"][0]["id"].as_str().unwrap();
    let moved = json!({ "data": [{ "type": "workspaces", "id": workspace }] }).to_string();
    server
        .post("owner", &format!("/api/v2/projects/{project}/relationships/workspaces"), moved)
        .await
        .ok(204);
    let freeze = json!({ "projects": [HIDDEN_PROJECT], "reason": PROJECT_FREEZE }).to_string();
    server.post("owner", "/api/signalbox/v1/freezes", freeze).await.ok(200);
    let bot = json!({ "name": "triage", "projects": ["payments"] }).to_string();
    let made = server.post("lead", "/api/signalbox/v1/organizations/acme/bot-tokens", bot).await.ok(200);
    let id = made["status"]["id"].as_str().unwrap();
    // A caller's token follows from its name.
    let digest = store::Digest::of(token(BOT).as_bytes());
    server.sql(&format!("UPDATE tokens SET digest = '{digest}' WHERE id = '{id}'")).await;
}

/// Adds a workspace that only owners may read, and refers to it from records that others may read. Returns its ID.
async fn hide_workspace(server: &Server, names: &HashMap<&str, String>) -> String {
    let id = create_workspace(server, "acme", &json!({ "name": HIDDEN, "tag-names": ["cdn"] })).await;
    let workspaces = json!({ "data": [{ "type": "workspaces", "id": id }] }).to_string();
    for (collection, name) in [("varsets", "variable_set"), ("policy-sets", "policy_set")] {
        let path = format!("/api/v2/{collection}/{}/relationships/workspaces", names[name]);
        server.post("owner", &path, &workspaces).await.ok(204);
    }
    for (workspaces, reason) in [(vec![HIDDEN], HIDDEN_FREEZE), (vec!["guard*", HIDDEN], SHARED_FREEZE)] {
        let freeze = json!({ "workspaces": workspaces, "reason": reason }).to_string();
        server.post("owner", "/api/signalbox/v1/freezes", freeze).await.ok(200);
    }
    id
}

/// A connection that no workspace uses, so nothing is ever sent to its address.
pub(super) fn oauth_client() -> Value {
    json!({
        "service-provider": "gitea", "http-url": "http://192.0.2.1", "api-url": "http://192.0.2.1/api/v1",
        "oauth-token-string": CREDENTIAL, "webhook-secret": CREDENTIAL,
    })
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
        outcomes: None,
        attempts: 0,
        asked_at: Some(now),
        heard_at: Some(now),
    };
    let result = store::Object::new(organization, run.id, None, result, now);
    let result = store.create(result).await.unwrap().id;
    [task.to_string(), attached.to_string(), begun.to_string(), result.to_string()]
}

pub(super) fn empty_archive() -> Vec<u8> {
    let packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    tar::Builder::new(packer).into_inner().unwrap().finish().unwrap()
}
