//! In-process engine tests with a real store, a scripted executor and a paused clock.
//!
//! [`support::Scripted`] replaces real processes, and [`support::TestDaemon`] can crash the daemon at any point. This covers
//! every lifecycle transition and crash point in milliseconds.
//!
//! Only tests advance the clock, so work that wrongly waits for the periodic reconciler fails its test.

#![allow(unreachable_pub, reason = "one binary")]
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "helpers of tests are tests")]

mod cancel_crashes;
mod claims;
mod crash_points;
mod crashes;
mod errors;
mod executor_errors;
mod fetch;
mod hints;
mod maintenance;
mod panics;
mod property;
mod queue;
mod rows;
mod rows_apply;
mod rows_of_any_stage;
mod rows_plan;
mod rows_policy;
mod rows_tasks;
mod support;
