//! What readiness needs to know about dependencies and repositories.

use std::collections::{HashMap, HashSet};

use authz::Principal;
use automation::Cursor;
use lifecycle::access::Action;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::readiness::Tracking;
use lifecycle::rollout::Blocker;
use store::{Run, Waiver};

use crate::Engine;
use crate::context::Context;

impl Context {
    /// The first upstream workspace and run that each of these pending, ordered runs waits for, unless it was released.
    /// The names of workspaces that `viewer` may not read are hidden.
    pub(crate) async fn upstream_blockers(
        &self,
        runs: &[&Run],
        viewer: Option<Principal<'_>>,
    ) -> Result<HashMap<RunId, (String, Blocker)>, store::Error> {
        if runs.is_empty() {
            return Ok(HashMap::new());
        }
        let dependencies = &self.registry().await?.dependencies;
        let ancestors: Vec<_> = runs.iter().map(|run| dependencies.ancestors(run.workspace)).collect();
        let all: HashSet<_> = ancestors.iter().flatten().copied().collect();
        if all.is_empty() {
            return Ok(HashMap::new());
        }
        let all = Vec::from_iter(all);
        let mut upstream = self.store.upstream(&all).await?;
        if let Some(viewer) = viewer {
            let workspaces = self.store.workspaces_with(&all).await?;
            let is_readable =
                |id| workspaces.get(id).is_some_and(|one| self.access(viewer, one).allows(Action::Read));
            for id in all.iter().filter(|id| !is_readable(*id)) {
                upstream.entry(*id).and_modify(|hidden| hidden.name = "(hidden)".to_owned());
            }
        }
        let first = |(run, ancestors): (&&Run, Vec<WorkspaceId>)| {
            let mut ancestors = ancestors.iter().filter_map(|id| upstream.get(id));
            ancestors.find_map(|one| Some((run.id, (one.name.clone(), one.blocker(run.ordered())?))))
        };
        let mut blocked: HashMap<_, _> = runs.iter().zip(ancestors).filter_map(first).collect();
        for released in self.waived(&Vec::from_iter(blocked.keys().copied()), Waiver::Order).await? {
            blocked.remove(&released);
        }
        Ok(blocked)
    }

    /// Combines a workspace's cursor with its settings.
    pub(crate) async fn tracking(
        &self,
        workspace: WorkspaceId,
        cursor: Option<Cursor>,
    ) -> Result<Tracking, store::Error> {
        let registry = self.registry().await?;
        let watch = registry.watch_of(workspace).map(|(_, watch)| watch);
        Ok(Tracking {
            is_watched: watch.is_some(),
            supersedes_plans: watch.is_some_and(|watch| watch.supersede),
            revision: cursor.as_ref().and_then(Cursor::revision),
            newest_run: cursor.as_ref().and_then(|cursor| cursor.run),
            tip: cursor.and_then(|cursor| cursor.position.tip).map(|tip| tip.sha),
        })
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
}
