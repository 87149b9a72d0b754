//! The clap definitions. Doc comments on commands and arguments are the `--help` text.

pub(crate) mod api;
pub(crate) mod audit;
pub(crate) mod change;
mod duration;
pub(crate) mod freeze;
pub(crate) mod import;
pub(crate) mod manage;
pub(crate) mod module;
pub(crate) mod plan;
pub(crate) mod rehearsal;
mod run;
pub(crate) mod sentinel;
pub(crate) mod state_filter;
pub(crate) mod user;
pub(crate) mod vcs;
pub(crate) mod workspace;

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum, ValueHint};
use clap_complete::engine::ArgValueCompleter;

pub(crate) use run::{
    ActionArgs, ListArgs, LogsArgs, OverrideArgs, RetryArgs, RunArg, RunCommand, StartArgs,
};

use super::complete;
use sentinel::SentinelCommand;

/// What every command takes.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Global options")]
pub struct Global {
    /// Address of the daemon. Default: SIGNALBOX_ADDRESS, else the one that `init` set up in this directory, else your last
    /// login, else http://127.0.0.1:8080
    #[arg(long, global = true, value_name = "URL", value_hint = ValueHint::Url)]
    address: Option<String>,
    /// Your token. Default: SIGNALBOX_TOKEN, else the one saved by `signalbox login`. Prefer those, because other users
    /// of the machine can read command lines
    #[arg(long, global = true, value_name = "TOKEN")]
    token: Option<String>,
    /// Print JSON instead of text
    #[arg(long, global = true)]
    pub(crate) json: bool,
    /// Format of the diagnostic log on stderr; RUST_LOG sets its level
    #[arg(long, global = true, value_name = "FORMAT", value_enum, default_value_t, hide_short_help = true)]
    pub log_format: LogFormat,
    /// When to use colors, including in Terraform's output
    #[arg(long, global = true, value_name = "WHEN", value_enum, default_value_t, hide_short_help = true)]
    pub(crate) color: Color,
}

// The environment is read here, because clap's usage lines would show those options as required.
impl Global {
    /// The daemon address from `--address` or the environment.
    pub fn address(&self) -> Option<String> {
        arg_or_env(self.address.as_deref(), "SIGNALBOX_ADDRESS").map(|address| with_scheme(&address))
    }

    /// Whether --token was given.
    pub const fn has_token_option(&self) -> bool {
        self.token.is_some()
    }

    /// The token from `--token` or the environment.
    pub fn token(&self) -> Option<String> {
        arg_or_env(self.token.as_deref(), "SIGNALBOX_TOKEN")
    }
}

/// Adds a missing scheme: HTTP for loopback addresses, and HTTPS otherwise.
pub(crate) fn with_scheme(address: &str) -> String {
    let is_here = ["127.", "localhost", "[::1]"].iter().any(|host| address.starts_with(host));
    match address {
        _ if address.contains("://") => address.to_owned(),
        _ if is_here => format!("http://{address}"),
        _ => format!("https://{address}"),
    }
}

/// Returns the argument, or else the environment variable. An empty value counts as unset.
pub fn arg_or_env(argument: Option<&str>, variable: &str) -> Option<String> {
    let value = argument.map(str::to_owned).or_else(|| std::env::var(variable).ok());
    value.filter(|value| !value.is_empty())
}

/// The format of the diagnostic log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
#[expect(missing_docs, reason = "they would become help text")]
pub enum LogFormat {
    #[default]
    Text,
    Json,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum Color {
    #[default]
    Auto,
    #[value(alias = "true")]
    Always,
    #[value(alias = "false")]
    Never,
}

/// The commands that need no daemon on this machine.
#[derive(Debug, Subcommand)]
#[expect(private_interfaces, reason = "only this crate reads the arguments")]
pub enum Command {
    /// Save your token for a daemon
    ///
    /// Prompts for the token, or reads it from a pipe, and verifies it. This daemon becomes the default for later commands.
    Login {
        /// Address of the daemon, such as `https://signalbox.example.com`. Default: the value of --address
        #[arg(value_name = "ADDRESS", value_hint = ValueHint::Url)]
        daemon: Option<String>,
    },
    /// Delete your saved token for a daemon
    Logout {
        /// Address of the daemon. Default: the value of --address
        #[arg(value_name = "ADDRESS", value_hint = ValueHint::Url)]
        daemon: Option<String>,
    },
    /// Print a link that signs you in to the web UI
    ///
    /// The link works once, and expires after ten minutes.
    Open {
        /// The page that the link opens: a workspace, the ID of a run or a change, or a pull request's number or URL. Default: the home page
        #[arg(value_name = "WORKSPACE|RUN|CHANGE", add = ArgValueCompleter::new(complete::workspaces))]
        target: Option<String>,
    },
    /// Show what waits for you, what is running, and what is broken
    ///
    /// Prints the same as the web UI's home page. The runs of one push, pull request or command are listed together.
    Status {
        /// List up to 500 items under each heading, instead of 10
        #[arg(long)]
        all: bool,
    },
    /// Print your user name, your teams and the daemon's address
    Whoami,
    /// Print the Terraform CLI configuration for this daemon
    ///
    /// The output contains your token. Add it to ~/.terraformrc, or to the file in TF_CLI_CONFIG_FILE. `terraform plan` and
    /// `apply` then run remotely in any directory whose `cloud` block names this daemon.
    LoginConfig,
    /// List, create, change and lock workspaces
    #[command(subcommand)]
    Workspace(workspace::WorkspaceCommand),
    /// List, set and delete the variables of a workspace or a variable set
    #[command(subcommand)]
    Variable(manage::VariableCommand),
    /// Share variables between workspaces
    #[command(subcommand)]
    VariableSet(manage::VariableSetCommand),
    /// Send run events to Slack, Microsoft Teams or a webhook
    #[command(subcommand)]
    Notification(manage::NotificationCommand),
    /// Grant and revoke team access to API-managed workspaces
    #[command(subcommand)]
    TeamAccess(manage::TeamAccessCommand),
    /// Plan the edits in your working tree, without pushing them
    ///
    /// Sends the files that differ from a commit that the daemon has, except those that git ignores. Each workspace that uses them
    /// plans them like a pull request, and nothing of it can be applied. Ctrl-C cancels the plans. The exit status is 1 if a plan failed.
    Plan(plan::PlanArgs),
    /// Start, review, confirm and cancel runs
    #[command(subcommand)]
    Run(RunCommand),
    /// Review and confirm the plans of one push, pull request or command
    #[command(subcommand)]
    Change(change::ChangeCommand),
    /// Find workspaces by resource, provider, module or engine version
    ///
    /// All words must occur in one entry. Attribute values are not searched. The exit status is 1 if the result may be incomplete.
    Search {
        /// Such as `aws_db_instance`, `hashicorp/aws 5.` or `engine 1.5`
        #[arg(value_name = "TEXT", required = true)]
        text: Vec<String>,
        /// How many matches to list for each workspace
        #[arg(long, short = 'n', value_name = "NUMBER", default_value = "10")]
        limit: usize,
    },
    /// Print the log of a run
    ///
    /// Prints the log so far. With --follow, streams it until the run finishes; the exit status reports the result.
    Logs(LogsArgs),
    /// Print the outputs of a workspace
    Output(OutputArgs),
    /// Show resources, and pull, compare and push the state of a workspace
    #[command(subcommand)]
    State(StateCommand),
    /// Poll repositories, explain triggers, and plan pull requests
    #[command(subcommand)]
    Vcs(vcs::VcsCommand),
    /// Show and check the drift of a workspace
    #[command(subcommand)]
    Drift(vcs::DriftCommand),
    /// Stop applies during an incident, and list the freezes
    #[command(subcommand)]
    Freeze(freeze::FreezeCommand),
    /// List the users, and cut one off; needs an owner
    #[command(subcommand)]
    User(user::UserCommand),
    /// List the modules in the private registry
    #[command(subcommand)]
    Module(module::ModuleCommand),
    /// List agent pools and their agents
    #[command(subcommand)]
    AgentPool(AgentPoolCommand),
    /// Print the audit log as JSON lines, oldest first
    ///
    /// Shows who changed settings, variables, access and tokens, and who downloaded state. Needs an owner's token.
    Audit(audit::AuditArgs),
    /// Send an authenticated request to the daemon's API
    ///
    /// Prints the response, and exits with 1 unless its status is 2xx. Fields form a JSON body, in which the key
    /// `data[attributes][name]` nests objects and `list[]` appends to an array. With GET or --input, fields are query
    /// parameters. Other origins are refused, and redirects are not followed.
    Api(api::ApiArgs),
    /// Import workspaces and states from another service
    #[command(subcommand)]
    Import(import::ImportCommand),
    /// Test, apply and format Sentinel policies
    #[command(subcommand)]
    Sentinel(SentinelCommand),
}

/// The default name of the daemon's config file.
pub const CONFIG_FILE: &str = "signalbox.hcl";

#[derive(Debug, Subcommand)]
pub(crate) enum AgentPoolCommand {
    /// List the pools, with their agents and queued jobs
    List,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct RepairArgs {
    #[command(flatten)]
    pub(crate) workspace: WorkspaceArg,
    /// Skip the prompt
    #[arg(long, short)]
    pub(crate) yes: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum StateCommand {
    /// List the resources in the current state
    List {
        #[command(flatten)]
        workspace: WorkspaceArg,
    },
    /// Show a resource's attributes and history; sensitive values are hidden
    Show {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// The resource's address, from `signalbox state list`
        #[arg(value_name = "ADDRESS")]
        resource: String,
        /// How many changes to list, at most 1000
        #[arg(long, short = 'n', value_name = "NUMBER", default_value = "20", value_parser = clap::value_parser!(u16).range(..=1000))]
        limit: u16,
    },
    /// Print or save a raw state file
    #[command(alias = "download")]
    Pull {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// Serial or ID of the state version. Default: the current state
        #[arg(value_name = "SERIAL")]
        state: Option<String>,
        /// Write a new file that only you can read, instead of printing
        #[arg(long, short, value_name = "FILE", value_hint = ValueHint::FilePath)]
        output: Option<PathBuf>,
    },
    /// Compare two state versions; sensitive values are hidden
    Diff {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// Serial or ID of the old version. Default: the one before the newest
        from: Option<String>,
        /// Serial or ID of the new version. Default: the newest
        to: Option<String>,
        /// Also show values that may be secret, but are not known to be; needs permission to download the state
        #[arg(long)]
        show_unmarked: bool,
    },
    /// List the state versions of a workspace, newest first
    History {
        #[command(flatten)]
        workspace: WorkspaceArg,
    },
    /// Release a stale lock in an external backend
    ///
    /// Runs `terraform force-unlock` in a plan-only run, with the workspace's credentials. Needs admin access. Make sure that
    /// the process that acquired the lock has ended.
    ForceUnlock {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// The ID shown in "Error acquiring the state lock"
        lock_id: String,
    },
    /// Mark a tainted resource as healthy, so that the next plan does not replace it
    ///
    /// Like `state rm` and `state mv`, this is a run that takes its turn in the queue, with the workspace's credentials. It shows
    /// its effect and prompts before it changes the state. Approval rules, policies and freezes apply. Needs the permissions to
    /// push a state and to apply.
    Untaint {
        #[command(flatten)]
        repair: RepairArgs,
        /// The resource instance, as a plan prints it
        #[arg(value_name = "ADDRESS")]
        resource: String,
    },
    /// Remove resources from the state, without destroying them
    ///
    /// Shows the effect and prompts first. The next plan is not auto-applied, because it may create them a second time.
    Rm {
        #[command(flatten)]
        repair: RepairArgs,
        /// An instance, a resource or a module
        #[arg(value_name = "ADDRESS", required = true)]
        resources: Vec<String>,
    },
    /// Give a resource or a module another address in the state
    ///
    /// Shows the effect and prompts first. The next plan is not auto-applied. A `moved` block does the same as part of a change.
    Mv {
        #[command(flatten)]
        repair: RepairArgs,
        /// The current address
        from: String,
        /// The new address
        to: String,
    },
    /// Roll back to an earlier state version
    ///
    /// A copy with a new serial becomes the current state. No resource changes; the next plan shows the differences.
    Rollback {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// Serial or ID of the state version, from `signalbox state history`
        #[arg(value_name = "SERIAL")]
        state: String,
    },
    /// Upload a state file as the new state of a workspace
    ///
    /// Imports an existing state, or one that Signalbox could not save after an apply. In that case it also unlocks the
    /// workspace. No run starts during the upload.
    Push {
        #[command(flatten)]
        workspace: WorkspaceArg,
        /// The state file; - reads from stdin
        #[arg(value_hint = ValueHint::FilePath)]
        file: PathBuf,
        /// Push even if the lineage differs or the serial is not newer. To undo: signalbox state rollback
        #[arg(long)]
        force: bool,
    },
}

#[derive(Debug, Clone, Args)]
pub(crate) struct WorkspaceArg {
    /// Name of the workspace
    #[arg(value_name = "WORKSPACE", add = ArgValueCompleter::new(complete::workspaces))]
    pub(crate) workspace: String,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct OutputArgs {
    #[command(flatten)]
    pub(crate) workspace: WorkspaceArg,
    /// Print only this output, even if it is sensitive
    #[arg(value_name = "NAME")]
    pub(crate) name: Option<String>,
    /// Print a string, number or bool without quotes and newline, for scripts
    #[arg(long, requires = "name")]
    pub(crate) raw: bool,
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches as _;

    use super::*;

    #[test]
    fn auto_apply_does_not_consume_next_argument() {
        let parser = Command::augment_subcommands(clap::Command::new("signalbox"));
        let matches = parser.get_matches_from("signalbox run start --auto-apply w".split(' '));
        let Ok(Command::Run(RunCommand::Start(start))) = Command::from_arg_matches(&matches) else {
            panic!("not understood");
        };
        assert_eq!((start.auto_apply, start.workspace.as_deref()), (Some(true), Some("w")));
    }
}
