//! What readiness needs to know about dependencies and repositories.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::claims::{Claim, Ground};
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::pause::PauseReason;
use lifecycle::readiness::{HIDDEN, Relations, Tracking};
use lifecycle::rollout::{self, Blocker, OrderedRun};
use lifecycle::{Consent, State, inputs};
use store::{PlanSummary, Run, Visibility, Waiver, Workspace};
use watcher_rules::{Cursor, Dependencies};

use crate::Engine;
use crate::context::Context;
use crate::repositories::Live;

/// A run whose plan waits, or is about to be decided on.
pub(super) struct Planned<'a> {
    pub(super) run: &'a Run,
    pub(super) plan: &'a PlanSummary,
    /// The reasons of its workspace's pause.
    pub(super) pause: &'a [PauseReason],
    /// False if only its ending matters.
    pub(super) needs_reasons: bool,
}

impl Planned<'_> {
    /// The workspaces from which a pause has spread to it.
    fn pause_origins(&self) -> impl Iterator<Item = WorkspaceId> {
        let made_under = self.plan.basis.iter().flat_map(|basis| &basis.pause);
        self.pause.iter().chain(made_under).filter_map(|reason| reason.origin)
    }
}

/// The names of other workspaces, as one user may see them.
struct Names(HashSet<WorkspaceId>);

impl Names {
    fn of(&self, id: WorkspaceId, name: &str) -> String {
        if self.0.contains(&id) { HIDDEN } else { name }.to_owned()
    }
}

/// The workspaces that come first: those upstream, or for a destroy run or an undo, those downstream.
fn preceding(dependencies: &Dependencies, run: &Run) -> Vec<WorkspaceId> {
    if run.facts.destroy || run.ordered().is_undo() {
        dependencies.descendants(run.workspace)
    } else {
        dependencies.ancestors(run.workspace)
    }
}

impl Context {
    /// How other workspaces affect these runs that wait for their turn, and these plans. The names of workspaces that `viewer` may not
    /// read are hidden.
    pub(super) async fn relations(
        &self,
        pending: &[&Run],
        planned: &[Planned<'_>],
        viewer: Option<Principal<'_>>,
    ) -> Result<HashMap<RunId, Relations>, store::Error> {
        let mut found: HashMap<RunId, Relations> = HashMap::new();
        if pending.is_empty() && planned.is_empty() {
            return Ok(found);
        }
        let registry = self.repositories.registry().await?;
        let dependencies = &registry.dependencies;
        let before: Vec<_> = pending.iter().map(|run| preceding(dependencies, run)).collect();
        let mut around: Vec<_> = planned
            .iter()
            .map(|one| if one.run.facts.destroy { preceding(dependencies, one.run) } else { Vec::new() })
            .collect();
        for (one, ids) in planned.iter().zip(&mut around).filter(|(one, _)| one.run.facts.destroy) {
            ids.extend(Box::pin(self.left_behind_by(one.run.workspace)).await?);
        }
        let read = planned.iter().flat_map(|one| &one.plan.inputs).map(|input| input.workspace);
        let of_pending = Vec::from_iter(before.iter().flatten().copied().collect::<HashSet<_>>());
        let claims = self.claims(planned).await?;
        let claimants = claims.iter().filter_map(|(_, claim)| claim.workspace);
        let origins = planned.iter().flat_map(Planned::pause_origins);
        let of_planned = around.iter().flatten().copied().chain(read).chain(claimants).chain(origins);
        let of_planned = Vec::from_iter(of_planned.collect::<HashSet<_>>());
        let mut progress = self.store.progress(&of_pending).await?;
        for (id, upstream) in progress.iter_mut().filter(|(_, upstream)| upstream.unproven_since.is_some()) {
            // The push that adds a root gets its run only after the root has appeared.
            let discovery = registry.watch_of(*id).and_then(|(_, watch)| watch.discovery.as_ref());
            if discovery.is_some_and(|root| root.before.is_some()) && self.repositories.is_queueing(*id) {
                upstream.unproven_since = Some(jiff::Timestamp::MAX);
            }
        }
        let standings = self.store.baselines(&of_planned).await?;
        let names = self.names_for(viewer, [of_pending, of_planned].concat()).await?;
        for (run, claim) in claims {
            let other = claim.workspace.and_then(|id| standings.get(&id));
            let name = other.map_or_else(|| HIDDEN.to_owned(), |other| names.of(other.id, &other.name));
            found.entry(run).or_default().claims.push((name, claim));
        }

        for (run, ids) in pending.iter().zip(before) {
            let workspaces: Vec<_> = ids.iter().filter_map(|id| Some((*id, progress.get(id)?))).collect();
            let is_unpinned = run.facts.fetches
                && run.options.commit.is_none()
                && registry.watch_of(run.workspace).is_some();
            let blockers = rollout::blockers(&workspaces, OrderedRun { is_unpinned, ..run.ordered() });
            found.entry(run.id).or_default().blockers =
                blockers.map(|(id, blocker)| (names.of(id, &progress[&id].name), blocker)).collect();
        }
        for (one, ids) in planned.iter().zip(around) {
            let relations = found.entry(one.run.id).or_default();
            let version = |id| Some(standings.get(&id)?.baseline.rollout.outputs_changed_at);
            relations.changed_input = inputs::first_changed(&one.plan.inputs, version)
                .map(|input| names.of(input.workspace, &input.name));
            let dependents =
                ids.iter().filter_map(|id| standings.get(id)).filter(|other| other.has_resources());
            relations.dependents = dependents.map(|other| names.of(other.id, &other.name)).collect();
            relations.dependents.sort();
            relations.dependents.dedup();
            let origins =
                one.pause_origins().filter(|id| !names.0.contains(id)).filter_map(|id| standings.get(&id));
            relations.pause_origins = origins.map(|origin| (origin.id, origin.name.clone())).collect();
        }
        let blocked =
            Vec::from_iter(found.iter().filter(|(_, one)| !one.blockers.is_empty()).map(|(id, _)| *id));
        for released in self.waived(&blocked, Waiver::Order).await? {
            found.entry(released).or_default().blockers.clear();
        }
        Ok(found)
    }

    /// The claims that these plans were made under, and those of later imports. A plan that destroys nothing costs no query.
    async fn claims(&self, planned: &[Planned<'_>]) -> Result<Vec<(RunId, Claim)>, store::Error> {
        let examined = planned.iter().filter(|one| one.needs_reasons);
        let destructions = examined.filter_map(|one| Some((one.run, &one.plan.basis.as_ref()?.destruction)));
        let destructions = Vec::from_iter(destructions.filter(|(_, destruction)| !destruction.is_empty()));
        // A person who confirms sees what the plan destroys.
        let is_unchecked = |one: &&Planned<'_>| {
            one.plan.preview_warnings.is_none()
                && one.plan.facts.counts.destructions > 0
                && one.run.facts.consent != Consent::None
        };
        let unchecked = || Claim { ground: Ground::BeforeUpgrade, workspace: None, addresses: Vec::new() };
        let mut claims =
            Vec::from_iter(planned.iter().filter(is_unchecked).map(|one| (one.run.id, unchecked())));
        let Some(since) = destructions.iter().map(|(run, _)| run.created_at).min() else { return Ok(claims) };
        let imports = self.store.imports_since(since).await?;
        for (run, destruction) in destructions {
            let mut destruction = destruction.clone();
            destruction.add_imports(run.workspace, run.created_at, &imports);
            claims.extend(destruction.claims.into_iter().map(|claim| (run.id, claim)));
        }
        Ok(claims)
    }

    /// The units that still depend on a workspace whose directory was deleted.
    async fn left_behind_by(&self, id: WorkspaceId) -> Result<Vec<WorkspaceId>, store::Error> {
        let (config, derived) = (self.config(), self.settings.derived());
        if config.retired.is_empty() {
            return Ok(Vec::new());
        }
        let name = self.store.workspace(id).await?.name;
        let block = derived
            .workspaces
            .values()
            .find(|block| config.retired.contains_key(&name) && block.contains_key(&name));
        let Some(block) = block else { return Ok(Vec::new()) };
        let needs_it = |one: &config::Discovered| {
            one.root.after.iter().any(|other| other.directory == block[&name].root.id.directory)
        };
        let mut ids = Vec::new();
        if block.values().any(needs_it) {
            let all = self
                .store
                .workspaces()
                .await?
                .into_iter()
                .filter(|one| one.origin == store::Origin::ConfigFile);
            ids.extend(all.filter(|one| block.get(&one.name).is_some_and(needs_it)).map(|one| one.id));
        }
        Ok(ids)
    }

    async fn names_for(
        &self,
        viewer: Option<Principal<'_>>,
        mut ids: Vec<WorkspaceId>,
    ) -> Result<Names, store::Error> {
        let sees_all = |viewer| {
            self.authorizer().visible(viewer, lifecycle::id::OrganizationId::CONFIG_FILE) == Visibility::All
        };
        let Some(viewer) = viewer.filter(|viewer| !ids.is_empty() && !sees_all(*viewer)) else {
            return Ok(Names(HashSet::new()));
        };
        let workspaces = self.store.workspaces_with(&ids).await?;
        ids.retain(|id| !workspaces.get(id).is_some_and(|one| self.access(viewer, one).allows(Action::Read)));
        Ok(Names(ids.into_iter().collect()))
    }

    /// The repositories whose pushes can outdate the run's plan: those of its policy sets, and that of its code or of the root
    /// that it destroys. An upload has none of the latter.
    pub(crate) async fn repositories_of_run(
        &self,
        run: &Run,
        workspace: &Workspace,
    ) -> Result<Vec<Arc<Live>>, store::Error> {
        let is_of_branch =
            run.options.commit.is_some() || run.facts.fetches || workspace.removed_at.is_some();
        let mut all = Vec::from_iter(if is_of_branch {
            self.settings.followed_repository(workspace).await?
        } else {
            None
        });
        let registry = self.repositories.registry().await?;
        for set in self.authorizer().policy_sets_of(workspace) {
            let mirrored = registry.policy_sets.get(&set.name).and_then(|key| registry.repositories.get(key));
            let live = mirrored.map(|repository| repository.live.clone());
            all.extend(live.filter(|live| !all.iter().any(|other| Arc::ptr_eq(other, live))));
        }
        Ok(all)
    }

    /// Combines a workspace's cursor with its settings.
    pub(crate) async fn tracking(
        &self,
        workspace: WorkspaceId,
        cursor: Option<Cursor>,
    ) -> Result<Tracking, store::Error> {
        let registry = self.repositories.registry().await?;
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

/// Whether a failure in another workspace holds the run.
pub(super) fn is_held(relations: &Relations) -> bool {
    relations
        .blockers
        .iter()
        .any(|(_, blocker)| matches!(blocker, Blocker::Failed(_) | Blocker::FailedHook(_)))
}

impl Engine {
    /// Returns the workspaces in dependency order, each with its nearest dependencies within the set.
    pub async fn dependencies_among(
        &self,
        workspaces: &HashSet<WorkspaceId>,
    ) -> Result<Vec<(WorkspaceId, Vec<WorkspaceId>)>, store::Error> {
        Ok(self.context.repositories.registry().await?.dependencies.among(workspaces))
    }

    /// Returns the workspaces in the order of a teardown, each with its nearest dependents within the set.
    pub async fn dependents_among(
        &self,
        workspaces: &HashSet<WorkspaceId>,
    ) -> Result<Vec<(WorkspaceId, Vec<WorkspaceId>)>, store::Error> {
        Ok(self.context.repositories.registry().await?.dependencies.reversed().among(workspaces))
    }

    /// Returns the workspaces whose next run is held by a failure in another workspace.
    pub fn held_workspaces(&self) -> futures::future::BoxFuture<'_, Result<Vec<WorkspaceId>, store::Error>> {
        Box::pin(async move {
            let (context, mut seen) = (&self.context, HashSet::new());
            let registry = context.repositories.registry().await?;
            if registry.dependencies.is_empty() {
                return Ok(Vec::new());
            }
            let (mut first, _) = context.store.waiting().await?;
            first.retain(|one| !one.entry.bypasses_queue && seen.insert(one.workspace));
            first.retain(|one| {
                one.entry.state == State::Pending
                    && one.entry.is_ordered
                    && registry.dependencies.contains(one.workspace)
            });
            let runs =
                context.store.runs_with(&Vec::from_iter(first.iter().map(|one| one.entry.run))).await?;
            let relations = context.relations(&Vec::from_iter(runs.values()), &[], None).await?;
            let held = runs.values().filter(|run| relations.get(&run.id).is_some_and(is_held));
            Ok(held.map(|run| run.workspace).collect())
        })
    }
}
