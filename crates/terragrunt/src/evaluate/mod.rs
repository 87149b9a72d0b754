//! Evaluates configuration files, and records the paths that they read.

mod builtins;
mod configuration;
mod reader;

pub use reader::Overrides;
pub(crate) use reader::Reader;
