//! While a workspace is paused, its plans wait for a person (docs/guides/auto-apply.md).
//!
//! A short list of events starts a pause, and only a person ends it. Nothing here compares commits or plans, or guesses what
//! someone meant.

mod events;
mod reason;
mod rules;
mod run;

pub use events::EndedApply;
pub use reason::{PauseReason, Scope};
pub use rules::Pause;
pub use run::{Purpose, RunProfile};
