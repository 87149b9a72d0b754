//! A test server with a real engine and store, and an executor whose stages never finish.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use api::ApiState;
use axum::Router;
use axum::body::Body;
use axum::http::{HeaderMap, Method, Request, StatusCode, header};
use config::{Config, SystemHost, TokenDigest};
use engine::{Engine, HostEnvironment, Parts};
use executor::{BoxFuture, Delivery, Error, Executor, Launched, Observation, Running, Spec};
use jiff::Timestamp;
use lifecycle::consent::Decision;
use lifecycle::history::events_to;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::{Event, Facts, PolicyOutcome, Stage, State};
use serde_json::Value;
use sqlx::{ConnectOptions as _, Connection as _};
use store::{
    Actor, NewRun, PlanSummary, PolicyCheckRecord, PolicyCounts, Run, RunEvent, RunOptions, RunUpdate, Store,
};
use tempfile::TempDir;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tower::ServiceExt as _;
use url::Url;

pub const PUBLIC_URL: &str = "https://signalbox.example";

/// A fake executor whose stages run until the test ends.
#[derive(Default)]
pub struct HangingExecutor(watch::Sender<HashSet<PathBuf>>);

impl HangingExecutor {
    /// Waits until a stage is launched under this directory.
    pub async fn has_launched(&self, below: &Path) {
        let mut launched = self.0.subscribe();
        let there = launched.wait_for(|all| all.iter().any(|one| one.starts_with(below)));
        tokio::time::timeout(Duration::from_secs(60), there).await.expect("nothing is launched").unwrap();
    }
}

impl Executor for HangingExecutor {
    fn is_alive<'a>(&'a self, _: &'a Path) -> BoxFuture<'a, Result<bool, executor::Error>> {
        Box::pin(async { Ok(true) })
    }

    fn launch<'a>(&'a self, directory: &'a Path, _: &'a Spec) -> BoxFuture<'a, Result<Launched, Error>> {
        let fresh = self.0.send_if_modified(|all| all.insert(directory.to_owned()));
        Box::pin(async move { Ok(if fresh { Launched::Now } else { Launched::Before }) })
    }
    fn attach<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Observation, Error>> {
        let running = Running { executor_pid: 1, step: None, child_pid: None, interrupted: false };
        let is_launched = self.0.borrow().contains(directory);
        let seen = if is_launched { Observation::Running(running) } else { Observation::NotStarted };
        Box::pin(async move { Ok(seen) })
    }
    fn interrupt<'a>(&'a self, _: &'a Path, _: Duration) -> BoxFuture<'a, Result<Delivery, Error>> {
        Box::pin(async { Ok(Delivery::Accepted) })
    }
    fn kill<'a>(&'a self, _: &'a Path) -> BoxFuture<'a, Result<Delivery, Error>> {
        Box::pin(async { Ok(Delivery::Accepted) })
    }
    fn destroy<'a>(&'a self, _: &'a Path) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async { Ok(()) })
    }

    fn revoke<'a>(&'a self, _: &'a Path) -> BoxFuture<'a, Result<bool, Error>> {
        Box::pin(async { Ok(false) })
    }
    fn wait<'a>(&'a self, _: &'a Path) -> BoxFuture<'a, Result<Observation, Error>> {
        Box::pin(std::future::pending())
    }
    fn settle<'a>(&'a self, _: &'a Path) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(std::future::pending())
    }
}

/// A buffered HTTP response.
pub struct TestResponse {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub bytes: Vec<u8>,
}

impl TestResponse {
    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.bytes).unwrap_or_else(|_| panic!("no JSON: {}", self.text()))
    }
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes).into_owned()
    }
    /// Asserts the status and returns the JSON body.
    #[track_caller]
    pub fn ok(&self, status: u16) -> Value {
        assert_eq!(self.status.as_u16(), status, "{}", self.text());
        if self.bytes.is_empty() { Value::Null } else { self.json() }
    }
    #[track_caller]
    pub fn pointers(&self) -> Vec<String> {
        let errors = self.json()["errors"].as_array().cloned().unwrap();
        errors.iter().filter_map(|e| e["source"]["pointer"].as_str().map(str::to_owned)).collect()
    }
}

pub struct Server {
    pub store: Store,
    pub engine: Engine,
    pub executor: Arc<HangingExecutor>,
    pub router: Router,
    pub shutdown: CancellationToken,
    folder: TempDir,
}

/// Builds the test config. On `network`, `reader`, `planner`, `operator` and `admin` have read, plan, write and admin
/// access. `owner` owns the organization, and `stranger` has no workspace access. `guarded` has policies, and `uploads`
/// has no source.
fn config(folder: &Path, more: &str) -> Config {
    std::fs::create_dir_all(folder.join("policies")).unwrap();
    std::fs::create_dir_all(folder.join("infra")).unwrap();
    let users = ["owner", "operator", "planner", "reader", "admin", "stranger", "auditor"];
    let users = users.map(user_block).concat();
    let text = format!(
        r#"
server {{
  listen   = "127.0.0.1:0"
  data_dir = "{data}"
}}
organization = "acme"
{users}
{more}
team "owners" {{ members = ["owner"] }}
team "writers" {{ members = ["operator"] }}
team "planners" {{ members = ["planner"] }}
team "readers" {{ members = ["reader"] }}
team "admins" {{ members = ["admin"] }}
team "auditors" {{
  members = ["auditor"]
  auditor = true
}}
policy_set "baseline" {{
  path       = "./policies"
  workspaces = ["guarded"]
}}
module "vpc/aws" {{
  source "git" {{ url = "./no-repository" }}
}}
workspace "network" {{
  variables           = {{ zones = ["a", "b"] }}
  sensitive_variables = {{ password = "hunter3" }}
  source "git" {{
    url = "https://user:hunter2@git.example/infra.git"
    ref = "0123456789012345678901234567890123456789"
  }}
  access = {{ writers = "write", planners = "plan", readers = "read", admins = "admin" }}
}}
workspace "guarded" {{
  source "directory" {{ path = "./infra" }}
  access = {{ writers = "write" }}
}}
workspace "uploads" {{
  access = {{ writers = "write", planners = "plan", readers = "read" }}
}}
workspace "secret" {{
  source "directory" {{ path = "./infra" }}
}}
"#,
        data = folder.join("data").display(),
    );
    let loaded = Config::parse(&text, &folder.join("signalbox.hcl"), &SystemHost);
    loaded.unwrap_or_else(|diagnostics| panic!("{diagnostics:?}")).config
}

pub fn user_block(user: &str) -> String {
    let digest = TokenDigest::of(&token(user));
    format!("user \"{user}\" {{\n  token_sha256 = \"{digest}\"\n  email = \"{user}@example.com\"\n}}\n")
}

pub fn token(user: &str) -> String {
    format!("{user}-token")
}

/// A run to insert before the engine starts.
pub struct Seed {
    pub workspace: &'static str,
    pub state: State,
    pub update: RunUpdate,
    pub facts: Facts,
    pub source: &'static str,
}

impl Seed {
    pub fn new(workspace: &'static str, state: State) -> Self {
        let facts = Facts { queued_with_apply_right: true, ..Facts::default() };
        Self { workspace, state, update: RunUpdate::default(), facts, source: "tfe-api" }
    }
}

pub struct Seeding {
    pub folder: TempDir,
    pub store: Store,
    config: Arc<Config>,
}

impl Seeding {
    pub async fn begin() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let config = Arc::new(config(folder.path(), ""));
        let store = Store::open(&config.server.data_dir).await.unwrap();
        let names = config.workspaces.keys().map(|name| (name.clone(), Default::default()));
        store.sync_workspaces(names.collect(), Timestamp::now()).await.unwrap();
        Self { folder, store, config }
    }

    /// Begins with another config file, whose `data_dir` is `data`.
    pub async fn with_config(text: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let loaded = Config::parse(text, &folder.path().join("signalbox.hcl"), &SystemHost);
        let config = Arc::new(loaded.unwrap_or_else(|diagnostics| panic!("{diagnostics}")).config);
        Self { store: Store::open(&config.server.data_dir).await.unwrap(), folder, config }
    }

    /// Continues from a copy of the data that [`Server::snapshot`] has saved.
    pub async fn from_snapshot(snapshot: &TempDir) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let config = Arc::new(config(folder.path(), ""));
        copy(&[snapshot.path().to_owned()], &config.server.data_dir);
        Self { store: Store::open(&config.server.data_dir).await.unwrap(), folder, config }
    }

    /// Adds blocks to the config file.
    pub fn with(self, blocks: &str) -> Self {
        Self { config: Arc::new(config(self.folder.path(), blocks)), ..self }
    }

    pub async fn workspace(&self, name: &str) -> WorkspaceId {
        self.store.workspace_by_name(name).await.unwrap().unwrap().id
    }

    pub async fn run(&self, seed: Seed) -> Run {
        let new = NewRun {
            id: RunId::generate(),
            workspace: self.workspace(seed.workspace).await,
            facts: seed.facts,
            options: RunOptions {
                message: "a change".into(),
                change: Some(store::change_id(&[])),
                ..RunOptions::default()
            },
            source: seed.source.into(),
            created_by: "operator".into(),
            created_at: Timestamp::now(),
            configuration_version: None,
        };
        let mut run = self.store.create_run(new).await.unwrap();
        for event in events_to(seed.facts, |state| state == seed.state).unwrap() {
            run = submit(&self.store, system_event(run.id, event, seed.update.clone())).await;
        }
        run
    }

    /// Seeds a run whose plan has changes and awaits confirmation.
    pub async fn planned(&self, workspace: &'static str, plan_json: &[u8]) -> Run {
        let json = self.store.blobs().put_bytes(plan_json).await.unwrap();
        let plan = plan_with_changes(json.digest);
        let update = RunUpdate { plan: Some(plan), ..RunUpdate::default() };
        self.run(Seed { update, ..Seed::new(workspace, State::NeedsConfirmation) }).await
    }

    /// A run that a soft-mandatory policy stopped.
    pub async fn soft_failed(&self) -> Run {
        let report =
            self.store.blobs().put_bytes(br#"{"format":1,"duration_ms":12}"#.as_slice()).await.unwrap();
        let policy = PolicyCheckRecord {
            outcome: PolicyOutcome::SoftFailed,
            report: report.digest,
            counts: PolicyCounts { passed: 2, soft_failed: 1, ..PolicyCounts::default() },
        };
        let update = RunUpdate { policy: Some(policy), ..RunUpdate::default() };
        self.run(Seed { update, ..Seed::new("guarded", State::PolicyOverride) }).await
    }

    pub async fn start(self) -> Server {
        self.start_at(PUBLIC_URL).await
    }

    pub async fn start_at(self, public_url: &str) -> Server {
        let server = self.start_engine(public_url).await;
        watcher::Watcher::start(&server.engine).await.unwrap();
        server
    }

    /// Starts a server without its watcher.
    pub async fn start_engine(self, public_url: &str) -> Server {
        let Self { folder, store, config } = self;
        let executor = Arc::new(HangingExecutor::default());
        let shutdown = CancellationToken::new();
        let (engine, router) = launch(&store, &executor, config, public_url, &shutdown).await;
        Server { engine, executor, store, router, shutdown, folder }
    }
}

async fn launch(
    store: &Store,
    executor: &Arc<HangingExecutor>,
    config: Arc<Config>,
    public_url: &str,
    shutdown: &CancellationToken,
) -> (Engine, Router) {
    let home = config.file.parent().unwrap().display().to_string();
    let parts = Parts {
        store: store.clone(),
        executor: executor.clone(),
        config,
        program: "/bin/false".into(),
        hidden: Vec::new(),
        host: HostEnvironment {
            variables: Default::default(),
            path: std::env::var("PATH").unwrap(),
            home,
            toolchain: None,
        },
        public_url: Url::parse(public_url).unwrap(),
        clock: jiff::Timestamp::now,
        sweeps: false,
        connector: Arc::new(engine::repositories::NetworkConnector),
        listening_since: jiff::Timestamp::UNIX_EPOCH,
    };
    let (engine, _) = Engine::start(parts).await.unwrap();
    let router = api::router(
        ApiState::new(engine.clone(), shutdown.clone(), |_, _, _| Box::pin(async { Ok(Vec::new()) }))
            .unwrap(),
    );
    (engine, router)
}

/// A plan that adds two resources and destroys one.
pub fn plan_with_changes(json: store::Digest) -> PlanSummary {
    let counts = lifecycle::Counts { additions: 2, destructions: 1, ..Default::default() };
    let facts = lifecycle::PlanFacts {
        has_changes: true,
        counts,
        terraform_version: "1.11.4".into(),
        ..Default::default()
    };
    PlanSummary { plan_json: Some(json), ..PlanSummary::new(facts, store::Digest::of(b"plan")) }
}

fn copy(from: &[PathBuf], to: &Path) {
    assert!(std::process::Command::new("cp").arg("-Rp").args(from).arg(to).status().unwrap().success());
}

fn system_event(run: RunId, event: Event, update: RunUpdate) -> RunEvent {
    RunEvent {
        controls: Default::default(),
        run,
        event,
        auto_apply: Decision::OFF,
        by: Actor::System,
        why: None,
        at: Timestamp::now(),
        update,
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.engine.stop();
    }
}

impl Server {
    /// Stops the engine, and starts another on the same store, without a watcher.
    #[expect(clippy::disallowed_methods, reason = "the test stands in for the watcher")]
    pub async fn restart(&mut self, config: Config) {
        engine::WatcherPort::new(&self.engine).root().stop_and_wait(None, None).await.unwrap();
        (self.engine, self.router) =
            launch(&self.store, &self.executor, Arc::new(config), PUBLIC_URL, &self.shutdown).await;
    }

    /// Like [`Self::reload`], but the file is edited while the engine is stopped.
    pub async fn restart_with(&mut self, blocks: &str) {
        self.restart(config(self.folder.path(), blocks)).await;
    }

    /// Sends a request and buffers the response.
    pub async fn send(&self, request: Request<Body>) -> TestResponse {
        let response = self.router.clone().oneshot(request).await.unwrap();
        let (parts, body) = response.into_parts();
        let bytes = axum::body::to_bytes(body, usize::MAX).await.unwrap().to_vec();
        TestResponse { status: parts.status, headers: parts.headers, bytes }
    }

    pub async fn get(&self, user: &str, path: &str) -> TestResponse {
        self.send(request(Method::GET, user, path, None)).await
    }

    pub async fn post(&self, user: &str, path: &str, body: impl Into<String>) -> TestResponse {
        self.send(request(Method::POST, user, path, Some(body.into()))).await
    }

    pub async fn workspace(&self, name: &str) -> WorkspaceId {
        self.engine.store().workspace_by_name(name).await.unwrap().unwrap().id
    }

    /// Replaces the blocks that [`Seeding::with`] has added.
    pub async fn reload(&self, blocks: &str) {
        self.engine.reload(Arc::new(config(self.folder.path(), blocks))).await.unwrap();
    }

    pub fn database(&self) -> PathBuf {
        self.store.data_dir().join("signalbox.db")
    }

    /// Saves the records, the blobs and the key that signs URLs.
    pub async fn snapshot(&self) -> TempDir {
        let snapshot = tempfile::tempdir().unwrap();
        self.sql(&format!("VACUUM INTO '{}/signalbox.db'", snapshot.path().display())).await;
        copy(&["blobs", "keys", "log-key"].map(|name| self.store.data_dir().join(name)), snapshot.path());
        snapshot
    }

    /// Runs SQL directly on the database, bypassing the store.
    pub async fn sql(&self, statements: &str) {
        let file = self.database();
        let mut database = sqlx::sqlite::SqliteConnectOptions::new().filename(file).connect().await.unwrap();
        sqlx::raw_sql(sqlx::AssertSqlSafe(statements)).execute(&mut database).await.unwrap();
        database.close().await.unwrap();
    }

    /// Appends to a stage's log.
    pub fn write_log(&self, run: RunId, stage: Stage, bytes: &[u8]) {
        let path = self.engine.run_dir(run).log(stage);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        let mut file = std::fs::OpenOptions::new().create(true).append(true).open(path).unwrap();
        std::io::Write::write_all(&mut file, bytes).unwrap();
    }

    /// Records a run event directly in the store, as an actor would.
    pub async fn record(&self, run: RunId, event: Event) -> Run {
        submit(&self.store, system_event(run, event, RunUpdate::default())).await
    }
}

pub fn request(method: Method, user: &str, path: &str, body: Option<String>) -> Request<Body> {
    let mut request = Request::builder().method(method).uri(path);
    if !user.is_empty() {
        request = request.header(header::AUTHORIZATION, format!("Bearer {}", token(user)));
    }
    if body.is_some() {
        request = request.header(header::CONTENT_TYPE, "application/vnd.api+json");
    }
    request.body(body.map_or_else(Body::empty, Body::from)).unwrap()
}

/// The body that queues a run.
pub fn new_run(workspace: WorkspaceId, attributes: Value) -> String {
    serde_json::json!({ "data": {
        "type": "runs",
        "attributes": attributes,
        "relationships": { "workspace": { "data": { "type": "workspaces", "id": workspace } } },
    } })
    .to_string()
}

/// A document with these attributes.
pub fn body(kind: &str, attributes: &Value) -> String {
    serde_json::json!({ "data": { "type": kind, "attributes": attributes } }).to_string()
}

/// Sends a request to a path under `/api/v2`.
pub async fn send(
    server: &Server,
    method: Method,
    user: &str,
    path: &str,
    body: impl Into<String>,
) -> TestResponse {
    server.send(request(method, user, &format!("/api/v2/{path}"), Some(body.into()))).await
}

/// Creates a workspace and returns its ID.
pub async fn create_workspace(server: &Server, organization: &str, attributes: &Value) -> String {
    let path = format!("/api/v2/organizations/{organization}/workspaces");
    let created = server.post("owner", &path, body("workspaces", attributes)).await.ok(201);
    created["data"]["id"].as_str().unwrap().to_owned()
}

/// Gets a path under `/api/v2` as the owner.
pub async fn get(server: &Server, path: &str) -> Value {
    server.get("owner", &format!("/api/v2/{path}")).await.ok(200)
}

async fn submit(store: &Store, happened: RunEvent) -> Run {
    if happened.event != Event::Launch {
        return store.record(happened).await.unwrap();
    }
    let RunEvent { run, auto_apply, controls, why, at, .. } = happened;
    let checked_at = store.consent_inputs().revision();
    store.launch(store::Launch { run, checked_at, auto_apply, controls, why, at }).await.unwrap()
}
