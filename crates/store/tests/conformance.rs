//! The store's integration tests. The suite runs on SQLite with local files, and on PostgreSQL with a bucket.

#![expect(clippy::unwrap_used, reason = "test helpers panic on failure")]

mod backups;
mod local;
mod servers;
mod suite;

use store::Store;
use tempfile::TempDir;

async fn open() -> (Store, TempDir) {
    let dir = tempfile::tempdir().unwrap();
    (Store::open(dir.path()).await.unwrap(), dir)
}

suite::conformance_of!(crate::open, cfg(test));
