//! Terraform's pure functions. `docs/reference/functions.md` lists them and their differences.
//!
//! A function pays for each value that it creates, and pays in advance if the value can be far larger than its arguments.
//! Created values carry the origins of all arguments. Elements that are only rearranged retain their own.

mod call;
mod convert;
mod decimal;
mod encoding;
mod format;
mod json;
mod lists;
mod maps;
mod numbers;
mod pattern;
mod queries;
mod search;
mod sets;
mod strings;
mod table;
mod yaml;
mod yaml_scalar;

pub(crate) use call::{Call, Failure, Outcome};
pub(crate) use pattern::Patterns;
pub(crate) use table::{Body, FUNCTIONS, Function};
