//! Policy sets: configuration, modules, evaluation, outcomes; the test runner; limits; masking.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "these are tests, with their helpers")]

mod config;
mod config_json;
mod config_nesting;
mod config_overrides;
mod errors;
mod evaluation;
mod formatter;
mod limits;
mod metering;
mod modules;
mod params;
mod remote;
mod runner;
mod stack;
