//! Random histories of user actions, config edits and faults; see docs/internals/history-test.md.
//!
//! The engine, the store and the agents are real. Terraform, the network and the clock are simulated. This is a separate test
//! binary, because it moves the clock only when every thread of the process is idle.
#![allow(unreachable_pub, reason = "one binary")]
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "helpers of tests are tests")]

mod actions;
mod generate;
mod ledger;
mod machine;
mod network;
mod process;
mod scenarios;
mod terraform;
mod verify;
mod world;

use proptest::test_runner::{Config, TestError, TestRunner};

use crate::world::World;

#[test]
fn random_histories_keep_the_guarantee() {
    let cases = std::env::var("SIGNALBOX_HISTORIES").map_or(40, |cases| cases.parse().unwrap());
    let config = Config { cases, failure_persistence: None, ..Config::default() };
    let config = Config { max_shrink_iters: config.max_shrink_iters.min(200), ..config };
    let result = TestRunner::new(config).run(&generate::history(), |(setup, actions)| {
        World::new(setup).perform(&actions).recover_and_verify();
        Ok(())
    });
    match result {
        Err(TestError::Fail(why, history)) => panic!("{history:?}\n{why}"),
        other => other.unwrap(),
    }
}
