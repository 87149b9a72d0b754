//! Evaluates as much of an HCL expression as is known without running anything.
//!
//! This is the evaluator of every static analysis: Terragrunt units, trigger paths and discovery. A [`Host`] supplies the
//! names and functions of one language. Functions of known values come from `hcl_functions`, which the config file uses too.
//!
//! Invariants:
//! - A [`Value`] covers every result that the real program could compute. Where a condition is unknown, both branches
//!   are evaluated, so the host sees every call that might happen.
//! - Time, memory and recursion are bounded by a [`Budget`]. Once it is exhausted, every result is unknown.

mod budget;
mod convert;
mod evaluator;
mod functions;
mod operators;
#[cfg(test)]
mod tests;
mod value;
mod wildcards;

pub use budget::Budget;
pub use evaluator::{CallSite, Evaluator, Host, constants};
pub use value::{Map, Value};
pub use wildcards::{ANY, display, glob_pattern};
