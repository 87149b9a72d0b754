//! A provider cache that runs share safely.
//!
//! [`install`] runs before `terraform init`. It selects provider versions as the engine would, hard-links each package
//! from the cache into a directory of the run, points `.terraform/providers` there, and records the package's `h1:`
//! hash in the run's copy of the lock file. The engine then finds the provider already installed.
//!
//! # Invariants
//!
//! - Runs never see the cache, only their own packages. Eviction cannot affect a run.
//! - A cache entry is named by the SHA-256 of the archive that it was unpacked from, and appears atomically.
//! - Knowing a hash does not give access to a package. The source is queried for every run, and a download is skipped
//!   only if the same URL has delivered that package before, with the same token, proxy and trusted certificates.
//! - A hash is added to a lock file entry only if the package matches that entry.
//! - Paths that a workspace controls are read only within the run's scope. A package is executed only to read its
//!   schemas, confined and without the workspace's variables or files.
//! - An engine takes a [`Shortcut`] only after it has passed a self-test with it.
//!
//! # Failure modes
//!
//! A provider that cannot be installed, for any reason, is logged and left untouched. The engine then installs it or
//! reports its own error. Files left by a crash are removed by the next installation.

mod address;
mod cache;
mod constraint;
mod error;
mod fast_init;
mod fast_show;
mod install;
mod installer;
mod lock_file;
mod needless_init;
mod plain_sockets;
mod quiet_init;
mod request;
mod requirements;
mod sandbox;
mod schemas;
mod self_test;
mod shortcuts;
mod source;
mod upgrade;
mod workdir;

pub use cache::{request_verification, trim};
pub use error::Error;
pub use fast_init::init_environment_file;
pub use fast_show::show_environment_file;
pub use install::{install, run_install};
pub use needless_init::needless_init_marker;
pub use plain_sockets::{PLAIN_SOCKETS_VARIABLE, plain_sockets_file};
pub use quiet_init::{QUIET_INIT, run_quiet_init};
pub use request::{
    DEFAULT_MAX_CACHE_BYTES, InitOptions, InstallRequest, SelfTest, Shortcuts, relevant_environment,
};
pub use sandbox::Sandbox;
pub use schemas::schemas_directory;
pub use shortcuts::{Shortcut, Subject, Verdict, stored_verdict};
pub use upgrade::{UpgradeRequest, run_report_upgrade, run_unlock};
