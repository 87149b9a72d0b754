//! How an execution ended: the contents of `result.json`.

use std::path::PathBuf;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// The result of an execution, determined by exit statuses and never by log text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExecutionResult {
    /// [`FORMAT`](crate::FORMAT) of the writer.
    pub format: u32,
    /// The label of the spec.
    pub label: String,
    /// The overall outcome.
    pub outcome: Outcome,
    /// Exit code of the last required step that ended by exiting; `None` when none did.
    pub exit_code: Option<i32>,
    /// One entry per step of the spec, in its order; steps that never started are there too.
    pub steps: Vec<StepResult>,
    /// Whether an interrupt or kill was requested, regardless of the outcome.
    pub interrupted: bool,
    /// Whether the process tree was killed, on request or after the grace period.
    pub killed: bool,
    /// The number of leftover processes killed after their step exited.
    pub swept: u32,
    /// The files of [`Spec::salvage`](crate::Spec::salvage) as they were at the end.
    pub salvaged: Vec<Salvaged>,
    /// When the execution was claimed.
    pub started_at: Timestamp,
    /// When the execution ended and all its processes had exited.
    pub ended_at: Timestamp,
}

/// The overall outcome of an execution.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// Every required step was skipped or ended with an exit code of its `continue_on`.
    Succeeded,
    /// A step failed without a stop having been requested.
    Failed {
        /// Name of the step; empty when it failed before the first one.
        step: String,
        /// A user-facing message, such as "terraform plan exited with 1".
        why: String,
    },
    /// A stop was requested, and the execution did not succeed.
    Interrupted,
}

/// A step's exit status and resource usage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepResult {
    /// Name of the step.
    pub name: String,
    /// How the step ended.
    pub ended: StepEnd,
    /// When its program was started; `None` if it never was.
    pub started_at: Option<Timestamp>,
    /// Wall-clock time in milliseconds, excluding the cleanup of leftover processes.
    pub duration_ms: u64,
    /// User CPU time in milliseconds, including descendants reaped by the program or the executor.
    pub user_cpu_ms: u64,
    /// System CPU time in milliseconds, including reaped descendants.
    pub system_cpu_ms: u64,
    /// The largest peak RSS in bytes of any single process of the step (`ru_maxrss`). It is at least the executor's own
    /// RSS, a few MiB.
    pub peak_memory_bytes: u64,
}

/// How a step ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepEnd {
    /// The program exited.
    Exited {
        /// The exit code, from 0 to 255.
        code: i32,
    },
    /// The program was terminated by a signal.
    Signaled {
        /// The signal number.
        signal: i32,
    },
    /// The step was interrupted or killed at its time limit. A final step that still succeeds is reported as `Exited`.
    TimeLimit,
    /// The step never started.
    NotStarted {
        /// A user-facing reason.
        why: String,
    },
}

/// A file that is made durable at the end of an execution.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Salvaged {
    /// The path as given in the spec.
    pub path: PathBuf,
    /// The file's status.
    pub file: SalvagedFile,
}

/// The status of a file at the end of an execution.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SalvagedFile {
    /// A regular file.
    Present {
        /// The size in bytes.
        size: u64,
        /// The SHA-256 digest in lowercase hex.
        sha256: String,
    },
    /// The file does not exist.
    Absent,
    /// The path is unreadable or is not a regular file.
    Unreadable {
        /// The error message.
        why: String,
    },
}

impl ExecutionResult {
    /// The result of the step of this name.
    pub fn step(&self, name: &str) -> Option<&StepResult> {
        self.steps.iter().find(|step| step.name == name)
    }
}

impl StepResult {
    /// Returns the exit code if the step exited normally.
    pub fn exit_code(&self) -> Option<i32> {
        match self.ended {
            StepEnd::Exited { code } => Some(code),
            StepEnd::Signaled { .. } | StepEnd::TimeLimit | StepEnd::NotStarted { .. } => None,
        }
    }

    pub(crate) fn not_started(name: &str, why: &str) -> Self {
        Self {
            name: name.to_owned(),
            ended: StepEnd::NotStarted { why: why.to_owned() },
            started_at: None,
            duration_ms: 0,
            user_cpu_ms: 0,
            system_cpu_ms: 0,
            peak_memory_bytes: 0,
        }
    }
}
