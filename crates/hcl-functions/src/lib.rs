//! Terraform's pure functions. `docs/reference/functions.md` lists them and their differences.
//!
//! Each created value is charged to the evaluation budget, in advance if it can be far larger than the arguments.
//! Created values carry the origins of all arguments. Elements that are only rearranged retain their own.

mod call;
mod convert;
mod decimal;
mod encoding;
mod format;
mod json;
mod lists;
mod maps;
mod node;
mod numbers;
mod pattern;
mod queries;
mod search;
mod sets;
mod strings;
mod table;
mod yaml;
mod yaml_scalar;

pub use call::{Call, Failure, Outcome};
pub use node::{Entry, Map, NODE_BYTES, Node, Origin, Value};
pub use pattern::Patterns;
pub use table::{Body, FUNCTIONS, Function};
