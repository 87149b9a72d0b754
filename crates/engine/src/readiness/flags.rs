//! Finds the flags that reach a plan from upstream workspaces.

use std::collections::{HashMap, HashSet};

use lifecycle::flag::Upstream;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::readiness::HIDDEN;

use crate::context::Context;

/// Adds a flag, unless the same action of a user has raised one that is there. A wide change flags many workspaces.
fn add(all: &mut Vec<Upstream>, new: Upstream) {
    if !all.iter().any(|other| other.flag.has_cause_of(&new.flag) && other.flag.kind == new.flag.kind) {
        all.push(new);
    }
}

impl Context {
    /// The flags that reach each of these workspaces now, through `depends_on` and run triggers.
    pub(crate) async fn upstream_flags(
        &self,
        workspaces: &[WorkspaceId],
    ) -> Result<HashMap<WorkspaceId, Vec<Upstream>>, store::Error> {
        let registry = self.repositories.registry().await?;
        let ancestors =
            Vec::from_iter(workspaces.iter().map(|id| (*id, registry.dependencies.ancestors(*id))));
        let all = HashSet::<_>::from_iter(ancestors.iter().flat_map(|(_, ids)| ids).copied());
        let flags = self.store.flags(&Vec::from_iter(all)).await?;
        let mut found = HashMap::<_, Vec<_>>::new();
        for (id, ancestors) in ancestors {
            for workspace in ancestors {
                for flag in flags.get(&workspace).into_iter().flatten().filter(|flag| flag.reaches_downstream)
                {
                    add(found.entry(id).or_default(), Upstream { workspace, flag: flag.clone() });
                }
            }
        }
        Ok(found)
    }

    /// For each run with a plan that has any: the upstream flags that it was made under, and then the later ones. Each comes
    /// with its workspace's name.
    pub(super) async fn flags_above(
        &self,
        plans: &[(&store::Run, &store::PlanSummary)],
    ) -> Result<HashMap<RunId, Vec<(Upstream, String)>>, store::Error> {
        let current =
            self.upstream_flags(&Vec::from_iter(plans.iter().map(|(run, _)| run.workspace))).await?;
        let mut found = HashMap::new();
        for (run, plan) in plans {
            let mut all = plan.basis.as_ref().map(|basis| basis.upstream_flags.clone()).unwrap_or_default();
            for new in current.get(&run.workspace).into_iter().flatten() {
                if all.iter().all(|old| old.flag.key() != new.flag.key()) {
                    all.push(new.clone());
                }
            }
            found.extend((!all.is_empty()).then_some((run.id, all)));
        }
        let ids = HashSet::<_>::from_iter(found.values().flatten().map(|one| one.workspace));
        let standings = self.store.baselines(&Vec::from_iter(ids)).await?;
        let named = |one: Upstream| {
            let name = standings.get(&one.workspace).map_or(HIDDEN, |standing| &standing.name).to_owned();
            (one, name)
        };
        Ok(found.into_iter().map(|(run, all)| (run, all.into_iter().map(named).collect())).collect())
    }
}
