//! The crate's integration tests, in one binary to save build time.

mod literals;
mod structure;
mod terraform;
mod whole_parser;
