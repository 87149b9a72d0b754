//! The API over a real engine and a real store, request by request. One program, since linking it takes longer than running it.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "helpers of tests are tests")]
#![allow(unreachable_pub, reason = "there is nobody outside")]

mod audit;
mod authorisation;
mod configuration_uploads;
mod conformance;
mod logs;
mod openapi;
mod organizations;
mod policy_sets;
mod ranges;
mod requests;
mod round_trip;
mod runs;
mod state_uploads;
mod support;
mod tags;
mod teams;
mod variables;
mod workspaces;
