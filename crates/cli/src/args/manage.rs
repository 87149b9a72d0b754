//! The arguments of the commands for variables, variable sets, notifications and team access.

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};

use super::WorkspaceArg;

#[derive(Debug, Subcommand)]
pub(crate) enum VariableCommand {
    /// List variables; sensitive values are hidden
    #[command(alias = "ls")]
    List {
        #[command(flatten)]
        owner: OwnerArgs,
        /// List what the next run gets, including variable sets, with each source and what it overrides
        #[arg(long, conflicts_with = "variable_set")]
        effective: bool,
    },
    /// Create or change a variable
    Set {
        #[command(flatten)]
        variable: VariableArgs,
        /// The value. Use --stdin for a secret, since other users of the machine can read command lines
        value: Option<String>,
        /// Read the value from stdin. The line break after a single line is removed
        #[arg(long, conflicts_with = "value")]
        stdin: bool,
        /// Never show the value again; this cannot be undone
        #[arg(long)]
        sensitive: bool,
        /// Parse the value as HCL
        #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", conflicts_with = "env")]
        hcl: Option<bool>,
        /// Description
        #[arg(long, value_name = "TEXT")]
        description: Option<String>,
    },
    /// Delete a variable
    Delete {
        #[command(flatten)]
        variable: VariableArgs,
    },
}

#[derive(Debug, Clone, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct OwnerArgs {
    /// The workspace that has the variables
    #[arg(long, short, value_name = "WORKSPACE")]
    pub(crate) workspace: Option<String>,
    /// The variable set that has the variables
    #[arg(long, short = 's', value_name = "SET")]
    pub(crate) variable_set: Option<String>,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct VariableArgs {
    #[command(flatten)]
    pub(crate) owner: OwnerArgs,
    /// Name of the variable
    pub(crate) key: String,
    /// An environment variable instead of a Terraform variable
    #[arg(long)]
    pub(crate) env: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum VariableSetCommand {
    /// List variable sets
    #[command(alias = "ls")]
    List,
    /// Show a variable set and what it is attached to
    Show {
        /// Name, PROJECT/NAME or ID of the set
        set: String,
    },
    /// Create a variable set
    ///
    /// Add its variables with `signalbox variable set --variable-set NAME`, and give it to workspaces with `attach`.
    Create {
        /// Name of the set
        name: String,
        /// The project that owns the set. Default: the organization, or your only project if you may not manage its sets
        #[arg(long, value_name = "PROJECT")]
        project: Option<String>,
        #[command(flatten)]
        options: SetOptions,
    },
    /// Change a variable set
    Edit {
        /// Name, PROJECT/NAME or ID of the set
        set: String,
        /// Rename the set
        #[arg(long, value_name = "NAME")]
        name: Option<String>,
        #[command(flatten)]
        options: SetOptions,
    },
    /// Delete a variable set with its variables
    Delete {
        /// Name, PROJECT/NAME or ID of the set
        set: String,
        /// Skip the confirmation prompt
        #[arg(long, short)]
        yes: bool,
    },
    /// Attach a variable set to a workspace or a project
    Attach {
        /// Name, PROJECT/NAME or ID of the set
        set: String,
        #[command(flatten)]
        scope: ScopeArgs,
    },
    /// Detach a variable set from a workspace or a project
    Detach {
        /// Name, PROJECT/NAME or ID of the set
        set: String,
        #[command(flatten)]
        scope: ScopeArgs,
    },
}

#[derive(Debug, Clone, Args)]
pub(crate) struct SetOptions {
    /// Description
    #[arg(long, value_name = "TEXT")]
    pub(crate) description: Option<String>,
    /// Apply the set to every workspace
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) global: Option<bool>,
    /// Let its values override those of runs and API-managed workspaces
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) priority: Option<bool>,
}

#[derive(Debug, Clone, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct ScopeArgs {
    /// Name of the workspace
    #[arg(long, short, value_name = "WORKSPACE")]
    pub(crate) workspace: Option<String>,
    /// Name of the project
    #[arg(long, value_name = "PROJECT")]
    pub(crate) project: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum NotificationCommand {
    /// List notifications, with only the host of each URL
    #[command(alias = "ls")]
    List {
        #[command(flatten)]
        scope: ScopeArgs,
    },
    /// Create a notification
    ///
    /// It is enabled by default, and is saved only if its URL accepts a test message.
    #[command(mut_arg("url", |url| url.required(true)))]
    Create {
        #[command(flatten)]
        notification: NotificationArgs,
        /// The message format
        #[arg(long = "type", value_name = "TYPE", value_parser = ["slack", "microsoft-teams", "generic"])]
        destination: String,
        #[command(flatten)]
        options: NotificationOptions,
    },
    /// Change a notification
    Edit {
        #[command(flatten)]
        notification: NotificationArgs,
        /// Rename the notification
        #[arg(long, value_name = "NAME")]
        name: Option<String>,
        #[command(flatten)]
        options: NotificationOptions,
    },
    /// Send a test message
    Test {
        #[command(flatten)]
        notification: NotificationArgs,
    },
    /// Delete a notification
    Delete {
        #[command(flatten)]
        notification: NotificationArgs,
    },
}

#[derive(Debug, Clone, Args)]
pub(crate) struct NotificationArgs {
    #[command(flatten)]
    pub(crate) scope: ScopeArgs,
    /// Name of the notification
    pub(crate) notification: String,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct NotificationOptions {
    /// The webhook's URL; - reads it from stdin
    #[arg(long, value_name = "URL")]
    pub(crate) url: Option<String>,
    /// The key that signs messages; - reads it from stdin, and an empty one removes it
    #[arg(long, value_name = "KEY")]
    pub(crate) signing_key: Option<String>,
    /// An event to send; repeatable. Default for a new notification: run:needs_attention, run:errored and every assessment
    #[arg(long, value_name = "EVENT", value_parser = PossibleValuesParser::new(client::TRIGGERS.map(|(name, _)| name)))]
    pub(crate) trigger: Option<Vec<String>>,
    /// Enable the notification
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) enabled: Option<bool>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TeamAccessCommand {
    /// List everyone who has access to a workspace, and through what
    #[command(alias = "ls")]
    List {
        #[command(flatten)]
        workspace: WorkspaceArg,
    },
    /// Grant a team access to a workspace, or change its level
    Set {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// Name of the team
        team: String,
        /// The access level; `read` shows the state with its secrets masked, and the others can download it
        #[arg(value_parser = client::ACCESS_LEVELS)]
        level: String,
    },
    /// Revoke a team's access to a workspace
    #[command(alias = "delete")]
    Revoke {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// Name of the team
        team: String,
    },
}
