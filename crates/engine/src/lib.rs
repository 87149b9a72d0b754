//! The actors that take runs through their lifecycle, and what they do in each stage.
//!
//! ```text
//!  act, request                what people ask for: decided and recorded in the caller's task
//!  store.changes() ─────────>  actors: Root ─ Workspaces ─ Workspace ─ Run
//!                                       supervisor  slots      queue     one driver
//!                                                                          │
//!  drive                       one run: read it, see what is due, do it, record what came of it
//!  automation                  runs for pushes, pull requests, schedules and drift detection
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

mod act;
mod actors;
mod automation;
mod clean_up;
mod consent;
mod context;
mod directory;
mod drive;
mod engine;
mod fault;
mod follow_up;
mod hidden;
mod host;
mod identity;
mod log;
mod log_watch;
mod make_way;
mod manage;
mod mask;
mod measure;
mod place;
mod push;
mod queue_run;
mod refusal;
mod request;
mod reserve;
mod restored;
mod retention;
mod roll_back;
mod run_dir;
mod run_files;
mod run_tasks;
mod run_variables;
mod secrets;
mod settings;
mod slot_loan;
mod stage;
mod state;
mod state_keeper;
mod stored_plan;
mod supervise;
mod sync_workspaces;
mod terraform;
mod trouble;
mod upload;
mod variables;

pub use act::RunAction;
pub use automation::{
    Assessment, ConnectionCheck, Explanation, PullRequestStatus, Synced, check_repositories,
    check_trigger_settings,
};
pub use context::toolchain;
pub use directory::{ActingRun, Directory, KnownTeam, Who, rights as rights_of, team_of_file};
pub use engine::{Ended, Engine, Parts, StartError};
pub use host::HostEnvironment;
pub use log::Log;
pub use log_watch::LogTail;
pub use manage::{
    LONGEST_TAG, MAX_POLICY, NotificationChange, OAuthClientChange, RunTaskChange, ShownNotification,
    ShownRunTask, ShownVariable, TaskAnswer, TokenRequest, VariableChange, WorkspaceRequest, check_name,
    enforcement_level, is_tag_key, membership_id, new_token,
};
pub use mask::Mask;
pub use push::{StateAnnouncement, StatePush};
pub use refusal::Refusal;
pub use request::RunRequest;
pub use restored::end_what_was_under_way;
pub use retention::Removed;
pub use run_dir::{RunDir, sealed_files};
pub use settings::PublicSettings;
pub use stage::set_settings;
pub use terraform::{Program, install_command, look_up as find_program, programs_of};
pub use variables::run_write_variables;
