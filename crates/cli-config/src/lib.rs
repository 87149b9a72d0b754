//! Reads the CLI configuration that Terraform or OpenTofu would read, and renders it as one file for a run.
//!
//! Invariants:
//! - The rendered file is built from parsed settings. Comments and unknown settings, which may hold tokens, are dropped.
//! - A file that a workspace selects is read only within the run's [`ReadScope`].
//! - Errors, warnings and `Debug` output contain no values from a file.

mod config;
mod error;
mod host;
mod installation;
mod locations;
pub mod login;
mod parse;
mod scope;
mod tree;

pub use config::{CliConfig, SUPERSEDED_VARIABLES};
pub use error::Error;
pub use host::{normalize_host, token_variable_host};
pub use installation::{Installation, Location, Method, with_dev_overrides};
pub use locations::{Environment, implied_mirrors, token_files, variable};
pub use scope::ReadScope;
