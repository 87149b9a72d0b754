//! Passes the executor's interrupt on to a command, and the command's exit status back.

use std::os::unix::process::ExitStatusExt as _;
use std::process::{Command, ExitCode, ExitStatus};

use rustix::process::{Pid, Signal, getpid, kill_process};
use tokio::signal::unix::{self, SignalKind};

use crate::error::Error;

/// Runs commands one at a time. None starts after an interrupt.
#[derive(Debug)]
pub struct Relay {
    interrupts: unix::Signal,
    /// A shutdown signals every process. This one must outlive the engine, which then releases its state lock.
    _terminations: unix::Signal,
    was_interrupted: bool,
}

impl Relay {
    /// Starts to handle the signals.
    ///
    /// # Errors
    /// If a handler cannot be installed.
    pub fn new() -> Result<Self, Error> {
        let (interrupts, terminations) =
            (unix::signal(SignalKind::interrupt())?, unix::signal(SignalKind::terminate())?);
        Ok(Self { interrupts, _terminations: terminations, was_interrupted: false })
    }

    pub(crate) const fn was_interrupted(&self) -> bool {
        self.was_interrupted
    }

    /// Runs a command to its end.
    ///
    /// # Errors
    /// If it cannot be started.
    pub async fn run(&mut self, command: Command) -> Result<ExitStatus, Error> {
        // Yielding lets the runtime deliver an interrupt that arrived during blocking work.
        tokio::select! {
            biased;
            _ = self.interrupts.recv() => self.was_interrupted = true,
            () = tokio::task::yield_now() => {}
        }
        if self.was_interrupted {
            return Ok(ExitStatus::from_raw(Signal::INT.as_raw()));
        }
        let mut child = tokio::process::Command::from(command).spawn()?;
        loop {
            tokio::select! {
                biased;
                Some(()) = self.interrupts.recv() => {
                    self.was_interrupted = true;
                    // The child has not been reaped, so its PID cannot have been reused.
                    if let Some(pid) = child.id().and_then(|id| Pid::from_raw(id.cast_signed())) {
                        let _ = kill_process(pid, Signal::INT);
                    }
                }
                status = child.wait() => return Ok(status?),
            }
        }
    }
}

/// Ends this process as a command did, so that the executor recognizes one that ran out of memory.
pub fn end_like(status: ExitStatus) -> ExitCode {
    if let Some(signal) = status.signal().and_then(Signal::from_named_raw) {
        let _ = kill_process(getpid(), signal);
    }
    // A signal that this process handles gets the status that a shell would report.
    let code = status.code().or(status.signal().map(|signal| 128 + signal));
    code.and_then(|code| u8::try_from(code).ok()).map_or(ExitCode::FAILURE, ExitCode::from)
}
