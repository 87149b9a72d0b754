//! API integration tests against a real engine and store. They share one binary, because linking takes longer than
//! running them.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "helpers of tests are tests")]
#![allow(unreachable_pub, reason = "there is nobody outside")]

mod audit;
mod authorisation;
mod config_changes;
mod configuration_uploads;
mod conformance;
mod logs;
mod openapi;
mod organizations;
mod policy_sets;
mod projects;
mod ranges;
mod relationships;
mod requests;
mod round_trip;
mod runs;
mod state_uploads;
mod support;
mod tags;
mod teams;
mod variables;
mod workspaces;
