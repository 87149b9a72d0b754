//! Judges what Signalbox did by what was pushed and what users decided. It uses none of Signalbox's own rules.

pub mod branches;
mod consent;
pub mod drift;
mod edits;
pub mod facts;
pub mod fairness;
mod inputs;
pub mod ledger;
mod order;
mod pauses;
mod promises;
pub mod reports;
mod reviews;
pub mod revisions;
mod runs;
pub mod seen;
mod settings;
mod taint;
mod teardown;
mod undo;
mod unseen;
