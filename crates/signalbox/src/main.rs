//! The `signalbox` binary: the CLI, the daemon and its helper processes.

mod commands;
#[cfg(daemon)]
mod daemon;
#[cfg(daemon)]
mod demo;
#[cfg(daemon)]
mod helpers;
#[cfg(daemon)]
mod storage_settings;

use std::process::ExitCode;

fn main() -> ExitCode {
    #[cfg(daemon)]
    if let Some(exit) = helpers::run() {
        return exit;
    }
    commands::main(std::env::args_os())
}
