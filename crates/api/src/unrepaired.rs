//! Finds the failures that no later run has repaired.

use std::collections::HashSet;

use lifecycle::id::OrganizationId;
use lifecycle::{Stage, State};
use store::{PageRequest, Run, RunFilter, WorkspaceFilter, WorkspaceOrder};

use crate::jsonapi::Result;
use crate::reader::Reader;

/// How many of the newest failed and canceled applies are examined.
const MAX_EXAMINED: u32 = 2000;
/// The most workspaces whose current runs are read.
const MAX_WORKSPACES: u32 = 5000;

impl Reader {
    /// The failed plans after which their workspaces have not run again.
    pub(crate) async fn failed_plans(&self, organization: OrganizationId) -> Result<Vec<Run>> {
        let has_failed = |state: &State| matches!(state, State::PlanErrored(_));
        let states = Some(State::all().into_iter().filter(has_failed).collect());
        let filter = WorkspaceFilter {
            visible: self.user.visible(organization),
            states,
            ..WorkspaceFilter::default()
        };
        let store = self.api.store();
        let found = store
            .list_workspaces(&filter, WorkspaceOrder::Name, false, PageRequest::first(MAX_WORKSPACES))
            .await?;
        let current =
            store.current_runs(&Vec::from_iter(found.items.iter().map(|workspace| workspace.id))).await?;
        Ok(current.into_values().filter(|run| has_failed(&run.state)).collect())
    }

    /// For each workspace within the filter, the last apply that failed or was canceled midway, unless a run of the whole
    /// configuration has succeeded since. Starting or discarding another run repairs nothing.
    pub(crate) async fn unrepaired_applies(&self, within: RunFilter) -> Result<Vec<Run>> {
        let store = self.api.store();
        let filter =
            RunFilter { states: Some(vec![State::ApplyErrored, State::Canceled(Stage::Apply)]), ..within };
        let mut failed = store.newest_runs(&filter, PageRequest::first(MAX_EXAMINED)).await?.items;
        let mut seen = HashSet::new();
        failed.retain(|run| {
            run.has_launched_apply() && run.options.state_edit.is_none() && seen.insert(run.workspace)
        });
        let baselines = store.baselines(&Vec::from_iter(seen)).await?;
        let baseline = |run: &Run| baselines.get(&run.workspace).map(|standing| &standing.baseline);
        failed.retain(|run| {
            baseline(run).is_some_and(|one| one.applied.as_ref().is_none_or(|code| code.seq < run.seq))
        });
        // The baseline's number lacks destroys, runs with variables of their own, and the runs of earlier releases.
        let applies = store
            .runs_with(&Vec::from_iter(failed.iter().filter_map(|run| baseline(run)?.rollout.last_apply)))
            .await?;
        let current = store.current_runs(&Vec::from_iter(failed.iter().map(|run| run.workspace))).await?;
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
