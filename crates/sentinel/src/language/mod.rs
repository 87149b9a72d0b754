//! The language: from the text of a policy to its value, with the functions and imports that every policy has.

pub(crate) mod builtins;
pub(crate) mod compile;
pub(crate) mod eval;
pub(crate) mod fmt;
pub(crate) mod imports;
pub(crate) mod regexp;
#[cfg(all(test, target_os = "linux"))]
mod resources;
pub(crate) mod syntax;
