//! Tests the configuration proposed for sample repositories.
#![expect(clippy::unwrap_used, reason = "tests")]

mod atlantis;
mod large;
mod layouts;
mod support;
mod units;
