//! Random histories of user actions, pushes, config edits and faults; see docs/internals/history-test.md.
//!
//! The engine, the store and the agents are real. Terraform, Git, the forge, the network and the clock are simulated. This is a
//! separate test binary, because it moves the clock only when every thread of the process is idle.
#![allow(unreachable_pub, reason = "one binary")]
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "helpers of tests are tests")]

mod actions;
mod comments;
mod controls;
mod discovery;
mod generate;
mod install;
mod oracle;
mod pauses;
mod process;
mod recovery;
mod reviews;
mod scenarios;
mod search;
mod settings;
mod simulation;
mod switches;
mod verify;
mod world;

#[test]
fn random_histories() {
    search::run(5);
}

const OWNER: authz::Principal = authz::Principal::User("owner");
