//! Reads Terraform modules in either syntax, without I/O and without running them.
//!
//! [`Source`] is one parsed file, and [`ModuleFile`] a summary of it that is small enough to keep for every file of a large
//! repository. [`paths`] and [`state_reads`] evaluate the summaries of one module. [`backend()`] and [`variables()`] read
//! those declarations alone, even from a file whose other blocks cannot be parsed.

mod backend;
mod file;
mod hints;
mod instance;
mod module;
mod paths;
mod source;
mod states;
mod variables;

pub use backend::{Backend, Namespace, S3_ENDPOINT, UnknownBackend, backend, namespaces};
pub use file::ModuleFile;
pub use instance::{Arguments, Instance, instance};
pub use paths::{MODULE_DIRECTORY, PathKind, PathUse, paths, template_ignores_read_errors};
pub use source::{ModuleCall, ModuleSource, Source, Values, calls, is_configuration_file, literal};
pub use states::{Inputs, StateRead, state_reads};
pub use variables::{Variable, variables};
