//! The Terraform imports, derived from plans.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "these are tests, with their helpers")]

mod derived;
mod legacy;
mod mocks;
mod real;
