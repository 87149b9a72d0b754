//! Finds the failed applies that no later run has repaired.

use std::collections::HashSet;

use lifecycle::{Stage, State};

use super::Records;
use crate::Error;
use crate::record::{PageRequest, Run, RunFilter};

/// How many of the newest failed and canceled applies are examined.
const MAX_EXAMINED: u32 = 2000;

impl Records {
    /// For each workspace within the filter, the last apply that failed or was canceled midway, unless a run of the whole
    /// configuration has succeeded since. Starting or discarding another run repairs nothing.
    pub async fn unrepaired_applies(&self, within: RunFilter) -> Result<Vec<Run>, Error> {
        let filter =
            RunFilter { states: Some(vec![State::ApplyErrored, State::Canceled(Stage::Apply)]), ..within };
        let mut failed = self.newest_runs(&filter, PageRequest::first(MAX_EXAMINED)).await?.items;
        let mut seen = HashSet::new();
        failed.retain(|run| {
            run.has_launched_apply() && run.options.state_edit.is_none() && seen.insert(run.workspace)
        });
        let baselines = self.baselines(&Vec::from_iter(seen)).await?;
        let baseline = |run: &Run| baselines.get(&run.workspace).map(|standing| &standing.baseline);
        failed.retain(|run| {
            baseline(run).is_some_and(|one| one.applied.as_ref().is_none_or(|code| code.seq < run.seq))
        });
        // The baseline's number lacks destroys, runs with variables of their own, and the runs of earlier releases.
        let applies = self
            .runs_with(&Vec::from_iter(failed.iter().filter_map(|run| baseline(run)?.rollout.last_apply)))
            .await?;
        let current = self.current_runs(&Vec::from_iter(failed.iter().map(|run| run.workspace))).await?;
        failed.retain(|run| {
            let last_apply = baseline(run).and_then(|one| applies.get(&one.rollout.last_apply?));
            let repairs = |later: &Run| {
                later.seq > run.seq
                    && matches!(later.state, State::Applied | State::NoChanges)
                    && !later.is_partial()
            };
            !last_apply.into_iter().chain(current.get(&run.workspace)).any(repairs)
        });
        Ok(failed)
    }
}
