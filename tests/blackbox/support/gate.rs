//! Synchronizes tests with the processes of a run.

use std::path::{Path, PathBuf};

/// A file-based barrier that blocks a process until the test opens it.
#[derive(Debug, Clone)]
pub struct Gate {
    reached: PathBuf,
    open: PathBuf,
}

impl Gate {
    pub fn new(directory: &Path, name: &str) -> Self {
        Self {
            reached: directory.join(format!("{name}.reached")),
            open: directory.join(format!("{name}.open")),
        }
    }

    /// Returns a shell command that records its arrival and blocks until the gate opens.
    pub fn wait_command(&self) -> String {
        format!(
            "echo x >> {}; while [ ! -e {} ]; do sleep 0.02; done",
            self.reached.display(),
            self.open.display()
        )
    }

    pub fn open(&self) {
        std::fs::write(&self.open, "").expect("the directory is there");
    }

    /// Returns how many times the gate has been reached.
    pub fn arrivals(&self) -> usize {
        std::fs::read_to_string(&self.reached).map(|text| text.lines().count()).unwrap_or_default()
    }

    /// Waits until a process reaches the gate.
    pub async fn reached(&self) {
        super::wait_for(&format!("{} exists", self.reached.display()), async || {
            (self.arrivals() > 0).then_some(())
        })
        .await;
    }
}
