//! The commands that run on the daemon's machine.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand, ValueEnum, ValueHint};
use cli::args::CONFIG_FILE;
use cli::failure::Failure;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};

use super::terraform::TerraformCommand;

#[derive(Debug, Subcommand)]
pub(crate) enum AdminCommand {
    /// Try a few runs on a temporary daemon, then delete its data
    Demo(DemoArgs),
    /// Write a config file for the Terraform configurations in a directory
    ///
    /// Creates a workspace for each root module and environment, with you as the owner, and saves your token as `signalbox
    /// login` does. Prints the command that imports each existing state.
    Init(InitArgs),
    /// Run the daemon
    Serve(ConfigFile),
    /// Execute plans and applies for a daemon on another machine
    ///
    /// Connects to --address with the pool token in SIGNALBOX_AGENT_TOKEN or --token-file, and opens no port. SIGTERM or Ctrl-C
    /// drains the agent: it finishes its jobs, then exits. A second signal stops it at once; its executions continue, and the
    /// next start reports their results.
    Agent(AgentArgs),
    /// Check a config file, or compare it with the running daemon
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Create, list and revoke tokens
    #[command(subcommand)]
    Token(TokenCommand),
    /// Rotate the key that signs workload identity tokens
    #[command(subcommand)]
    Identity(IdentityCommand),
    /// Diagnose the daemon's setup and suggest fixes
    ///
    /// Checks the config file, Terraform, git, the data directory and this machine, and changes nothing. Exits with 1 on
    /// errors, and with 0 if there are only warnings.
    Doctor {
        #[command(flatten)]
        config: ConfigFile,
        /// Also read every stored file and compare it with its checksum
        #[arg(long)]
        deep: bool,
    },
    /// Back up the daemon's data to a file, even while the daemon runs
    ///
    /// The backup contains all runs, logs, plans and states. It excludes the config file, its keys, and the working
    /// directories of runs.
    Backup {
        /// The file to write, a .tar.gz
        #[arg(value_hint = ValueHint::FilePath)]
        file: PathBuf,
        #[command(flatten)]
        config: ConfigFile,
    },
    /// Restore a backup into an empty data directory
    ///
    /// The config file names the directory. Runs that were in progress during the backup are canceled, because their outcome
    /// is unknown. Workspaces that had an apply in progress are locked.
    Restore {
        /// The backup file
        #[arg(value_hint = ValueHint::FilePath)]
        file: PathBuf,
        #[command(flatten)]
        config: ConfigFile,
    },
    /// Install and list versions of Terraform and OpenTofu
    #[command(subcommand)]
    Terraform(TerraformCommand),
    /// Create encryption keys, and re-encrypt stored data
    #[command(subcommand)]
    Encryption(EncryptionCommand),
    /// Move data to PostgreSQL and S3, or take over a database
    #[command(subcommand)]
    Storage(StorageCommand),
}

#[derive(Debug, Args)]
pub(crate) struct AgentArgs {
    /// A file with the pool token. Default: the value of SIGNALBOX_AGENT_TOKEN
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) token_file: Option<PathBuf>,
    /// Where the agent stores its identity, working directories and caches. Use the same path on every agent of a pool
    #[arg(long, value_name = "DIRECTORY", value_hint = ValueHint::DirPath, default_value = "/var/lib/signalbox-agent")]
    pub(crate) data_dir: PathBuf,
    /// The agent's name in lists and logs. Default: the host name
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// How many plans and applies to execute at once
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=i64::from(runner::protocol::MAX_SLOTS)))]
    pub(crate) slots: u32,
    /// Whether to isolate runs, like the server setting `isolation`
    #[arg(long, value_enum, default_value_t = Isolation::On)]
    pub(crate) isolation: Isolation,
    /// An additional path that runs may write to; repeatable
    #[arg(long, value_name = "PATH", value_hint = ValueHint::AnyPath)]
    pub(crate) writable_path: Vec<PathBuf>,
    /// An environment variable that runs receive, or a pattern such as 'AWS_*'; repeatable
    #[arg(long, value_name = "NAME", value_parser = |name: &str| config::check_pass_env(name).map(|()| name.to_owned()))]
    pub(crate) pass_env: Vec<String>,
    /// The size limit of the provider cache, in GiB; 0 disables the cache
    #[arg(long, value_name = "GIB", default_value_t = 10)]
    pub(crate) provider_cache_size: u32,
    /// Execute the one job that the token names, as the pods of a Kubernetes pool do. SIGTERM interrupts the job, kills it after
    /// this many seconds, and reports its result
    #[arg(long, value_name = "SECONDS", conflicts_with = "slots")]
    pub(crate) single_job: Option<u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Isolation {
    On,
    Required,
    Off,
}

/// The default config file locations, in search order.
const CONFIG_FILES: [&str; 2] = [CONFIG_FILE, "/etc/signalbox/signalbox.hcl"];

#[derive(Debug, Clone, Args)]
pub(crate) struct ConfigFile {
    /// The daemon's config file. Default: SIGNALBOX_CONFIG, else ./signalbox.hcl, else /etc/signalbox/signalbox.hcl
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    config: Option<PathBuf>,
}

impl ConfigFile {
    /// Resolves the config file's path.
    ///
    /// # Errors
    /// Fails if no file is specified and none exists in the default locations.
    pub(crate) fn path(&self) -> Result<PathBuf, Failure> {
        config_file(self.config.as_deref())
    }
}

/// Returns `named`, else `SIGNALBOX_CONFIG`, else the first default location that exists.
pub(crate) fn config_file(named: Option<&Path>) -> Result<PathBuf, Failure> {
    let set = || std::env::var_os("SIGNALBOX_CONFIG").filter(|path| !path.is_empty()).map(PathBuf::from);
    let found = || CONFIG_FILES.iter().map(PathBuf::from).find(|path| path.exists());
    named.map(Path::to_owned).or_else(set).or_else(found).ok_or_else(|| {
        Failure::usage(
            format!("there is no config file: neither {} nor {} exists", CONFIG_FILES[0], CONFIG_FILES[1]),
            "name it with --config FILE, or write one with `signalbox init`",
        )
    })
}

#[derive(Debug, Clone, Args)]
pub(crate) struct DemoArgs {
    /// Answer yes to all prompts
    #[arg(long)]
    pub(crate) yes: bool,
    /// Keep the daemon running, with a run to confirm in the web UI
    #[arg(long, conflicts_with = "yes")]
    pub(crate) page: bool,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct InitArgs {
    /// The directory with your Terraform configurations
    #[arg(default_value = ".", value_hint = ValueHint::DirPath)]
    pub(crate) directory: PathBuf,
    /// Source of the configurations: this directory, or the remote of its git repository
    #[arg(long, value_name = "SOURCE", value_enum)]
    pub(crate) source: Option<InitSource>,
    /// Use the git remote, start runs on push, and plan pull requests if GITHUB_TOKEN or GITLAB_TOKEN is set
    #[arg(long)]
    pub(crate) git_workflow: bool,
    /// Do not read atlantis.yaml
    #[arg(long)]
    pub(crate) ignore_atlantis: bool,
    /// Your user name in Signalbox. Default: your account name
    #[arg(long, value_name = "NAME", value_parser = user_name)]
    pub(crate) user: Option<String>,
    /// The file to write. Default: signalbox.hcl in the directory
    #[arg(long, short, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) output: Option<PathBuf>,
    /// Where the daemon stores its data. Default: ~/.local/share/signalbox/NAME
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub(crate) data_dir: Option<PathBuf>,
    /// Address and port the daemon listens on. Default: 127.0.0.1 and the first free port from 8080
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) listen: Option<std::net::SocketAddr>,
    /// Accept the defaults without prompting
    #[arg(long, short)]
    pub(crate) yes: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum InitSource {
    Directory,
    Git,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Report all errors in a config file, with line numbers and suggested fixes
    ///
    /// Exits with 2 if the file is invalid, and with 0 if there are only warnings.
    Check {
        /// The config file. Default: the same as for `signalbox serve`
        #[arg(value_hint = ValueHint::FilePath)]
        file: Option<PathBuf>,
    },
    /// Show what a reload would change in the running daemon
    ///
    /// Needs an owner's token. The values of secrets and variables are never shown. Exits with 2 if the reload would be
    /// rejected, or would block a workspace's runs.
    Diff {
        /// An edited copy of the config file, read with your environment as if it were installed. Default: the daemon reads
        /// its own files
        #[arg(value_hint = ValueHint::FilePath)]
        file: Option<PathBuf>,
    },
    /// Show what each workspace block with `discover` has found
    ///
    /// Needs an owner's token. Exits with 1 if a repository could not be read, or a root module has no workspace.
    Discovery,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Create a token for a user, with the block for the config file
    ///
    /// The token is shown once and is not stored; the config file contains only its digest.
    New {
        /// Name of the user, or of the agent pool
        #[arg(value_parser = user_name)]
        user: String,
        /// Create the token for an agent pool
        #[arg(long)]
        agent_pool: bool,
    },
    /// Create a token for a bot that reads runs, plans and logs, but no state or variables
    ///
    /// The bot changes nothing, and reads a workspace only while you can. Prints the token, which is shown once.
    #[command(group = clap::ArgGroup::new("scope").required(true).multiple(true))]
    Bot {
        /// What to call it in lists and in the audit log
        name: String,
        /// It reads this project's workspaces, including later ones; can be repeated
        #[arg(long = "project", value_name = "NAME", group = "scope")]
        projects: Vec<String>,
        /// It reads this workspace; can be repeated
        #[arg(long = "workspace", value_name = "NAME", group = "scope")]
        workspaces: Vec<String>,
        /// How long it works, such as 12h or 90d. Default: 30d
        #[arg(long, value_name = "DURATION", value_parser = expiry)]
        expires: Option<Timestamp>,
    },
    /// List tokens and browser sessions, with their last use
    ///
    /// Owners see everyone's. Other users see their own, and those of the teams that they manage.
    List {
        /// Only this user's, and those that they created for teams, organizations and agent pools
        user: Option<String>,
    },
    /// Revoke a token or session that may have been stolen
    ///
    /// Also revokes the tokens that were made with it. Their holders' confirmations of waiting plans end, and their queued runs
    /// are no longer auto-applied. This cannot be undone. It works for a token in the config file too, without an edit.
    Revoke {
        /// The token's ID, from `token list` or the audit log, or the token itself
        id: String,
        /// It was not stolen: end nothing but this token
        #[arg(long)]
        only: bool,
    },
    /// After a restore, list the held tokens and let them work again
    ///
    /// Needs the owner's token that `restore` was given, or a new one. Revoke first what was revoked after the backup.
    Resume {
        /// Do not ask for confirmation
        #[arg(long, short)]
        yes: bool,
    },
}

/// The time at which a duration that starts now ends.
fn expiry(text: &str) -> Result<Timestamp, &'static str> {
    let span = text.parse::<Span>().ok().filter(|span| span.is_positive());
    let end = span.and_then(|span| Timestamp::now().to_zoned_datetime(TimeZone::UTC).checked_add(span).ok());
    end.map(|end| end.timestamp()).ok_or("write a positive duration, such as 12h or 90d")
}

#[derive(Debug, Subcommand)]
pub(crate) enum IdentityCommand {
    /// Replace the signing key, without failing a run
    ///
    /// Needs an owner's token. The new key is published at once, and signs after an hour. The old one stays published until
    /// its last token has expired.
    RotateKey {
        /// After a leak: sign with the new key at once, and withdraw all others. Runs in progress can fail
        #[arg(long)]
        revoke: bool,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum StorageCommand {
    /// Move the data directory's records to `database_url` and its files to the `bucket`
    ///
    /// Stop the daemon first. Every copy is read back before the installation switches to it. After a failure nothing has
    /// changed, and you can run the command again.
    Move {
        #[command(flatten)]
        config: ConfigFile,
    },
    /// Take over a database whose data directory was lost, or that was restored to an earlier time
    ///
    /// The previous daemon can no longer write. Unfinished runs are canceled, because their outcome is unknown. Workspaces
    /// that had an apply in progress are locked.
    Adopt {
        #[command(flatten)]
        config: ConfigFile,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum EncryptionCommand {
    /// Create a key for `encryption_key` in the config file
    ///
    /// Store it in a file that only the daemon's user can read, or in the daemon's environment.
    Key,
    /// Encrypt all stored data with the current key
    ///
    /// Decrypts the data instead if the config file has no `encryption_key`. Restart the daemon with the new key first; it
    /// can keep running. You can then remove the old keys, unless the exit status is 1, which means that some data was
    /// unreadable.
    Rotate {
        #[command(flatten)]
        config: ConfigFile,
    },
}

/// Validates a user name for the config file.
fn user_name(text: &str) -> Result<String, String> {
    let fits = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    if !text.is_empty() && !text.starts_with('-') && text.bytes().all(fits) {
        Ok(text.to_owned())
    } else {
        Err("a name has letters, digits, `-` and `_`, and does not begin with `-`".to_owned())
    }
}
