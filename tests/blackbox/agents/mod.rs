//! Plans and applies on agents.

mod access;
mod faults;
mod kubernetes;
mod runs;
mod support;
