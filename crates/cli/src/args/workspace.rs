//! The arguments of `signalbox workspace`.

use clap::{Args, Subcommand};
use clap_complete::engine::ArgValueCompleter;

use super::WorkspaceArg;
use crate::complete;
use crate::sort::Sort;

#[derive(Debug, Subcommand)]
pub(crate) enum WorkspaceCommand {
    /// List workspaces, each with its current run, project and tags
    #[command(alias = "ls")]
    List {
        /// Only workspaces whose name contains this text
        #[arg(long, value_name = "TEXT")]
        search: Option<String>,
        /// Only workspaces of this project
        #[arg(long, value_name = "PROJECT")]
        project: Option<String>,
        /// Only workspaces with this tag, NAME or KEY=VALUE; repeatable
        #[arg(long, value_name = "TAG")]
        tag: Vec<String>,
        /// The order of the list
        #[arg(long, value_name = "ORDER", value_enum, default_value = "name")]
        sort: Sort,
    },
    /// Show a workspace
    Show {
        #[command(flatten)]
        workspace: WorkspaceArg,
    },
    /// Create an API-managed workspace
    #[command(alias = "new")]
    Create {
        /// Name of the workspace
        name: String,
        #[command(flatten)]
        options: Box<WorkspaceOptions>,
    },
    /// Change an API-managed workspace, or the tags of any workspace
    ///
    /// Settings that you do not specify keep their values. An empty value resets a setting.
    Edit {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// Rename the workspace
        #[arg(long, value_name = "NAME")]
        name: Option<String>,
        #[command(flatten)]
        options: Box<WorkspaceOptions>,
        /// Remove the tag with this name or key; repeatable
        #[arg(long, value_name = "TAG")]
        remove_tag: Vec<String>,
    },
    /// Delete an API-managed workspace, with its runs and state
    Delete {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// Delete it even if it is in use or manages resources. The resources are not destroyed
        #[arg(long)]
        force: bool,
        /// Skip the confirmation prompt
        #[arg(long, short)]
        yes: bool,
    },
    /// Delete a workspace that was removed from the config file, without destroying its resources
    Forget {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// Skip the confirmation prompt
        #[arg(long, short)]
        yes: bool,
    },
    /// Pause auto-apply: plans are made, and wait for a person
    ///
    /// The pause lasts until someone resumes the workspace, or confirms and applies a plan without options.
    Pause {
        #[command(flatten)]
        targets: PauseTargets,
        /// Reason, shown on each plan that waits
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
    },
    /// End a pause, whatever has started it
    ///
    /// This starts no apply. It lists the plans that still wait, and later plans are auto-applied again.
    Resume {
        #[command(flatten)]
        targets: PauseTargets,
    },
    /// Lock a workspace: no run starts until it is unlocked
    Lock {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// Reason, shown to others
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
    },
    /// Unlock a workspace
    Unlock {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// Unlock even if another user holds the lock
        #[arg(long)]
        force: bool,
    },
}

#[derive(Debug, Clone, Args)]
pub(crate) struct PauseTargets {
    /// Names or patterns of workspaces, such as 'prod-*'
    #[arg(required = true, value_name = "WORKSPACE", add = ArgValueCompleter::new(complete::workspaces))]
    pub(crate) workspaces: Vec<String>,
    /// Also every workspace that depends on them
    #[arg(long)]
    pub(crate) downstream: bool,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct WorkspaceOptions {
    /// Description
    #[arg(long, value_name = "TEXT")]
    pub(crate) description: Option<String>,
    /// Name of the project
    #[arg(long, value_name = "PROJECT")]
    pub(crate) project: Option<String>,
    /// Add a tag, NAME or KEY=VALUE; repeatable
    #[arg(long, value_name = "TAG")]
    pub(crate) tag: Vec<String>,
    /// The directory of the configuration in which Terraform runs
    #[arg(long, value_name = "DIRECTORY")]
    pub(crate) working_directory: Option<String>,
    /// The program that runs the configuration
    #[arg(long, value_name = "ENGINE", value_parser = ["terraform", "tofu"])]
    pub(crate) engine: Option<String>,
    /// The Terraform or OpenTofu version, or a version constraint
    #[arg(long, value_name = "VERSION")]
    pub(crate) terraform_version: Option<String>,
    /// Where runs execute
    #[arg(long, value_name = "MODE", value_parser = ["remote", "local", "agent"])]
    pub(crate) execution_mode: Option<String>,
    /// The pool for the execution mode `agent`
    #[arg(long, value_name = "ID")]
    pub(crate) agent_pool_id: Option<String>,
    /// A variable file, relative to the working directory; repeatable. Replaces the current list
    #[arg(long, value_name = "FILE")]
    pub(crate) var_file: Option<Vec<String>>,
    /// The repository to connect: a git URL, or OWNER/NAME on a connection
    #[arg(long, value_name = "REPOSITORY")]
    pub(crate) repository: Option<String>,
    /// The branch to track
    #[arg(long, value_name = "BRANCH")]
    pub(crate) branch: Option<String>,
    /// The repository's connection: its name in the config file, or an OAuth token ID
    #[arg(long, visible_alias = "oauth-token-id", value_name = "NAME")]
    pub(crate) connection: Option<String>,
    /// Apply plans without confirmation
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) auto_apply: Option<bool>,
    /// Allow destroy runs
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) allow_destroy: Option<bool>,
    /// Check for drift every day
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) drift_detection: Option<bool>,
}
