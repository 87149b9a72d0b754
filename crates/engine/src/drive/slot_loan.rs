//! A plan that is still downloading lends its slot to applies.
//!
//! The `terraform plan` step holds a lock on a file of its run. The driver takes that lock before it lends the slot, so the
//! step cannot start until the slot is back. If the daemon dies, the lock is released and the plan continues.

use std::fs::File;
use std::path::Path;
use std::time::Duration;

use lifecycle::id::RunId;
use lifecycle::slots::Slots;
use tokio::sync::watch;
use tokio::time::Instant;

/// A shorter download keeps its slot.
const SLOW: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct SlotLoan {
    downloading_since: Option<Instant>,
    lock: Option<File>,
}

impl SlotLoan {
    /// Lends or reclaims the run's slot. Called whenever the driver observes the running plan stage.
    pub(crate) fn update(
        &mut self,
        slots: &watch::Sender<Slots>,
        run: RunId,
        lock: &Path,
        downloading: bool,
    ) {
        let is_slow =
            downloading && self.downloading_since.get_or_insert_with(Instant::now).elapsed() >= SLOW;
        if is_slow && self.lock.is_none() && slots.borrow().apply_waits() {
            self.lock = File::create(lock).ok().filter(|file| file.try_lock().is_ok());
            if self.lock.is_some() {
                slots.send_modify(|slots| slots.lend(run));
            }
        } else if slots.send_if_modified(|slots| slots.reclaim(run)) {
            self.lock = None;
        }
    }
}
