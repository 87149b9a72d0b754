//! The crate's integration tests, in one binary to save build time.

mod must_never_happen;
mod readiness;
mod table;
