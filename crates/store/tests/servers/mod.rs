//! The suite on PostgreSQL with a bucket. `.ci/tests/cluster` starts the servers and runs these ignored tests.

use encryption::Keyring;
use lifecycle::id::RunId;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection};
use store::{BucketSettings, Storage, Store};
use tempfile::TempDir;

fn variable(name: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| panic!("{name} is not set: run .ci/tests/cluster"))
}

/// An empty data directory, database and prefix.
pub(crate) async fn storage(keys: &Keyring) -> (Storage, TempDir) {
    let (dir, server) = (tempfile::tempdir().unwrap(), variable("SIGNALBOX_TEST_POSTGRES"));
    let name = RunId::generate().to_string().replace('-', "_").to_lowercase();
    let mut db = PgConnection::connect(&format!("{server}/postgres")).await.unwrap();
    db.execute(AssertSqlSafe(format!("CREATE DATABASE {name}"))).await.unwrap();
    let bucket = BucketSettings {
        name: "test".to_owned(),
        prefix: name.clone(),
        region: None,
        checksum: false,
        server_side_encryption: None,
        kms_key_id: None,
        endpoint: Some(variable("SIGNALBOX_TEST_S3")),
        credentials: Some(("testkey".to_owned(), variable("SIGNALBOX_TEST_S3_SECRET"))),
    };
    let local = Storage::local(dir.path(), keys);
    (
        Storage {
            database_url: Some(store::DatabaseUrl::new(&format!("{server}/{name}"))),
            bucket: Some(bucket),
            ..local
        },
        dir,
    )
}

/// Connects directly to a database from [`storage`], which is named like its bucket prefix.
pub(crate) async fn connect(storage: &Storage) -> PgConnection {
    let name = &storage.bucket.as_ref().unwrap().prefix;
    PgConnection::connect(&format!("{}/{name}", variable("SIGNALBOX_TEST_POSTGRES"))).await.unwrap()
}

async fn open() -> (Store, TempDir) {
    let (storage, dir) = storage(&Keyring::default()).await;
    (Store::open_storage(&storage).await.unwrap(), dir)
}

crate::suite::conformance_of!(super::open, ignore = "needs PostgreSQL and S3");
