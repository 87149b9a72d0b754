//! The command-line interface.
//!
//! Results go to stdout, and diagnostics to stderr. Untrusted text is sanitized by [`terminal`] before it is printed.
//! With `--json`, commands print the types of [`json_output`]: one document, or one per line when following.

#[cfg(daemon)]
mod admin;
#[cfg(daemon)]
mod agent;
mod agent_pool;
mod api;
pub(crate) mod args;
mod audit;
#[cfg(daemon)]
mod backup;
pub(crate) mod change;
#[cfg(daemon)]
pub(crate) mod check;
mod complete;
#[cfg(daemon)]
mod config_diff;
pub(crate) mod context;
pub(crate) mod credentials;
#[cfg(daemon)]
mod discovery;
#[cfg(daemon)]
mod doctor;
mod drift;
#[cfg(daemon)]
mod encryption;
mod exact_json;
pub(crate) mod failure;
pub(crate) mod follow;
mod freeze;
mod import;
#[cfg(daemon)]
mod init;
mod json_output;
mod login;
mod login_config;
mod logs;
mod manage;
mod module;
mod names;
mod next_steps;
mod one_dash;
pub(crate) mod output;
mod outputs;
pub(crate) mod paint;
#[cfg(daemon)]
mod pass_env;
mod progress;
mod rejected_reload;
pub(crate) mod review;
mod run;
#[cfg(test)]
mod sample;
mod search;
mod secret;
mod sentinel;
mod sort;
mod state;
mod state_diff;
#[cfg(daemon)]
mod storage;
mod table;
mod telemetry;
mod terminal;
#[cfg(daemon)]
pub(crate) mod terraform;
#[cfg(daemon)]
pub(crate) mod token;
mod variable;
mod vcs;
mod verbs;
mod workspace;

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use clap::{CommandFactory as _, Parser as _};
use tracing_subscriber::filter::LevelFilter;

use args::sentinel::SentinelCommand;
use args::{Cli, Command, Global, with_scheme};
use context::{Context, run_async};
use credentials::{Credentials, DEFAULT_ADDRESS};
use failure::{Exit, Failure};
use output::Output;
use text::time;

/// Parses the arguments and runs the command.
pub(crate) fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    // Handles a shell completion request, if any, and exits.
    clap_complete::CompleteEnv::with_factory(Cli::command).complete();
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    // Help and version exit here with status 0, and usage errors with 2.
    let Cli { global, command } = match parse(arguments.clone()) {
        Ok(cli) => cli,
        Err(error) => {
            // The output may be closed.
            let _ = error.print();
            // For `sentinel apply`, status 2 means an undefined policy.
            if error.use_stderr() && arguments.windows(2).any(|words| words == ["sentinel", "apply"]) {
                return Exit::NotEvaluated.into();
            }
            return u8::try_from(error.exit_code()).map_or(ExitCode::FAILURE, ExitCode::from);
        }
    };
    let level = match command {
        #[cfg(daemon)]
        Command::Admin(args::admin::AdminCommand::Serve(_) | args::admin::AdminCommand::Agent(_)) => {
            LevelFilter::INFO
        }
        _ => LevelFilter::WARN,
    };
    telemetry::init(global.log_format, level);
    let output = Output::new(&global);
    let done = match command {
        #[cfg(daemon)]
        Command::Admin(command) => admin::run(command, &global, output),
        Command::Completions { shell } => completions(shell, output).map(|()| Exit::Success.into()),
        Command::Man { directory } => man_pages(&directory).map(|()| Exit::Success.into()),
        Command::Workspace(command) => with_daemon(&global, output, async |context| {
            Box::pin(workspace::run(command, context)).await.map(|()| Exit::Success)
        }),
        Command::Variable(command) => with_daemon(&global, output, async |context| {
            manage::variables::run(command, context).await.map(|()| Exit::Success)
        }),
        Command::VariableSet(command) => with_daemon(&global, output, async |context| {
            manage::variable_sets::run(command, context).await.map(|()| Exit::Success)
        }),
        Command::Notification(command) => with_daemon(&global, output, async |context| {
            manage::notifications::run(command, context).await.map(|()| Exit::Success)
        }),
        Command::TeamAccess(command) => with_daemon(&global, output, async |context| {
            manage::team_access::run(command, context).await.map(|()| Exit::Success)
        }),
        Command::Api(args) => with_daemon(&global, output, async |context| {
            api::run(&args, context).await.map(|()| Exit::Success)
        }),
        Command::Audit(args) => with_daemon(&global, output, async |context| {
            audit::run(args, context).await.map(|()| Exit::Success)
        }),
        Command::State(command) => with_daemon(&global, output, async |context| {
            state::run(command, context).await.map(|()| Exit::Success)
        }),
        Command::Vcs(command) => {
            with_daemon(&global, output, async |context| vcs::run(command, context).await)
        }
        Command::AgentPool(args::AgentPoolCommand::List) => with_daemon(&global, output, async |context| {
            agent_pool::list(context).await.map(|()| Exit::Success)
        }),
        Command::Module(command) => {
            with_daemon(&global, output, async |context| module::run(command, context).await)
        }
        Command::Freeze(command) => {
            with_daemon(&global, output, async |context| freeze::run(command, context).await)
        }
        Command::Drift(command) => {
            with_daemon(&global, output, async |context| drift::run(command, context).await)
        }
        Command::Output(args) => with_daemon(&global, output, async |context| {
            outputs::run(&args, context).await.map(|()| Exit::Success)
        }),
        Command::Login { daemon } => {
            let address = daemon
                .as_deref()
                .map(with_scheme)
                .or_else(|| global.address())
                .unwrap_or_else(|| DEFAULT_ADDRESS.to_owned());
            run_async(login::login(&address, &global, output)).map(|()| Exit::Success.into())
        }
        Command::Logout { daemon } => resolve_address(daemon.as_deref().map(with_scheme), &global)
            .and_then(|address| login::logout(&address, output))
            .map(|()| Exit::Success.into()),
        Command::Page => with_daemon(&global, output, async |context| {
            let link = context.client.sign_in_link().await?;
            match output.json {
                true => output.document(&serde_json::json!({ "link": link }), false)?,
                false => output.print(&format!("{link}\n"))?,
            }
            Ok(Exit::Success)
        }),
        Command::Import(args::import::ImportCommand::Tfe(args)) => {
            run_async(import::tfe(args, &global, output)).map(Into::into)
        }
        Command::LoginConfig => run_async(login_config::run(&global, output)).map(|()| Exit::Success.into()),
        Command::Version => output
            .print(concat!("signalbox ", env!("CARGO_PKG_VERSION"), "\n"))
            .map(|()| Exit::Success.into()),
        Command::Change(command) => {
            with_daemon(&global, output, async |context| Box::pin(change::run(command, context)).await)
        }
        Command::Search { text, limit } => {
            with_daemon(&global, output, async |context| search::run(&text.join(" "), limit, context).await)
        }
        Command::Run(command) => {
            with_daemon(&global, output, async |context| run::run(command, context).await)
        }
        Command::Sentinel(SentinelCommand::Mocks(args)) if args.run_id().is_some() => {
            with_daemon(&global, output, async |context| sentinel::mocks::from_run(&args, context).await)
        }
        Command::Sentinel(command) => sentinel::run(&command, output).map(Into::into),
        Command::Logs(args) => with_daemon(&global, output, async |context| logs::run(args, context).await),
    };
    done.unwrap_or_else(|failure| {
        if !failure.is_closed_output() {
            output.failure(&failure);
        }
        failure.exit().into()
    })
}

fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Cli, clap::Error> {
    let arguments = one_dash::with_two_dashes(Cli::command, arguments)?;
    Cli::try_parse_from(&arguments).map_err(|error| verbs::with_suggestion(error, Cli::command, &arguments))
}

/// Runs a command that needs an API client.
fn with_daemon(
    global: &Global,
    output: Output,
    command: impl AsyncFnOnce(&Context) -> Result<Exit, Failure>,
) -> Result<ExitCode, Failure> {
    let context = Context::new(global, output)?;
    run_async(command(&context)).map(Into::into)
}

/// Returns the given daemon address, or else the default.
fn resolve_address(named: Option<String>, global: &Global) -> Result<String, Failure> {
    match named.or_else(|| global.address()) {
        Some(address) => Ok(address),
        None => Ok(Credentials::read()?.address.unwrap_or_else(|| DEFAULT_ADDRESS.to_owned())),
    }
}

fn completions(shell: clap_complete::Shell, output: Output) -> Result<(), Failure> {
    let shells = clap_complete::env::Shells::builtins();
    let name = shell.to_string();
    let completer =
        shells.completer(&name).ok_or_else(|| Failure::usage("no such shell", "try bash, zsh or fish"))?;
    let mut script = Vec::new();
    // The script calls back into this binary, which queries the daemon.
    completer.write_registration("COMPLETE", "signalbox", "signalbox", "signalbox", &mut script)?;
    output.print(&String::from_utf8_lossy(&script))
}

/// Writes one man page per command, such as `signalbox-run-start.1`.
fn man_pages(directory: &Path) -> Result<(), Failure> {
    let written =
        std::fs::create_dir_all(directory).and_then(|()| clap_mangen::generate_to(Cli::command(), directory));
    written.map_err(|error| {
        Failure::Local(format!("can't write man pages into {}: {error}", directory.display()))
    })
}
