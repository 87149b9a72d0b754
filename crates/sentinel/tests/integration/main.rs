//! The crate's integration tests, in one binary to save build time.

mod api;
mod imports;
mod language;
mod sets;
mod support;
mod terraform;
