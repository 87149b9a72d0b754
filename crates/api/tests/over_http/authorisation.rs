//! The authorization matrix: every operation, called by every kind of caller. Expectations derive from the declared
//! permission, and a snapshot records the results. A refused request changes no table, and no response reveals a secret.

mod database;
mod fixture;
mod secrets;
mod world;

use std::collections::{BTreeSet, HashMap};
use std::fmt::Write as _;

use crate::support::request;
use api::{Audit, Operation, Permission};
use axum::body::to_bytes;
use axum::http::{Method, StatusCode, header};
use fixture::Fixtures;
use lifecycle::access::Action;
use lifecycle::access::ProjectPermissionSet;
use lifecycle::{OrganizationPermissionSet, State, WorkspacePermissionSet};
use secrets::{AUDITOR, BOT, HIDDEN, RUN};
use serde_json::{Value, json};
use tower::ServiceExt as _;
use world::{Exchange, World};

/// A user name, a column heading and workspace permissions (`None` without a valid token).
type Caller = (&'static str, &'static str, Option<WorkspacePermissionSet>);

const OWNER: Caller = ("owner", "owner", Some(WorkspacePermissionSet::OWNER));
const CALLERS: [Caller; 13] = [
    ("", "none", None),
    ("nobody", "wrong", None),
    ("stranger", "strngr", Some(WorkspacePermissionSet::NONE)),
    ("reader", "read", Some(WorkspacePermissionSet::VIEW)),
    ("planner", "plan", Some(WorkspacePermissionSet::PLAN)),
    ("operator", "write", Some(WorkspacePermissionSet::WRITE)),
    ("admin", "admin", Some(WorkspacePermissionSet::ADMIN)),
    // These have their access through the block of the workspace's project.
    ("viewer", "p-read", Some(WorkspacePermissionSet::VIEW)),
    ("lead", "p-admn", Some(WorkspacePermissionSet::ADMIN)),
    (BOT, "bot", Some(WorkspacePermissionSet::READ_RUNS)),
    (AUDITOR, "audit", Some(WorkspacePermissionSet::READ_RUNS)),
    OWNER,
    (RUN, "run", Some(RUN_TOKEN_PERMISSIONS)),
];

/// The permissions of a run token.
const RUN_TOKEN_PERMISSIONS: WorkspacePermissionSet = WorkspacePermissionSet::READ_RUNS
    .union(WorkspacePermissionSet::READ_OUTPUTS)
    .union(WorkspacePermissionSet::READ_STATE);

/// Returns a test caller's organization permissions. All callers are members.
fn in_organization(permissions: WorkspacePermissionSet) -> OrganizationPermissionSet {
    if permissions == WorkspacePermissionSet::OWNER {
        OrganizationPermissionSet::OWNER
    } else {
        OrganizationPermissionSet::MEMBER
    }
}

/// The operations name the default project, which every member may read.
fn in_project(permissions: WorkspacePermissionSet) -> ProjectPermissionSet {
    in_organization(permissions).in_projects() | ProjectPermissionSet::READ
}

/// Returns the acceptable statuses for a caller with these permissions.
fn expected(operation: &Operation, (user, _, permissions): Caller) -> BTreeSet<StatusCode> {
    let done = || {
        let successes = operation.successes.iter().map(|success| success.status);
        let not_now = operation.error_statuses.get(&StatusCode::CONFLICT).copied();
        let never = operation.successes.is_empty() || operation.refuses;
        let never = never.then_some(StatusCode::UNPROCESSABLE_ENTITY);
        // Nothing listens at the notification's URL.
        let unanswered = sends_test_message(operation).then_some(StatusCode::BAD_REQUEST);
        successes.chain(not_now).chain(never).chain(unanswered).collect()
    };
    match (operation.permission, permissions) {
        (Permission::Public | Permission::SecretInPath, _) => done(),
        (Permission::Signature, _) => BTreeSet::from([StatusCode::BAD_REQUEST]),
        (Permission::Agent, _) | (_, None) => BTreeSet::from([StatusCode::UNAUTHORIZED]),
        (Permission::Token | Permission::Visible, Some(_)) => done(),
        // The user and token fixtures belong to the owner.
        (Permission::Own, Some(permissions)) if permissions == WorkspacePermissionSet::OWNER => done(),
        (Permission::Workspace(action), Some(permissions)) if permissions.allows(action) => done(),
        (Permission::Organization(needs), Some(permissions))
            if in_organization(permissions).contains(needs) =>
        {
            done()
        }
        (Permission::Organization(OrganizationPermissionSet::AUDIT), _) if user == AUDITOR => done(),
        (Permission::Project(needs), Some(permissions)) if in_project(permissions).contains(needs) => done(),
        // No caller holds a run task token.
        (
            Permission::RunTaskToken
            | Permission::Own
            | Permission::Workspace(_)
            | Permission::Organization(_)
            | Permission::Project(_),
            Some(_),
        ) => BTreeSet::from([StatusCode::NOT_FOUND]),
    }
}

/// Returns a run state in which the operation can succeed.
fn required_run_state(operation: &Operation) -> State {
    let is_about = |name: &str| operation.variables.iter().any(|variable| variable.name == name);
    match operation.method {
        Method::GET => State::PolicyOverride,
        _ if is_about("policy_check") || is_about("task_stage") => State::PolicyOverride,
        // A finished run does not lock the workspace.
        _ if is_about("workspace") || is_upload(operation) => State::Applied,
        _ => State::NeedsConfirmation,
    }
}

/// Returns whether a run token may call the operation.
fn is_for_runs(operation: &Operation) -> bool {
    const RUN_TOKEN_PATHS: [&str; 6] = [
        "/api/v2/account/details",
        "/api/v2/organizations/{organization}",
        "/api/v2/organizations/{organization}/entitlement-set",
        "/api/v2/organizations/{organization}/workspaces",
        "/api/v2/organizations/{organization}/workspaces/{name}",
        "/api/v2/workspaces/{workspace}",
    ];
    matches!(
        operation.permission,
        Permission::Workspace(Action::ReadState | Action::ViewState | Action::ViewOutputs)
    ) || operation.path.starts_with("/api/registry/")
        || operation.method == Method::GET && RUN_TOKEN_PATHS.contains(&operation.path)
}

fn is_upload(operation: &Operation) -> bool {
    operation.path.starts_with("/uploads")
}

/// Returns whether the caller must lock the workspace first.
fn needs_lock(operation: &Operation) -> bool {
    operation.method == Method::POST
        && ["/unlock", "/force-unlock", "/state-versions"].iter().any(|end| operation.path.ends_with(end))
}

/// Returns whether the request is accepted, and then waits for a repository to be fetched.
fn waits_for_watcher(operation: &Operation, (user, _, permissions): Caller) -> bool {
    ["{provider}/versions", "/vcs/sync"].iter().any(|end| operation.path.ends_with(end))
        && permissions.is_some()
        && (user != RUN || is_for_runs(operation))
        && (user != BOT || operation.method.is_safe())
}

fn is_progress_of_watcher(row: &str) -> bool {
    ["journal_readers:", "tracked:"].iter().any(|table| row.starts_with(table))
}

/// Calls the operation as one caller and checks the result. Returns the response and whether the fixture must be rebuilt.
async fn check(world: &World, operation: &Operation, caller: Caller) -> (Exchange, bool) {
    let (user, heading, _) = caller;
    if user == RUN {
        world.run_token().await;
    }
    let untouched = world.rows().await;
    let address = prepare(world, operation, caller).await;
    let before = world.rows().await;
    let exchange = world.call(operation, user, &address).await;
    let after = world.rows().await;
    let (name, status) = (format!("{} {} by {heading}", operation.method, operation.path), exchange.status);
    check_status(operation, caller, &exchange, &name);
    if !status.is_success() {
        let mut changed = after.difference(&before);
        changed.retain(|row| !is_failed_delivery(operation, status, row));
        assert!(changed.is_empty(), "{name}: refused, and it changed {changed:#?}");
    }
    // Later cases are not affected by an additional resource, an audit entry, or a key that a read has generated. But a new run
    // goes on by itself.
    let is_one_more = status == StatusCode::CREATED
        && !operation.path.ends_with("-versions")
        && !after.difference(&before).iter().any(|row| row.starts_with("runs:"));
    let is_changed = after.difference(&untouched).iter().any(|row| !row.starts_with("audit_log:"));
    (
        exchange,
        waits_for_watcher(operation, caller) || is_changed && !is_one_more && operation.method != Method::GET,
    )
}

/// Does what must precede the operation, and returns its URL.
async fn prepare(world: &World, operation: &Operation, caller @ (user, ..): Caller) -> String {
    if waits_for_watcher(operation, caller) {
        watcher::Watcher::start(&world.server.engine).await.unwrap();
    }
    if needs_lock(operation) {
        let lock = format!("/api/v2/workspaces/{}/actions/lock", world.fixture.run.workspace);
        world.server.post(user, &lock, "").await;
    }
    if is_upload(operation) { world.upload_url(operation).await } else { world.address(operation).await }
}

fn sends_test_message(operation: &Operation) -> bool {
    ["/actions/verify", "/actions/enable"].iter().any(|end| operation.path.ends_with(end))
}

/// A notification's failed test message is stored and audited.
fn is_failed_delivery(operation: &Operation, status: StatusCode, row: &str) -> bool {
    sends_test_message(operation)
        && status == StatusCode::BAD_REQUEST
        && ["deliveries:", "audit_log:"].iter().any(|table| row.starts_with(table))
}

fn check_status(
    operation: &Operation,
    caller @ (user, _, permissions): Caller,
    exchange: &Exchange,
    name: &str,
) {
    let (status, words) = (exchange.status, &exchange.detail);
    if user == RUN
        && operation.permission.requires_token()
        && operation.permission != Permission::Agent
        && !is_for_runs(operation)
    {
        assert_eq!(status, StatusCode::NOT_FOUND, "{name}");
        assert!(words.starts_with("the token of a run reads states"), "{name}: {words}");
        return;
    }
    if user == BOT
        && !operation.method.is_safe()
        && operation.permission.requires_token()
        && operation.permission != Permission::Agent
    {
        assert_eq!(status, StatusCode::NOT_FOUND, "{name}");
        assert!(words.starts_with("the token of a bot only reads"), "{name}: {words}");
        return;
    }
    // Only those who may read the workspace learn that it has no result.
    if words.contains("has had no drift check") {
        assert!(permissions.is_some_and(|permissions| permissions.allows(Action::Read)), "{name}");
        return;
    }
    // A change exists only for those who may read one of its workspaces.
    let reads_change = ["{change}", "/undo"].iter().any(|end| operation.path.ends_with(end));
    if reads_change && permissions == Some(WorkspacePermissionSet::NONE) {
        assert_eq!(status, StatusCode::NOT_FOUND, "{name}");
        return;
    }
    assert!(expected(operation, caller).contains(&status), "{name}: {status} {words}");
    // Only callers who can see the resource learn which permission is required.
    let sees = permissions.is_some_and(|permissions| match operation.permission {
        Permission::Own | Permission::RunTaskToken => false,
        Permission::Organization(_) => in_organization(permissions).contains(OrganizationPermissionSet::SEE),
        Permission::Project(_) => in_project(permissions).contains(ProjectPermissionSet::READ),
        _ => permissions.allows(Action::Read),
    });
    if status == StatusCode::NOT_FOUND {
        assert_eq!(words.contains(": it requires "), sees, "{name}: {words}");
        assert_eq!(words.contains("not found"), !sees, "{name}: {words}");
    }
}

#[tokio::test]
async fn operations_enforce_declared_permissions() {
    let (mut fixtures, mut worlds) = (Fixtures::default(), HashMap::new());
    let (mut leaks, mut shown) = (Vec::new(), BTreeSet::new());
    let mut matrix = format!("{:<108}", "");
    CALLERS.iter().for_each(|(_, heading, _)| write!(matrix, " {heading:>6}").unwrap());
    for operation in api::operations() {
        let permission = operation.permission.to_string();
        write!(matrix, "\n{:<6} {:<75} {permission:<25}", operation.method.as_str(), operation.path).unwrap();
        for caller in CALLERS {
            let state = required_run_state(&operation);
            let world = match worlds.remove(&state) {
                Some(world) => world,
                None => World::new(fixtures.get(state).await).await,
            };
            let (Exchange { sent, status, received, .. }, changed) = check(&world, &operation, caller).await;
            for (index, (text, readers)) in world.fixture.secrets.iter().enumerate() {
                let is_revealed = received.contains(text) && !sent.contains(text.trim_matches('"'));
                if is_revealed && readers.contains(&caller.0) {
                    shown.insert(index);
                } else if is_revealed {
                    leaks.push(format!(
                        "{} {} reveals {text} to {}",
                        operation.method, operation.path, caller.1
                    ));
                }
            }
            write!(matrix, " {:>6}", status.as_u16()).unwrap();
            if !changed {
                worlds.insert(state, world);
            }
        }
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
    // A text that no response contains would prove nothing.
    for (index, (text, readers)) in fixtures.get(State::Applied).await.secrets.iter().enumerate() {
        assert!(readers.is_empty() || shown.contains(&index), "no permitted caller was shown {text}");
    }
    insta::assert_snapshot!(matrix);
}

/// Each operation is requested while the audit log cannot be written, and then while it can.
#[tokio::test]
async fn audited_operations_fail_without_audit_entry() {
    const BREAK: &str =
        "CREATE TRIGGER no_log BEFORE INSERT ON audit_log BEGIN SELECT RAISE(ABORT, 'no'); END";
    let (mut fixtures, mut refused) = (Fixtures::default(), Vec::new());
    for operation in api::operations().iter().filter(|operation| operation.audit == Audit::Recorded) {
        let name = format!("{} {}", operation.method, operation.path);
        let world = World::new(fixtures.get(required_run_state(operation)).await).await;
        let log = async || world.server.engine.store().audit_log(None, None, 1000).await.unwrap();
        // A workspace's first run records its source beforehand, which is not audited.
        if operation.path == "/api/v2/runs"
            || ["/replan", "/edit-state"].iter().any(|end| operation.path.ends_with(end))
        {
            world.run_token().await;
        }
        // Nor is the creation of the first signing key.
        if operation.path.contains("/identity-keys/") {
            world.server.get("owner", "/.well-known/jwks").await.ok(200);
        }
        let address = prepare(&world, operation, OWNER).await;
        let (before, known) = (world.rows().await, log().await.len());
        world.server.sql(BREAK).await;
        let status = world.call(operation, "owner", &address).await.status;
        assert!(!status.is_success(), "{name} succeeded unrecorded");
        let after = world.rows().await;
        let mut changed = after.difference(&before);
        changed.retain(|row| !(waits_for_watcher(operation, OWNER) && is_progress_of_watcher(row)));
        // The author of a change of variables is noted beforehand, so that no crash omits them.
        changed.retain(|row| !row.starts_with("tracked: 'variable-edit'"));
        assert!(changed.is_empty(), "{name} changed {changed:#?} unrecorded");
        world.server.sql("DROP TRIGGER no_log").await;
        let status = world.call(operation, "owner", &address).await.status;
        let mut added: Vec<_> = log().await.drain(known..).map(|entry| entry.event).collect();
        // The apply that a confirmation starts may have been launched already.
        added.retain(|event| !(event.action == "run.apply" && name.contains("/runs/{run")));
        if status.is_success() {
            let (actor, target) = match address.rsplit_once('/') {
                Some((path, _)) if is_upload(operation) => {
                    ("system:signed-url", format!("{path}/{{secret}}"))
                }
                _ => ("owner", address.split('?').next().unwrap().to_owned()),
            };
            let added: Vec<_> =
                added.iter().map(|event| (&*event.actor, &event.action, &event.target)).collect();
            assert_eq!(added, [(actor, &name, &target)]);
            let page =
                world.server.get("owner", "/api/signalbox/v1/audit-log/sentences?reads=true").await.ok(200);
            let sentences = serde_json::from_value::<wire::AuditSentences>(page).unwrap().entries;
            assert_names_its_object(
                sentences.iter().find(|one| one.line.entry.action != "run.apply").unwrap(),
            );
        } else {
            // A notification's failed test message is stored, which is a change.
            assert!(sends_test_message(operation) || added.is_empty(), "{name} was refused: {added:?}");
            refused.push(format!("{} {name}", status.as_u16()));
        }
    }
    assert!(refused.len() < 47, "the fixtures let too few operations succeed: {refused:#?}");
}

/// The sentence has no gap, and names each workspace that its entry involves. `wording` checks the other records of a route.
fn assert_names_its_object(sentence: &wire::AuditSentence) {
    let entry = &sentence.line.entry;
    let text = sentence.text();
    assert!(!text.contains("(unknown)"), "{}: {text}", entry.action);
    // The bodies of some fixtures have a workspace that their route ignores.
    let is_related = entry.attributes.iter().any(|name| name == "workspace");
    for workspace in entry.resources.iter().filter(|one| one.id.starts_with("ws-") && !is_related) {
        assert!(text.contains(workspace.name.as_deref().unwrap()), "{}: {text}", entry.action);
    }
}

#[tokio::test]
async fn matrix_permissions_match_callers() {
    let World { server, .. } = World::new(Fixtures::default().get(State::Applied).await).await;
    let network = server.engine.store().workspace_by_name("network").await.unwrap().unwrap();
    for (user, _, permissions) in CALLERS {
        let Some(permissions) = permissions.filter(|_| user != RUN) else { continue };
        let digest = config::TokenDigest::of(&crate::support::token(user));
        let name = server.engine.authenticate(&digest, jiff::Timestamp::now()).unwrap();
        assert_eq!(server.engine.access(authz::Principal::parse(&name), &network), permissions, "{user}");
    }
}

#[tokio::test]
async fn run_token_cannot_include_log_urls() {
    let world = World::new(Fixtures::default().get(State::PolicyOverride).await).await;
    let address =
        format!("/api/v2/workspaces/{}?include=outputs,current_run.plan", world.fixture.run.workspace);
    assert!(world.server.get("reader", &address).await.ok(200).to_string().contains("log-read-url"));
    let mut request = request(Method::GET, RUN, &address, None);
    request
        .headers_mut()
        .insert(header::AUTHORIZATION, format!("Bearer {}", world.run_token().await).parse().unwrap());
    let answer = world.server.router.clone().oneshot(request).await.unwrap();
    let answer: Value =
        serde_json::from_slice(&to_bytes(answer.into_body(), usize::MAX).await.unwrap()).unwrap();
    let along: BTreeSet<_> =
        answer["included"].as_array().unwrap().iter().map(|one| one["type"].as_str()).collect();
    assert_eq!(along, [Some("workspace-outputs")].into());
}

#[tokio::test]
async fn freezes_are_listed_as_far_as_they_bind_readable_workspaces() {
    let world = World::new(Fixtures::default().get(State::PolicyOverride).await).await;
    let listed = async |user| {
        let all = world.server.get(user, "/api/signalbox/v1/freezes").await.ok(200);
        Value::from_iter(all.as_array().unwrap().iter().map(|freeze| freeze["workspaces"].clone()))
    };
    assert_eq!(listed("stranger").await, json!([]));
    assert_eq!(listed("reader").await, json!([]));
    assert_eq!(listed("operator").await, json!([["guard*"]]));
    assert_eq!(listed("owner").await, json!([[], [HIDDEN], ["guard*", HIDDEN]]));
}
