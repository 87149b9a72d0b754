//! The crate's integration tests, in one binary to save build time.
#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

mod must_never_happen;
mod pauses;
mod readiness;
mod table;
