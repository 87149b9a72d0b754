//! A bare copy of a repository's branches and tags, and what can be read from it.
//!
//! Invariants:
//! - A mirror is a cache. A damaged one is deleted and fetched again.
//! - No hook or filter runs. Nothing is checked out, except conflicting files by a git older than 2.38.
//! - Every git process has a time limit and an output limit, and is killed with its children when nobody waits for it.

mod fetch;
mod git;
mod history;
mod merge;
mod module_files;
mod package;
mod trees;

pub use fetch::Access;
pub use git::{Error, Mirror};
pub use module_files::Unpublishable;
