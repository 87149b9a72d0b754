//! Installs small fake providers from loopback servers, and compares the results with a bare `terraform init`.
//!
//! Set `SIGNALBOX_TEST_ENGINE` to the path of another `terraform` or `tofu` to test against it.
#![allow(clippy::unwrap_used, reason = "these are tests")]

mod cache;
mod fixture;
mod isolation;
mod lock_files;
mod selection;
mod server;
