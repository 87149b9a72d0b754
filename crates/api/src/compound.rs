//! JSON:API compound documents for runs and workspaces. Related data is loaded in batches per page.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use engine::PublicSettings;
use jiff::{SignedDuration, Timestamp};
use lifecycle::access::Action;
use lifecycle::id::{ConfigurationVersionId, RunEventId, RunId, StateVersionId, WorkspaceId};
use lifecycle::readiness::Readiness;
use lifecycle::{Stage, State, TaskStages, Work};
use store::{ConfigurationVersion, Extent, ObjectFilter, Origin, PageRequest, Run, RunFilter, Workspace};
use wire::{
    EffectiveTagBindingAttributes, Identifier, Included, One, Relationship, RunAttributes,
    StateVersionAttributes, TaskStageAttributes, VariableAttributes, WorkspaceAttributes,
    WorkspaceOutputAttributes,
};

use crate::document::run_event::History;
use crate::document::{
    assessment, configuration_version, measures, policy_check, run, run_task, stage, state_version, user,
    variable, workspace,
};
use crate::effective_tags::effective;
use crate::jsonapi::{Include, Result};
use crate::org_queue::OrgQueue;
use crate::reader::Reader;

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
struct PrefixedInclude<'a> {
    include: &'a Include,
    prefix: &'a str,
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
struct RunContext {
    variables: HashMap<RunId, Vec<lifecycle::RunVariable>>,
    queue: Arc<OrgQueue>,
    workflows: HashMap<RunId, run::Workflow>,
    /// Loaded only for documents that list events instead of linking to them.
    events: HashMap<RunId, Vec<RunEventId>>,
    states: HashMap<RunId, Vec<StateVersionId>>,
    configurations: HashMap<ConfigurationVersionId, ConfigurationVersion>,
    workspaces: WorkspaceContext,
}

/// Identifiers of included resources, to be added to each workspace's relationships.
#[derive(Default)]
struct IncludedIds {
    outputs: HashMap<WorkspaceId, Vec<Identifier>>,
    tags: HashMap<WorkspaceId, Vec<Identifier>>,
}

impl IncludedIds {
    fn link_from(&mut self, workspace: WorkspaceId, document: &mut wire::Workspace) {
        let relationships = &mut document.relationships;
        if let Some(outputs) = self.outputs.remove(&workspace) {
            let path = format!("/api/v2/workspaces/{workspace}/current-state-version-outputs");
            relationships.outputs = Relationship::many(outputs).and_related(path);
        }
        if let Some(tags) = self.tags.remove(&workspace) {
            relationships.effective_tag_bindings = Relationship::many(tags);
        }
    }
}

/// Preloaded data for rendering workspaces.
#[derive(Default)]
struct WorkspaceContext {
    current: HashMap<WorkspaceId, Run>,
    /// The current uploaded version or, for a workspace with a source, the version that its current run fetched.
    configurations: HashMap<WorkspaceId, lifecycle::id::ConfigurationVersionId>,
    settings: HashMap<WorkspaceId, PublicSettings>,
    tags: HashMap<String, BTreeMap<String, String>>,
    assessments: HashMap<WorkspaceId, watcher::Assessment>,
}

impl Reader {
    /// The document of one run, with its journal.
    pub(crate) async fn run_document(
        &self,
        run: &Run,
        workspace: &Workspace,
        include: &Include,
    ) -> Result<One<RunAttributes>> {
        let wanted = PrefixedInclude { include, prefix: "" };
        let history = self.history(run).await?;
        let mut context = self.load_run_context(&[(run, workspace)], wanted, false).await?;
        context.events.insert(run.id, history.events.clone());
        context.workflows.entry(run.id).or_default().is_waivable = self.api.engine().is_waivable(run).await?;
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

    /// Builds a workspace resource without includes.
    pub(crate) async fn workspace_resource(&self, workspace: &Workspace) -> Result<wire::Workspace> {
        Ok(self.workspace_with(workspace, &self.load_workspace_context(&[workspace]).await?))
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

    /// The document of one workspace.
    pub(crate) async fn workspace_document(
        &self,
        workspace: &Workspace,
        include: &Include,
    ) -> Result<One<WorkspaceAttributes>> {
        let context = self.load_workspace_context(&[workspace]).await?;
        let (included, mut along) = self.include_workspaces(&[workspace], include, &context).await?;
        let mut document = self.workspace_with(workspace, &context);
        along.link_from(workspace.id, &mut document);
        let runs = self.newest_runs_of(workspace).await?;
        document.relationships.latest_run =
            Relationship::optional(runs.first().map(|run| Identifier::of::<RunAttributes>(run.id)));
        // A workspace whose state file is lost must stay readable, so that the state can be replaced.
        let resource_count = self.resource_count(workspace).await.unwrap_or(None);
        document.attributes.measures = measures::of(&runs, resource_count);
        if self.user.access(workspace).allows(Action::ReadVariables) {
            let variables = self.api.admin().variables_of(workspace).await?;
            let variables = variables.iter().map(|one| variable::of_workspace(workspace, one).id);
            let variables: Vec<_> = variables.map(Identifier::of::<VariableAttributes>).collect();
            if !variables.is_empty() {
                document.relationships.vars = Relationship::many(variables);
            }
            if let Some(store::StateStorage::Backend(_)) = workspace.state_storage {
                let backend = self.api.store().state_binding(workspace.id).await?.backend;
                document.attributes.signalbox.state_location = backend.map(|location| location.description);
            }
        }
        Ok(One::from(document).including(included))
    }

    /// Returns up to 100 runs from the last 30 days.
    async fn newest_runs_of(&self, workspace: &Workspace) -> Result<Vec<Run>> {
        let since = self.api.engine().now().checked_sub(SignedDuration::from_hours(30 * 24)).ok();
        let filter = RunFilter { workspace: Some(workspace.id), created_from: since, ..RunFilter::default() };
        Ok(self.api.store().newest_runs(&filter, PageRequest::first(100)).await?.items)
    }

    /// Counts the resources in the current state. Returns `None` if it is invalid, encrypted or too large.
    async fn resource_count(&self, workspace: &Workspace) -> Result<Option<u64>> {
        const MAX_STATE_BYTES: u64 = 32 << 20;
        let store = self.api.store();
        match store.current_state(workspace.id).await? {
            None => Ok(Some(0)),
            Some(state) if state.size > MAX_STATE_BYTES || state.meta.is_encrypted() => Ok(None),
            Some(state) => self.api.resource_counts().of(store, state.digest).await,
        }
    }

    /// The documents of workspaces.
    pub(crate) async fn workspace_documents(
        &self,
        workspaces: &[Workspace],
        include: &Include,
    ) -> Result<(Vec<wire::Workspace>, Included)> {
        let workspaces: Vec<_> = workspaces.iter().collect();
        let context = self.load_workspace_context(&workspaces).await?;
        let (included, mut along) = self.include_workspaces(&workspaces, include, &context).await?;
        let resources = workspaces.into_iter().map(|workspace| {
            let mut document = self.workspace_with(workspace, &context);
            along.link_from(workspace.id, &mut document);
            document
        });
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

    async fn load_run_context(
        &self,
        runs: &[(&Run, &Workspace)],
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
        for (run, readiness) in
            all.iter().zip(self.api.engine().readiness(self.user.principal(), runs).await?)
        {
            let override_status = self.api.engine().pull_request_override(run).await?;
            let is_overridable = override_status == Some(engine::PullRequestOverride::Possible);
            context.workflows.insert(run.id, run::Workflow { readiness, is_overridable, is_waivable: false });
        }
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

    async fn load_workspace_context(&self, workspaces: &[&Workspace]) -> Result<WorkspaceContext> {
        let ids: Vec<_> = workspaces.iter().map(|workspace| workspace.id).collect();
        let store = self.api.store();
        let (current, settings) =
            (store.current_runs(&ids).await?, self.api.engine().public_settings(workspaces).await?);
        let (of_uploads, of_sources): (Vec<_>, Vec<_>) = ids
            .iter()
            .copied()
            .partition(|id| settings.get(id).is_some_and(|settings| settings.source.is_none()));
        let mut configurations = match of_uploads.is_empty() {
            true => HashMap::new(),
            false => store.current_configuration_versions(&of_uploads).await?,
        };
        configurations.extend(
            of_sources.into_iter().filter_map(|id| Some((id, current.get(&id)?.configuration_version?))),
        );
        let assessments = match settings.values().any(|settings| settings.assessments_enabled) {
            true => self.api.watcher().assessments(Some(&ids)).await?,
            false => HashMap::new(),
        };
        let tags = store.tags_of_kind(store::TagKind::Name, &ids).await?;
        Ok(WorkspaceContext { assessments, current, configurations, settings, tags })
    }

    /// Loads the organization queue, or returns an empty one if none of `runs` is queued.
    async fn queue_of(&self, runs: &[&Run]) -> Result<Arc<OrgQueue>> {
        let any = runs.iter().any(|run| run::waits(run.state));
        if any { self.queue().await } else { Ok(Arc::default()) }
    }

    fn run_with(&self, run: &Run, workspace: &Workspace, context: &RunContext) -> wire::Run {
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
            workflow: context.workflows.get(&run.id).cloned().unwrap_or_default(),
            events: context.events.get(&run.id).map(Vec::as_slice),
            plain_variables: context.variables.get(&run.id).map_or(&[][..], Vec::as_slice),
        };
        run::resource(run, &view)
    }

    fn include_run(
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

    fn workspace_with(&self, workspace: &Workspace, context: &WorkspaceContext) -> wire::Workspace {
        let config = &self.user.authorizer.config;
        let configured =
            config.workspaces.get(&workspace.name).filter(|_| workspace.origin == Origin::ConfigFile);
        let view = workspace::View {
            defined_at: configured.map(|configured| config.short_location(&configured.defined_at)),
            organization: self.user.authorizer.organization_name(workspace.organization),
            access: self.user.access(workspace),
            as_written: !self.user.is_terraform,
            may_force_delete: self.user.authorizer.may_force_delete(self.user.principal(), workspace),
            tags: context.tags.get(&workspace.id.to_string()),
            settings: context.settings.get(&workspace.id),
            current_run: context.current.get(&workspace.id),
            assessment: context.assessments.get(&workspace.id),
            configuration: context.configurations.get(&workspace.id).copied(),
        };
        workspace::resource(workspace, &view)
    }

    async fn include_workspaces(
        &self,
        workspaces: &[&Workspace],
        include: &Include,
        context: &WorkspaceContext,
    ) -> Result<(Included, IncludedIds)> {
        let (mut included, mut along) = (Included::default(), IncludedIds::default());
        let store = self.api.store();
        let current = |workspace: &Workspace| context.current.get(&workspace.id);
        let locker = |workspace: &Workspace| {
            let held = workspace::holder(current(workspace)).is_some() && workspace.lock.is_none();
            include.has("locked_by") && held
        };
        let told = |workspace: &Workspace| include.reaches("current_run") || locker(workspace);
        let runs: Vec<_> = workspaces
            .iter()
            .copied()
            .filter_map(|workspace| Some((current(workspace).filter(|_| told(workspace))?, workspace)))
            .collect();
        let of_runs = PrefixedInclude { include, prefix: "current_run." };
        let run_context = self.load_run_context(&runs, of_runs, true).await?;
        let configurations = if include.reaches("current_configuration_version") {
            let versions: Vec<_> = context.configurations.values().copied().collect();
            store.configuration_versions_with(&versions).await?
        } else {
            HashMap::new()
        };
        let states = if include.has("current_state_version") || include.has("outputs") {
            let states: Vec<_> =
                workspaces.iter().filter_map(|workspace| workspace.current_state_version).collect();
            store.state_versions_with(&states).await?
        } else {
            HashMap::new()
        };
        let projects = if include.has("project") {
            self.project_resources(workspaces.iter().map(|workspace| workspace.project)).await?
        } else {
            HashMap::new()
        };
        for workspace in workspaces {
            if let Some(project) = projects.get(&workspace.project) {
                included.add(project);
            }
            if let Some(result) =
                context.assessments.get(&workspace.id).filter(|_| include.has("current_assessment_result"))
            {
                included.add(&assessment::resource(workspace.id, result));
            }
            if include.has("organization") {
                included.add(&self.organization_resource(workspace.organization));
            }
            if let (true, Some(lock)) = (include.has("locked_by"), &workspace.lock) {
                included.add(&user::resource(&lock.by));
            }
            let run = current(workspace);
            if let Some(run) = run.filter(|_| told(workspace)) {
                included.add(&self.run_with(run, workspace, &run_context));
                self.include_run(run, workspace, of_runs, &run_context, &mut included);
            }
            let version = context.configurations.get(&workspace.id).and_then(|id| configurations.get(id));
            if let Some(version) = version {
                let with_commit = include.has("current_configuration_version.ingress_attributes");
                include_configuration_version(version, with_commit, &mut included);
            }
            if let Some(state) = workspace.current_state_version.and_then(|id| states.get(&id)) {
                let access = self.user.access(workspace);
                if include.has("outputs") && access.allows(Action::ReadOutputs) {
                    for output in self.included_outputs(state).await? {
                        let output = state_version::output_of_workspace(state.id, output);
                        let named = along.outputs.entry(workspace.id).or_default();
                        named.push(Identifier::of::<WorkspaceOutputAttributes>(&output.id));
                        included.add(&output);
                    }
                }
                if include.has("current_state_version") && access.allows(Action::ReadState) {
                    let names = self.output_names(state).await?;
                    included.add(&self.state_version_resource(state, Some(&names)));
                }
            }
        }
        if include.has("effective_tag_bindings") {
            for workspace in workspaces {
                let owners = [workspace.project.to_string(), workspace.id.to_string()];
                let tags = effective(self, workspace.organization, &owners).await?;
                let named = tags.iter().map(|tag| Identifier::of::<EffectiveTagBindingAttributes>(&tag.id));
                along.tags.insert(workspace.id, named.collect());
                tags.iter().for_each(|tag| included.add(tag));
            }
        }
        Ok((included, along))
    }
}

fn include_configuration_version(version: &ConfigurationVersion, with_commit: bool, included: &mut Included) {
    if with_commit {
        configuration_version::ingress_attributes(version).iter().for_each(|it| included.add(it));
    }
    included.add(&configuration_version::resource(version));
}
