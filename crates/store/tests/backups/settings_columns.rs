//! Migrates a database whose workspace settings exist only as JSON.

use std::path::Path;

use encryption::Keyring;
use lifecycle::id::{OrganizationId, WorkspaceId};
use sqlx::migrate::Migrator;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions as _, Connection as _, Executor as _};
use store::{Storage, Store};

use super::fixture::read_files;
use super::{DATABASE, back_up, restore_to};
use crate::suite::at;
use crate::suite::settings::{cases, matching_queries};

const LAST_OLD_MIGRATION: i64 = 25;

const DAMAGED: [&str; 6] = [
    "",
    "null",
    "[]",
    r#"{"global-remote-state":true,"#,
    r#"{"description":"\ud800"}"#,
    r#"{"global-remote-state":"true","project-remote-state":1,"ssh-key":{}}"#,
];

type Expected = Vec<(WorkspaceId, &'static str)>;

async fn old_sqlite_schema() -> Migrator {
    let all = Migrator::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("migrations")).await.unwrap();
    Migrator::with_migrations(all.iter().filter(|step| step.version <= LAST_OLD_MIGRATION).cloned().collect())
}

/// Returns SQL that inserts valid and damaged workspaces, and the queries that should find each.
fn old_rows() -> (AssertSqlSafe<String>, Expected) {
    let (organization, now) = (OrganizationId::CONFIG_FILE, at(0));
    let project = organization.default_project();
    let valid = cases().into_iter().map(|(settings, queries)| (settings.to_string(), queries));
    let rows = valid.chain(DAMAGED.map(|text| (text.to_owned(), ""))).map(|(settings, queries)| {
        let id = WorkspaceId::generate();
        let insert = format!(
            "INSERT INTO workspaces (id, name, origin, settings, created_at, updated_at, organization, project) \
             VALUES ('{id}', '{id}', 'api', '{settings}', '{now}', '{now}', '{organization}', '{project}');"
        );
        (insert, (id, queries))
    });
    let (sql, expected) = rows.unzip();
    (AssertSqlSafe(sql), expected)
}

async fn old_sqlite(data_dir: &Path) -> Expected {
    let options = SqliteConnectOptions::new().filename(data_dir.join(DATABASE)).create_if_missing(true);
    let mut db = options.connect().await.unwrap();
    old_sqlite_schema().await.run(&mut db).await.unwrap();
    let (sql, expected) = old_rows();
    db.execute(sql).await.unwrap();
    db.close().await.unwrap();
    expected
}

async fn verify(storage: &Storage, expected: &Expected) {
    let store = Store::open_storage(storage).await.unwrap();
    for (index, (id, queries)) in expected.iter().enumerate() {
        assert_eq!(matching_queries(&store, *id).await, *queries, "row {index}");
    }
    store.close().await;
}

#[tokio::test]
async fn upgrade_and_restore_backfill_columns() {
    let (dir, restored) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (expected, keys) = (old_sqlite(dir.path()).await, Keyring::default());
    let (archive, _) = back_up(&read_files(dir.path()), &keys).await.unwrap();
    restore_to(restored.path(), &archive, &keys).await.unwrap();
    for data_dir in [dir.path(), restored.path()] {
        verify(&Storage::local(data_dir, &keys), &expected).await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL and S3"]
async fn storage_move_preserves_columns() {
    let (storage, dir) = crate::servers::storage(&Keyring::default()).await;
    let (store, mut expected) = (Store::open(dir.path()).await.unwrap(), Vec::new());
    for (settings, queries) in cases() {
        let mut new = store::NewWorkspace::named(expected.len().to_string(), at(0));
        new.settings = serde_json::from_value(settings).unwrap();
        expected.push((store.create_workspace(new).await.unwrap().id, queries));
    }
    store.close().await;
    store::move_storage(&storage).await.unwrap();
    verify(&storage, &expected).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL and S3"]
async fn postgres_upgrade_backfills_columns() {
    use sqlx::migrate::{Migration, MigrationType};

    // Embedded, because `.ci/tests/cluster` runs this binary as a user who may be unable to read the checkout.
    let files = [
        include_str!("../../migrations/postgres/0018_schema.sql"),
        include_str!("../../migrations/postgres/0019_cluster.sql"),
        include_str!("../../migrations/postgres/0020_audit.sql"),
        include_str!("../../migrations/postgres/0021_apply_gate.sql"),
        include_str!("../../migrations/postgres/0022_workspace_identity.sql"),
        include_str!("../../migrations/postgres/0023_changes.sql"),
        include_str!("../../migrations/postgres/0024_inventories.sql"),
        include_str!("../../migrations/postgres/0025_former_secrets.sql"),
    ];
    let migrations = (18..=LAST_OLD_MIGRATION).zip(files).map(|(version, sql)| {
        Migration::new(version, "old".into(), MigrationType::Simple, sqlx::SqlStr::from_static(sql), false)
    });
    let (storage, _dir) = crate::servers::storage(&Keyring::default()).await;
    let mut db = crate::servers::connect(&storage).await;
    Migrator::with_migrations(migrations.collect()).run(&mut db).await.unwrap();
    let (sql, expected) = old_rows();
    db.execute(sql).await.unwrap();
    verify(&storage, &expected).await;
}
