//! Decides which stored workspace each block of the config file stands for, without I/O.

mod model;
mod plan;
mod renames;

pub use model::{FileWorkspaces, SyncReport, WorkspaceBlock};
pub(crate) use model::{Stored, Survey, Surveys, TeamAccess};
pub(crate) use plan::{Plan, plan, to_survey};
pub(crate) use renames::by_name;
