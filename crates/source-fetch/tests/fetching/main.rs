//! Tests of fetching, with real directories, repositories, archives and Terraform.

#![expect(clippy::unwrap_used, reason = "what a test sets up is there, or the test fails")]

mod archive;
mod common;
mod directory;
mod git;
mod own_data;
mod property;
mod reuse;
mod step;
mod terraform;
mod withheld;
