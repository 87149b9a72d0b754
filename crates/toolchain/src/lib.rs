//! Installs terraform and OpenTofu: any version, from who publishes it or from a mirror.
//!
//! ```text
//!  a constraint ── newest_release ──> a version ── install ──> incoming/ ── rename ──> terraform/1.11.4/terraform
//!                                                    │
//!                     SHA256SUMS, signed by the publisher (openpgp); the archive, which has to have that sum
//! ```
//!
//! # Invariants
//!
//! - A program is installed only if its archive has the SHA-256 that its publisher signed. A mirror is trusted with
//!   nothing.
//! - What is found is whole: a version gets its place by one rename, when it is unpacked and durable.
//! - One download at a time for each version, whoever asks: a lock file, which dies with its holder.
//! - Only the program and its licence are taken out of an archive.
//!
//! # Failure modes
//!
//! [`Error`], in words that say what to do. A download that is cut goes on where it ended, at once and the next time too; what
//! turns out to be something else begins again. A process that dies leaves things in `incoming/`, which the next one for that
//! version removes.

mod archive;
mod download;
mod error;
mod install;
#[cfg(feature = "mirror")]
pub mod mirror;
mod openpgp;
mod publisher;
mod request;

pub use download::{download_client, fill as download};
pub use error::Error;
pub use install::{Installed, Progress, Toolchain};
pub use openpgp::{Fingerprint, PublicKey, Refused};
pub use publisher::{Publisher, platform, sum_of};
pub use request::{InstallRequest, REFUSAL, run_install};
pub use versions::{BadConstraint, Constraint, Engine, Version};
