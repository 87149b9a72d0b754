//! Copies the reasons of a pause to the downstream workspaces that have something to apply.
//!
//! The store does not know the dependencies, so this follows the write that starts a pause. The watcher does it soon after any such
//! write. No result depends on that: it is also done before a plan is recorded, before an apply starts, and before a pause can end.

use std::collections::{HashMap, HashSet};

use lifecycle::branch::Status;
use lifecycle::id::WorkspaceId;
use lifecycle::pause::{Pause, PauseReason};
use store::Spread;
use watcher_rules::Cursor;

use crate::context::Context;

type Upstream = Vec<(WorkspaceId, PauseReason)>;

/// The pause as it would be after a spread.
fn after(pause: &Pause, upstream: &Upstream, has_something_to_apply: bool) -> Pause {
    let mut after = pause.clone();
    after.receive(upstream, has_something_to_apply);
    after
}

impl Context {
    /// Spreads every pause.
    pub(crate) async fn spread_pauses(&self) -> Result<(), store::Error> {
        self.spread(self.reached_by_pauses(None).await?, None).await
    }

    /// Spreads pauses to this workspace, and from it.
    pub(crate) async fn spread_pauses_around(&self, workspace: WorkspaceId) -> Result<(), store::Error> {
        self.spread(self.reached_by_pauses(Some(&[workspace])).await?, None).await
    }

    /// Spreads pauses to a workspace whose plan with changes is about to be recorded.
    pub(crate) async fn spread_pauses_to_plan(&self, workspace: WorkspaceId) -> Result<(), store::Error> {
        let mut reached = self.reached_by_pauses(Some(&[workspace])).await?;
        reached.retain(|id, _| *id == workspace);
        self.spread(reached, Some(workspace)).await
    }

    /// Those of the workspaces that are paused, or will be once they have something to apply.
    pub(super) async fn paused_after_merge(
        &self,
        workspaces: &[WorkspaceId],
    ) -> Result<HashSet<WorkspaceId>, store::Error> {
        let mut pauses = self.store.pauses(workspaces).await?;
        for (id, upstream) in self.reached_by_pauses(Some(workspaces)).await? {
            pauses.entry(id).or_default().receive(&upstream, true);
        }
        let is_paused = |id: &WorkspaceId| pauses.get(id).is_some_and(|pause| !pause.reasons.is_empty());
        Ok(workspaces.iter().copied().filter(is_paused).collect())
    }

    /// The workspaces downstream of a reason that spreads, each with all such reasons. `around` selects some workspaces, and those that
    /// their own reasons reach.
    async fn reached_by_pauses(
        &self,
        around: Option<&[WorkspaceId]>,
    ) -> Result<HashMap<WorkspaceId, Upstream>, store::Error> {
        let registry = self.repositories.registry().await?;
        let dependencies = &registry.dependencies;
        let around =
            around.map(|ids| HashSet::<_>::from_iter(ids.iter().filter(|id| dependencies.contains(**id))));
        if dependencies.is_empty() || around.as_ref().is_some_and(HashSet::is_empty) {
            return Ok(HashMap::new());
        }
        let is_selected = |id: &WorkspaceId| around.as_ref().is_none_or(|around| around.contains(id));
        let mut held = HashMap::<_, Upstream>::new();
        for (holder, reason) in self.store.spreading_pause_reasons().await? {
            held.entry(holder).or_default().push((holder, reason));
        }
        let mut reached = HashSet::new();
        for holder in held.keys() {
            let downstream = dependencies.descendants(*holder).into_iter();
            reached.extend(downstream.filter(|id| is_selected(holder) || is_selected(id)));
        }
        let upstream = |id: WorkspaceId| {
            let ancestors = dependencies.ancestors(id);
            (id, ancestors.iter().filter_map(|ancestor| held.get(ancestor)).flatten().cloned().collect())
        };
        Ok(reached.into_iter().map(upstream).collect())
    }

    async fn spread(
        &self,
        mut reached: HashMap<WorkspaceId, Upstream>,
        with_new_plan: Option<WorkspaceId>,
    ) -> Result<(), store::Error> {
        let pauses = self.store.pauses(&Vec::from_iter(reached.keys().copied())).await?;
        let unpaused = Pause::default();
        let changes = |id: &WorkspaceId, upstream: &Upstream, has_something_to_apply| {
            let pause = pauses.get(id).unwrap_or(&unpaused);
            after(pause, upstream, has_something_to_apply) != *pause
        };
        reached.retain(|id, upstream| changes(id, upstream, true));
        if reached.is_empty() {
            return Ok(());
        }
        let mut busy = self.with_something_to_apply(&Vec::from_iter(reached.keys().copied())).await?;
        busy.extend(with_new_plan);
        let mut writes = Vec::new();
        for (workspace, upstream) in reached {
            let has_something_to_apply = busy.contains(&workspace);
            if changes(&workspace, &upstream, has_something_to_apply) {
                writes.push(Spread { workspace, upstream, has_something_to_apply });
            }
        }
        if writes.is_empty() { Ok(()) } else { store::unaudited(self.store.spread_pauses(writes)).await }
    }

    /// Those of the workspaces that are behind their branch, or have a plan with changes.
    async fn with_something_to_apply(
        &self,
        ids: &[WorkspaceId],
    ) -> Result<HashSet<WorkspaceId>, store::Error> {
        let registry = self.repositories.registry().await?;
        let mut found = HashSet::new();
        for (id, _, baseline, cursor) in self.store.baselines_with::<Cursor>(ids).await? {
            let cursor = cursor.filter(|_| registry.watch_of(id).is_some());
            let status = cursor.and_then(|cursor| cursor.status(baseline.applied_code().as_ref()));
            found.extend(matches!(status, Some(Status::Behind(_))).then_some(id));
        }
        for batch in ids.chunks(500) {
            for run in self.store.non_final_runs_in(batch).await? {
                let has_changes =
                    !run.facts.plan_only && run.plan_facts().is_some_and(|facts| facts.has_changes);
                found.extend(has_changes.then_some(run.workspace));
            }
        }
        Ok(found)
    }
}
