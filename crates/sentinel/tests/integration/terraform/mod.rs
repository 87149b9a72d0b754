//! The Terraform imports, derived from plans.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "these are tests, with their helpers")]

mod derived;
mod mocks;
mod old;
mod real;
