//! Evaluates configuration files, and records the paths that they read.

mod builtins;
mod configuration;
mod expression;
mod scope;

pub use scope::Overrides;
pub(crate) use scope::Reader;
