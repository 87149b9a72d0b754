//! Reads Terraform modules, and caches those from git.
//!
//! [`install`] runs before `terraform get`. It follows the module calls as the engine would, copies each git module from
//! the cache to `.terraform/modules`, and writes the engine's [`Manifest`]. The engine then finds the modules installed.
//!
//! # Invariants
//!
//! - Runs never see the cache, and receive copies. Eviction cannot affect a run.
//! - Every run lists the repository's refs with its own credentials, and receives only what those refs lead to.
//! - A forge's token is tried after those, and only within its [`LoginScope`]. The engine never gets it, because a
//!   configuration can make the engine read files and run programs during `init`.
//! - Knowing a hash does not give access to a module. An entry belongs to one URL and one [`route`].
//! - An entry is one file with a checksum, and appears atomically. A damaged entry is downloaded again.
//! - The cache holds no repository and no URL, so no module source can name any part of it.
//! - The working directory is untrusted, and may change at any time. No read leaves it, no write follows a symbolic
//!   link, and git never runs in it.
//!
//! # Failure modes
//!
//! A module that cannot be installed, for any reason, is omitted from the manifest. The engine then installs it with its
//! descendants, or reports its own error. The manifest is written last, so the same applies if the step is killed.

mod address;
mod cache;
mod calls;
mod environment;
mod error;
mod git;
mod install;
mod listing;
mod login;
mod manifest;
mod package;
mod refs;
mod request;
mod workdir;

pub use environment::{is_equivalent, route};
pub use install::{install, run_install};
pub use listing::configuration_files;
pub use login::{LOGIN_VARIABLE, LoginScope};
pub use manifest::{Manifest, Record};
pub use request::{InstallRequest, MAX_CACHE_BYTES};
