//! The actors that take runs through their lifecycle, and what they do in each stage.
//!
//! ```text
//!  act, request                what people ask for: decided and recorded in the caller's task
//!  store.changes() ─────────>  actors: Root ─ Workspaces ─ Workspace ─ Run
//!                                       supervisor  slots      queue     one driver
//!                                                                          │
//!  drive                       one run: read it, see what is due, do it, record what came of it
//!  automation                  runs for pushes, pull requests, schedules and drift detection
//!  agents                      plans and applies on other machines
//!  stage                       what each stage executes, and what its end means
//! ```
//!
//! * **Level-triggered.** An actor reads what it needs, and does what that asks for; its memory is a cache. A message says
//!   "look again" (`actors`); a lost one costs seconds, since every run that is not over is looked at again and again.
//! * **Deciding is elsewhere.** What may happen is [`lifecycle::step`](fn@lifecycle::step), asked by the store inside of
//!   the write; what has to happen is [`lifecycle::due`].
//! * **One road.** Whoever changes something writes to the store. The actors hear of it from the store, and from nobody
//!   else.
//! * **Nothing here owns terraform.** Stages are executions (`stage`) in processes of their own, which outlive every
//!   actor and the daemon.
//! * **State first.** A stage that could have written state is over only when the state is in the store
//!   (`state_keeper`).
//!
//! Failure modes: an actor that fails is restarted with growing pauses (`supervise`); a run whose driver keeps failing
//! is driven to its end in another mode (`drive::Mode`), with its processes gone, and its workspace goes on; a workspace is
//! retried for ever; when the tree itself keeps failing the root ends, and the daemon with it.

mod actors;
mod agents;
mod audit;
mod automation;
mod context;
mod directory;
mod drive;
mod engine;
mod fault;
mod follow_up;
mod hidden;
mod identity;
mod local;
mod logs;
mod manage;
mod measure;
mod new_token;
mod refusal;
mod run_tasks;
mod runs;
mod stage;
mod start;
mod state;
mod upkeep;
mod workspaces;

pub use crate::automation::{
    Assessment, ConnectionCheck, Connector, Explanation, ForgeApi, Git, NetworkConnector,
    PullRequestOverride, PullRequestStatus, RegistryModule, Synced, check_repositories,
    check_trigger_settings,
};
pub use agents::{AgentCaller, AgentError, JobChanges, JobInput, JobSigner, PoolJob, PoolStatus};
pub use context::Parts;
pub use directory::{ActingRun, Directory, KnownTeam, Who, rights as rights_of, team_of_file};
pub use engine::Engine;
pub use logs::watch::LogTail;
pub use manage::{
    MAX_POLICY, NotificationChange, OAuthClientChange, RunTaskChange, ShownNotification, ShownRunTask,
    ShownVariable, TaskAnswer, TokenRequest, VariableChange, WorkspaceRequest, check_name, enforcement_level,
    membership_id,
};
pub use new_token::new_token;
pub use refusal::Refusal;
pub use runner::{HostEnvironment, Log, Mask, RunDir};
pub use runs::act::RunAction;
pub use runs::request::RunRequest;
pub use runs::selection::{Selected, Standing};
pub use stage::set_settings;
pub use start::{Ended, StartError};
pub use state::push::{StateAnnouncement, StatePush};
pub use upkeep::leftovers::discard_run_files;
pub use upkeep::restored::{Recovery, end_what_was_under_way};
pub use upkeep::retention::Removed;
pub use workspaces::layers::{Layers, layers};
pub use workspaces::settings::PublicSettings;
pub use workspaces::sync::SyncError;
