//! A typed async client for the daemon's Terraform Enterprise v2 API and its extensions under `/api/signalbox/v1`. Used
//! by the CLI, the web UI and the black-box tests.
//!
//! This crate is internal: its Rust API changes without notice. Other programs use the HTTP API.
//!
//! ```text
//!  Client ── requests ──> wire documents ──> Workspace, Run, Plan, Apply, PolicyCheck, RunEvent
//!     └───── streams ───> event stream ─ sse::Parser ─> follow_run: states, follow_log: bytes
//! ```
//!
//! * Every error response becomes a [`ClientError`] with the daemon's message.
//! * A run's state, display name and finality come from the daemon, and are never derived here. Unknown states are
//!   preserved ([`RunState`]).
//! * A log stream yields each byte exactly once and in order, across reconnects. It resumes from the last byte
//!   delivered, and verifies each chunk's offset.
//! * [`Client::in_process`] calls an in-process daemon without a network connection, with the same results.
//!
//! Failure modes: an ordinary request fails immediately if the daemon is unreachable. A stream reports
//! [`Update::Interrupted`], reconnects with exponential backoff, and fails once the outage exceeds
//! [`Client::with_reconnect_timeout`]. Disconnecting a client never affects the run that it follows.

mod access;
mod applies;
mod applies_csv;
mod audit;
mod changes;
mod config;
mod controls;
mod document;
mod error;
mod http;
mod identity;
mod labels;
mod log;
mod log_download;
mod modules;
mod notifications;
mod organization;
mod overrides;
mod page;
mod plan_products;
mod planned;
mod queue;
mod raw;
mod recovery;
mod resources;
mod retry;
mod run;
mod runs;
pub mod sse;
mod state_history;
mod states;
mod stream;
mod variables;
mod vcs;
mod working_tree;
mod workspace;
mod workspace_settings;
mod workspaces;

pub use applies::{AppliesQuery, Evidence};
pub use audit::AuditFilter;
pub use changes::{Decision, PlanFingerprint};
pub use error::{ClientError, Problem, Problems};
pub use http::Client;
pub use lifecycle::{PlanOptions, Progress, Refresh, RunVariable, Stage};
pub use log::{LogPosition, LogView};
pub use notifications::{DEFAULT_TRIGGERS, TRIGGERS, notification_host};
pub use organization::Member;
pub use page::Page;
pub use planned::Planned;
pub use queue::QueuedRun;
pub use raw::{RawRequest, RawResponse};
pub use run::{Run, RunEvent};
pub use runs::{RUN_OPERATIONS, RunAction, RunFilter, RunSearch};
pub use state_history::{StateDiff, StateHistoryEntry};
pub use stream::{LogChunk, Update};
pub use variables::{AttachedSet, Scope, VariableOwner};
pub use wire::{
    Account, Apply, AuditEntry, AuditResource, CheckedPolicy, CheckedSet, DriftStatus, ModuleVersion, NewRun,
    Plan, PolicyCheck, RegistryModule, ResourceCounts, RunState, StateOutput, StateVersion, SyncedRepository,
    Tone, VcsExplanation, WorkspaceSource,
};
pub use workspace::{LockedBy, Workspace};
pub use workspace_settings::{ACCESS_LEVELS, Grant, access_level};
pub use workspaces::WorkspaceFilter;
