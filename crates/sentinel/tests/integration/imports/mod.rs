//! Specification tests for the standard imports.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "these are tests, with their helpers")]

mod collection;
mod decimal;
mod http;
mod misc;
mod time;
mod version;
