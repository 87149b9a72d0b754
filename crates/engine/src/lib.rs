//! The actors, queues and stages that take runs through their lifecycle.
//!
//! ```text
//!  runs                        user requests, decided and recorded in the caller's task
//!  store.changes() ─────────>  actors: Root ─ Workspaces ─ Workspace ─ Run
//!                                       supervisor  slots      queue     one driver
//!                                                                          │
//!  drive                       reads one run, does the work that is due, and records the result
//!  repositories                watched repositories and dependencies, which the `watcher` crate keeps current
//!  agents                      plans and applies on other machines
//!  stage                       prepares each stage, and interprets its result
//! ```
//!
//! Each module uses only lower ones (docs/internals/extending.md, "The engine's layers").
//!
//! * **Actors are level-triggered.** Their memory is a cache, and messages are hints. Unfinished runs are reconciled
//!   periodically, so a lost message costs seconds.
//! * **Decisions are pure.** The store validates each transition with [`lifecycle::step`](fn@lifecycle::step) inside
//!   its transaction, and [`lifecycle::due`] determines the next work.
//! * **All changes go through the store.** Actors learn of them only from its change feed.
//! * **Terraform outlives the daemon.** Stages run in separate executor processes.
//! * **State is stored first.** A stage that may have written state ends only once that state is stored
//!   (`state::collect`).
//!
//! Failed actors restart with exponential backoff (`actors::supervise`). If a run's driver keeps failing, it ends the
//! run in last-resort mode (`drive::driver::Mode`), and the queue continues. Workspace actors restart indefinitely. If
//! their supervisor keeps failing, the daemon exits.

mod access;
mod actors;
mod admin_port;
mod agents;
mod audit;
mod capacity;
mod check_results;
mod consent;
mod context;
mod drive;
mod engine;
mod fault;
mod identity;
mod local;
mod logs;
mod measure;
mod notifications;
mod people;
mod readiness;
mod refusal;
mod reload;
pub mod repositories;
mod request;
mod revisions;
mod run_data;
mod run_tasks;
mod runs;
mod search_index;
mod stage;
mod stamp_key;
mod start;
mod state;
mod upgrade;
mod upkeep;
mod watcher_port;
mod workspaces;

pub use actors::supervise;
pub use admin_port::AdminPort;
pub use agents::{AgentCaller, AgentError, JobChanges, JobInput, JobSigner, PoolJob, PoolStatus};
pub use capacity::withheld::Withheld;
pub use consent::freezes::ListedFreeze;
pub use consent::overrides::Override;
pub use consent::request::Selected;
pub use consent::selection::{ReviewStatus, confirmation_applies};
pub use consent::waivers::PullRequestOverride;
pub use context::Parts;
pub use engine::Engine;
pub use identity::keys::PublishedKey;
pub use logs::watch::LogTail;
pub use logs::{OutboundMask, StateSecrets};
pub use notifications::subscribed;
pub use people::dependents::{Dependents, ShortRule};
pub use readiness::policy_versions::PolicyVersions;
pub use refusal::Refusal;
pub use reload::binding::Release;
pub use reload::control_changes::ControlChange;
pub use request::RunRequest;
pub use request::check_text;
pub use request::follow_up_id;
pub use revisions::configuration_archive;
pub use run_data::stored_plan::{self, PlanVariables, Reviewed};
pub use runner::{HostEnvironment, Log, RunDir};
pub use runs::act::RunAction;
pub use runs::ending::DECIDED_AT_ONCE;
pub use runs::queue::Submission;
pub use runs::state_push::{StatePush, StateUploadRequest};
pub use runs::undo::Restoration;
pub use runs::undo_change::{UndoAudit, UndoPart, UndoResult};
pub use runs::untrusted::restrict_for_pull_request;
pub use stage::set_settings;
pub use start::{Ended, StartError};
pub use upkeep::leftovers::discard_run_files;
pub use upkeep::restored::{Recovery, cancel_unfinished_runs};
pub use upkeep::retention::Removed;
pub use watcher_port::WatcherPort;
pub use workspaces::declare::{FileManaged, variable_text};
pub use workspaces::derived::{DerivedChange, Omitted};
pub use workspaces::layers::{Layers, layers};
pub use workspaces::running::WorkspaceSettings;
pub use workspaces::settings::PublicSettings;
pub use workspaces::sync::{Admitted, ReloadError, SyncError};
pub use workspaces::team_variables::{FileVariables, Ignored, Slot, StoredVariables};
