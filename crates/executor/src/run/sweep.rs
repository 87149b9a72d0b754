//! Finds and kills the executor's descendants.

use std::collections::HashSet;

use rustix::process::{WaitId, WaitIdOptions, waitid};
use wait4::{ResourceUsage, try_wait4_pid};

use crate::procfs::{self, Identity, Process};

/// Whether this process has any children, including zombies. As a subreaper it inherits all orphans, so `false` means
/// that no descendants remain.
pub(crate) fn has_children() -> bool {
    let peek = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    !matches!(waitid(WaitId::All, peek), Err(rustix::io::Errno::CHILD))
}

/// Reaps all exited children but `except`, and returns their resource usage.
pub(crate) fn reap(except: Option<u32>) -> Vec<ResourceUsage> {
    procfs::children()
        .iter()
        .filter(|process| process.ended && Some(process.pid()) != except)
        .filter_map(|orphan| try_wait4_pid(orphan.pid()).ok().flatten())
        .map(|used| used.rusage)
        .collect()
}

/// Kills every living descendant of this process, once, and adds them to `killed`.
pub(crate) fn kill_descendants(killed: &mut HashSet<Identity>) {
    for descendant in procfs::descendants(&procfs::processes(), [std::process::id()]) {
        if !descendant.ended && descendant.identity.kill() {
            killed.insert(descendant.identity);
        }
    }
}

/// Formats the PIDs of all live descendants for a message.
pub(crate) fn describe_descendants() -> String {
    let alive: Vec<String> = procfs::descendants(&procfs::processes(), [std::process::id()])
        .iter()
        .filter(|process| !process.ended)
        .map(Process::pid)
        .map(|pid| pid.to_string())
        .collect();
    alive.join(", ")
}
