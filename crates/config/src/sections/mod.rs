//! One file for each kind of block.

mod agent_pool;
mod cluster;
mod command_options;
mod connection;
mod defaults;
mod engine;
mod for_each;
mod kubernetes;
mod labels;
mod policy_set;
mod relations;
mod retention;
mod schedules;
mod server;
mod settings;
mod source;
mod storage;
mod team;
mod tokens;
mod user;
mod vcs;
mod workspace;

pub(crate) use agent_pool::agent_pool;
pub(crate) use connection::connection;
pub(crate) use engine::engines;
pub(crate) use labels::register;
pub(crate) use policy_set::policy_set;
pub(crate) use server::server;
pub use settings::{check_environment_size, forbidden_environment};
pub(crate) use team::{team, warn_without_owners};
pub(crate) use user::{Identities, user};
pub(crate) use workspace::Workspaces;
