//! Process 1 of a container.
//!
//! When process 1 ends, the kernel kills everything else in the container, running applies too. So `signalbox serve` is two processes
//! there: this one, which only waits, and the daemon. It passes signals on, starts the daemon again if that fails, and ends when the
//! last run has ended: `docker stop` waits for applies as long as it is told to (`--time`).

use std::os::unix::process::ExitStatusExt as _;
use std::process::{Command, ExitStatus};
use std::time::Duration;

use rustix::io::Errno;
use rustix::process::{Pid, Signal, WaitOptions, kill_process, wait};
use tokio::signal::unix::{SignalKind, signal};

/// Before a daemon that failed is started again.
const PAUSE: Duration = Duration::from_secs(1);

/// Whether this process is the first of its container.
pub(crate) fn is_due() -> bool {
    std::process::id() == 1
}

/// What is left to wait for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Children {
    /// There are some, and none has ended that was not seen.
    Running,
    /// There are none.
    Gone,
}

/// Starts the daemon, and waits until it and all that it left running have ended. The exit status is the daemon's.
///
/// # Errors
/// The daemon can't be started, or signals can't be received.
pub(crate) async fn run() -> anyhow::Result<u8> {
    // before there is anything that could end
    let mut ended = signal(SignalKind::child())?;
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    let mut hangup = signal(SignalKind::hangup())?;
    let mut daemon = Some(start()?);
    let mut status = 0;
    let mut is_stopping = false;
    loop {
        tokio::select! {
            _ = ended.recv() => {}
            _ = hangup.recv() => pass_on(daemon, Signal::HUP),
            () = asked_to_stop(&mut terminate, &mut interrupt) => {
                if daemon.is_none() {
                    tracing::warn!("received a second stop signal; killing the runs in progress");
                    return Ok(status);
                }
                is_stopping = true;
                pass_on(daemon, Signal::TERM);
            }
        }
        let left = reap(|pid, how| {
            if daemon == Some(pid) {
                daemon = None;
                status = code_of(how);
            }
        })?;
        if daemon.is_some() {
            continue;
        }
        if may_start_again(status, is_stopping) {
            tracing::error!(status, "the daemon failed, and is being restarted");
            tokio::time::sleep(PAUSE).await;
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

async fn asked_to_stop(
    terminate: &mut tokio::signal::unix::Signal,
    interrupt: &mut tokio::signal::unix::Signal,
) {
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
}

/// The daemon, by the command line of this process.
fn start() -> anyhow::Result<Pid> {
    let child = Command::new("/proc/self/exe").args(std::env::args_os().skip(1)).spawn()?;
    // it is waited for together with everything else that ends here
    Ok(Pid::from_child(&child))
}

fn pass_on(daemon: Option<Pid>, signal: Signal) {
    if let Some(daemon) = daemon {
        // one that has just ended is seen as such
        let _ = kill_process(daemon, signal);
    }
}

/// Takes in every process that has ended: all that lose their parent become children of process 1.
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

/// As a shell tells it.
fn code_of(status: ExitStatus) -> u8 {
    let code = status.code().or_else(|| status.signal().map(|signal| 128 + signal));
    code.and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX)
}

/// One that was told to stop, or that can't start as it is configured, is not started again.
fn may_start_again(status: u8, is_stopping: bool) -> bool {
    !is_stopping && status != 0 && status != super::serve::CAN_NOT_START
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_daemon_is_started_again_only_if_it_failed_by_itself() {
        assert!(may_start_again(1, false) && may_start_again(137, false));
        assert!(!may_start_again(0, false) && !may_start_again(2, false) && !may_start_again(137, true));
    }

    #[test]
    fn a_status_is_told_as_a_shell_tells_it() {
        assert_eq!(code_of(ExitStatus::from_raw(2 << 8)), 2);
        assert_eq!(code_of(ExitStatus::from_raw(9)), 137);
    }
}
