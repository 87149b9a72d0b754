//! A minimal init for running as PID 1 in a container.
//!
//! When PID 1 exits, the kernel kills the rest of the container, including running applies. `signalbox serve` therefore
//! starts the daemon as a child. The init forwards signals, restarts a failed daemon, and exits after the last run, so
//! `docker stop` waits for applies up to its `--time`.

use std::os::unix::process::ExitStatusExt as _;
use std::process::{Command, ExitStatus};
use std::time::Duration;

use rustix::io::Errno;
use rustix::process::{Pid, Signal, WaitOptions, kill_process, wait};
use tokio::signal::unix::{SignalKind, signal};

/// The delay before restarting a failed daemon.
const RESTART_DELAY: Duration = Duration::from_secs(1);

/// Whether this process is PID 1.
pub(crate) fn is_pid_1() -> bool {
    std::process::id() == 1
}

/// Whether any child processes remain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Children {
    /// Children remain, and all exited ones have been reaped.
    Running,
    /// No children remain.
    Gone,
}

/// Starts the daemon, and waits for it and all its descendants. Returns the daemon's exit status.
///
/// # Errors
/// Fails if the daemon cannot be spawned or a signal handler cannot be installed.
pub(crate) async fn run() -> anyhow::Result<u8> {
    // Install the SIGCHLD handler before spawning any child.
    let mut ended = signal(SignalKind::child())?;
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    let mut hangup = signal(SignalKind::hangup())?;
    let mut daemon = Some(start()?);
    let mut status = 0;
    let mut is_stopping = false;
    loop {
        tokio::select! {
            _ = ended.recv() => {}
            _ = hangup.recv() => forward_signal(daemon, Signal::HUP),
            () = stop_signal(&mut terminate, &mut interrupt) => {
                if daemon.is_none() {
                    tracing::warn!("received a second stop signal; killing the runs in progress");
                    return Ok(status);
                }
                is_stopping = true;
                forward_signal(daemon, Signal::TERM);
            }
        }
        let left = reap(|pid, how| {
            if daemon == Some(pid) {
                daemon = None;
                status = exit_code(how);
            }
        })?;
        if daemon.is_some() {
            continue;
        }
        if should_restart(status, is_stopping) {
            tracing::error!(status, "the daemon failed, and is being restarted");
            tokio::time::sleep(RESTART_DELAY).await;
            daemon = Some(start()?);
        } else if left == Children::Gone {
            return Ok(status);
        } else {
            is_stopping = true;
            tracing::info!(
                "the daemon has stopped; the container exits when the runs in progress have finished"
            );
        }
    }
}

async fn stop_signal(
    terminate: &mut tokio::signal::unix::Signal,
    interrupt: &mut tokio::signal::unix::Signal,
) {
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
}

/// Spawns the daemon with this process's arguments.
fn start() -> anyhow::Result<Pid> {
    let child = Command::new("/proc/self/exe").args(std::env::args_os().skip(1)).spawn()?;
    // `reap` waits for the child.
    Ok(Pid::from_child(&child))
}

fn forward_signal(daemon: Option<Pid>, signal: Signal) {
    if let Some(daemon) = daemon {
        // If the daemon has just exited, `reap` reports it.
        let _ = kill_process(daemon, signal);
    }
}

/// Reaps every exited child, including orphans reparented to PID 1.
fn reap(mut seen: impl FnMut(Pid, ExitStatus)) -> anyhow::Result<Children> {
    loop {
        match wait(WaitOptions::NOHANG) {
            Ok(Some((pid, status))) => seen(pid, ExitStatus::from_raw(status.as_raw())),
            Ok(None) => return Ok(Children::Running),
            Err(Errno::CHILD) => return Ok(Children::Gone),
            Err(Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
}

/// Converts a status to a shell-style exit code: 128 plus the number of a fatal signal.
fn exit_code(status: ExitStatus) -> u8 {
    let code = status.code().or_else(|| status.signal().map(|signal| 128 + signal));
    code.and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX)
}

/// Whether to restart the daemon: not after a stop signal, a clean exit or a startup error.
fn should_restart(status: u8, is_stopping: bool) -> bool {
    !is_stopping && status != 0 && status != super::CAN_NOT_START
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn daemon_restarts_only_after_crash() {
        assert!(should_restart(1, false) && should_restart(137, false));
        assert!(!should_restart(0, false) && !should_restart(2, false) && !should_restart(137, true));
    }

    #[test]
    fn exit_code_follows_shell_convention() {
        assert_eq!(exit_code(ExitStatus::from_raw(2 << 8)), 2);
        assert_eq!(exit_code(ExitStatus::from_raw(9)), 137);
    }
}
