//! Runs that no user queues: for pushes, pull requests, schedules and drift detection.
//!
//! ```text
//!  webhook, poll, user ──> fetch ──> pushes ──> runs
//!                            ├─────> publishing ──> module versions
//!                            └─────> pull_requests ──> reconcile ──> runs
//!  changes of runs ──────────────────────────────────> reconcile ──> delivery
//!  clock ──> schedules ──> drift ──> runs
//! ```
//!
//! * The `automation` crate decides. This module collects the facts, and carries out the decisions.
//! * Runs follow from refs and stored records, never from events. A webhook only makes the next fetch happen sooner.
//! * A record is written in the same transaction as its run, or before it with the run's ID. So a crash neither loses nor repeats one.
//! * What a forge should show is derived from the records, and sent until the forge has accepted it.

mod actor;
mod analysis;
mod api_settings;
mod comments;
mod delivery;
pub(crate) mod drift;
mod error;
mod explain;
mod follow;
mod head_pipelines;
mod modules;
mod order;
pub(crate) mod pinning;
mod plans;
pub(crate) mod ports;
mod posting;
mod publishing;
mod pull_requests;
mod pushes;
mod reconcile;
mod records;
mod registry;
pub(crate) mod remote;
mod requests;
pub(crate) mod reviewed;
mod schedules;
pub(crate) mod sources;
mod triggers;
mod waivers;
pub(crate) mod watched;

pub(crate) use actor::Automation;
pub use api_settings::check_trigger_settings;
pub use explain::{Explanation, PullRequestStatus};
pub use modules::RegistryModule;
pub use ports::{Connector, ForgeApi, Git, NetworkConnector};
pub use records::Assessment;
pub use remote::{ConnectionCheck, check_repositories};
pub use requests::Synced;
pub use waivers::PullRequestOverride;
