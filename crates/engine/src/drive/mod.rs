//! Drives one run: reads it, does what is due, and records the result.

pub(crate) mod driver;
pub(crate) mod error;
mod local_stage;
pub(crate) mod parking;
mod slot_loan;
mod stall;
