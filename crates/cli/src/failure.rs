//! Command errors and exit statuses.

use std::io;
use std::process::ExitCode;

use client::{ClientError, Run};
use lifecycle::State;
use sentinel::ErrorKind;

use super::terminal;

/// The process exit status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    /// The command succeeded; a followed run was applied or had nothing to apply.
    Success,
    /// The command failed, or a followed run or its `after_apply` hook did.
    Errored,
    /// Invalid usage or configuration.
    Usage,
    /// `plan --detailed-exitcode`: a plan has changes.
    HasChanges,
    /// A followed run was discarded or canceled.
    Declined,
    /// A followed change has runs that wait for a user.
    Waiting,
    /// `sentinel apply`: `main` is undefined. The `sentinel apply` statuses match the Sentinel CLI.
    Undefined,
    /// `sentinel apply`: the policy had a runtime error.
    Unfinished,
    /// `sentinel apply`: there was nothing to evaluate.
    NotEvaluated,
    /// Ctrl-C stopped following a run, so its outcome is unknown.
    Interrupted,
    /// Stdout was closed before a followed run finished, so its outcome is unknown.
    OutputClosed,
}

impl Exit {
    /// The number that the process exits with.
    pub const fn status(self) -> u8 {
        match self {
            Self::Success => 0,
            Self::Errored => 1,
            Self::Usage | Self::HasChanges | Self::Undefined => 2,
            Self::Declined | Self::Unfinished => 3,
            Self::Waiting => 4,
            Self::NotEvaluated => 9,
            // The shell's codes for SIGINT and SIGPIPE.
            Self::Interrupted => 130,
            Self::OutputClosed => 141,
        }
    }

    /// Returns the exit status for a finished run.
    pub(crate) fn of(run: &Run) -> Self {
        match run.state() {
            _ if run.signalbox.has_failed_hook => Self::Errored,
            Some(State::Applied | State::NoChanges | State::PlannedAndFinished) => Self::Success,
            Some(State::Discarded(_) | State::Canceled(_)) => Self::Declined,
            _ => Self::Errored,
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit.status())
    }
}

/// A command error.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Failure {
    /// Invalid usage.
    #[error("{message}")]
    Usage { message: String, help: String },
    /// The operation is not possible; `help` suggests a fix.
    #[error("{message}")]
    Refused { message: String, help: String },
    /// An API request failed.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// An error in a Sentinel policy or configuration.
    #[error(transparent)]
    Sentinel(#[from] sentinel::Error),
    /// A policy was not evaluated. Scripts must be able to distinguish this from a failed policy.
    #[error(transparent)]
    NotEvaluated(Box<Failure>),
    /// The output can't be written.
    #[error("can't write the output: {0}")]
    Output(#[from] io::Error),
    /// Any other local error.
    #[error("{0}")]
    Local(String),
}

impl Failure {
    /// Invalid usage, with a suggested fix.
    pub fn usage(message: impl Into<String>, help: impl Into<String>) -> Self {
        Self::Usage { message: message.into(), help: help.into() }
    }

    /// An impossible operation, with a suggested fix.
    pub fn refused(message: impl Into<String>, help: impl Into<String>) -> Self {
        Self::Refused { message: message.into(), help: help.into() }
    }

    /// Whether this is a broken pipe on stdout, which is not reported as an error.
    pub fn is_closed_output(&self) -> bool {
        match self {
            Self::Output(error) => error.kind() == io::ErrorKind::BrokenPipe,
            Self::NotEvaluated(why) => why.is_closed_output(),
            _ => false,
        }
    }

    /// The exit status that reports it.
    pub fn exit(&self) -> Exit {
        match self {
            Self::Usage { .. } => Exit::Usage,
            Self::Client(
                ClientError::Invalid(_) | ClientError::BadAddress { .. } | ClientError::BadToken,
            ) => Exit::Usage,
            // An invalid configuration or a missing file.
            Self::Sentinel(error)
                if matches!(
                    error.kind(),
                    ErrorKind::Config | ErrorKind::File | ErrorKind::Remote | ErrorKind::Outside
                ) =>
            {
                Exit::Usage
            }
            _ if self.is_closed_output() => Exit::Success,
            Self::NotEvaluated(_) => Exit::NotEvaluated,
            Self::Refused { .. } | Self::Client(_) | Self::Sentinel(_) | Self::Output(_) | Self::Local(_) => {
                Exit::Errored
            }
        }
    }

    /// The message as one line, sanitized for the terminal.
    pub fn message(&self) -> String {
        terminal::line(&self.to_string())
    }

    /// The multi-line rendering with a source snippet, for Sentinel errors.
    pub(crate) fn rendered(&self) -> Option<String> {
        match self {
            Self::Sentinel(error) => Some(terminal::text(&error.render())),
            Self::NotEvaluated(why) => why.rendered(),
            _ => None,
        }
    }

    /// The suggested fix, if any.
    pub(crate) fn help(&self) -> Option<String> {
        match self {
            Self::Usage { help, .. } | Self::Refused { help, .. } => Some(help.clone()),
            Self::Client(error) => error.help().map(str::to_owned),
            Self::Sentinel(error) => {
                Some(terminal::line(&error.notes().join("; "))).filter(|help| !help.is_empty())
            }
            Self::NotEvaluated(why) => why.help(),
            Self::Output(_) | Self::Local(_) => None,
        }
    }
}
