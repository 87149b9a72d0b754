//! Evaluates configuration files, and records the paths that they read.

mod builtins;
mod configuration;
mod reader;
mod stack_file;

pub use reader::Overrides;
pub(crate) use reader::Reader;
pub(crate) use stack_file::{Component, generated_directory};
