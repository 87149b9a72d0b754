//! Plans and applies on agents.

mod access;
mod faults;
mod held;
mod kubernetes;
mod module_cache;
mod recovery;
mod runs;
mod support;
