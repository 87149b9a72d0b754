//! Plans and applies on agents.

mod access;
mod held;
mod kubernetes;
mod module_cache;
mod runs;
