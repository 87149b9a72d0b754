//! Keeps the daemon's runs pending until their upstream workspaces are applied. Every wait is derived from stored runs.

use std::collections::HashSet;

use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::rollout::{Blocker, OrderedRun};
use lifecycle::{Event, State};
use store::{Actor, RecordError, Run, RunUpdate, Waiver};

use crate::Engine;
use crate::context::Context;

impl Context {
    /// The upstream workspace and run that a pending, [ordered](lifecycle::queue::Entry::is_ordered) run waits for.
    pub(crate) async fn upstream_blocker(
        &self,
        workspace: WorkspaceId,
        run: RunId,
    ) -> Result<Option<(WorkspaceId, Blocker)>, store::Error> {
        let ancestors = self.registry().await?.dependencies.ancestors(workspace);
        if ancestors.is_empty() {
            return Ok(None);
        }
        let Some(waiting) = self.store.runs_with(&[run]).await?.get(&run).map(Run::ordered) else {
            return Ok(None);
        };
        // In dependency order, so that the runs which one ancestor has triggered are seen in the next.
        for ancestor in ancestors {
            if let Some(blocker) = self.blocker_in(ancestor, waiting).await? {
                return Ok((!self.has_waiver(run, Waiver::Order).await?).then_some((ancestor, blocker)));
            }
        }
        Ok(None)
    }

    /// Whether a pending, ordered run must not start. If its command was abandoned upstream, it is discarded.
    pub(crate) async fn hold_or_discard(
        &self,
        workspace: WorkspaceId,
        run: RunId,
    ) -> Result<bool, store::Error> {
        let blocker = self.upstream_blocker(workspace, run).await?;
        if let Some((_, Blocker::Abandoned(upstream))) = blocker {
            let why = Some(format!("its upstream run {upstream} was not applied, and has been replaced"));
            let run = self.store.run(run).await?;
            if let Err(RecordError::Store(error)) =
                self.record_decision(&run, Event::Discard, Actor::System, why, RunUpdate::default()).await
            {
                return Err(error);
            }
        }
        Ok(blocker.is_some())
    }

    async fn blocker_in(
        &self,
        ancestor: WorkspaceId,
        waiting: OrderedRun,
    ) -> Result<Option<Blocker>, store::Error> {
        let store = &self.store;
        let ids: Vec<_> = store
            .queue(ancestor)
            .await?
            .iter()
            .filter(|entry| !entry.bypasses_queue)
            .map(|entry| entry.run)
            .collect();
        let mut unfinished: Vec<_> = store.runs_with(&ids).await?.values().map(Run::ordered).collect();
        unfinished.sort_by_key(|run| run.seq);
        let Some((_, rollout)) = store.rollouts(&[ancestor]).await?.remove(&ancestor) else {
            return Ok(None);
        };
        match (rollout.blocker(&unfinished, waiting), rollout.last_apply) {
            // An apply counts as unfinished until its run triggers have fired.
            (None, Some(run)) => {
                let ended = store.journal(run).await?.last().map_or(0, |entry| entry.seq);
                Ok((store.follow_up_cursor().await? < ended).then_some(Blocker::Unfinished(run)))
            }
            (blocker, _) => Ok(blocker),
        }
    }
}

impl Engine {
    /// Returns the workspaces in dependency order, each with its nearest dependencies within the set.
    pub async fn dependencies_among(
        &self,
        workspaces: &HashSet<WorkspaceId>,
    ) -> Result<Vec<(WorkspaceId, Vec<WorkspaceId>)>, store::Error> {
        Ok(self.context.registry().await?.dependencies.among(workspaces))
    }

    /// Describes the upstream run that blocks `run`, if any. The text completes "it waits for …".
    pub async fn upstream_wait(&self, run: &Run) -> Result<Option<String>, store::Error> {
        if run.state != State::Pending || !run.entry().is_ordered {
            return Ok(None);
        }
        let Some((id, blocker)) = self.context.upstream_blocker(run.workspace, run.id).await? else {
            return Ok(None);
        };
        let name = self.context.store.workspace(id).await?.name;
        Ok(Some(match blocker {
            Blocker::Unfinished(run) => format!("upstream workspace {name} to finish {run}"),
            Blocker::Failed(run) | Blocker::Abandoned(run) => {
                format!("a successful run in upstream workspace {name}, because {run} was not applied")
            }
        }))
    }
}
