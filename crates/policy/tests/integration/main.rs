//! The crate's integration tests, in one binary to save build time.

mod big_plan;
mod common;
mod levels;
mod loading;
mod rego;
mod report;
mod sentinel;
mod terraform;
