//! Installs modules from a loopback git server, and compares the result with the real `terraform`.
#![allow(unreachable_pub, reason = "modules of one test binary")]
#![allow(clippy::expect_used, clippy::unwrap_used, reason = "tests")]

mod cache;
mod engine;
mod fixture;
mod isolation;
mod server;
