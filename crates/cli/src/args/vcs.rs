//! The arguments of `signalbox vcs` and `signalbox drift`.

use clap::Subcommand;

use clap_complete::ArgValueCompleter;

use super::WorkspaceArg;
use crate::complete;

#[derive(Debug, Subcommand)]
pub(crate) enum VcsCommand {
    /// Poll the watched repositories now
    ///
    /// Covers the workspaces in which you may queue runs, and returns when their runs are queued.
    Sync,
    /// Show why pushes and pull requests did or did not start runs
    Explain {
        #[command(flatten)]
        workspace: WorkspaceArg,
    },
    /// Plan a pull request, or plan it again
    Plan {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// Number of the pull request
        number: u64,
        /// Fail unless this full hash is the pull request's head commit
        #[arg(long, value_name = "SHA")]
        commit: Option<String>,
        /// Refresh every resource, even if `pull_requests` has `refresh = false` or `"minimal"`
        #[arg(long)]
        refresh: bool,
    },
    /// Approve one commit of an untrusted pull request, and plan it
    ///
    /// Planning runs the commit's code with the workspace's credentials, so review it first. Needs permission to apply.
    Approve {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// Number of the pull request
        number: u64,
        /// Full hash of the commit that you reviewed
        #[arg(long, value_name = "SHA")]
        commit: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum DriftCommand {
    /// Show the result of the last drift check
    Show {
        #[command(flatten)]
        workspace: WorkspaceArg,
    },
    /// Check for drift now, and wait for the result
    ///
    /// A check starts when its workspace is idle and unlocked. The exit status is 0 only if all are clean.
    Check {
        /// Names of workspaces, patterns with `*` and `?`, or `drifted`. A pattern selects those that have drift detection
        #[arg(value_name = "WORKSPACE", required = true, add = ArgValueCompleter::new(complete::workspaces))]
        workspaces: Vec<String>,
    },
}
