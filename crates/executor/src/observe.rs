//! Determines an execution's status from its directory, using blocking I/O.

use std::fs;
use std::io;
use std::time::Duration;

use rustix::fs::{FlockOperation, flock};

use crate::directory::{Directory, read_versioned};
use crate::error::Error;
use crate::leftovers;
use crate::observation::{Lost, Observation, Running};
use crate::procfs::Identity;
use crate::record::{Claim, State};
use crate::result::ExecutionResult;
use crate::salvage::salvage_durably;

/// How many times to recheck a lock that has no visible owner.
const LOCK_ATTEMPTS: u32 = 20;
const LOCK_PAUSE: Duration = Duration::from_millis(50);

/// An observation, with the process to wait for if the execution is running.
pub(crate) enum Observed {
    Running(Running, Identity),
    NotRunning(Observation),
}

/// Returns the execution's status. If its executor is dead, kills leftover processes and salvages files.
pub(crate) fn observe(directory: &Directory) -> Result<Observed, Error> {
    for _ in 0..LOCK_ATTEMPTS {
        let claim = match read_versioned::<Claim>(&directory.claim())? {
            Some(claim) => claim,
            None => {
                let result = directory.unclaimed_result()?;
                return Ok(Observed::NotRunning(result.map_or(Observation::NotStarted, finished)));
            }
        };
        let this_boot = claim.is_from_current_boot()?;
        // Check liveness before the result, so that an executor exiting in between is not reported as lost.
        let alive = this_boot && claim.executor.is_alive();
        match result(directory) {
            Ok(Some(finished)) => return Ok(Observed::NotRunning(finished)),
            // The result is incomplete or could not be written.
            Ok(None) | Err(Error::Damaged { .. } | Error::Io { .. }) => {}
            Err(error) => return Err(error),
        }
        if alive {
            return Ok(Observed::Running(running(directory, &claim), claim.executor));
        }
        // Probe the lock only after seeing a claim, or the probe could block a starting executor.
        if is_locked(directory)? {
            std::thread::sleep(LOCK_PAUSE);
            continue;
        }
        // The executor may have written its result just before releasing the lock.
        return match result(directory) {
            Ok(Some(finished)) => Ok(Observed::NotRunning(finished)),
            Ok(None) => lost(directory, &claim, this_boot, None).map(Observed::NotRunning),
            Err(Error::Damaged { why, .. }) => {
                lost(directory, &claim, this_boot, Some(&why)).map(Observed::NotRunning)
            }
            Err(error) => Err(error),
        };
    }
    Err(Error::HeldElsewhere { directory: directory.path().to_owned() })
}

fn result(directory: &Directory) -> Result<Option<Observation>, Error> {
    Ok(read_versioned(&directory.result())?.map(finished))
}

fn finished(result: ExecutionResult) -> Observation {
    Observation::Finished(Box::new(result))
}

fn running(directory: &Directory, claim: &Claim) -> Running {
    // The executor is known to be alive even if its state is unreadable.
    let state = read_versioned::<State>(&directory.state()).ok().flatten().unwrap_or_default();
    let child_pid = state.step.as_ref().and_then(|step| step.child).map(|child| child.pid);
    Running {
        executor_pid: claim.executor.pid,
        step: state.step.map(|step| step.name),
        child_pid,
        interrupted: state.interrupted,
    }
}

pub(crate) fn is_locked(directory: &Directory) -> Result<bool, Error> {
    let path = directory.lock();
    let lock = match files::open(&path).and_then(files::Found::file) {
        Ok(lock) => lock,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        Err(error) => return Err(Error::io("open", path)(error)),
    };
    match flock(lock, FlockOperation::NonBlockingLockShared) {
        Ok(()) => Ok(false),
        Err(rustix::io::Errno::WOULDBLOCK) => Ok(true),
        Err(error) => Err(Error::io("lock", path)(error.into())),
    }
}

fn lost(
    directory: &Directory,
    claim: &Claim,
    this_boot: bool,
    damage: Option<&str>,
) -> Result<Observation, Error> {
    // The executor is known to be dead even if its state is unreadable.
    let state = read_versioned::<State>(&directory.state()).ok().flatten().unwrap_or_default();
    let swept = if this_boot { leftovers::sweep(directory, claim, state.step.as_ref())? } else { 0 };
    // An executor that died just after claiming leaves the spec, which contains secrets.
    let _ = fs::remove_file(directory.spec());
    let step = state.step.map(|step| step.name);
    let during = match &step {
        Some(step) => format!("while {step} was running"),
        None => "before its first step".to_owned(),
    };
    let how = if this_boot {
        format!("it was killed or crashed (see {})", directory.diagnostics().display())
    } else {
        "the machine was restarted".to_owned()
    };
    let without = match damage {
        None => "without a result".to_owned(),
        Some(why) => format!("with a result that is damaged ({why})"),
    };
    let killed = match swept {
        0 => String::new(),
        1 => "; 1 process that it had left was killed".to_owned(),
        more => format!("; {more} processes that it had left were killed"),
    };
    Ok(Observation::Lost(Lost {
        reason: format!(
            "the executor (process {}) ended {without} {during}: {how}{killed}",
            claim.executor.pid
        ),
        step,
        interrupted: state.interrupted,
        swept,
        salvaged: salvage_durably(&claim.working_dir, &claim.salvage),
    }))
}
