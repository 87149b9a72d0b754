//! Arguments of `signalbox module`.

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ModuleCommand {}
