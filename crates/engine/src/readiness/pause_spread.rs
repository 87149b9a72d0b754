//! Copies the reasons of a pause to the downstream workspaces that have something to apply.
//!
//! The store does not know the dependencies, so this follows the write that starts a pause. The watcher does it soon after any such
//! write. No result depends on that: it is also done before a plan is recorded, before an apply starts, and before a pause can end.

use std::collections::{HashMap, HashSet};

use lifecycle::branch::Status;
use lifecycle::id::WorkspaceId;
use lifecycle::pause::{Pause, PauseReason, Scope};
use store::Spread;
use watcher_rules::Cursor;

use crate::context::Context;

type Upstream = Vec<(WorkspaceId, PauseReason)>;

fn spreads(reason: &PauseReason) -> bool {
    reason.scope == Scope::Downstream
}

/// The pause as it would be after a spread.
fn after(pause: &Pause, upstream: &Upstream, has_something_to_apply: bool) -> Pause {
    let mut after = pause.clone();
    after.receive(upstream, has_something_to_apply);
    after
}

impl Context {
    /// Spreads every pause.
    pub(crate) async fn spread_pauses(&self) -> Result<(), store::Error> {
        let registry = self.repositories.registry().await?;
        if registry.dependencies.is_empty() {
            return Ok(());
        }
        let holders = self.store.spreading_pauses().await?;
        let reached =
            HashSet::<_>::from_iter(holders.into_iter().flat_map(|id| registry.dependencies.descendants(id)));
        self.spread(self.upstream_reasons(&Vec::from_iter(reached)).await?, None).await
    }

    /// Spreads pauses to this workspace, and from it.
    pub(crate) async fn spread_pauses_around(&self, workspace: WorkspaceId) -> Result<(), store::Error> {
        let mut reached = self.repositories.registry().await?.dependencies.descendants(workspace);
        if !reached.is_empty() && !self.store.pause_reasons_of(workspace).await?.iter().any(spreads) {
            reached.clear();
        }
        reached.push(workspace);
        self.spread(self.upstream_reasons(&reached).await?, None).await
    }

    /// Spreads pauses to a workspace whose plan with changes is about to be recorded.
    pub(crate) async fn spread_pauses_to_plan(&self, workspace: WorkspaceId) -> Result<(), store::Error> {
        self.spread(self.upstream_reasons(&[workspace]).await?, Some(workspace)).await
    }

    /// Those of the workspaces that are paused, or will be once they have something to apply.
    pub(super) async fn paused_after_merge(
        &self,
        workspaces: &[WorkspaceId],
    ) -> Result<HashSet<WorkspaceId>, store::Error> {
        let mut pauses = self.store.pauses(workspaces).await?;
        for (id, upstream) in self.upstream_reasons(workspaces).await? {
            pauses.entry(id).or_default().receive(&upstream, true);
        }
        Ok(pauses.into_iter().filter(|(_, pause)| !pause.reasons.is_empty()).map(|(id, _)| id).collect())
    }

    /// Those of the workspaces that are downstream of a reason that spreads, each with all such reasons.
    async fn upstream_reasons(
        &self,
        workspaces: &[WorkspaceId],
    ) -> Result<HashMap<WorkspaceId, Upstream>, store::Error> {
        let registry = self.repositories.registry().await?;
        let ancestors =
            Vec::from_iter(workspaces.iter().map(|id| (*id, registry.dependencies.ancestors(*id))));
        let all = HashSet::<_>::from_iter(ancestors.iter().flat_map(|(_, ids)| ids).copied());
        let held = self.store.pause_reasons(&Vec::from_iter(all)).await?;
        let mut found = HashMap::<_, Upstream>::new();
        for (id, ancestors) in ancestors {
            for holder in ancestors {
                for reason in held.get(&holder).into_iter().flatten().filter(|reason| spreads(reason)) {
                    found.entry(id).or_default().push((holder, reason.clone()));
                }
            }
        }
        Ok(found)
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
