//! The commands of the CLI that need no daemon on this machine. The binary adds the others.
//!
//! Results go to stdout, and diagnostics to stderr. Untrusted text is sanitized by [`terminal`] before it is printed.
//! With `--json`, commands print the types of `json_output`: one document, or one per line when following.

mod agent_pool;
mod api;
pub mod args;
mod audit;
pub mod change;
mod complete;
pub mod context;
pub mod credentials;
mod drift;
mod exact_json;
pub mod failure;
pub mod follow;
mod freeze;
mod governance;
mod import;
mod json_output;
mod login;
mod login_config;
mod logs;
mod manage;
mod module;
mod names;
mod next_steps;
mod open;
pub mod output;
mod outputs;
pub mod paint;
mod pause;
mod plan;
mod progress;
mod pull_request;
pub mod rejected_reload;
pub mod review;
mod run;
#[cfg(test)]
mod sample;
mod search;
mod secret;
mod sentinel;
mod sort;
mod state;
mod state_diff;
mod state_show;
mod status;
mod table;
pub mod terminal;
pub mod token;
mod user;
mod variable;
mod vcs;
mod workspace;
mod workspace_warnings;

use std::process::ExitCode;

use args::sentinel::SentinelCommand;
use args::{Command, Global, with_scheme};
use context::{Context, run_async};
use credentials::{Credentials, DEFAULT_ADDRESS};
use failure::{Exit, Failure};
use output::Output;
use text::time;

/// Runs a command.
pub fn run(command: Command, global: &Global, output: Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Workspace(command) => with_daemon(global, output, async |context| {
            Box::pin(workspace::run(command, context)).await.map(|()| Exit::Success)
        }),
        Command::Variable(command) => with_daemon(global, output, async |context| {
            manage::variables::run(command, context).await.map(|()| Exit::Success)
        }),
        Command::VariableSet(command) => with_daemon(global, output, async |context| {
            manage::variable_sets::run(command, context).await.map(|()| Exit::Success)
        }),
        Command::Notification(command) => with_daemon(global, output, async |context| {
            manage::notifications::run(command, context).await.map(|()| Exit::Success)
        }),
        Command::TeamAccess(command) => with_daemon(global, output, async |context| {
            manage::team_access::run(command, context).await.map(|()| Exit::Success)
        }),
        Command::Api(args) => with_daemon(global, output, async |context| {
            api::run(&args, context).await.map(|()| Exit::Success)
        }),
        Command::Audit(args) => with_daemon(global, output, async |context| {
            audit::run(args, context).await.map(|()| Exit::Success)
        }),
        Command::State(command) => {
            with_daemon(global, output, async |context| state::run(command, context).await)
        }
        Command::Vcs(command) => {
            with_daemon(global, output, async |context| vcs::run(command, context).await)
        }
        Command::AgentPool(args::AgentPoolCommand::List) => with_daemon(global, output, async |context| {
            agent_pool::list(context).await.map(|()| Exit::Success)
        }),
        Command::Module(command) => {
            with_daemon(global, output, async |context| module::run(command, context).await)
        }
        Command::Freeze(command) => {
            with_daemon(global, output, async |context| freeze::run(command, context).await)
        }
        Command::User(command) => with_daemon(global, output, async |context| {
            user::run(command, context).await.map(|()| Exit::Success)
        }),
        Command::Drift(command) => {
            with_daemon(global, output, async |context| drift::run(command, context).await)
        }
        Command::Output(args) => with_daemon(global, output, async |context| {
            outputs::run(&args, context).await.map(|()| Exit::Success)
        }),
        Command::Login { daemon } => {
            let address = daemon
                .as_deref()
                .map(with_scheme)
                .or_else(|| global.address())
                .unwrap_or_else(|| DEFAULT_ADDRESS.to_owned());
            run_async(login::login(&address, global, output)).map(|()| Exit::Success.into())
        }
        Command::Logout { daemon } => resolve_address(daemon.as_deref().map(with_scheme), global)
            .and_then(|address| login::logout(&address, output))
            .map(|()| Exit::Success.into()),
        Command::Open { target } => with_daemon(global, output, async |context| {
            open::run(target.as_deref(), context).await.map(|()| Exit::Success)
        }),
        Command::Status { all } => with_daemon(global, output, async |context| {
            status::run(all, context).await.map(|()| Exit::Success)
        }),
        Command::Whoami => {
            with_daemon(global, output, async |context| login::whoami(context).await.map(|()| Exit::Success))
        }
        Command::Import(args::import::ImportCommand::Tfe(args)) => {
            run_async(import::tfe(args, global, output)).map(Into::into)
        }
        Command::LoginConfig => run_async(login_config::run(global, output)).map(|()| Exit::Success.into()),
        Command::Plan(args) => {
            with_daemon(global, output, async |context| Box::pin(plan::run(&args, context)).await)
                .map_err(|failure| plan::unambiguous(failure, &args))
        }
        Command::Change(command) => {
            with_daemon(global, output, async |context| Box::pin(change::run(command, context)).await)
        }
        Command::Search { text, limit } => {
            with_daemon(global, output, async |context| search::run(&text.join(" "), limit, context).await)
        }
        Command::Run(command) => {
            with_daemon(global, output, async |context| run::run(command, context).await)
        }
        Command::Sentinel(SentinelCommand::Mocks(args)) if args.run_id().is_some() => {
            with_daemon(global, output, async |context| sentinel::mocks::from_run(&args, context).await)
        }
        Command::Sentinel(command) => sentinel::run(&command, output).map(Into::into),
        Command::Logs(args) => with_daemon(global, output, async |context| logs::run(args, context).await),
    }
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
        None => Ok(Credentials::read()?.address().unwrap_or_else(|| DEFAULT_ADDRESS.to_owned())),
    }
}
