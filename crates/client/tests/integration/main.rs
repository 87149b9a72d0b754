//! The crate's integration tests, in one binary to save build time.

mod api;
mod follow_log;
mod requests;
mod server;
