//! The crate's integration tests, in one binary to save build time.

mod arbitrary;
mod automation;
mod common;
mod controls;
mod diagnostics;
mod discovered;
mod language;
mod mistakes;
mod scale;
