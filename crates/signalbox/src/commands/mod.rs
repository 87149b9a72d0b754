//! Parses the command line, and runs the commands that belong to the daemon's machine. The `cli` crate has the others.

#[cfg(daemon)]
mod admin;
#[cfg(daemon)]
mod agent;
pub(crate) mod args;
#[cfg(daemon)]
mod backup;
#[cfg(daemon)]
pub(crate) mod check;
#[cfg(daemon)]
mod config_diff;
#[cfg(daemon)]
mod discovery;
#[cfg(daemon)]
mod disk_usage;
#[cfg(daemon)]
mod doctor;
#[cfg(daemon)]
mod encryption;
#[cfg(daemon)]
mod findings;
#[cfg(daemon)]
mod held_tokens;
mod help;
#[cfg(daemon)]
mod identity;
#[cfg(daemon)]
mod init;
mod one_dash;
#[cfg(daemon)]
mod pass_env;
#[cfg(daemon)]
mod storage;
mod telemetry;
#[cfg(daemon)]
pub(crate) mod terraform;
#[cfg(daemon)]
pub(crate) mod token;
#[cfg(daemon)]
mod upgrade_steps;
mod verbs;
mod version;

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use clap::{CommandFactory as _, FromArgMatches as _};
use cli::failure::{Exit, Failure};
use cli::output::Output;
use tracing_subscriber::filter::LevelFilter;

use args::{Cli, Command};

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
            // With this flag, it means changes.
            let is_detailed = |word: &OsString| word == "--detailed-exitcode" || word == "-detailed-exitcode";
            if error.use_stderr() && arguments.iter().any(is_detailed) {
                return Exit::Errored.into();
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
        Command::Version => version::run(output).map(|()| Exit::Success.into()),
        Command::Client(command) => cli::run(*command, &global, output),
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
    let matches = help::grouped(Cli::command()).try_get_matches_from(&arguments);
    let parsed = matches.and_then(|mut matches| Cli::from_arg_matches_mut(&mut matches));
    parsed.map_err(|error| verbs::with_suggestion(error, Cli::command, &arguments))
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
