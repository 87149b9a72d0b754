//! Everything that surrounds the daemon and its agents.

mod archive;
pub mod controls;
pub mod forge;
pub mod machine;
pub mod network;
pub mod outputs;
pub mod outside;
pub mod plan;
mod ports;
pub mod repository;
pub mod state;
mod terraform;
