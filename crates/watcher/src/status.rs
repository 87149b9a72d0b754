//! Loads the facts for [`lifecycle::status`], with a number of queries that grows by batches of workspaces.

use std::collections::HashMap;

use engine::repositories::Flow;
use lifecycle::State;
use lifecycle::id::WorkspaceId;
use lifecycle::pause::Scope;
use lifecycle::revision::Provenance;
use lifecycle::status::{self, Facts, Finding, Status};
use store::{
    ExecutionMode, Operation, PageRequest, Run, RunFilter, Visibility, Workspace, WorkspaceFilter,
    WorkspaceOrder,
};
use watcher_rules::Cursor;

use crate::Watcher;

const PAGE_SIZE: u32 = 5000;
/// How many runs are searched for the last plan of the whole configuration.
const MAX_SEARCHED: u32 = 50;

type AllFacts = HashMap<WorkspaceId, Facts>;

/// What a workspace's current run adds to its status. It is cached, because reading those runs is most of the cost of a list.
#[derive(Default)]
pub(crate) struct CurrentRun {
    is_busy: bool,
    condition: Option<Finding>,
}

fn add(all: &mut AllFacts, workspace: WorkspaceId, condition: Option<Finding>) {
    all.entry(workspace).and_modify(|facts| facts.conditions.extend(condition));
}

/// What a workspace's current run shows.
fn condition_of(run: &Run) -> Option<Finding> {
    let is_of_source = run.stands_for_source()
        && !run.facts.destroy
        && run.options.undoes.is_none()
        && matches!(run.provenance(), Provenance::Current | Provenance::Other);
    let is_unapplied =
        run.state != State::Applied && run.plan.as_ref().is_some_and(|plan| plan.facts.has_changes);
    match run.state {
        State::PlanErrored(_) => Some(Finding::PlanFailed(run.id)),
        _ => (is_of_source && is_unapplied).then_some(Finding::UnappliedPlan(run.id)),
    }
}

impl Watcher {
    /// The status of each of these workspaces that lists have, by name. The caller checks permissions.
    pub async fn statuses(&self, visible: &Visibility) -> Result<Vec<(Workspace, Status)>, store::Error> {
        let filter = WorkspaceFilter { visible: visible.clone(), ..WorkspaceFilter::default() };
        let mut workspaces = Vec::new();
        for number in 1.. {
            let page = PageRequest { number, size: PAGE_SIZE };
            let found =
                self.context.store().list_workspaces(&filter, WorkspaceOrder::Name, false, page).await?;
            let is_last = found.items.len() < PAGE_SIZE as usize;
            workspaces.extend(found.items);
            if is_last {
                break;
            }
        }
        // No run will mend a removed workspace.
        let live = Vec::from_iter(workspaces.iter().filter(|one| one.removed_at.is_none()));
        let ids = Vec::from_iter(live.iter().map(|one| one.id));
        let mut all = AllFacts::from_iter(ids.iter().map(|id| (*id, Facts::default())));
        Box::pin(self.add_pauses(&live, &mut all)).await?;
        Box::pin(self.add_history(&ids, &mut all)).await?;
        Box::pin(self.add_runs(visible, &ids, &mut all)).await?;
        Box::pin(self.add_surroundings(visible, &mut all)).await?;
        let with_status = |workspace: Workspace| {
            let mut facts = all.remove(&workspace.id).unwrap_or_default();
            facts.conditions.extend(workspace.hold_reason().map(|_| Finding::Conflict));
            facts.conditions.extend(workspace.orphaned.map(|_| Finding::Orphaned));
            (workspace, status::of(facts))
        };
        Ok(workspaces.into_iter().map(with_status).collect())
    }

    /// Where Terraform runs on users' machines, each apply pushes a state, and a pause matters only downstream.
    async fn add_pauses(&self, workspaces: &[&Workspace], all: &mut AllFacts) -> Result<(), store::Error> {
        let pauses = self.context.store().pause_reasons(&Vec::from_iter(all.keys().copied())).await?;
        let paused = Vec::from_iter(workspaces.iter().copied().filter(|one| pauses.contains_key(&one.id)));
        let settings = self.engine.public_settings(&paused).await?;
        for (id, mut reasons) in pauses {
            let settings = settings.get(&id);
            if settings.is_some_and(|settings| settings.execution_mode == ExecutionMode::Local) {
                reasons.retain(|reason| reason.scope == Scope::Downstream);
            }
            let facts = all.entry(id).or_default();
            facts.pause = reasons;
            facts.auto_applies = settings.is_some_and(engine::PublicSettings::auto_applies);
        }
        Ok(())
    }

    async fn add_history(&self, ids: &[WorkspaceId], all: &mut AllFacts) -> Result<(), store::Error> {
        let store = self.context.store();
        let registry = self.context.repositories().registry().await?;
        let mut emptying = Vec::new();
        for (id, _, baseline, cursor) in store.baselines_with::<Cursor>(ids).await? {
            let facts = all.entry(id).or_default();
            let applied = baseline.applied_code();
            let cursor = cursor.filter(|_| registry.watch_of(id).is_some());
            facts.branch = cursor.and_then(|cursor| cursor.status(applied.as_ref()));
            facts.has_succeeded = baseline.has_accepted_plan || applied.is_some();
            facts.conditions.extend(baseline.rollout.run_of_failed_hook().map(Finding::HookFailed));
            emptying.extend(baseline.rollout.last_apply.filter(|_| !baseline.state.has_resources));
        }
        for run in store.runs_with(&emptying).await?.into_values() {
            add(
                all,
                run.workspace,
                (run.facts.destroy && run.is_complete()).then_some(Finding::Destroyed(run.id)),
            );
        }
        Ok(())
    }

    async fn add_runs(
        &self,
        visible: &Visibility,
        ids: &[WorkspaceId],
        all: &mut AllFacts,
    ) -> Result<(), store::Error> {
        let store = self.context.store();
        for run in
            store.unrepaired_applies(RunFilter { visible: visible.clone(), ..RunFilter::default() }).await?
        {
            add(all, run.workspace, Some(Finding::PartlyApplied(run.id)));
        }
        for (id, current) in
            self.current_runs.of_workspaces(store, ids, |ids| self.read_current(ids), |_| true).await?
        {
            let facts = all.entry(id).or_default();
            facts.is_busy = current.is_busy;
            facts.conditions.extend(current.condition.clone());
        }
        Ok(())
    }

    async fn read_current(
        &self,
        ids: Vec<WorkspaceId>,
    ) -> Result<Vec<(WorkspaceId, CurrentRun)>, store::Error> {
        let mut runs = self.context.store().current_runs(&ids).await?;
        let mut found = Vec::new();
        for id in ids {
            let mut current = CurrentRun::default();
            if let Some(run) = runs.remove(&id) {
                current.is_busy = !run.state.is_final();
                current.condition = condition_of(&self.last_of_whole(run).await?);
            }
            found.push((id, current));
        }
        Ok(found)
    }

    /// A partial run, or a destroy that was not applied, says nothing about the rest, so an earlier run speaks for it.
    async fn last_of_whole(&self, current: Run) -> Result<Run, store::Error> {
        let is_whole = |run: &Run| !run.is_partial() && (!run.facts.destroy || run.has_launched_apply());
        if is_whole(&current) || matches!(current.state, State::PlanErrored(_)) {
            return Ok(current);
        }
        let operations = Some(Operation::ALL.into_iter().filter(|one| *one != Operation::PlanOnly).collect());
        let own = RunFilter { workspace: Some(current.workspace), operations, ..RunFilter::default() };
        let newest = self.context.store().newest_runs(&own, PageRequest::first(MAX_SEARCHED)).await?;
        Ok(newest.items.into_iter().find(is_whole).unwrap_or(current))
    }

    /// Adds what the repository and the drift checks show.
    async fn add_surroundings(&self, visible: &Visibility, all: &mut AllFacts) -> Result<(), store::Error> {
        for (flow, finding) in
            [(Flow::Pushes, Finding::MissesPushes), (Flow::Statuses, Finding::MissesStatuses)]
        {
            for id in self.interruptions(flow).await?.into_iter().flat_map(|(_, one)| one.workspaces) {
                add(all, id, Some(finding.clone()));
            }
        }
        let only = matches!(visible, Visibility::Workspaces(_)).then(|| Vec::from_iter(all.keys().copied()));
        for (id, check) in self.assessments(only.as_deref()).await? {
            let finding = match &check.result {
                Ok(found) => (!found.is_clean()).then_some(Finding::Drift(check.run)),
                Err(_) => Some(Finding::DriftUnknown(check.checked_by())),
            };
            add(all, id, finding);
        }
        Ok(())
    }
}
