//! Tests of plan reviews.
#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

mod completeness;
mod differential;
mod facts;
mod grouping;
mod masking;
mod order;
mod reading;
mod recorded;
mod secrets;
