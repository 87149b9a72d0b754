//! Notices when the data directory has too little free space to start runs.

use std::path::PathBuf;

use lifecycle::readiness::LowSpace;
use runner::checkouts::{self, Trim};
use tokio::sync::watch;

pub(crate) struct Disk {
    data_dir: PathBuf,
    low: watch::Sender<Option<LowSpace>>,
}

impl Disk {
    pub(super) fn new(data_dir: PathBuf) -> Self {
        Self { data_dir, low: watch::Sender::new(None) }
    }

    /// The free space at the last check, if it was too low.
    pub(crate) fn low_space(&self) -> Option<LowSpace> {
        *self.low.borrow()
    }

    /// Measures the free space, and removes unused checkouts if it is below `min`.
    pub(crate) fn check(&self, min: u64) {
        let free = match executor::space_left(&self.data_dir) {
            Ok(free) => free,
            Err(error) => {
                tracing::warn!(%error, "can't read the free disk space");
                return;
            }
        };
        let low = (free < min).then_some(LowSpace { free, required: min });
        let before = self.low.send_replace(low);
        if low.is_some() && before.is_none() {
            tracing::warn!(free = %text::bytes(free), "disk space is low; no run starts until there is more");
        }
        if low.is_some() {
            checkouts::trim(&self.data_dir, Trim::All);
        }
    }
}
