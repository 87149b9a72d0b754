//! Installs any version of Terraform or OpenTofu, from its publisher or a mirror.
//!
//! ```text
//!  a constraint ── newest_release ──> a version ── install ──> incoming/ ── rename ──> terraform/1.11.4/terraform
//!                                                    │
//!                     SHA256SUMS, signed by the publisher (openpgp); the archive, which must match it
//! ```
//!
//! # Invariants
//!
//! - A binary is installed only if its archive matches the SHA-256 that the publisher signed. Mirrors are untrusted.
//! - Installation is atomic: a version is renamed into place after it is unpacked and synced.
//! - A file lock, released when its holder exits, allows one download per version across processes.
//! - Only the binary and its license are extracted.
//!
//! # Failure modes
//!
//! Each [`Error`] has an actionable message. An interrupted download resumes immediately or on the next install, and
//! restarts if the leftover data fails the checksum. A crash leaves files in `incoming/`, which the next install of
//! that version removes.

mod archive;
mod download;
mod error;
mod install;
mod openpgp;
mod publisher;
mod request;

pub use download::{download_client, fill as download};
pub use error::Error;
pub use install::{Installed, Progress, Toolchain};
pub use openpgp::{Fingerprint, PublicKey, VerifyError};
pub use publisher::{Publisher, platform, sum_of};
pub use request::{InstallRequest, run_install};
pub use versions::{BadConstraint, Constraint, Engine, Version};
