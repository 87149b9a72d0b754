//! Git workflow logic without I/O: webhook verification, trigger paths, and the content of pull request statuses and
//! comments.
//!
//! Invariants:
//! - A webhook is only a hint to fetch. Only the repository name in its payload is used.
//! - When a configuration cannot be analyzed, every change affects it.
//! - A comment contains addresses and actions, never values, and text from users cannot become markup.

pub mod comment;
mod credentials;
mod forges;
mod listing;
mod module_calls;
mod moves;
mod patterns;
mod position;
mod refs;
mod relative_path;
mod site;
mod status;
mod tags;
mod tree;
mod triggers;
pub mod webhook;

pub use credentials::{App, Credentials, Secret};
pub use forges::{ForgeKind, Hosted, Profile};
pub use listing::{is_unit_file, text_of};
pub use module_calls::ModuleCalls;
pub use module_reader::is_configuration_file;
pub use moves::{FileChange, FileVersion, Moves};
pub use patterns::{InvalidPattern, PathPatterns, TagFilter};
pub use position::{Movement, Position};
pub use refs::{GitName, Refs, Tip};
pub use site::{Connection, Site, check_identifier};
pub use status::{Outcome, Pipeline, StatusState};
pub use tags::is_lower_version;
pub use tree::Tree;
pub use triggers::{Changes, Root, Triggers};
