//! `signalbox sentinel …`: local policy development. Only generating mocks from a run needs a daemon.
//!
//! File access is unrestricted, and paths are relative to the working directory. Network access is limited to remote
//! sources and the hosts allowed by `--http-host`.

mod apply;
mod fmt;
mod git;
mod local;
pub(super) mod mocks;
mod test;

use super::args::sentinel::SentinelCommand;
use super::failure::{Exit, Failure};
use super::output::Output;

pub(crate) fn run(command: &SentinelCommand, output: Output) -> Result<Exit, Failure> {
    match command {
        SentinelCommand::Test(args) => test::run(args, output),
        SentinelCommand::Apply(args) => apply::run(args, output),
        SentinelCommand::Fmt(args) => fmt::run(args, output),
        SentinelCommand::Mocks(args) => mocks::from_plan(args, output),
    }
}
