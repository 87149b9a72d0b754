//! Finds and kills the processes orphaned by a dead executor.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use crate::directory::Directory;
use crate::error::Error;
use crate::procfs::{self, Process};
use crate::record::{Claim, CurrentStep};

const SWEEP_TIMEOUT: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(5);

/// Kills all of the execution's processes and returns their count. On `Ok`, none is alive.
///
/// A process matches if it is the recorded child, has the execution's marker in its environment, writes to its log,
/// shares the executor's session and working directory, or descends from a match. A process that drops all of these is
/// indistinguishable from an unrelated one and is missed.
pub(crate) fn sweep(directory: &Directory, claim: &Claim, step: Option<&CurrentStep>) -> Result<u32, Error> {
    let started = Instant::now();
    let mut killed = HashSet::new();
    loop {
        let alive = find_processes(directory, claim, step);
        if alive.is_empty() {
            return Ok(u32::try_from(killed.len()).unwrap_or(u32::MAX));
        }
        if started.elapsed() > SWEEP_TIMEOUT {
            let pids = alive.iter().map(|process| process.pid().to_string()).collect::<Vec<_>>().join(", ");
            return Err(Error::Leftovers { directory: directory.path().to_owned(), pids });
        }
        for process in alive {
            if process.identity.kill() {
                killed.insert(process.identity);
            }
        }
        std::thread::sleep(PAUSE);
    }
}

fn find_processes(directory: &Directory, claim: &Claim, step: Option<&CurrentStep>) -> Vec<Process> {
    let processes = procfs::processes();
    let own = std::process::id();
    let mark = claim.mark();
    let log = claim.log.clone().unwrap_or_else(|| directory.log());
    let log = log.canonicalize().unwrap_or(log);
    let working_dir = claim.working_dir.canonicalize().unwrap_or_else(|_| claim.working_dir.clone());
    // A session outlives its leader, and its ID is not reused while it exists.
    let session_is_its_own = |process: &Process| {
        process.session == claim.executor.pid && process.identity.start_time >= claim.executor.start_time
    };
    let marked: Vec<Process> = processes
        .iter()
        .filter(|process| {
            step.and_then(|step| step.child) == Some(process.identity)
                || procfs::has_environment(process.pid(), &mark)
                || procfs::writes_to(process.pid(), &log)
                || (session_is_its_own(process) && procfs::works_in(process.pid(), &working_dir))
        })
        .copied()
        .collect();
    let descendants = procfs::descendants(&processes, marked.iter().map(Process::pid));
    marked.into_iter().chain(descendants).filter(|process| !process.ended && process.pid() != own).collect()
}
