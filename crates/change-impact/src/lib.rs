//! Decides which root modules a commit affects, and which of them it moves, without I/O.
//!
//! Invariant: when a configuration cannot be analyzed, every change affects it.

mod computed_reads;
mod listing;
mod module_calls;
mod moves;
mod relative_path;
mod tree;
mod triggers;

pub use listing::{is_code, is_unit_file, text_of};
pub use module_calls::ModuleCalls;
pub use module_reader::is_configuration_file;
pub use moves::{FileChange, FileVersion, Moves, exchanged};
pub use tree::{Tree, is_settings_file};
pub use triggers::{Changes, Root, Triggers};
