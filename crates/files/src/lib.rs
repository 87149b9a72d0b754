//! File system helpers: opening untrusted paths, atomic replacement, hashing and removal. [`text`] reads user-supplied
//! text files.
//!
//! [`open`] never follows a final symlink or blocks. A [`Replacement`] is atomic, and readable only by its owner. A
//! failed one removes its temporary file, although a power failure may leave a `.tmp` file behind.
//!
//! Errors are plain [`std::io::Error`]s, to which callers add the path. [`is_transient`] classifies them for retries.

mod failure;
mod hashed;
mod ignored;
mod open;
mod remove_tree;
mod replace;
pub mod text;

pub use failure::{Failure, is_transient};
pub use hashed::{Hashed, sha256};
pub use ignored::ignore_in_git;
pub use open::{Found, open, open_at};
pub use remove_tree::{empty_directory, remove_tree, rename_directory};
pub use replace::{Replacement, create_private, remove, sync_directory};
