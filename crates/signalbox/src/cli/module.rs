//! `signalbox module`.

use super::args::module::ModuleCommand;
use super::context::Context;
use super::failure::{Exit, Failure};

pub(super) async fn run(command: ModuleCommand, _: &Context) -> Result<Exit, Failure> {
    match command {}
}
