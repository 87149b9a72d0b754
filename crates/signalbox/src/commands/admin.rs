//! Dispatches the commands that run on the daemon's machine.

use std::path::Path;
use std::process::ExitCode;

use cli::args::Global;
use cli::context::{Context, run_async};
use cli::failure::{Exit, Failure};
use cli::output::Output;

use super::args::admin::{
    AdminCommand, ConfigCommand, DemoArgs, EncryptionCommand, IdentityCommand, StorageCommand, TokenCommand,
    config_file,
};
use super::{
    agent, backup, check, config_diff, discovery, doctor, encryption, identity, init, storage, terraform,
    token,
};

pub(super) fn run(command: AdminCommand, global: &Global, output: Output) -> Result<ExitCode, Failure> {
    match command {
        AdminCommand::Serve(config) => config.path().and_then(|config| serve(&config, output)),
        AdminCommand::Agent(args) => agent::run(args, global),
        AdminCommand::Demo(args) => demo(&args, output),
        AdminCommand::Init(args) => init::run(&args, output).map(|()| Exit::Success.into()),
        AdminCommand::Config(ConfigCommand::Check { file }) => {
            config_file(file.as_deref()).and_then(|file| check::run(&file, output)).map(Into::into)
        }
        AdminCommand::Config(ConfigCommand::Diff { file }) => {
            run_async(config_diff::run(file.as_deref(), &Context::new(global, output)?)).map(Into::into)
        }
        AdminCommand::Config(ConfigCommand::Discovery) => {
            run_async(discovery::run(&Context::new(global, output)?)).map(Into::into)
        }
        AdminCommand::Token(TokenCommand::New { user, agent_pool }) => {
            token::new(&user, agent_pool, output).map(|()| Exit::Success.into())
        }
        AdminCommand::Token(TokenCommand::Bot { name, projects, workspaces, expires }) => {
            let new = wire::NewBotToken { name, projects, workspaces, expires_at: expires };
            run_async(cli::token::bot(&new, &Context::new(global, output)?)).map(|()| Exit::Success.into())
        }
        AdminCommand::Token(TokenCommand::List { user }) => {
            run_async(cli::token::list(user.as_deref(), &Context::new(global, output)?))
                .map(|()| Exit::Success.into())
        }
        AdminCommand::Token(TokenCommand::Resume { yes }) => {
            run_async(cli::token::resume(yes, &Context::new(global, output)?)).map(Into::into)
        }
        AdminCommand::Token(TokenCommand::Revoke { id, only }) => {
            run_async(token::revoke(&id, only, &Context::new(global, output)?)).map(|()| Exit::Success.into())
        }
        AdminCommand::Identity(IdentityCommand::RotateKey { revoke }) => {
            run_async(identity::rotate_key(revoke, &Context::new(global, output)?)).map(Into::into)
        }
        AdminCommand::Encryption(EncryptionCommand::Key) => {
            encryption::key(output).map(|()| Exit::Success.into())
        }
        AdminCommand::Encryption(EncryptionCommand::Rotate { config }) => {
            config.path().and_then(|config| run_async(encryption::rotate(&config, output))).map(Into::into)
        }
        AdminCommand::Storage(StorageCommand::Move { config }) => {
            config.path().and_then(|config| run_async(storage::move_data(&config, output))).map(Into::into)
        }
        AdminCommand::Storage(StorageCommand::Adopt { config }) => config
            .path()
            .and_then(|config| run_async(storage::adopt(&config, global, output)))
            .map(Into::into),
        AdminCommand::Backup { file, config } => config
            .path()
            .and_then(|config| run_async(backup::back_up(&file, &config, output)))
            .map(Into::into),
        AdminCommand::Restore { file, config } => config
            .path()
            .and_then(|config| run_async(backup::restore(&file, &config, global, output)))
            .map(Into::into),
        AdminCommand::Doctor { config, deep } => {
            config.path().and_then(|config| run_async(doctor::run(&config, deep, output))).map(Into::into)
        }
        AdminCommand::Terraform(command) => run_async(terraform::run(command, output)).map(Into::into),
    }
}

fn serve(config: &Path, output: Output) -> Result<ExitCode, Failure> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Failure::Local(format!("can't start: {error}")))?;
    runtime
        .block_on(crate::daemon::serve::run(config, output.notes.colour()))
        .map_err(|error| Failure::Local(format!("{error:#}")))
}

fn demo(args: &DemoArgs, output: Output) -> Result<ExitCode, Failure> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Failure::Local(format!("can't start: {error}")))?;
    runtime.block_on(crate::demo::run(args, output)).map_err(|error| Failure::Local(format!("{error:#}")))
}
