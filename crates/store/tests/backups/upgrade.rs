//! Migrates a database whose tokens and team access are JSON rows in `objects`, and that has no `blob_refs`.

use std::path::Path;
use std::time::{Duration, SystemTime};

use encryption::{Key, Keyring};
use lifecycle::AccessLevel;
use lifecycle::id::{Id, OrganizationId, TeamId, WorkspaceId};
use serde_json::{Value, json};
use sqlx::migrate::Migrator;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions as _, Connection as _, Executor as _, SqliteConnection};
use store::{Access, Digest, Object, ObjectData, Store, Team, TeamAccess, TeamProjectAccess, Token};

use super::fixture::{populated, read_files};
use super::{DATABASE, back_up, blobs, restore_to};
use crate::suite::at;

const ACME: OrganizationId = OrganizationId::CONFIG_FILE;
const LAST_OLD_MIGRATION: i64 = 16;

/// A populated data directory with the old schema.
struct Old {
    db: SqliteConnection,
    workspace: WorkspaceId,
    team: TeamId,
}

impl Old {
    async fn create(data_dir: &Path, keys: &Keyring) -> Self {
        let store = populated(data_dir, keys).await;
        let workspace = store.workspaces().await.unwrap()[0].id;
        let team = store.create(Object::new(ACME, ACME, None, Team::default(), at(0))).await.unwrap().id;
        store.close().await;
        let (database, current) = (data_dir.join(DATABASE), data_dir.join("current.db"));
        std::fs::rename(&database, &current).unwrap();
        let options = SqliteConnectOptions::new().filename(database).create_if_missing(true);
        let mut db = options.foreign_keys(false).connect().await.unwrap();
        let all = Migrator::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("migrations")).await.unwrap();
        let old = all.iter().filter(|migration| migration.version <= LAST_OLD_MIGRATION).cloned();
        Migrator::with_migrations(old.collect()).run(&mut db).await.unwrap();
        db.execute(AssertSqlSafe(format!("ATTACH '{}' AS current", current.display()))).await.unwrap();
        let tables = "SELECT t.name, group_concat(c.name) FROM main.sqlite_master t, pragma_table_info(t.name, 'main') c \
            WHERE t.type = 'table' AND t.name NOT IN ('_sqlx_migrations', 'sqlite_sequence') \
            AND c.name IN (SELECT name FROM pragma_table_info(t.name, 'current')) GROUP BY t.name";
        for (table, columns) in
            sqlx::query_as::<_, (String, String)>(tables).fetch_all(&mut db).await.unwrap()
        {
            let copy = format!("REPLACE INTO main.{table} ({columns}) SELECT {columns} FROM current.{table}");
            db.execute(AssertSqlSafe(copy)).await.unwrap();
        }
        db.execute("DETACH current").await.unwrap();
        std::fs::remove_file(current).unwrap();
        Self { db, workspace, team }
    }

    async fn insert<D: ObjectData>(&mut self, parent: impl ToString, data: impl ToString) -> Id<D::Kind> {
        let id = Id::generate();
        let insert = "INSERT INTO objects (id, kind, organization, parent, data, created_at, updated_at) \
            VALUES ($1, $2, $3, $4, $5, $6, $7)";
        let insert = sqlx::query(insert).bind(id.to_string()).bind(D::KIND).bind(ACME.to_string());
        let insert = insert.bind(parent.to_string()).bind(data.to_string());
        insert.bind(at(0).to_string()).bind(at(1).to_string()).execute(&mut self.db).await.unwrap();
        id
    }

    /// Inserts a row, and returns the object that the old schema stores that way.
    async fn object<D: ObjectData>(&mut self, parent: impl ToString, data: Value) -> Object<D> {
        let id = self.insert::<D>(parent.to_string(), &data).await;
        let object = Object::new(ACME, parent, None, serde_json::from_value(data).unwrap(), at(0));
        Object { id, updated_at: at(1), ..object }
    }
}

fn token(secret: &str, expiry: Option<&str>) -> Value {
    let digest = Digest::of(secret.as_bytes());
    json!({ "digest": digest, "who": "ada", "description": "\"é\" 1", "created-by": "grace", "expires-at": expiry })
}

#[tokio::test]
async fn upgrade_preserves_tokens_access_and_blobs() {
    let (dir, restored) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (first_key, second_key) = (Key::ephemeral().unwrap(), Key::ephemeral().unwrap());
    let keys = Keyring::new(Some(first_key.clone()), []);
    let mut old = Old::create(dir.path(), &keys).await;
    let (team, of_file, workspace) = (old.team, TeamId::generate(), old.workspace);
    let tokens: [Object<Token>; 4] = [
        old.object(team, token("a", Some("2030-01-02T03:04:05Z"))).await,
        old.object(of_file, token("b", Some("2030-01-02T03:04:05.12Z"))).await,
        old.object("users", token("c", Some("2030-01-02T03:04:05.123456789Z"))).await,
        old.object(ACME, token("d", None)).await,
    ];
    let mut in_workspace: Vec<Object<TeamAccess>> = Vec::new();
    let mut in_project: Vec<Object<TeamProjectAccess>> = Vec::new();
    for (team, access) in [(team, json!({ "level": "write" })), (of_file, json!({ "custom": u32::MAX }))] {
        in_workspace.push(old.object(workspace, json!({ "team": team, "access": access })).await);
        let data = json!({ "team": team, "level": "custom", "project": 3, "workspaces": access });
        in_project.push(old.object(ACME.default_project(), data).await);
    }
    old.db.close().await.unwrap();
    let (archive, problems) = back_up(&read_files(dir.path()), &keys).await.unwrap();
    assert_eq!(problems, []);
    assert_eq!(restore_to(restored.path(), &archive, &keys).await.unwrap(), []);
    let files = blobs(read_files(dir.path())).len();

    for data_dir in [dir.path(), restored.path()] {
        // the daemon stops after the migration and before its first sweep
        Store::open_with(data_dir, keys.clone()).await.unwrap().close().await;
        let rotating = Keyring::new(Some(second_key.clone()), [first_key.clone()]);
        store::reencrypt(&store::Storage::local(data_dir, &rotating), &[], |_| ()).unwrap();
        let keys = Keyring::new(Some(second_key.clone()), []);
        let store = Store::open_with(data_dir, keys.clone()).await.unwrap();
        assert_eq!(store.all_objects().await.unwrap(), tokens);
        assert_eq!(store.all_objects().await.unwrap(), in_workspace);
        assert_eq!(store.all_objects().await.unwrap(), in_project);
        store.blobs().put_bytes("unreferenced".to_owned()).await.unwrap();
        let next_week = SystemTime::now() + Duration::from_secs(7 * 86_400);
        assert_eq!(store.sweep_blobs(next_week).await.unwrap().files, 1);
        let examined = store::examine(&store::Storage::local(data_dir, &keys), true).await.unwrap();
        assert_eq!((examined.problems, examined.files, examined.unencrypted), (Vec::new(), files, 0));

        store.remove(team).await.unwrap();
        assert_eq!(store.all_objects().await.unwrap(), tokens[1..]);
        assert_eq!(store.all_objects().await.unwrap(), in_workspace[1..]);
        assert_eq!(store.all_objects().await.unwrap(), in_project[1..]);
    }
}

#[tokio::test]
async fn invalid_rows_grant_nothing_after_upgrade() {
    let (dir, keys) = (tempfile::tempdir().unwrap(), Keyring::default());
    let mut old = Old::create(dir.path(), &keys).await;
    let (team, workspace) = (old.team, old.workspace);
    let grant = |access: Value| json!({ "team": team, "access": access });
    old.insert::<TeamAccess>(workspace, grant(json!({ "level": "admin" }))).await;
    old.insert::<TeamAccess>(workspace, grant(json!({ "level": "read" }))).await;
    old.insert::<TeamAccess>(WorkspaceId::generate(), grant(json!({ "level": "admin" }))).await;
    let damaged = [
        old.insert::<Token>("users", "{").await.to_string(),
        old.insert::<Token>("users", "[]").await.to_string(),
        old.insert::<Token>("users", token("a", Some("never"))).await.to_string(),
        old.insert::<TeamAccess>(workspace, grant(json!({ "custom": "all" }))).await.to_string(),
        old.insert::<TeamAccess>(workspace, grant(json!({ "custom": -1 }))).await.to_string(),
        old.insert::<TeamProjectAccess>(ACME.default_project(), json!({ "team": team })).await.to_string(),
    ];
    old.db.close().await.unwrap();

    let store = Store::open(dir.path()).await.unwrap();
    assert_eq!(store.readable_objects::<Token>().await.unwrap(), []);
    assert_eq!(store.readable_objects::<TeamProjectAccess>().await.unwrap(), []);
    let grants = store.readable_objects::<TeamAccess>().await.unwrap();
    let grants: Vec<_> = grants.iter().map(|grant| grant.data.access).collect();
    assert_eq!(grants, [Access::Level(AccessLevel::Read)]);
    let problems = store::examine(&store::Storage::local(dir.path(), &keys), true).await.unwrap().problems;
    assert_eq!(problems.len(), damaged.len(), "{problems:?}");
    for id in damaged {
        assert!(problems.iter().any(|problem| problem.to_string().contains(&id)), "{id}: {problems:?}");
    }
}
