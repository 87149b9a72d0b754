//! Objects, tokens and team access.

use std::time::{Duration, SystemTime};

use lifecycle::AccessLevel;
use lifecycle::id::{OrganizationId, ProjectId, RunId, TeamId, WorkspaceId};
use store::{
    Access, AgentPool, Digest, Error, Object, ObjectData, ObjectFilter, Organization, PageRequest, Project,
    RunTrigger, SshKey, Store, Team, TeamAccess, TeamProjectAccess, Token, VariableSet,
};

use super::{at, workspace};

const ACME: OrganizationId = OrganizationId::CONFIG_FILE;

async fn create<D: ObjectData>(store: &Store, parent: impl ToString, data: D) -> Result<Object<D>, Error> {
    store.create(Object::new(ACME, parent, None, data, at(0))).await
}

fn token(secret: &str) -> Token {
    Token {
        digest: Digest::of(secret.as_bytes()),
        who: "ada".into(),
        description: "it's for CI".into(),
        created_by: "grace".into(),
        expires_at: Some(at(9)),
        made_with: vec![store::Credential::SignIn("grace@example.com".into())],
    }
}

fn in_workspace(team: TeamId) -> TeamAccess {
    TeamAccess { team, access: Access::Level(AccessLevel::Plan) }
}

fn in_project(team: TeamId) -> TeamProjectAccess {
    TeamProjectAccess { team, level: "custom".into(), project: 5, workspaces: Access::Custom(u32::MAX) }
}

async fn counts(store: &Store) -> [usize; 3] {
    [
        store.all_objects::<Token>().await.unwrap().len(),
        store.all_objects::<TeamAccess>().await.unwrap().len(),
        store.all_objects::<TeamProjectAccess>().await.unwrap().len(),
    ]
}

pub(crate) async fn tokens_and_access_round_trip(store: Store) {
    let (net, app) = (workspace(&store, "net").await, workspace(&store, "app").await);
    let team = TeamId::generate();
    assert_eq!(create(&store, Token::USERS, token("a")).await.unwrap().data, token("a"));
    assert_eq!(create(&store, net.project, in_project(team)).await.unwrap().data, in_project(team));
    create(&store, app.id, in_workspace(team)).await.unwrap();
    let first = create(&store, net.id, in_workspace(team)).await.unwrap();
    let second = create(&store, net.id, in_workspace(TeamId::generate())).await.unwrap();
    let change = |grant: &mut Object<TeamAccess>| {
        grant.data.access = Access::Custom(3);
        Ok::<_, Error>(())
    };
    let first = store.change(first.id, at(1), change).await.unwrap();
    let page = store.objects(&ObjectFilter::within(net.id), PageRequest::first(5)).await.unwrap();
    assert_eq!((page.total, page.items), (2, vec![first.clone(), second]));
    store.remove(first.id).await.unwrap();
    assert!(matches!(store.object::<TeamAccess>(first.id).await, Err(Error::NotFound(_))));
}

pub(crate) async fn duplicate_team_access_is_rejected(store: Store) {
    let (net, team) = (workspace(&store, "net").await, TeamId::generate());
    create(&store, net.id, in_workspace(team)).await.unwrap();
    create(&store, net.project, in_project(team)).await.unwrap();
    assert!(matches!(create(&store, net.id, in_workspace(team)).await, Err(Error::Exists(_))));
    assert!(matches!(create(&store, net.project, in_project(team)).await, Err(Error::Exists(_))));
}

pub(crate) async fn deletion_cascades_to_tokens_and_access(store: Store) {
    let (net, app) = (workspace(&store, "net").await, workspace(&store, "app").await);
    let project = create(&store, ACME, Project::default()).await.unwrap().id;
    let pool = create(&store, ACME, AgentPool { organization_scoped: true }).await.unwrap().id;
    let team = create(&store, ACME, Team::default()).await.unwrap().id;
    for (index, team) in [team, TeamId::generate()].into_iter().enumerate() {
        create(&store, team, token(&index.to_string())).await.unwrap();
        create(&store, net.id, in_workspace(team)).await.unwrap();
        create(&store, project, in_project(team)).await.unwrap();
    }
    create(&store, pool, token("pool")).await.unwrap();
    let trigger = Object::new(ACME, app.id, Some(net.id.to_string()), RunTrigger { source: net.id }, at(0));
    store.create(trigger).await.unwrap();

    store.remove(team).await.unwrap();
    assert_eq!(counts(&store).await, [2, 1, 1]);
    store.remove(pool).await.unwrap();
    store.delete_workspace(net.id, at(1)).await.unwrap();
    store.remove_project(project).await.unwrap();
    assert_eq!(counts(&store).await, [1, 0, 0]);
    assert_eq!(store.all_objects::<RunTrigger>().await.unwrap(), []);

    let id = OrganizationId::generate();
    store.create(Object { id, ..Object::new(id, "", None, Organization::default(), at(0)) }).await.unwrap();
    store.create(Object::new(id, id, None, token("organization"), at(0))).await.unwrap();
    store.remove_organization(id).await.unwrap();
    assert_eq!(counts(&store).await, [1, 0, 0]);
}

pub(crate) async fn object_requires_existing_parent(store: Store) {
    let (net, deleted) = (workspace(&store, "net").await, workspace(&store, "deleted").await);
    store.delete_workspace(deleted.id, at(1)).await.unwrap();
    let missing = [
        deleted.id.to_string(),
        WorkspaceId::generate().to_string(),
        ProjectId::generate().to_string(),
        OrganizationId::generate().to_string(),
        RunId::generate().to_string(),
    ];
    let set = create(&store, ACME, VariableSet::default()).await.unwrap();
    for parent in missing {
        assert!(matches!(create(&store, &parent, VariableSet::default()).await, Err(Error::NotFound(_))));
        let moved = store.change(set.id, at(1), move |set: &mut Object<VariableSet>| {
            set.parent = parent;
            Ok(())
        });
        assert!(matches!(moved.await, Err(Error::NotFound(_))));
    }
    // only the config file's organization has teams without a row
    let grant =
        Object::new(OrganizationId::generate(), net.id, None, in_workspace(TeamId::generate()), at(0));
    assert!(matches!(store.create(grant).await, Err(Error::NotFound(_))));
}

pub(crate) async fn blob_is_retained_while_referenced(store: Store) {
    let next_week = SystemTime::now() + Duration::from_secs(7 * 86_400);
    let swept = async || store.sweep_blobs(next_week).await.unwrap().files;
    // later sweeps read only `blob_refs`
    assert_eq!(swept().await, 0);
    let value = store.blobs().put_bytes("old".to_owned()).await.unwrap().digest;
    let first = create(&store, ACME, SshKey { value }).await.unwrap();
    let second = create(&store, ACME, SshKey { value }).await.unwrap();
    store.remove(first.id).await.unwrap();
    assert_eq!(swept().await, 0);
    let value = store.blobs().put_bytes("new".to_owned()).await.unwrap().digest;
    let change = move |key: &mut Object<SshKey>| {
        key.data.value = value;
        Ok::<_, Error>(())
    };
    store.change(second.id, at(1), change).await.unwrap();
    assert_eq!(swept().await, 1);
    store.remove(second.id).await.unwrap();
    assert_eq!(swept().await, 1);
}

pub(crate) async fn module_version_is_immutable(store: Store) {
    let publish = async |content: &str| {
        let archive = store.blobs().put_bytes(content).await.unwrap().digest;
        let (tag, commit) = ("v1.0.0".to_owned(), content.to_owned());
        let version = store::ModuleVersion { tag, commit, path: String::new(), archive };
        store.publish_module_version("vpc/aws", "1.0.0".to_owned(), version, at(0)).await.unwrap()
    };
    let (one, other) = tokio::join!(publish("one"), publish("other"));
    assert_eq!(one, other);
    let next_week = SystemTime::now() + Duration::from_secs(7 * 86_400);
    assert_eq!(store.sweep_blobs(next_week).await.unwrap().files, 1);
    assert_eq!(store.blobs().read(one.data.archive).await.unwrap(), one.data.commit.as_bytes());
}
