//! The crate's integration tests, in one binary to save build time.

mod differential;
mod literals;
mod structure;
mod terraform;
