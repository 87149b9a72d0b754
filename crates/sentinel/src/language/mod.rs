//! The Sentinel language: parser, compiler, evaluator, formatter, builtins and standard imports.

pub(crate) mod builtins;
pub(crate) mod compile;
pub(crate) mod eval;
pub(crate) mod fmt;
pub(crate) mod regexp;
#[cfg(all(test, target_os = "linux"))]
mod resources;
pub(crate) mod syntax;
