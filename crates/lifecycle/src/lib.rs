//! The run lifecycle: states, transitions and permissions.
//!
//! This crate is pure logic, with no I/O, clock or async runtime. Actors, HTTP handlers and processes carry out its
//! decisions.
//!
//! ```text
//!  Pending ──────> Planning ──────> Policy Check ──────────> Applying ──> Applied
//!     │               │             Policy Override │           │
//!     v               v             Policy Checked  │           v
//!  Discarded      Plan Errored      Needs Confirm.  v       Apply Errored
//!  Canceled       Canceled                      Discarded   Canceled
//!                 No Changes
//! ```
//!
//! * [`step`](fn@step) is the only function that changes a run's state. Each row of its transition table has a
//!   [`Rule`].
//! * [`due`] returns the work that a state requires. It does not depend on history, so a restarted daemon resumes
//!   through the same code path.
//! * [`readiness`] returns everything that a run waits for, as listed in the [`catalog`]. It builds on [`queue`], which
//!   orders the runs of a workspace, and [`slots`], which limits concurrent executions.
//! * [`gate`] decides whether an apply may start, given its plan and the workspace's [`baseline`] and [`pause`].
//! * [`access`] defines permissions.
//! * [`PlanOptions`] defines a run's `terraform plan` modes.
//! * [`wire`] maps states to the status strings of the Terraform Enterprise API.
//!
//! Invariants, checked in `tests/integration/must_never_happen.rs`:
//! * A final state has no transitions.
//! * Every other state either awaits a user or has work due.
//! * An illegal event changes nothing.
//! * An apply follows only a plan that was confirmed or is eligible for auto-apply.

pub mod access;
pub mod approvals;
pub mod attention;
mod backing;
pub mod baseline;
pub mod branch;
pub mod catalog;
mod cause;
pub mod claims;
pub mod cli_args;
mod command_options;
pub mod confirmation;
pub mod consent;
pub mod controls;
mod counts;
pub mod deletions;
mod event;
pub mod evidence;
pub mod extra_arguments;
mod facts;
mod failure;
mod fingerprints;
pub mod gate;
pub mod history;
pub mod hook;
pub mod id;
pub mod identity;
pub mod inputs;
pub mod integration;
pub mod job;
pub mod names;
pub mod next_step;
pub mod obstacle;
pub mod option_kinds;
mod option_table;
pub mod org_queue;
pub mod own_values;
pub mod pause;
mod plan_facts;
mod plan_options;
mod progress;
pub mod queue;
pub mod readiness;
mod refresh;
mod requirement;
pub mod retention;
pub mod reviews;
pub mod revision;
pub mod rollout;
pub mod shared_state;
pub mod slots;
mod stage_error;
mod state;
pub mod state_edit;
pub mod status;
mod step;
mod task_stage;
pub mod team_values;
pub mod turns;
pub mod unapplied_plan;
pub mod undo;
pub mod upgrade;
pub mod wire;

pub use access::{AccessLevel, OrganizationPermissionSet, WorkspacePermissionSet};
pub use backing::{Backing, BackingChange, BackingRefused, BackingUse, UnknownBacking};
pub use cause::RunCause;
pub use command_options::CommandOptions;
pub use consent::Consent;
pub use counts::Counts;
pub use event::{ApplyOutcome, Event, PlanOutcome, PolicyOutcome};
pub use facts::{Facts, Priority};
pub use failure::{FailedStep, Failure, PLAN_STEP};
pub use plan_facts::PlanFacts;
pub use plan_options::{Contradiction, PlanAttributes, PlanOptions, RunVariable};
pub use progress::Progress;
pub use refresh::{Labels as RefreshLabels, Refresh};
pub use stage_error::StageError;
pub use state::{Execution, Stage, State, UnknownState, Work};
pub use step::{Due, Illegal, Rule, Transition, due, step};
pub use task_stage::{TaskStage, TaskStages};
