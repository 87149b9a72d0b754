//! Maintains and reads a bare mirror of a repository's branches and tags.
//!
//! Invariants:
//! - A mirror is a cache. A corrupt one is deleted and fetched again.
//! - A commit's tree does not depend on which commit was parsed before it.
//! - No hook or filter runs. Nothing is checked out, except conflicting files with Git older than 2.38.
//! - Every Git process has time and output limits, and is killed with its children when its future is dropped.

mod answers;
mod authorship;
mod cache;
mod edits;
mod fetch;
mod git;
mod history;
mod merge;
mod module_files;
mod package;
mod parse;
mod trees;

pub use authorship::{Work, WorkKind};
pub use cache::Wanted;
pub use edits::{CommitScript, Edit, InvalidEdits, is_hash};
pub use fetch::Access;
pub use git::{Error, Mirror};
pub use history::{LoggedCommit, MAX_LOGGED};
pub use module_files::Unpublishable;
