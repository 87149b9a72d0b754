//! The arguments of `signalbox plan`.

use clap::Args;
use clap_complete::engine::ArgValueCompleter;

use super::change::ViewArgs;
use super::rehearsal::RehearsalArgs;
use crate::complete;

#[derive(Debug, Clone, Args)]
pub(crate) struct PlanArgs {
    /// Plan these workspaces, even if your edits do not affect them; `*` matches any text. Default: those that use a file that you changed
    #[arg(value_name = "WORKSPACE", add = ArgValueCompleter::new(complete::workspaces))]
    pub(crate) workspaces: Vec<String>,
    /// Exit with 0 if no plan has changes, 1 after an error, and 2 if a plan has changes
    #[arg(long)]
    pub(crate) detailed_exitcode: bool,
    /// Also print the logs, with the workspace before each line
    #[arg(long)]
    pub(crate) logs: bool,
    #[command(flatten)]
    pub(crate) rehearsal: RehearsalArgs,
    #[command(flatten)]
    pub(crate) view: ViewArgs,
}
