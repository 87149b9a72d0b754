//! The runs that are reviewed and decided together.

use std::fmt;

use lifecycle::id::{ChangeId, RunId};
use store::Run;

/// The most run IDs in one path.
pub(crate) const MAX_LISTED: usize = 200;

/// What the `{change}` of a path names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Selection {
    Change(ChangeId),
    /// Each workspace's plan that waits for a person.
    Waiting,
    /// Each workspace's current run, if that has failed.
    Failed,
    /// Each workspace's last drift check, if that found something.
    Drifted,
    Runs(Vec<RunId>),
}

impl Selection {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        match text {
            "waiting" => Some(Self::Waiting),
            "failed" => Some(Self::Failed),
            "drifted" => Some(Self::Drifted),
            _ => text.parse().ok().map(Self::Change).or_else(|| {
                let ids: Vec<RunId> = text.split(',').map(|id| id.parse().ok()).collect::<Option<_>>()?;
                (ids.len() <= MAX_LISTED).then_some(Self::Runs(ids))
            }),
        }
    }

    /// Whether a decision may name the run. One that has just stopped waiting gets a better error from the decision itself.
    pub(crate) fn admits(&self, run: &Run) -> bool {
        match self {
            Self::Change(id) => run.options.change == Some(*id),
            Self::Waiting | Self::Failed | Self::Drifted => true,
            Self::Runs(ids) => ids.contains(&run.id),
        }
    }
}

impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Change(id) => id.fmt(f),
            Self::Waiting => f.write_str("waiting"),
            Self::Failed => f.write_str("failed"),
            Self::Drifted => f.write_str("drifted"),
            Self::Runs(ids) => f.write_str(&Vec::from_iter(ids.iter().map(RunId::to_string)).join(",")),
        }
    }
}
