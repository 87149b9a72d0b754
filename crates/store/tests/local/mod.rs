//! Tests of a store with SQLite and local files.

mod data_dir;
mod durability;
mod encryption;
mod terraform;
