//! Runs and their includes.

use std::collections::HashMap;
use std::sync::Arc;

use jiff::Timestamp;
use lifecycle::id::{ConfigurationVersionId, RunEventId, RunId, StateVersionId, WorkspaceId};
use lifecycle::org_queue::OrgQueue;
use lifecycle::readiness::Readiness;
use lifecycle::{Stage, State, TaskStages, Work};
use store::{ConfigurationVersion, Extent, ObjectFilter, Origin, Run, Workspace};
use wire::{
    Identifier, Included, One, Relationship, RunAttributes, StateVersionAttributes, TaskStageAttributes,
};

use super::workspace_resource::WorkspaceContext;
use crate::document::run_event::History;
use crate::document::{configuration_version, policy_check, run, run_task, stage, user};
use crate::jsonapi::{Include, Result};
use crate::reader::Reader;
use crate::standing::{Detail, Examined};

/// The valid includes for runs. Those for unsupported features return nothing; Terraform 1.16 fails if the last one is
/// rejected.
pub(crate) const RUN_INCLUDES: [&str; 9] = [
    "plan",
    "apply",
    "created_by",
    "configuration_version",
    "configuration_version.ingress_attributes",
    "workspace",
    "cost_estimate",
    "task_stages",
    "tf_policy_evaluations",
];

/// The includes requested under a prefix such as `current_run.`.
#[derive(Clone, Copy)]
pub(super) struct PrefixedInclude<'a> {
    pub(super) include: &'a Include,
    pub(super) prefix: &'a str,
}

impl PrefixedInclude<'_> {
    fn has(self, name: &str) -> bool {
        self.include.has(&format!("{}{name}", self.prefix))
    }

    fn reaches(self, name: &str) -> bool {
        self.include.reaches(&format!("{}{name}", self.prefix))
    }
}

/// Preloaded data for rendering runs.
#[derive(Default)]
pub(super) struct RunContext {
    variables: HashMap<RunId, Vec<lifecycle::RunVariable>>,
    queue: Arc<OrgQueue>,
    examined: HashMap<RunId, Examined>,
    /// Only the document of a single run says whether its failure can be waived.
    waivable: Option<RunId>,
    /// Loaded only for documents that list events instead of linking to them.
    events: HashMap<RunId, Vec<RunEventId>>,
    states: HashMap<RunId, Vec<StateVersionId>>,
    configurations: HashMap<ConfigurationVersionId, ConfigurationVersion>,
    workspaces: WorkspaceContext,
}

impl Reader {
    /// The document of one run, with its journal.
    pub(crate) async fn run_document(
        &self,
        run: &Run,
        workspace: &Workspace,
        include: &Include,
    ) -> Result<One<RunAttributes>> {
        self.document_of_examined(run, workspace, self.examine_one(run, workspace).await?, include).await
    }

    /// Like [`Self::run_document`], for a caller that also uses what the run waits for.
    pub(crate) async fn document_of_examined(
        &self,
        run: &Run,
        workspace: &Workspace,
        examined: Examined,
        include: &Include,
    ) -> Result<One<RunAttributes>> {
        let wanted = PrefixedInclude { include, prefix: "" };
        let history = self.history(run).await?;
        let mut context = self.load_context_of(&[(run, workspace)], vec![examined], wanted, false).await?;
        context.events.insert(run.id, history.events.clone());
        context.waivable = self.api.engine().is_waivable(run).await?.then_some(run.id);
        let mut included = Included::default();
        self.include_run(run, workspace, wanted, &context, &mut included);
        let mut document = self.run_with(run, workspace, &context);
        document.relationships.comments = Relationship::many(history.comments.clone());
        if run.facts.tasks != TaskStages::NONE
            || self.user.policies(workspace)
            || policy_check::exists(run, false)
        {
            let (stages, _) = self.task_stage_ids(run, workspace, include).await?;
            let named = stages.values().map(Identifier::of::<TaskStageAttributes>);
            document.relationships.task_stages = Relationship::many(named.collect());
            if include.has("task_stages") {
                for stage in self.task_stages(run, workspace, include).await? {
                    included.add(&run_task::stage(run, &stage, self.user.access(workspace)));
                }
            }
        }
        Ok(One::from(document).including(included))
    }

    async fn history(&self, run: &Run) -> Result<Arc<History>> {
        const MAX_CACHED_COMMENTS: usize = 100;
        let store = self.api.store();
        let read = async {
            let comments = store.all_matching(&ObjectFilter::within(run.id)).await?;
            Ok(History::of(run.id, &store.journal(run.id).await?, &comments))
        };
        let from = |history: &History| {
            (history.comments.len() <= MAX_CACHED_COMMENTS).then_some(Extent::Workspace(run.workspace))
        };
        self.api.histories().get(store, run.id, read, from).await
    }

    /// Builds a run resource with its event IDs, without includes.
    pub(crate) async fn run_resource(&self, run: &Run, workspace: &Workspace) -> Result<wire::Run> {
        let nothing = Include::default();
        let wanted = PrefixedInclude { include: &nothing, prefix: "" };
        let context = self.load_run_context(&[(run, workspace)], wanted, true).await?;
        Ok(self.run_with(run, workspace, &context))
    }

    /// Adds a run to `included`, along with the includes requested under `prefix`.
    pub(crate) async fn add_included_run(
        &self,
        run: &Run,
        workspace: &Workspace,
        include: &Include,
        prefix: &str,
        included: &mut Included,
    ) -> Result<()> {
        let wanted = PrefixedInclude { include, prefix };
        let context = self.load_run_context(&[(run, workspace)], wanted, true).await?;
        included.add(&self.run_with(run, workspace, &context));
        self.include_run(run, workspace, wanted, &context, included);
        Ok(())
    }

    /// Builds run resources that link to their events. Skips runs whose workspace is not in `workspaces`.
    pub(crate) async fn run_documents(
        &self,
        runs: &[Run],
        workspaces: &HashMap<WorkspaceId, Workspace>,
        include: &Include,
    ) -> Result<(Vec<wire::Run>, Included)> {
        let runs: Vec<_> =
            runs.iter().filter_map(|run| Some((run, workspaces.get(&run.workspace)?))).collect();
        let wanted = PrefixedInclude { include, prefix: "" };
        let context = self.load_run_context(&runs, wanted, false).await?;
        let mut included = Included::default();
        for (run, workspace) in &runs {
            self.include_run(run, workspace, wanted, &context, &mut included);
        }
        let resources = runs.iter().map(|(run, workspace)| self.run_with(run, workspace, &context));
        Ok((resources.collect(), included))
    }

    /// What the run waits for.
    pub(crate) async fn readiness(&self, run: &Run, workspace: &Workspace) -> Result<Readiness> {
        Ok(self
            .api
            .engine()
            .readiness(self.user.principal(), &[(run, workspace)])
            .await?
            .pop()
            .unwrap_or_default())
    }

    pub(crate) fn plan_resource(&self, run: &Run, workspace: &Workspace) -> wire::Plan {
        let mut plan =
            stage::plan(run, self.user.access(workspace), self.api.log_read_url(run.id, Stage::Plan));
        // Between its fetch and its plan, a run can wait for a slot without changing its state.
        if matches!(run.state, State::Planning(_)) && self.api.engine().slot_facts(run.id).waits {
            plan.attributes.status = lifecycle::wire::plan_status(State::Planning(Work::Queued)).into();
        }
        plan
    }

    pub(crate) async fn apply_resource(&self, run: &Run) -> Result<wire::Apply> {
        let states = self.api.store().state_version_ids(&[run.id]).await?;
        Ok(self.apply_with(run, states.get(&run.id).map_or(&[], Vec::as_slice)))
    }

    fn apply_with(&self, run: &Run, states: &[StateVersionId]) -> wire::Apply {
        let states = states.iter().map(|id| Identifier::of::<StateVersionAttributes>(*id)).collect();
        stage::apply(run, states, self.api.log_read_url(run.id, Stage::Apply))
    }

    pub(super) async fn load_run_context(
        &self,
        runs: &[(&Run, &Workspace)],
        wanted: PrefixedInclude<'_>,
        with_events: bool,
    ) -> Result<RunContext> {
        self.load_context_of(runs, self.examine(runs, Detail::Brief).await?, wanted, with_events).await
    }

    async fn load_context_of(
        &self,
        runs: &[(&Run, &Workspace)],
        examined: Vec<Examined>,
        wanted: PrefixedInclude<'_>,
        with_events: bool,
    ) -> Result<RunContext> {
        let store = self.api.store();
        let all: Vec<_> = runs.iter().map(|(run, _)| *run).collect();
        let ids: Vec<_> = all.iter().map(|run| run.id).collect();
        let mut context = RunContext { queue: self.queue_of(&all).await?, ..RunContext::default() };
        if with_events && !ids.is_empty() {
            context.events = store.journal_ids(&ids).await?;
        }
        for run in all.iter().filter(|run| !run.options.variable_names.is_empty()) {
            match self.api.engine().plain_variables(run).await {
                Ok(variables) => drop(context.variables.insert(run.id, variables)),
                Err(error) => tracing::error!(%error, run = %run.id, "cannot read the run's variables"),
            }
        }
        context.examined = ids.iter().copied().zip(examined).collect();
        if wanted.has("apply") {
            context.states = store.state_version_ids(&ids).await?;
        }
        if wanted.reaches("configuration_version") {
            let versions: Vec<_> = all.iter().filter_map(|run| run.configuration_version).collect();
            context.configurations = store.configuration_versions_with(&versions).await?;
        }
        if wanted.has("workspace") {
            let workspaces: Vec<_> = runs.iter().map(|(_, workspace)| *workspace).collect();
            context.workspaces = self.load_workspace_context(&workspaces).await?;
        }
        Ok(context)
    }

    /// Loads the organization queue, or returns an empty one if none of `runs` is queued.
    async fn queue_of(&self, runs: &[&Run]) -> Result<Arc<OrgQueue>> {
        let any = runs.iter().any(|run| run::waits(run.state));
        if any { self.queue().await } else { Ok(Arc::default()) }
    }

    pub(super) fn run_with(&self, run: &Run, workspace: &Workspace, context: &RunContext) -> wire::Run {
        let unexamined = Examined::default();
        let view = run::View {
            access: self.user.access(workspace),
            reader: &self.user.name,
            workspace: &workspace.name,
            configured: (workspace.origin == Origin::ConfigFile)
                .then(|| self.user.authorizer.config.workspaces.get(&workspace.name))
                .flatten(),
            now: Timestamp::now(),
            policies: self.user.policies(workspace),
            position: if run::waits(run.state) { context.queue.position(run.id) } else { 0 },
            examined: context.examined.get(&run.id).unwrap_or(&unexamined),
            is_waivable: context.waivable == Some(run.id),
            events: context.events.get(&run.id).map(Vec::as_slice),
            plain_variables: context.variables.get(&run.id).map_or(&[][..], Vec::as_slice),
        };
        run::resource(run, &view)
    }

    pub(super) fn include_run(
        &self,
        run: &Run,
        workspace: &Workspace,
        wanted: PrefixedInclude<'_>,
        context: &RunContext,
        included: &mut Included,
    ) {
        if wanted.has("plan") {
            included.add(&self.plan_resource(run, workspace));
        }
        if wanted.has("apply") {
            included.add(&self.apply_with(run, context.states.get(&run.id).map_or(&[], Vec::as_slice)));
        }
        if wanted.has("created_by") {
            included.add(&user::resource(&run.created_by));
        }
        let configuration = run.configuration_version.and_then(|id| context.configurations.get(&id));
        if let Some(version) = configuration {
            let with_commit = wanted.has("configuration_version.ingress_attributes");
            include_configuration_version(version, with_commit, included);
        }
        if wanted.has("workspace") {
            included.add(&self.workspace_with(workspace, &context.workspaces));
        }
    }
}

pub(super) fn include_configuration_version(
    version: &ConfigurationVersion,
    with_commit: bool,
    included: &mut Included,
) {
    if with_commit {
        configuration_version::ingress_attributes(version).iter().for_each(|it| included.add(it));
    }
    included.add(&configuration_version::resource(version));
}
