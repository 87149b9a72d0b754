//! Builds git commands, and parses their tree listings.
//!
//! A command is either [`isolated`] or runs [`with_user_configuration`]. In both modes, git runs no hook or other program
//! of a repository, starts no background maintenance, and never prompts. Callers set their own time and size limits.

mod command;
mod tree;

pub use command::{extension, isolated, with_user_configuration};
pub use tree::{TreeEntry, tree_entries};
