//! Prepares the directories of simulated machines, and starts a daemon in them.

use std::fs;
use std::path::Path;
use std::sync::{Arc, LazyLock};

use config::Config;
use engine::repositories::Connector;
use engine::{Engine, HostEnvironment, Parts};
use executor::Executor;
use store::Store;
use tempfile::TempDir;

use crate::process::{Process, now};
use crate::simulation::state::VERSION;

/// A directory, in memory if possible, in which Terraform seems to be installed.
pub fn root() -> TempDir {
    let root = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
    let terraform = root.path().join(format!("toolchain/terraform/{VERSION}/terraform"));
    runner::run_files::replace(&terraform, b"").unwrap();
    root
}

pub fn create_database(data_dir: &Path) {
    // Migrating takes longer than most histories.
    static EMPTY: LazyLock<Vec<u8>> = LazyLock::new(|| {
        let root = root();
        let data_dir = root.path().join("data");
        Process::new().run(async { Store::open(&data_dir).await.unwrap().close().await });
        fs::read(data_dir.join("signalbox.db")).unwrap()
    });
    runner::run_files::replace(&data_dir.join("signalbox.db"), &EMPTY).unwrap();
}

/// Keeps a process from allocating its reserve of disk space.
pub fn skip_reserve(data_dir: &Path) {
    fs::create_dir_all(data_dir.join("reserve")).unwrap();
}

pub fn host(root: &Path) -> HostEnvironment {
    HostEnvironment {
        variables: Default::default(),
        path: "/nowhere".into(),
        home: "/nowhere".into(),
        toolchain: Some(root.join("toolchain")),
    }
}

pub fn start_daemon(
    process: &Process,
    root: &Path,
    config: Arc<Config>,
    executor: Arc<dyn Executor>,
    connector: Arc<dyn Connector>,
) -> Engine {
    let data_dir = &config.server.data_dir;
    skip_reserve(data_dir);
    // A sparse write-ahead log is not preallocated.
    if let Ok(log) = fs::File::create_new(data_dir.join("signalbox.db-wal")) {
        log.set_len(5 << 20).unwrap();
    }
    let parts = Parts {
        store: process.run(Store::open(data_dir)).unwrap(),
        executor,
        config,
        program: "/bin/false".into(),
        hidden: Vec::new(),
        host: host(root),
        public_url: "http://127.0.0.1:8080".parse().unwrap(),
        sweeps: false,
        connector,
        listening_since: now(),
        clock: now,
    };
    let engine = process.run(Engine::start(parts)).unwrap().0;
    process.run(watcher::Watcher::start(&engine)).unwrap();
    engine
}
