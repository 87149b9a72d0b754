//! A typed, asynchronous client of the Terraform Enterprise v2 API as the daemon serves it, and of the streams
//! that the daemon adds to it under `/api/signalbox/v1`. The command line and the black-box tests use it.
//!
//! ```text
//!  Client ── requests ──> documents of the crate wire ──> Workspace, Run, Plan, Apply, PolicyCheck, RunEvent
//!     └───── streams ───> event stream ─ sse::Parser ─> follow_run: states, follow_log: bytes
//! ```
//!
//! * Every answer that is not a success is a [`ClientError`] in the words of the daemon.
//! * The state of a run, its name and whether it is final are what the daemon says: nothing is derived here. A state
//!   that this release does not know is kept as it came ([`RunState`]).
//! * A followed log gives each byte once and in order, over any number of lost connections: it asks for what comes
//!   after the last byte that it gave, and checks the place of each piece that arrives.
//! * A daemon in the same process is asked without a connection ([`Client::within`]), and answers the same.
//!
//! Failure modes: an ordinary request fails at once when the daemon can't be reached. A stream tries again with
//! growing pauses, says so ([`Update::Interrupted`]), and ends with the error when it had no answer for longer than
//! [`Client::with_patience`] allows. A run that is followed goes on in the daemon whatever becomes of the client.

mod audit;
mod changes;
mod config;
mod document;
mod error;
mod http;
mod labels;
mod log;
mod modules;
mod notifications;
mod organization;
mod page;
mod raw;
mod resources;
mod retry;
mod run;
mod runs;
pub mod sse;
mod state_diff;
mod state_history;
mod states;
mod stream;
mod variables;
mod vcs;
mod workspace;
mod workspace_settings;
mod workspaces;

pub use changes::{Decision, Shown};
pub use error::{ClientError, Problem, Problems};
pub use http::Client;
pub use labels::LabeledWorkspace;
pub use lifecycle::{PlanOptions, Progress, RunVariable, Stage};
pub use log::{LogPlace, LogView};
pub use notifications::{DEFAULT_TRIGGERS, TRIGGERS, notification_host};
pub use organization::Member;
pub use page::Page;
pub use raw::{RawRequest, RawResponse};
pub use run::{Run, RunEvent, TaskStage, Tone};
pub use runs::{RUN_OPERATIONS, RunAction, RunFilter, RunSearch};
pub use state_diff::StateChange;
pub use state_history::{StateDiff, StateHistoryEntry};
pub use stream::{LogChunk, Update};
pub use variables::{AttachedSet, Scope, VariableOwner};
pub use wire::{
    Account, Apply, Assessment, AuditEntry, AuditResource, CheckedPolicy, CheckedSet, DriftStatus,
    ModuleVersion, NewRun, Plan, PolicyCheck, RegistryModule, ResourceCounts, RunExtras, RunState,
    StateOutput, StateVersion, SyncedRepository, VcsExplanation, WorkspaceSource,
};
pub use workspace::{LockedBy, Workspace};
pub use workspace_settings::{ACCESS_LEVELS, Grant};
pub use workspaces::WorkspaceFilter;
