//! Tests the Sentinel implementation against third-party policies. Runs all their test cases, and compares derived
//! Terraform imports with each mock that embeds its raw plan.
//!
//! The corpus has one directory per repository. It is not part of this project, and is never modified. Cases that
//! cannot run here are skipped with a reason; all others must pass.

mod cases;
mod derivation;

pub use cases::{Outcome, Repository, Skipped, run};
pub use derivation::{Derivation, derivation};
