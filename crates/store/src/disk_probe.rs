//! Tests whether the data directory can be written.

use std::io::{self, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::watch;

use crate::outage::Outage;

const FILE: &str = "write-test";
/// Too large for a file system to store in the inode.
const SIZE: usize = 8192;
/// How long a result is reused. This limits the writes that anonymous health checks cause.
const REUSE_FOR: Duration = Duration::from_secs(1);
/// How long a caller waits for a new result. A busy disk must not make a health check time out.
const WAIT_LIMIT: Duration = Duration::from_millis(250);
/// A write that takes this long counts as failed.
const HANG_LIMIT: Duration = Duration::from_secs(60);

/// Runs at most one write test at a time. Clones share the result.
#[derive(Debug, Clone)]
pub struct DiskProbe {
    file: Arc<Path>,
    state: watch::Sender<State>,
}

#[derive(Debug, Default)]
struct State {
    started_at: Option<Instant>,
    is_running: bool,
    outage: Option<Outage>,
}

impl DiskProbe {
    /// Creates a probe without touching the disk.
    pub fn new(data_dir: &Path) -> Self {
        Self { file: data_dir.join(FILE).into(), state: watch::Sender::default() }
    }

    /// Why the data directory cannot be written, according to the latest test.
    pub async fn outage(&self) -> Option<Outage> {
        let is_due = self.state.send_if_modified(|state| {
            let is_due = !state.is_running && state.started_at.is_none_or(|at| at.elapsed() >= REUSE_FOR);
            if is_due {
                (state.is_running, state.started_at) = (true, Some(Instant::now()));
            }
            is_due
        });
        if is_due {
            let probe = self.clone();
            async_util::spawn_blocking(move || probe.run());
        }
        let mut changes = self.state.subscribe();
        let _ = tokio::time::timeout(WAIT_LIMIT, changes.wait_for(|state| !state.is_running)).await;
        let state = self.state.borrow();
        let hangs = state.is_running && state.started_at.is_some_and(|at| at.elapsed() >= HANG_LIMIT);
        if hangs { Some(Outage::DiskFailing) } else { state.outage }
    }

    fn run(&self) {
        let written = write(&self.file).and(files::remove(&self.file));
        // Other errors, such as a lack of file descriptors, say nothing about the disk.
        let outage = written.err().and_then(|error| Outage::of_file(&error));
        self.state.send_modify(|state| (state.is_running, state.outage) = (false, outage));
    }
}

fn write(path: &Path) -> io::Result<()> {
    let mut file = files::create_private(path)?;
    file.write_all(&[1; SIZE])?;
    file.sync_data()
}
