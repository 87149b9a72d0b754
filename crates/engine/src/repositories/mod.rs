//! Which repositories, schedules and dependencies the settings call for, and how the repositories are reached.
//!
//! The engine reads these to pin, order and stage runs. The `watcher` crate keeps them fetched.

mod accounts;
mod api_settings;
pub(crate) mod called;
mod commits;
mod error;
mod merge;
mod ports;
mod registry;
mod remote;
mod rounds;
pub(crate) mod sources;
mod state;
mod variables;
mod watched;

pub use api_settings::check_trigger_settings;
pub use error::Error;
pub use ports::{Connector, ForgeApi, Git, NetworkConnector};
pub use remote::{Link, Remote, Tenant, mirror_path, mirrors_directory};
pub use rounds::Rounds;
pub use state::Repositories;
pub use watched::{
    Flow, FollowedUnit, Interruption, Live, OnPush, PackageKey, Ranges, Registry, Repository, Searched,
    Timetable, Watch,
};
