//! Applies on agents, when the agent, the daemon or the network fails.

mod faults;
mod recovery;
