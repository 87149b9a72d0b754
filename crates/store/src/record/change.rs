//! A change is the set of runs that share a change ID. It has no record of its own.

use lifecycle::State;
use lifecycle::id::ChangeId;

use super::run::Run;
use crate::Digest;

/// Derives the ID from the change's cause, so that runs which are queued after a crash still join it.
pub fn change_id(cause: &[&str]) -> ChangeId {
    let digest = Digest::of(cause.join("\0").as_bytes());
    ChangeId::from_entropy(std::array::from_fn(|index| digest.as_bytes()[index]))
}

/// A summary of a change, limited to the runs that one user may see.
#[derive(Debug, Clone, PartialEq)]
pub struct ChangeOutline {
    /// Its ID.
    pub id: ChangeId,
    /// Its oldest run, which describes its cause.
    pub first: Run,
    /// How many of its current runs are in each state.
    pub states: Vec<(State, u64)>,
}
