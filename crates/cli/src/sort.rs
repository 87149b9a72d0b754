//! The `--sort` option of lists.

use std::cmp::Ordering;

use clap::ValueEnum;
use client::Run;

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Sort {
    /// By workspace name
    Name,
    /// Runs that wait for a user first, then those in progress
    State,
    /// Most destructive plan first
    Plan,
    /// Newest run first
    Time,
}

impl Sort {
    /// Each row is a workspace's name and a run.
    pub(crate) fn compare<'r>(
        self,
        (name, run): (&str, Option<&'r Run>),
        (other_name, other): (&str, Option<&'r Run>),
    ) -> Ordering {
        let state = |run: &'r Run| (run.awaits_user(), !run.is_final(), run.is_errored(), run.label());
        match self {
            Self::Name => name.cmp(other_name),
            Self::State => other.map(state).cmp(&run.map(state)),
            Self::Plan => other.and_then(Run::plan_counts).cmp(&run.and_then(Run::plan_counts)),
            Self::Time => other.map(|run| run.created_at).cmp(&run.map(|run| run.created_at)),
        }
    }
}
