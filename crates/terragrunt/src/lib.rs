//! Reads Terragrunt configuration without executing it.
//!
//! [`read_unit`] evaluates as much of a unit as its repository determines. Environment variables, commands, cloud accounts
//! and the outputs of dependencies are unknown values. If one of them decides a path, the result lists it as [`Unresolved`].
//!
//! ```
//! use std::collections::BTreeMap;
//! use terragrunt::{Overrides, read_unit};
//!
//! let files = BTreeMap::from([("app/terragrunt.hcl", r#"dependency "vpc" { config_path = "../vpc" }"#)]);
//! let unit = read_unit(&files, "app", Overrides::None).unwrap();
//! assert_eq!(unit.dependencies, ["vpc"]);
//! ```
//!
//! Invariants:
//! - All I/O goes through [`Files`], which never receives an absolute path or one with `..`.
//! - Time, memory and recursion are bounded for any input. A unit over a limit is unresolved.
//! - Paths in results start at the repository's root, which is `""`. Symbolic links in them are not resolved.

mod evaluate;
mod files;
mod merge;
mod order;
mod path;
mod read;
mod refusals;
mod rendered;
mod report;
mod stack;
#[cfg(test)]
mod stack_tests;
mod state;
mod summary;
mod syntax;
#[cfg(test)]
mod tests;
mod unit;
mod usage;

pub use evaluate::Overrides;
pub use files::{Entry, Files, MAX_FILE_BYTES, STACK_FILE, UNIT_FILES};
pub use read::{Stack, read_committed_unit, read_stack, read_unit};
pub use refusals::excludes;
pub use stack::stacks_above;
pub use state::state_inputs;
pub use unit::{Backend, ExtraArguments, Input, Read, ReadKind, Source, Subject, Unit, Unresolved};
pub use usage::{calls, needs_values};
