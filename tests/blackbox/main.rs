//! Tests the guarantee with the real binary and real Terraform: nothing is lost, stuck, applied twice or applied without
//! consent.
//!
//! `transitions` has a test for each row of the run lifecycle. The black-box tests of features are in `tests/extended`.
#![allow(unreachable_pub, reason = "modules of one test binary")]
#![allow(clippy::expect_used, clippy::unwrap_used, clippy::print_stderr, reason = "tests")]

mod abnormal_exits;
mod agents;
mod apply_gate;
mod cancel;
mod consent;
mod crash;
mod interface;
mod isolation;
mod permissions;
mod secrets;
#[allow(dead_code, unused_imports, reason = "each suite uses a part of the harness")]
mod support;
mod transitions;
mod upgrade;
