//! The executor's on-disk records: the immutable claim and the current state.

use std::path::PathBuf;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::procfs::{self, Identity};

/// The name of the environment variable that every process of an execution is started with.
pub(crate) const MARK: &str = "SIGNALBOX_EXECUTION";

/// The contents of `claim.json`, which prove that an executor owns the execution and that its steps must not run again.
/// Immutable, and durable before the first step unless the steps are repeatable.
///
/// Copies the fields needed to clean up after a dead executor, because the spec is deleted by then.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Claim {
    pub(crate) format: u32,
    pub(crate) label: String,
    pub(crate) executor: Identity,
    pub(crate) boot_id: String,
    /// Value of [`MARK`]; unique.
    pub(crate) token: String,
    pub(crate) working_dir: PathBuf,
    pub(crate) salvage: Vec<PathBuf>,
    /// The spec's log, if it is not the one in the directory.
    #[serde(default)]
    pub(crate) log: Option<PathBuf>,
    pub(crate) claimed_at: Timestamp,
}

/// The execution's progress, stored in `state.json`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct State {
    pub(crate) format: u32,
    pub(crate) step: Option<CurrentStep>,
    /// Whether a stop was requested.
    pub(crate) interrupted: bool,
    /// The step's process was sent its SIGINT, or is about to.
    pub(crate) interrupt_sent: bool,
    pub(crate) killed: bool,
}

/// The step that runs, or is about to.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct CurrentStep {
    pub(crate) name: String,
    /// Recorded just after the spawn. Until then, [`MARK`] identifies the step's processes.
    pub(crate) child: Option<Identity>,
}

impl Claim {
    /// Returns the `NAME=VALUE` environment entry that marks this execution's processes.
    pub(crate) fn mark(&self) -> String {
        format!("{MARK}={}", self.token)
    }

    /// Whether the claim was written since the last reboot.
    pub(crate) fn is_from_current_boot(&self) -> Result<bool, Error> {
        let boot_id = procfs::boot_id().map_err(Error::io("read", "/proc/sys/kernel/random/boot_id"))?;
        Ok(boot_id == self.boot_id)
    }
}
