//! A bare copy of a repository's branches and tags, and what can be read from it.
//!
//! Invariants:
//! - A mirror is a cache. A damaged one is deleted and fetched again.
//! - Nothing is checked out, and no hook runs.
//! - Every git process has a time limit and an output limit, and is killed with its children when nobody waits for it.

mod fetch;
mod git;
mod history;
mod trees;

pub use fetch::Access;
pub use git::{Error, Mirror};
