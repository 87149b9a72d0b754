//! The executor process's entry point and lifecycle.

mod child;
mod confine;
mod diagnostics;
mod events;
mod execution;
mod log;
mod log_limit;
mod messages;
mod preserve;
mod program;
mod space;
mod stop;
mod sweep;

use std::collections::HashSet;
use std::ffi::OsStr;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use rustix::fs::{FallocateFlags, FlockOperation, fallocate, flock};
use rustix::process::{DumpableBehavior, getpid, set_child_subreaper, set_dumpable_behavior, setsid};

use crate::directory::{Directory, create, create_durably, lock_file, read_versioned, sync_together};
use crate::error::Error;
use crate::handshake::Handshake;
use crate::procfs::{Identity, boot_id};
use crate::record::{Claim, State};
use crate::result::{ExecutionResult, Outcome, StepResult};
use crate::salvage::salvage;
use crate::spec::{FORMAT, Spec};

pub use confine::{can_mount, confine, spawn as spawn_confined};
pub use space::space_left;

use diagnostics::write_diagnostic;
use events::Events;
use execution::Execution;
use log::Log;
pub use log_limit::STABLE_LOG;
use space::SpaceMonitor;
use stop::StopRequest;

/// How long to wait for another executor that holds the lock to write its claim.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(20);

/// How long to retry writing the result, for example on a full disk.
const RESULT_WRITE_TIMEOUT: Duration = Duration::from_secs(120);
const RESULT_PAUSE: Duration = Duration::from_millis(500);

/// Bytes preallocated for the result, in case the steps fill the disk.
const RESULT_SPACE: u64 = 64 * 1024;

/// The directory argument that makes an executor read its directory from stdin.
pub(crate) const STAND_BY: &str = "-";

/// Runs the execution in `directory` to completion in this process.
///
/// Call this at the start of `main`, before creating threads, runtimes, files or children. It closes inherited
/// descriptors other than stdio, starts a new session, becomes a subreaper and installs signal handlers.
/// [`LocalExecutor`](crate::LocalExecutor) starts such a process.
///
/// Returns 0 if the execution has a result or belongs to another executor, and 1 if the claim or result could not be
/// written.
///
/// If `directory` is `-`, waits until the launcher writes the path to stdin or exits.
pub fn run(directory: &Path) -> ExitCode {
    close_inherited_descriptors();
    // First, because a process that is not dumpable cannot write this.
    crate::procfs::yield_memory_to_parent();
    // Best effort: protect this process's memory, which holds the steps' secrets.
    let _ = set_dumpable_behavior(DumpableBehavior::NotDumpable);
    // File modes end up in archives and their hashes, so they must not depend on how the daemon was started.
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o022));
    // This fails only for a group leader, which already leads a session or was started manually.
    let _ = setsid();
    let told =
        if directory == Path::new(STAND_BY) { directory_from_stdin() } else { Some(directory.to_owned()) };
    let Some(directory) = told else { return ExitCode::SUCCESS };
    let prepared = Directory::new(&directory).map_err(|error| error.to_string()).and_then(|directory| {
        detach(&directory)
            .map_err(|error| format!("cannot prepare the executor in {directory:?}: {error}"))?;
        Ok((lock_and_claim(&directory)?, directory))
    });
    match prepared {
        Ok((Some((lock, subject)), directory)) => {
            let result = execute(&directory, subject);
            let written = result.is_ok();
            if let Err(why) = result {
                write_diagnostic(format_args!("{why}"));
            }
            drop(lock);
            if written { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Ok((None, _)) => {
            send_handshake(&Handshake::Before);
            ExitCode::SUCCESS
        }
        Err(why) => {
            write_diagnostic(format_args!("{why}"));
            send_handshake(&Handshake::Failed { why });
            ExitCode::FAILURE
        }
    }
}

/// Closes leaked descriptors, which would otherwise stay open for the whole execution.
fn close_inherited_descriptors() {
    let Ok(entries) = fs::read_dir("/proc/self/fd") else { return };
    let inherited: Vec<i32> = entries
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .filter(|descriptor| *descriptor > 2)
        .collect();
    for descriptor in inherited {
        // The list includes the already closed `read_dir` descriptor.
        let _ = nix::unistd::close(descriptor);
    }
}

/// Reads the directory from stdin. Returns `None` if the launcher exits before sending a full line.
fn directory_from_stdin() -> Option<PathBuf> {
    let mut told = Vec::new();
    io::stdin().read_to_end(&mut told).ok()?;
    let path = told.strip_suffix(b"\n")?;
    Some(PathBuf::from(OsStr::from_bytes(path)))
}

/// Detaches from the launcher, leaving only stdout open for the handshake.
fn detach(directory: &Directory) -> io::Result<()> {
    set_child_subreaper(Some(getpid()))?;
    let diagnostics =
        OpenOptions::new().append(true).create(true).mode(0o600).open(directory.diagnostics())?;
    rustix::stdio::dup2_stderr(&diagnostics)?;
    rustix::stdio::dup2_stdin(File::open("/dev/null")?)?;
    // Helps operators identify a standby executor, whose arguments do not name the directory.
    rustix::process::chdir(directory.path())?;
    Ok(())
}

/// Writes the handshake, then closes stdout so that the launcher sees EOF.
fn send_handshake(handshake: &Handshake) {
    let mut line = serde_json::to_vec(handshake).unwrap_or_default();
    line.push(b'\n');
    let mut stdout = io::stdout();
    // The execution continues even if the launcher has died.
    let _ = stdout.write_all(&line).and_then(|()| stdout.flush());
    if let Err(error) = OpenOptions::new()
        .write(true)
        .open("/dev/null")
        .and_then(|null| Ok(rustix::stdio::dup2_stdout(null)?))
    {
        write_diagnostic(format_args!("cannot close standard output: {error}"));
    }
}

/// A claim, with its spec or the error that makes the spec unusable.
struct ClaimedExecution {
    claim: Claim,
    spec: Result<Spec, Error>,
}

/// Locks and claims the execution. Returns `None` if it was already claimed.
fn lock_and_claim(directory: &Directory) -> Result<Option<(File, ClaimedExecution)>, String> {
    let path = directory.lock();
    let lock = lock_file(&path).map_err(|error| format!("cannot open {path:?}: {error}"))?;
    let claimed = || directory.is_claimed().map_err(|error| error.to_string());
    let started = Instant::now();
    while let Err(error) = flock(&lock, FlockOperation::NonBlockingLockExclusive) {
        if error != rustix::io::Errno::WOULDBLOCK {
            return Err(format!("cannot lock {path:?}: {error}"));
        }
        if claimed()? {
            remove_late_spec(directory);
            return Ok(None);
        }
        if started.elapsed() > CLAIM_TIMEOUT {
            return Err(format!("{path:?} is locked by another process, which does not claim the execution"));
        }
        std::thread::sleep(Duration::from_millis(2));
    }
    if claimed()? {
        remove_late_spec(directory);
        return Ok(None);
    }
    let spec = match read_versioned::<Spec>(&directory.spec()) {
        Ok(Some(spec)) => spec.validate().map(|()| spec),
        Ok(None) => {
            return Err(format!("{:?} does not exist: launch the execution with one", directory.spec()));
        }
        Err(error) => Err(error),
    };
    let claim =
        claim(directory, spec.as_ref().ok()).map_err(|error| format!("cannot claim {path:?}: {error}"))?;
    if let Err(error) = fs::remove_file(directory.spec()) {
        write_diagnostic(format_args!("cannot remove the spec, which holds secrets: {error}"));
    }
    Ok(Some((lock, ClaimedExecution { claim, spec })))
}

/// Removes the spec written by a duplicate launch. The owning executor has already read its own.
fn remove_late_spec(directory: &Directory) {
    let _ = fs::remove_file(directory.spec());
}

/// Writes the claim, or nothing on error. Syncs it unless the execution is repeatable, so that a started apply never
/// looks unstarted after a power failure.
fn claim(directory: &Directory, spec: Option<&Spec>) -> io::Result<Claim> {
    let executor = Identity::own()?;
    let claim = Claim {
        format: FORMAT,
        label: spec.map(|spec| spec.label.clone()).unwrap_or_default(),
        executor,
        boot_id: boot_id()?,
        token: fs::read_to_string("/proc/sys/kernel/random/uuid")?.trim().to_owned(),
        working_dir: spec.map(|spec| spec.working_dir.clone()).unwrap_or_default(),
        salvage: spec.map(|spec| spec.salvage.clone()).unwrap_or_default(),
        log: spec.and_then(|spec| spec.log.clone()),
        claimed_at: Timestamp::now(),
    };
    if spec.is_some_and(|spec| spec.repeatable) {
        create(&directory.claim(), &claim)?;
    } else {
        create_durably(&directory.claim(), &claim)?;
    }
    Ok(claim)
}

/// An execution whose processes have all exited.
pub(crate) struct Completion {
    result: ExecutionResult,
    /// Files to sync with the result, or `None` to skip syncing.
    to_sync: Option<Vec<File>>,
}

fn open_log(directory: &Directory, spec: Option<&Spec>) -> io::Result<Log> {
    match spec.and_then(|spec| spec.log.as_deref()) {
        Some(shared) => Log::open_append(shared),
        None => Log::open(&directory.log()),
    }
}

/// Runs a claimed execution to its result, which is durable when this returns `Ok`, unless the execution is repeatable.
fn execute(directory: &Directory, subject: ClaimedExecution) -> Result<(), String> {
    let reserved = ResultFile::reserve(directory).inspect_err(|error| {
        write_diagnostic(format_args!("cannot set space aside for the result: {error}"));
    });
    let ClaimedExecution { claim, spec } = subject;
    let opened = Events::open(directory)
        .and_then(|events| Ok((events, open_log(directory, spec.as_ref().ok())?)))
        .map_err(|error| format!("the executor cannot work in {:?}: {error}", directory.path()));
    let (mut execution, over) = match (spec, opened) {
        (Ok(spec), Ok((events, log))) => {
            if let Some(reserve) = &spec.reserve {
                log.reserve(reserve.log);
            }
            let mut execution = Execution {
                directory: directory.clone(),
                space: SpaceMonitor::new(spec.reserve.clone()),
                spec,
                claim,
                events,
                log,
                stop: StopRequest::default(),
                state: State { format: FORMAT, ..State::default() },
                swept: HashSet::new(),
                waiting: Vec::new(),
            };
            send_handshake(&Handshake::Claimed);
            let over = execution.run();
            (Some(execution), over)
        }
        (Ok(spec), Err(why)) => {
            send_handshake(&Handshake::Claimed);
            (None, failed_to_start(&claim, Some(&spec), why))
        }
        (Err(error), opened) => {
            let why = error.to_string();
            if let Ok((_, mut log)) = opened {
                log.write_message(&why);
            }
            send_handshake(&Handshake::Claimed);
            (None, failed_to_start(&claim, None, why))
        }
    };
    let file = reserved.ok();
    let started = Instant::now();
    loop {
        let written = ResultFile::publish(file.as_ref(), directory, &over).and_then(|()| {
            if let Some(execution) = &mut execution {
                execution.notify_waiters();
            }
            ResultFile::flush(file.as_ref(), directory, &over)
        });
        match written {
            Ok(()) => return Ok(()),
            Err(error) if started.elapsed() > RESULT_WRITE_TIMEOUT => {
                return Err(format!("the result cannot be written: {error}; it is {:?}", over.result));
            }
            Err(error) => write_diagnostic(format_args!("cannot write the result, trying again: {error}")),
        }
        match &mut execution {
            // Keep serving control requests between retries.
            Some(execution) => {
                let pause = Instant::now() + RESULT_PAUSE;
                while Instant::now() < pause {
                    execution.handle_events_until(pause);
                }
            }
            None => std::thread::sleep(RESULT_PAUSE),
        }
    }
}

/// The result of an execution none of whose steps could be started.
fn failed_to_start(claim: &Claim, spec: Option<&Spec>, why: String) -> Completion {
    let (salvaged, to_sync) = salvage(&claim.working_dir, &claim.salvage);
    let result = ExecutionResult {
        format: FORMAT,
        label: claim.label.clone(),
        steps: spec
            .iter()
            .flat_map(|spec| &spec.steps)
            .map(|step| StepResult::not_started(&step.name, &why))
            .collect(),
        outcome: Outcome::Failed { step: String::new(), why },
        exit_code: None,
        interrupted: false,
        killed: false,
        swept: 0,
        salvaged,
        started_at: claim.claimed_at,
        ended_at: Timestamp::now(),
    };
    Completion { result, to_sync: Some(to_sync) }
}

/// A preallocated temporary file for the result.
struct ResultFile {
    file: File,
}

impl ResultFile {
    fn reserve(directory: &Directory) -> io::Result<Self> {
        let file = files::create_private(&temporary(directory))?;
        fallocate(&file, FallocateFlags::empty(), 0, RESULT_SPACE)?;
        Ok(Self { file })
    }

    /// Writes the result and renames it into place.
    fn publish(reserved: Option<&Self>, directory: &Directory, over: &Completion) -> io::Result<()> {
        let Completion { result, to_sync } = over;
        let Some(Self { file }) = reserved else {
            sync_together(to_sync.iter().flatten())?;
            return crate::directory::write_atomically(&directory.result(), result);
        };
        let content = serde_json::to_vec(result)?;
        file.write_all_at(&content, 0)?;
        file.set_len(content.len() as u64)?;
        match fs::rename(temporary(directory), directory.result()) {
            // An earlier attempt already renamed the file.
            Err(error) if error.kind() == io::ErrorKind::NotFound && directory.result().is_file() => Ok(()),
            renamed => renamed,
        }
    }

    /// Syncs the result and the salvaged files.
    fn flush(reserved: Option<&Self>, directory: &Directory, over: &Completion) -> io::Result<()> {
        // Without a preallocated file, `publish` has already synced everything.
        let (Some(Self { file }), Some(to_sync)) = (reserved, &over.to_sync) else { return Ok(()) };
        // Sync the state, log, result and directory in one batch, since no daemon may be running to collect them.
        // Otherwise a power failure could make a successful apply look lost. An incomplete result counts as missing.
        let folder = File::open(directory.path())?;
        sync_together(to_sync.iter().chain([file, &folder]))
    }
}

fn temporary(directory: &Directory) -> std::path::PathBuf {
    directory.path().join("result.json.reserved")
}
