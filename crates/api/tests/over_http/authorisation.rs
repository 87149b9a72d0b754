//! The authorization matrix: every operation, called by every kind of caller. Expectations derive from the declared
//! permission, and a snapshot records the results.

mod world;

use std::collections::{BTreeSet, HashMap};
use std::fmt::Write as _;

use crate::support::{Seeding, request};
use api::{Audit, Operation, Permission};
use axum::body::to_bytes;
use axum::http::{Method, StatusCode, header};
use lifecycle::access::Action;
use lifecycle::access::ProjectPermissionSet;
use lifecycle::{OrganizationPermissionSet, State, WorkspacePermissionSet};
use serde_json::Value;
use tower::ServiceExt as _;
use world::{RUN, World};

/// Each caller's user name, column heading and workspace permissions (`None` without a valid token).
const CALLERS: [(&str, &str, Option<WorkspacePermissionSet>); 9] = [
    ("", "none", None),
    ("nobody", "wrong", None),
    ("stranger", "strngr", Some(WorkspacePermissionSet::NONE)),
    ("reader", "read", Some(WorkspacePermissionSet::READ)),
    ("planner", "plan", Some(WorkspacePermissionSet::PLAN)),
    ("operator", "write", Some(WorkspacePermissionSet::WRITE)),
    ("admin", "admin", Some(WorkspacePermissionSet::ADMIN)),
    ("owner", "owner", Some(WorkspacePermissionSet::OWNER)),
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

fn in_project(permissions: WorkspacePermissionSet) -> ProjectPermissionSet {
    in_organization(permissions).in_projects()
}

/// Returns the acceptable statuses for a caller with these permissions.
fn expected(operation: &Operation, permissions: Option<WorkspacePermissionSet>) -> BTreeSet<StatusCode> {
    let done = || {
        let successes = operation.successes.iter().map(|success| success.status);
        let not_now = operation.error_statuses.get(&StatusCode::CONFLICT).copied();
        let never = operation.successes.is_empty() || operation.refuses;
        let never = never.then_some(StatusCode::UNPROCESSABLE_ENTITY);
        // Nothing listens at the notification's URL.
        let unanswered = ["/actions/verify", "/actions/enable"]
            .iter()
            .any(|end| operation.path.ends_with(end))
            .then_some(StatusCode::BAD_REQUEST);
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
    matches!(operation.permission, Permission::Workspace(Action::ReadState | Action::ReadOutputs))
        || operation.path.starts_with("/api/registry/")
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

/// Calls the operation as one caller and checks the result. Returns the status and whether the fixture must be rebuilt.
async fn check(
    world: &World,
    operation: &Operation,
    (user, heading, permissions): (&str, &str, Option<WorkspacePermissionSet>),
) -> (StatusCode, bool) {
    // Reuse the dump taken after the previous request.
    let known = world.known.take();
    let untouched = if known.is_empty() { world.records().await } else { known };
    if needs_lock(operation) {
        let lock = format!("/api/v2/workspaces/{}/actions/lock", world.run.workspace);
        world.server.post(user, &lock, "").await;
    }
    let is_prepared = needs_lock(operation) || is_upload(operation);
    let address =
        if is_upload(operation) { world.upload_url(operation).await } else { world.address(operation) };
    let before = if is_prepared { world.records().await } else { untouched.clone() };
    let (status, words) = world.call(operation, user, &address).await;
    let after = world.records().await;
    let name = format!("{} {} by {heading}", operation.method, operation.path);
    if user == RUN
        && operation.permission.requires_token()
        && operation.permission != Permission::Agent
        && !is_for_runs(operation)
    {
        assert_eq!((status, &after), (StatusCode::NOT_FOUND, &before), "{name}");
        assert!(words.starts_with("the token of a run reads states"), "{name}: {words}");
        return (status, after != untouched);
    }
    // Only those who may read the workspace learn that it has no result.
    if words.contains("has had no drift check") {
        assert!(permissions.is_some_and(|permissions| permissions.allows(Action::Read)), "{name}");
        return (status, false);
    }
    // A change exists only for those who may read one of its workspaces.
    if operation.path.ends_with("{change}") && permissions == Some(WorkspacePermissionSet::NONE) {
        assert_eq!(status, StatusCode::NOT_FOUND, "{name}");
        return (status, false);
    }
    assert!(expected(operation, permissions).contains(&status), "{name}: {status} {words}");
    if !status.is_success() {
        assert_eq!(after, before, "{name}: refused, and it changed something");
    }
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
    // An additional resource does not affect later cases.
    let is_one_more = status == StatusCode::CREATED
        && !["/runs", "-versions"].iter().any(|end| operation.path.ends_with(end));
    let changed = after != untouched && !is_one_more;
    world.known.replace(after);
    (status, changed)
}

#[tokio::test]
async fn operations_enforce_declared_permissions() {
    let mut worlds: HashMap<State, World> = HashMap::new();
    let mut matrix = format!("{:<108}", "");
    CALLERS.iter().for_each(|(_, heading, _)| write!(matrix, " {heading:>6}").unwrap());
    for operation in api::operations() {
        let permission = operation.permission.to_string();
        write!(matrix, "\n{:<6} {:<75} {permission:<25}", operation.method.as_str(), operation.path).unwrap();
        for caller in CALLERS {
            let state = required_run_state(&operation);
            let world = match worlds.remove(&state) {
                Some(world) => world,
                None => World::new(state).await,
            };
            let (status, changed) = check(&world, &operation, caller).await;
            write!(matrix, " {:>6}", status.as_u16()).unwrap();
            if !changed {
                worlds.insert(state, world);
            }
        }
    }
    insta::assert_snapshot!(matrix);
}

/// Each operation is requested while the audit log cannot be written, and then while it can.
#[tokio::test]
async fn audited_operations_fail_without_audit_entry() {
    const BREAK: &str =
        "CREATE TRIGGER no_log BEFORE INSERT ON audit_log BEGIN SELECT RAISE(ABORT, 'no'); END";
    let mut refused = Vec::new();
    for operation in api::operations().iter().filter(|operation| operation.audit == Audit::Recorded) {
        let name = format!("{} {}", operation.method, operation.path);
        let world = World::new(required_run_state(operation)).await;
        let log = async || world.server.engine.store().audit_log(None, None, 1000).await.unwrap();
        if needs_lock(operation) {
            let lock = format!("/api/v2/workspaces/{}/actions/lock", world.run.workspace);
            world.server.post("owner", &lock, "").await.ok(200);
        }
        let address =
            if is_upload(operation) { world.upload_url(operation).await } else { world.address(operation) };
        let (records, known) = (world.records().await, log().await.len());
        world.server.sql(BREAK).await;
        let (status, _) = world.call(operation, "owner", &address).await;
        assert!(!status.is_success(), "{name} succeeded unrecorded");
        assert_eq!(world.records().await, records, "{name} changed something unrecorded");
        world.server.sql("DROP TRIGGER no_log").await;
        let (status, _) = world.call(operation, "owner", &address).await;
        let added: Vec<_> = log().await.drain(known..).map(|entry| entry.event).collect();
        if status.is_success() {
            let (actor, target) = match address.rsplit_once('/') {
                Some((path, _)) if is_upload(operation) => {
                    ("system:signed-url", format!("{path}/{{secret}}"))
                }
                _ => ("owner", address),
            };
            let added: Vec<_> =
                added.iter().map(|event| (&*event.actor, &event.action, &event.target)).collect();
            assert_eq!(added, [(actor, &name, &target)]);
        } else {
            // A notification's failed test message is stored, which is a change.
            let is_delivery = ["/actions/enable", "/actions/verify"].iter().any(|end| name.ends_with(end));
            assert!(is_delivery || added.is_empty(), "{name} was refused: {added:?}");
            refused.push(format!("{} {name}", status.as_u16()));
        }
    }
    assert!(refused.len() < 45, "the fixtures let too few operations succeed: {refused:#?}");
}

#[tokio::test]
async fn matrix_permissions_match_callers() {
    let server = Seeding::begin().await.start().await;
    let network = server.engine.store().workspace_by_name("network").await.unwrap().unwrap();
    for (user, _, permissions) in CALLERS {
        let Some(permissions) = permissions.filter(|_| user != RUN) else { continue };
        assert_eq!(server.engine.access(authz::Principal::User(user), &network), permissions, "{user}");
    }
}

#[tokio::test]
async fn run_token_cannot_include_log_urls() {
    let world = World::new(State::PolicyOverride).await;
    let address = format!("/api/v2/workspaces/{}?include=outputs,current_run.plan", world.run.workspace);
    assert!(world.server.get("reader", &address).await.ok(200).to_string().contains("log-read-url"));
    let mut request = request(Method::GET, RUN, &address, None);
    request
        .headers_mut()
        .insert(header::AUTHORIZATION, format!("Bearer {}", world.run_token).parse().unwrap());
    let answer = world.server.router.clone().oneshot(request).await.unwrap();
    let answer: Value =
        serde_json::from_slice(&to_bytes(answer.into_body(), usize::MAX).await.unwrap()).unwrap();
    let along: BTreeSet<_> =
        answer["included"].as_array().unwrap().iter().map(|one| one["type"].as_str()).collect();
    assert_eq!(along, [Some("workspace-outputs")].into());
}
