//! A pre-spawned executor that hides process startup time.

use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::process::Stdio;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};

use crate::run::STAND_BY;

/// Holds at most one idle executor. It blocks on stdin, so it exits whenever this process does.
#[derive(Clone, Debug, Default)]
pub(crate) struct Standby(Arc<Mutex<Option<Child>>>);

impl Standby {
    /// Spawns a standby executor if there is none.
    pub(crate) fn refill(&self, mut command: Command) {
        let mut standby = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if standby.is_none() {
            // Ignore spawn errors: the next launch retries and reports them.
            *standby = command.arg(STAND_BY).stdin(Stdio::piped()).spawn().ok();
        }
    }

    /// Assigns `directory` to the standby executor. Returns `None` if there is none or it has died.
    pub(crate) async fn take(&self, directory: &Path) -> Option<Child> {
        let mut child = self.0.lock().unwrap_or_else(PoisonError::into_inner).take()?;
        let mut line = directory.as_os_str().as_bytes().to_vec();
        line.push(b'\n');
        // Dropping stdin sends the EOF that the executor waits for.
        let told = child.stdin.take()?.write_all(&line).await;
        told.is_ok().then_some(child)
    }
}
