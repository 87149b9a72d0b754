//! Plans and applies on agents.

mod access;
mod faults;
mod runs;
mod support;
