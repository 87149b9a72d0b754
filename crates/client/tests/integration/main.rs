//! The crate's integration tests, in one binary to save build time.

mod follow_log;
mod requests;
mod server;
