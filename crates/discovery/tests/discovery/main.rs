//! Repositories, and the configuration that is proposed for them.
#![expect(clippy::unwrap_used, reason = "tests")]

mod atlantis;
mod layouts;
mod support;
mod units;
