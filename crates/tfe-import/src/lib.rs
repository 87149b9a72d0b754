//! Copies an organization from HCP Terraform or Terraform Enterprise, through the API of both servers.
//!
//! ```text
//! snapshot ──> copy ──> snapshot ──> assess ──> cutover
//! both sides   settings  Signalbox   findings   lock the source, copy the state, activate
//! ```
//!
//! Invariants:
//! - Progress is stored only in the two servers (`marker`), so an interrupted import can be repeated from any machine.
//! - A workspace is locked, and has no repository, trigger or auto-apply, until its state is verified and no finding holds it.
//! - A workspace of the config file keeps its settings, and is filled only while it has no state (`declared`).
//! - The only change to the source is a lock, and only `cutover` takes it.
//! - A token goes only to its own origin. Errors contain no token and no download or upload URL.

mod api;
mod assess;
mod backend;
mod copy;
mod cutover;
mod declared;
mod document;
mod environment;
mod error;
mod import;
mod marker;
mod options;
mod pairing;
mod report;
mod settings;
mod snapshot;
mod state;
mod trigger_paths;
mod unsupported;

pub use api::Api;
pub use error::Error;
pub use import::import;
pub use options::{Mode, Options, Progress};
pub use report::{Finding, Kind, Report, StateSummary, Status, WorkspaceReport};
