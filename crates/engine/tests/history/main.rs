//! Random histories of user actions, config edits and faults; see docs/internals/history-test.md.
//!
//! The engine, the store and the agents are real. Terraform, the network and the clock are simulated. This is a separate test
//! binary, because it moves the clock only when every thread of the process is idle.
#![allow(unreachable_pub, reason = "one binary")]
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "helpers of tests are tests")]

mod actions;
mod generate;
mod git;
mod install;
mod ledger;
mod machine;
mod network;
mod process;
mod scenarios;
mod search;
mod terraform;
mod verify;
mod world;

use crate::world::World;

#[test]
fn random_machine_histories() {
    search::run(15, &generate::history(), |(setup, actions)| {
        let mut world = World::new(setup);
        world.perform(&actions).recover_and_verify();
        let ledger = world.ledger();
        let applies = ledger.runs.values().filter(|facts| facts.was_applied).count();
        [
            ("applies", applies),
            ("histories with a lost launch reply", usize::from(ledger.lost_launch_replies > 0)),
        ]
        .into()
    });
}

const OWNER: authz::Principal = authz::Principal::User("owner");
