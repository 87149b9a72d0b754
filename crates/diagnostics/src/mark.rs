//! The lines that the executor writes between the output of steps.
//!
//! Logs are stored, so the start of each mark is a data format. What follows a step's name is free text.

/// Starts what the daemon adds to the log of an apply that has ended before its executor ran.
pub const NEVER_LAUNCHED: &str = "Terraform was not started.";

const PREFIX: &str = "signalbox: ";
const RUNNING: &str = "running ";
const NOT_STARTED: &str = " was not started";

/// What a line says about a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    /// Its output follows.
    Running,
    /// It was due, but the stage was stopped.
    NotStarted,
    /// It has failed, or could not be started.
    Failed,
}

/// The line of the log for a message.
pub fn line(message: &str) -> String {
    format!("{PREFIX}{message}\n")
}

/// The message that starts a step's output.
pub fn running(step: &str) -> String {
    format!("{RUNNING}{step}")
}

/// The message for a step that the stage's end has prevented.
pub fn not_started(step: &str, why: &str) -> String {
    format!("{step}{NOT_STARTED}: {why}")
}

/// The message for a failed step. `how` continues its name, as in `exited with 1`.
pub fn failed(step: &str, how: &str) -> String {
    format!("{step} {how}")
}

/// Whether the executor has written this line, which ends a step's output.
pub fn is_own(line: &str) -> bool {
    line.starts_with(PREFIX)
}

/// What the line says about a step whose name is `step`, or starts with those words.
pub fn about(step: &str, line: &str) -> Option<Mark> {
    let message = line.strip_prefix(PREFIX)?;
    let after_name =
        |text| str::strip_prefix(text, step).filter(|rest| rest.is_empty() || rest.starts_with(' '));
    if message.strip_prefix(RUNNING).and_then(after_name).is_some() {
        return Some(Mark::Running);
    }
    Some(if after_name(message)?.starts_with(NOT_STARTED) { Mark::NotStarted } else { Mark::Failed })
}
